// `lnc remote` shows the bucket of tiered storage, adopts it, and gives up what a restore has kept.
#include <algorithm>
#include <memory>

#include <CLI/CLI.hpp>

#include "client/admin/remote_reports.hpp"
#include "client/cli/commands/commands.hpp"
#include "client/cli/commands/remote_recovery.hpp"
#include "client/cli/input/option_checks.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/remote_text.hpp"
#include "runtime/clock.hpp"
#include "wire/json_layout.hpp"

namespace lance::client::cli {

namespace {

/// A cluster that runs stores its state at least this often, unless it is idle.
constexpr std::uint64_t living_owner_secs = 3600;

struct remote_options {
  std::string topic;
  bool yes = false;
  bool dry_run = false;
};

exit_code show_remote_parts(context& shared, const std::string& name) {
  admin server{shared.brief()};
  auto topic = server.describe_topic(name);
  if (!topic)
    return shared.give_up(topic.error());
  const auto notices = add_remote_parts(server, *topic);
  for (const auto& each : notices)
    shared.complain(printable_in_line(each));
  if (notices.empty() && !uses_bucket(*topic))
    shared.notice("topic '" + name + "' is not copied to a bucket");
  shared.io.out.put(shared.json ? printable_json(remote_parts_json(*topic)) + "\n"
                                : remote_parts_text(*topic));
  return exit_code::done;
}

exit_code show_remote_status(context& shared, const remote_options& options) {
  if (!options.topic.empty())
    return show_remote_parts(shared, options.topic);
  admin server{shared.brief()};
  const auto reports = ask_remote_reports(server);
  if (!reports)
    return shared.give_up(reports.error());
  if (!shared.json) {
    shared.io.out.put(remote_status_text(*reports));
    return exit_code::done;
  }
  std::string rows;
  for (const auto& each : *reports)
    rows += (rows.empty() ? "" : ",") + wire::to_json(each);
  shared.answer(R"({"nodes":[)" + rows + "]}", {});
  return exit_code::done;
}

std::string adoption_plan(const wire::bucket_changed& plan) {
  const auto& previous = plan.previous_owner;
  auto text = plan.url +
              (previous.empty()           ? " has no owner"
               : previous == plan.cluster ? " belongs to this cluster, or to a copy of it"
                                          : " belongs to the cluster " + previous) +
              ", and has " + show_count(plan.folders, "folder") + " of logs";
  if (plan.later_objects > 0)
    text += std::string{"; this cluster lacks "} + (plan.has_more ? "at least " : "") +
            show_count(plan.later_objects, "segment") +
            " beyond its restored partitions: if the previous cluster has run since the restore, "
            "restore again instead";
  if (plan.other_state_ms == 0)
    return text;
  const auto then_s = plan.other_state_ms / 1000;
  const auto now_s = runtime::real_clock{}.wall_ns() / s_in_ns;
  const auto age_s = now_s - std::min(now_s, then_s);
  text += "; another cluster last stored its state there at " + show_time(then_s);
  if (age_s < living_owner_secs)
    text += ", only " + spell_seconds(age_s) + " ago, and may still run";
  return text;
}

std::string given_up_objects(const wire::bucket_changed& plan) {
  return (plan.has_more ? "at least " : "") + show_count(plan.objects, "object") + " (" +
         show_bytes(plan.bytes) + ") in " + show_count(plan.kept_folders, "folder") + " and " +
         show_count(plan.other_states, "state") + " of earlier clusters in " + plan.url;
}

bool confirms_adoption(const context& shared, const wire::bucket_changed& plan, bool yes) {
  shared.complain(printable_in_line(adoption_plan(plan)));
  shared.complain("after the adoption this cluster deletes objects by its own retention, and any "
                  "other cluster only reads the bucket");
  if (!yes && !shared.io.input_is_terminal()) {
    shared.complain("adopting the bucket needs --yes when the input is not a terminal");
    return false;
  }
  return yes || shared.asks("Adopt the bucket");
}

// The operator may think for long, so the second request gets a new connection and its own time.
exit_code run_bucket_change(context& shared, const remote_options& options,
                            wire::bucket_action action) {
  const bool adopts = action == wire::bucket_action::adopt;
  const auto ask = [&](bool dry_run, bool no_remote_segments = false) {
    admin server{shared.connection()};
    return change_bucket(server, {action, dry_run, no_remote_segments});
  };
  const auto plan = ask(true);
  if (!plan)
    return shared.give_up(plan.error());
  if (plan->is_empty)
    if (const auto checked = require_no_remote_segments(shared.connection()); !checked)
      return shared.give_up(checked.error());
  const bool nothing = !adopts && plan->kept_folders + plan->objects + plan->other_states == 0;
  if (options.dry_run || nothing) {
    shared.answer(wire::encode(*plan),
                  printable_in_line(adopts    ? adoption_plan(*plan)
                                    : nothing ? "nothing is kept in " + plan->url
                                              : "would delete " + given_up_objects(*plan)));
    return exit_code::done;
  }
  if (adopts ? !confirms_adoption(shared, *plan, options.yes)
             : !shared.confirmed(printable_in_line(given_up_objects(*plan)), options.yes))
    return exit_code::failed;
  const auto done = ask(false, plan->is_empty);
  if (!done)
    return shared.give_up(done.error());
  if (done->unconditional)
    shared.complain("warning: the store rejects conditional writes, so a concurrent adoption can "
                    "replace this one: check lnc remote status");
  if (adopts && done->kept_folders > 0)
    shared.notice("objects of no partition stay in " + show_count(done->kept_folders, "folder") +
                  ": see lnc remote give-up --dry-run");
  shared.answer(wire::encode(*done),
                printable_in_line(adopts ? "adopted " + done->url + ", with history " +
                                               std::to_string(done->history)
                                         : "the cluster now deletes " + given_up_objects(*done)));
  return exit_code::done;
}

void add_bucket_change(CLI::App& command, context& shared, wire::bucket_action action) {
  const auto options = std::make_shared<remote_options>();
  auto* yes = command.add_flag("-y,--yes", options->yes, "do not ask for confirmation");
  command.add_flag("--dry-run", options->dry_run, "show what would happen, and change nothing")
      ->excludes(yes);
  command.callback([&shared, options, action] {
    shared.action = [&shared, options, action] {
      return run_bucket_change(shared, *options, action);
    };
  });
}

} // namespace

void add_remote(CLI::App& app, context& shared) {
  auto* remote = app.add_subcommand("remote", "show and adopt the bucket of tiered storage");
  remote->require_subcommand(1);

  auto* status = remote->add_subcommand(
      "status", "show how each node stands with the bucket, or the parts of a topic");
  const auto options = std::make_shared<remote_options>();
  status->add_option("topic", options->topic, "show the local and remote part of each partition")
      ->check(names_a_topic());
  status->callback([&shared, options] {
    shared.action = [&shared, options] { return show_remote_status(shared, *options); };
  });

  add_bucket_change(
      *remote->add_subcommand("adopt", "make this cluster the owner, which writes and deletes"),
      shared, wire::bucket_action::adopt);
  add_bucket_change(
      *remote->add_subcommand("give-up", "delete the objects that a restore or adoption has kept"),
      shared, wire::bucket_action::give_up);
  add_remote_recovery(*remote, shared);
}

} // namespace lance::client::cli
