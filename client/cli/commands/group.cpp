#include <algorithm>
#include <atomic>
#include <future>
#include <memory>
#include <thread>

#include <CLI/CLI.hpp>

#include "client/cli/commands/commands.hpp"
#include "client/cli/input/option_checks.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/cluster_text.hpp"
#include "client/cli/output/group_text.hpp"
#include "client/cli/output/losses.hpp"
#include "client/cli/output/place_notice.hpp"
#include "client/consumer/record_skip.hpp"
#include "client/consumer/reset_undo.hpp"
#include "runtime/clock.hpp"

namespace lance::client::cli {

namespace {

/// Whether a member has gone.
constexpr std::chrono::milliseconds kick_look{100};
/// A group's lag takes several round trips, so a long list is measured by several threads.
constexpr std::size_t groups_per_lag_thread = 32;
constexpr std::size_t lag_threads_max = 8;

struct group_options {
  std::string name;
  std::string member;
  std::string topic;
  std::string to;
  std::optional<std::string> shift;
  std::vector<std::uint32_t> partitions;
  skip_request skip;
  bool create = false;
  bool dry_run = false;
  bool undo = false;
  bool yes = false;
};

group_view look(lag_look& logs, wire::group_description group) {
  logs.prepare(group.partitions);
  group_view view{std::move(group), {}};
  for (const auto& one : view.group.partitions) {
    const auto lag = logs.at(one);
    view.lags.push_back(lag ? std::optional{*lag} : std::nullopt);
  }
  use_exact_offsets(view);
  return view;
}

std::vector<group_lag> lags_of_all(const connection_options& servers,
                                   const std::vector<wire::group_summary>& all) {
  std::vector<group_lag> lags(all.size());
  std::atomic<std::size_t> next{0};
  const auto measure_some = [&] {
    groups coordinators{servers};
    lag_look logs{servers};
    for (auto at = next++; at < all.size(); at = next++)
      if (auto told = coordinators.describe(all[at].name))
        lags[at] = total_lag(look(logs, std::move(*told)));
  };
  std::vector<std::future<void>> others;
  for (std::size_t i = 1; i < std::min(all.size() / groups_per_lag_thread, lag_threads_max); ++i)
    others.push_back(std::async(std::launch::async | std::launch::deferred, measure_some));
  measure_some();
  for (auto& each : others)
    each.get();
  return lags;
}

exit_code list(context& shared) {
  groups server{shared.brief()};
  const auto all = server.list();
  if (!all)
    return shared.give_up(all.error());
  const auto lags = lags_of_all(shared.brief(), *all);
  if (shared.json)
    for (std::size_t i = 0; i < all->size(); ++i)
      shared.io.out.put(printable_json(json_of((*all)[i], lags[i])));
  else
    shared.io.out.put(table(*all, lags));
  return exit_code::done;
}

exit_code describe(context& shared, const group_options& options) {
  groups server{shared.brief()};
  auto group = server.describe(options.name);
  if (!group)
    return shared.give_up(group.error());
  lag_look logs{shared.brief()};
  const auto view = look(logs, std::move(*group));
  shared.io.out.put(shared.json ? printable_json(json_of(view))
                                : many_lines(view, shared.io.output_is_terminal()));
  return exit_code::done;
}

template <class Number>
std::string text_or_dash(const std::optional<Number>& number) {
  return number ? std::to_string(number->value) : "-";
}

// A terminal gets `record:1 -> record:2 (bytes 5 -> 10)`, and a pipe `5 -> 10 (records 1 -> 2)`.
std::string move_text(const offset_move& move, bool terminal) {
  const auto& [from, to] = move;
  auto bytes = text_or_dash(from.committed) + " -> " + std::to_string(to.offset.value);
  if (!from.committed_record && !to.record)
    return bytes;
  const auto shown = [terminal](const std::optional<record_number>& number) {
    return number && terminal ? show_record(number->value) : text_or_dash(number);
  };
  const auto records = shown(from.committed_record) + " -> " + shown(to.record);
  return terminal ? records + " (bytes " + bytes + ")" : bytes + " (records " + records + ")";
}

std::string json_of(const std::optional<record_number>& record) {
  return record ? std::to_string(record->value) : "null";
}

std::string text_of_move(const context& shared, const std::string& topic, const offset_move& move) {
  const auto& [from, to] = move;
  const auto partition = std::to_string(to.at.partition);
  if (!shared.json)
    return topic + "/" + partition + ": " + move_text(move, shared.io.output_is_terminal()) + "\n";
  return "{\"topic\":\"" + topic + "\",\"partition\":" + partition +
         ",\"from\":" + (from.committed ? std::to_string(from.committed->value) : "null") +
         ",\"from_record\":" + json_of(from.committed_record) +
         ",\"to\":" + std::to_string(to.offset.value) + ",\"to_record\":" + json_of(to.record) +
         "}\n";
}

// Only the moves that were made are shown.
exit_code carry_out_reset(context& shared, groups& coordinator, const group_options& options,
                          const reset_plan& plan) {
  const auto replaced = static_cast<std::uint64_t>(std::ranges::count_if(
      plan.moves, [](const offset_move& each) { return each.from.committed.has_value(); }));
  const auto skipped = plan.skipped_records();
  if (options.undo && plan.repeated_records() > 0)
    shared.notice("the group will read " + show_count(plan.repeated_records(), "record") +
                  ", including any that it has processed since the reset");
  if (replaced > 0 && !options.dry_run && !options.undo)
    warn_of_loss(shared, "the previous offsets of consumer group '" + options.name + "' in " +
                             show_count(replaced, "partition") +
                             (skipped == 0 ? "" : "; it skips " + show_count(skipped, "record")));
  auto made = plan.moves.size();
  const auto done =
      options.dry_run ? outcome<>{} : commit_moves(coordinator, options.name, plan.moves, made);
  for (const auto& each : std::span{plan.moves}.first(made))
    shared.io.out.put(text_of_move(shared, each.from.topic, each));
  if (done)
    return exit_code::done;
  const auto end = shared.give_up(done.error());
  shared.complain(made == 0 ? "no offset was changed" : "only the offsets above were changed");
  return end;
}

exit_code undo_reset(context& shared, const group_options& options) {
  const auto plan = plan_undo(shared.brief(), options.name);
  if (!plan)
    return shared.give_up(plan.error());
  const auto& event = plan->event;
  shared.notice(printable_in_line("at " + show_time(event.time_ms / 1000) + " the group " +
                                  text_of(event) + (event.by.empty() ? "" : "; by " + event.by)));
  for (const auto& each : plan->restored.notices)
    shared.notice(each);
  if (!plan->removed.empty())
    shared.notice("the group had no offset in " + show_count(plan->removed.size(), "partition") +
                  " before, so the undo deletes these offsets");
  if (!blocking_members(plan->group, plan->restored.moves).empty()) {
    if (!options.dry_run)
      return shared.give_up(refuse(errc::invalid_request, running_group_text(plan->group)).value());
    shared.notice(running_group_text(plan->group));
  }
  groups coordinator{shared.brief()};
  if (!options.dry_run)
    if (const auto done = coordinator.delete_offsets(options.name, plan->removed); !done)
      return shared.give_up(done.error());
  return carry_out_reset(shared, coordinator, options, plan->restored);
}

exit_code reset(context& shared, const group_options& options) {
  if (options.undo)
    return undo_reset(shared, options);
  if (options.topic.empty())
    return shared.wrong_usage("group reset: --topic is required");
  if (options.to.empty() && !options.shift)
    return shared.wrong_usage("group reset: --to or --shift is required");
  if (const auto logs = admin{shared.brief()}.partitions(options.topic); !logs)
    return shared.give_up(logs.error());
  groups coordinator{shared.brief()};
  auto group = coordinator.describe(options.name);
  const bool missing = !group && group.error().code == errc::unknown_member;
  if (missing && options.create)
    group = wire::group_description{.name = options.name};
  if (!group) {
    const auto end = shared.give_up(group.error());
    if (missing && !options.shift)
      shared.notice("--create creates the consumer group");
    return end;
  }
  if (counts_records(*group) && is_bare_number(options.to))
    return shared.wrong_usage("--to " + options.to + " is ambiguous: consumer group '" +
                              options.name + "' was last committed by a Kafka client, whose " +
                              "offsets count records, while lnc's count bytes. Use --to record:" +
                              options.to + " for Kafka's offset, or --to byte:" + options.to);
  tell_of_bytes(shared, "--to", options.to);
  reset_request wanted{.topic = options.topic, .partitions = options.partitions};
  if (options.shift)
    wanted.shift = parse_shift(*options.shift);
  else
    wanted.to = *parse_start(options.to, runtime::real_clock{}.wall_ns());
  const auto plan = plan_reset(shared.brief(), *group, wanted);
  if (!plan) {
    const auto end = shared.give_up(plan.error());
    shared.complain("no offset was changed");
    return end;
  }
  for (const auto& each : plan->notices)
    shared.notice(each);
  if (options.dry_run && !blocking_members(*group, plan->moves).empty())
    shared.notice(running_group_text(*group));
  return carry_out_reset(shared, coordinator, options, *plan);
}

exit_code skip_one(context& shared, const group_options& options) {
  auto wanted = options.skip;
  wanted.group = options.name;
  const auto plan = plan_skip(shared.brief(), wanted);
  if (!plan)
    return shared.give_up(plan.error());
  if (options.dry_run && !plan->refusal.empty())
    shared.notice(plan->refusal);
  if (wanted.kick && !plan->members.empty())
    shared.notice("the skip removes these members: " + some_of(plan->members));
  if (!options.dry_run) {
    if (const auto done = skip_record(shared.brief(), wanted, *plan); !done)
      return shared.give_up(done.error());
    if (!wanted.copy_to.empty())
      shared.notice("copied the record to topic '" + wanted.copy_to + "'");
  }
  shared.io.out.put(text_of_move(shared, wanted.topic, plan->move));
  return exit_code::done;
}

// The member hears of it with its next heartbeat, commits, and lets go: until then it is in.
exit_code kick(context& shared, const group_options& options) {
  groups coordinator{shared.connection()};
  bool of_kafka = false;
  const auto number_of = [&]() -> outcome<std::uint64_t> { // 0: there is none
    const auto told = coordinator.describe(options.name);
    of_kafka = told && !told->protocol_type.empty();
    if (!told && told.error().code == errc::unknown_member)
      return 0;
    if (!told)
      return tl::unexpected{told.error()};
    const auto at =
        std::ranges::find(told->members, options.member, &wire::group_member_info::name);
    return at == told->members.end() ? 0 : at->number;
  };
  const auto before = number_of();
  if (!before)
    return shared.give_up(before.error());
  if (const auto gone = coordinator.remove_member({options.name, options.member}); !gone)
    return shared.give_up(gone.error());
  auto now = before;
  for (const auto until = deadline::after(shared.patience());
       now == before && *before != 0 && !until.passed(); now = number_of())
    std::this_thread::sleep_for(kick_look);
  if (!now) {
    shared.notice("cannot see whether " + options.member +
                  " has released its partitions: " + to_text(now.error()));
  } else if (*now != 0 && now == before) {
    shared.notice(options.member +
                  " has not released its partitions yet; other members get them when its "
                  "session times out");
  } else if (*now != 0) {
    shared.complain(options.member + " has joined again: its program was restarted, or the server "
                                     "has version 0.1, which allows it; stop the program");
    return exit_code::failed;
  }
  if (of_kafka)
    shared.notice("clients of Kafka's protocol join again at once, under another name: stop the "
                  "program to keep it out");
  shared.answer("{}", "sent " + options.member + " away");
  return exit_code::done;
}

void warn_of_lost_offsets(const context& shared, const std::string& group) {
  const auto told = groups{impatient(shared)}.describe(group);
  if (!told)
    return;
  const auto committed = std::ranges::count_if(
      told->partitions, [](const auto& each) { return each.committed.has_value(); });
  warn_of_loss(shared, "the offsets of consumer group '" + group + "' in " +
                           show_count(static_cast<std::uint64_t>(committed), "partition"));
}

exit_code remove(context& shared, const group_options& options) {
  if (options.yes || shared.io.input_is_terminal())
    warn_of_lost_offsets(shared, options.name);
  if (!shared.confirmed("consumer group '" + options.name + "' and its offsets", options.yes))
    return exit_code::failed;
  if (const auto gone = groups{shared.connection()}.remove(options.name); !gone)
    return shared.give_up(gone.error());
  shared.answer("{}", "deleted " + options.name);
  return exit_code::done;
}

using group_deed = exit_code (*)(context&, const group_options&);

std::shared_ptr<group_options> add_deed(CLI::App& command, context& shared, group_deed deed) {
  auto options = std::make_shared<group_options>();
  command.add_option("name", options->name, "name of the consumer group")->required();
  command.callback([&shared, options, deed] {
    shared.action = [&shared, options, deed] { return deed(shared, *options); };
  });
  return options;
}

void add_reset(CLI::App& group, context& shared) {
  auto* moved =
      group.add_subcommand("reset", "reset a group's committed offsets (stop its members first)");
  auto options = add_deed(*moved, shared, reset);
  add_topic_option(*moved, options->topic)->required(false);
  moved
      ->add_option("--to", options->to,
                   "new position: earliest, latest, record:N (Kafka's offset), byte:N, @TIME")
      ->type_name("POSITION")
      ->check(is_start());
  moved->add_option("--shift", options->shift, "move by this many records; negative: back")
      ->type_name("N")
      ->excludes("--to")
      ->check(CLI::Validator{[](std::string& text) {
                               return parse_shift(text)
                                          ? std::string{}
                                          : "'" + text +
                                                "' is not a number of records such as 1 or -10";
                             },
                             ""});
  moved
      ->add_option("--partition", options->partitions,
                   "only these partitions, with commas; default: all")
      ->delimiter(',')
      ->allow_extra_args(false);
  moved->add_flag("--dry-run", options->dry_run, "show the new offsets, but do not commit them");
  moved->add_flag("--create", options->create, "create the consumer group if it does not exist");
  moved
      ->add_flag("--undo", options->undo,
                 "restore the offsets from before the group's last reset, expiry or deletion")
      ->excludes("--topic", "--to", "--shift", "--partition", "--create");
}

void add_skip(CLI::App& group, context& shared) {
  auto* command =
      group.add_subcommand("skip", "move a group past the one record that it is stuck on");
  const auto options = add_deed(*command, shared, skip_one);
  auto& skip = options->skip;
  add_topic_option(*command, skip.topic);
  command->add_option("--partition", skip.partition, "partition of the record")->required();
  command
      ->add_option("--record", skip.record.value,
                   "Kafka's offset of the record; it must be the group's next one")
      ->required();
  command
      ->add_option("--copy-to", skip.copy_to,
                   "copy the record to this topic first; creates the topic")
      ->type_name("TOPIC")
      ->check(is_topic_name());
  command->add_flag("--kick", skip.kick, "remove the members that keep the offset from moving");
  command->add_flag("--dry-run", options->dry_run, "show the new offset, but change nothing");
}

} // namespace

void add_group(CLI::App& app, context& shared) {
  auto* group = app.add_subcommand("group", "manage consumer groups: members, offsets and lag");
  group->require_subcommand(1);

  auto* listed = group->add_subcommand("list", "list all consumer groups with their lag");
  listed->callback([&shared] { shared.action = [&shared] { return list(shared); }; });

  (void)add_deed(
      *group->add_subcommand("describe", "show members, partitions, lag, and causes of rebalances"),
      shared, describe);

  add_reset(*group, shared);
  add_skip(*group, shared);

  auto* kicked = group->add_subcommand(
      "kick", "remove a member from its group: it stops reading, others get its partitions");
  auto options = add_deed(*kicked, shared, kick);
  kicked->add_option("member", options->member, "name of the member")->required();

  auto* deleted =
      group->add_subcommand("delete", "delete a consumer group without members, and its offsets");
  options = add_deed(*deleted, shared, remove);
  deleted->add_flag("-y,--yes", options->yes, "do not ask for confirmation");
}

} // namespace lance::client::cli
