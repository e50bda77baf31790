#include "client/cli/commands/remote_recovery.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <set>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/admin/remote_reports.hpp"
#include "client/cli/input/units.hpp"
#include "client/consumer/offset_reset.hpp"

namespace lance::client::cli {

namespace {

struct recovery_options {
  std::vector<std::string> groups;
  bool all = false;
  bool yes = false;
  bool dry_run = false;
};

struct rewind_plan : reset_plan {
  std::uint64_t deleted_partitions = 0; ///< Partitions whose input was deleted.
  std::uint64_t deleted_records = 0;    ///< That input, as far as the offsets count records.
};

outcome<wire::bucket_changed> ask_rewind(admin& server, std::optional<std::string> group,
                                         bool dry_run) {
  return change_bucket(server, {.action = wire::bucket_action::settle_rewind,
                                .dry_run = dry_run,
                                .group = std::move(group)});
}

bool confirms_recovery(const context& shared, const recovery_options& options,
                       const std::string& question) {
  if (options.yes || shared.io.input_is_terminal())
    return options.yes || shared.asks(question);
  shared.complain("nothing was changed: the command needs --yes when the input is not a terminal");
  return false;
}

// A rewind never moves a group forward, nor to an offset that retention has deleted meanwhile.
outcome<rewind_plan> plan_rewind(const connection_options& servers, const std::string& name) {
  admin server{servers};
  const auto targets = ask_rewind(server, name, true);
  if (!targets)
    return tl::unexpected{targets.error()};
  const auto group = groups{servers}.describe(name);
  if (!group && group.error().code == errc::unknown_member)
    return rewind_plan{};
  if (!group)
    return tl::unexpected{group.error()};
  rewind_plan plan;
  for (const auto& each : targets->offsets) {
    const auto from =
        std::ranges::find(group->partitions, each.log, &wire::group_partition_info::log);
    if (from == group->partitions.end() || !from->committed)
      continue;
    const auto first = server.lookup(each.log, wire::lookup_kind::earliest);
    if (!first)
      return tl::unexpected{first.error()};
    wire::group_offset to{{each.topic, from->partition}, std::max(each.offset, first->offset)};
    if (each.record)
      to.record = std::max(*each.record, first->first_record);
    if (each.record && from->committed_record) {
      const auto end =
          std::max(*each.record, std::min(first->first_record, *from->committed_record));
      plan.deleted_records += end.value - each.record->value;
      plan.deleted_partitions += end > *each.record ? 1 : 0;
    } else if (each.offset < std::min(first->offset, *from->committed)) {
      ++plan.deleted_partitions;
    }
    if (to.record && from->committed_record ? *to.record < *from->committed_record
                                            : to.offset < *from->committed)
      plan.moves.push_back({*from, to});
  }
  if (!plan.moves.empty() && !blocking_members(*group, plan.moves).empty())
    plan.notices.push_back(running_group_text(*group));
  return plan;
}

std::string rewind_text(const std::string& name, const rewind_plan& plan, bool done) {
  const auto group = "consumer group '" + printable_in_line(name) + "'";
  const auto input = [](std::uint64_t records, std::uint64_t partitions) {
    return (records == 0 ? "input" : show_count(records, "record") + " of input") + " in " +
           show_count(partitions, "partition");
  };
  std::string deleted;
  if (plan.deleted_partitions > 0)
    deleted = ". It cannot repeat " + input(plan.deleted_records, plan.deleted_partitions) +
              ", already deleted";
  if (plan.moves.empty())
    return group + (done ? " keeps" : " would keep") + " its offsets" + deleted;
  return group + (done ? " repeats " : " would repeat ") +
         input(plan.repeated_records(), plan.moves.size()) + ", so some results may appear twice" +
         deleted;
}

void show_rewind(const context& shared, const std::string& name, const rewind_plan& plan,
                 bool done) {
  const nlohmann::json row{{"group", name},
                           {"partitions", plan.moves.size()},
                           {"records", plan.repeated_records()},
                           {"deleted_records", plan.deleted_records},
                           {"done", done}};
  shared.answer(row, rewind_text(name, plan, done));
}

// The decision is stored last, so an interrupted command can be repeated.
outcome<> settle_group(const context& shared, const std::string& name, bool rewinds) {
  const auto plan = rewinds ? plan_rewind(shared.connection(), name) : rewind_plan{};
  if (!plan)
    return tl::unexpected{plan.error()};
  groups coordinator{shared.connection()};
  std::size_t made = 0;
  if (auto moved = commit_moves(coordinator, name, plan->moves, made); !moved)
    return moved;
  admin server{shared.connection()};
  return ask_rewind(server, name, false).map([&](const auto&) {
    show_rewind(shared, name, *plan, true);
  });
}

exit_code run_settlement(context& shared, const recovery_options& options, bool rewinds) {
  if (options.groups.empty() && !options.all)
    return shared.wrong_usage("name the consumer groups, or use --all");
  admin server{shared.connection()};
  const auto pending = ask_rewind(server, std::nullopt, true);
  if (!pending)
    return shared.give_up(pending.error());
  const auto& listed = options.all ? pending->groups : options.groups;
  const std::set<std::string> names{listed.begin(), listed.end()};
  for (const auto& name : options.groups)
    if (!std::ranges::contains(pending->groups, name)) {
      shared.complain(
          "consumer group '" + printable_in_line(name) +
          "' awaits no decision, so nothing was changed: see lnc remote rewind --all --dry-run");
      return exit_code::not_found;
    }
  if (names.empty())
    shared.notice("no consumer group awaits a decision");
  for (const auto& name : names) {
    const auto plan = rewinds ? plan_rewind(shared.connection(), name) : rewind_plan{};
    if (!plan)
      return shared.give_up(plan.error());
    for (const auto& each : plan->notices)
      shared.complain(printable_in_line(each));
    if (options.dry_run)
      show_rewind(shared, name, *plan, false);
    else if (!plan->notices.empty())
      return exit_code::failed;
    else if (!options.yes)
      shared.complain(rewind_text(name, *plan, false));
  }
  if (options.dry_run || names.empty())
    return exit_code::done;
  if (!confirms_recovery(shared, options, rewinds ? "Rewind" : "Keep the offsets for good"))
    return exit_code::failed;
  for (const auto& name : names)
    if (const auto done = settle_group(shared, name, rewinds); !done)
      return shared.give_up(done.error());
  return exit_code::done;
}

exit_code run_skip_unreadable(context& shared, const recovery_options& options) {
  const auto ask = [&shared](bool dry_run) {
    admin server{shared.connection()};
    return change_bucket(server, {wire::bucket_action::skip_unreadable, dry_run});
  };
  const auto text_of_plan = [](const wire::bucket_changed& plan) -> std::string {
    if (plan.partitions.empty())
      return "no lost partition waits for the bucket";
    std::string names;
    for (const auto& each : plan.partitions)
      names += (names.empty() ? "" : ", ") + printable_in_line(each);
    return (plan.done ? "restoring " : "would restore ") + names +
           " without the records that the nodes cannot get from the bucket";
  };
  auto plan = ask(true);
  if (plan && !options.dry_run && !plan->partitions.empty()) {
    if (!options.yes)
      shared.complain(text_of_plan(*plan));
    if (!confirms_recovery(shared, options, "Accept the gaps"))
      return exit_code::failed;
    plan = ask(false);
  }
  if (!plan)
    return shared.give_up(plan.error());
  shared.answer(wire::encode(*plan), text_of_plan(*plan));
  return exit_code::done;
}

recovery_options&
add_recovery_command(CLI::App& command, context& shared,
                     const std::function<exit_code(context&, const recovery_options&)>& run) {
  const auto options = std::make_shared<recovery_options>();
  auto* yes = command.add_flag("-y,--yes", options->yes, "do not ask for confirmation");
  command.add_flag("--dry-run", options->dry_run, "show what would happen, and change nothing")
      ->excludes(yes);
  command.callback([&shared, options, run] {
    shared.action = [&shared, options, run] { return run(shared, *options); };
  });
  return *options;
}

void add_settlement(CLI::App& command, context& shared, bool rewinds) {
  auto& options =
      add_recovery_command(command, shared, [rewinds](context& in, const recovery_options& given) {
        return run_settlement(in, given, rewinds);
      });
  auto* names = command.add_option("groups", options.groups, "names of consumer groups");
  command.add_flag("--all", options.all, "all consumer groups that await a decision")
      ->excludes(names);
}

} // namespace

void add_remote_recovery(CLI::App& remote, context& shared) {
  add_settlement(
      *remote.add_subcommand("rewind",
                             "after a restore: let groups repeat input whose results may be lost"),
      shared, true);
  add_settlement(*remote.add_subcommand("keep-offsets",
                                        "after a restore: leave the offsets of groups as they are"),
                 shared, false);
  add_recovery_command(
      *remote.add_subcommand("skip-unreadable",
                             "restore lost partitions without the objects that they wait for"),
      shared, run_skip_unreadable);
}

outcome<> require_no_remote_segments(const connection_options& servers) {
  admin server{servers};
  const auto status = server.cluster_status();
  const auto topics = server.list_topics();
  if (!status || !topics)
    return tl::unexpected{status ? topics.error() : status.error()};
  for (const auto& listed : *topics) {
    auto topic = server.describe_topic(listed.name);
    if (!topic)
      return tl::unexpected{topic.error()};
    const auto notices = add_remote_parts(server, *topic);
    for (const auto& each : topic->partitions) {
      const auto prefix =
          "the prefix is empty, but " + listed.name + '/' + std::to_string(each.partition);
      if (each.remote && each.remote->segments > 0)
        return refuse(
            errc::invalid_request,
            prefix + " has its records before offset " +
                std::to_string(each.remote->local_first.value) +
                " only in a bucket. Correct remote.url, or copy all objects of the previous prefix "
                "to this "
                "one. If they are lost for good, accept that with lnc topic delete-records first");
      // A single node names no leaders. Its partition is closed while it waits for a restore.
      const bool is_closed = each.state == wire::partition_elsewhere || each.state == "opening" ||
                             each.state == "not_open";
      if (!notices.empty() || (status->standalone ? is_closed : !each.leader))
        return refuse(errc::timed_out,
                      prefix +
                          " may have remote segments: it is unavailable; see lnc cluster health");
    }
  }
  return {};
}

} // namespace lance::client::cli
