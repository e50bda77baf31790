#include "client/health/group_problems.hpp"

#include <algorithm>

#include "client/records/units.hpp"
#include "runtime/shell_word.hpp"
#include "wire/control_json.hpp"

namespace lance::client {

namespace {

/// A group that has left records unread for a day is more likely retired than down.
constexpr std::uint64_t retired_after_ms = 86'400'000;
/// A group's last commit and the coordinator's look at it are up to so far apart.
constexpr std::uint64_t look_slack_ms = 10'000;

/// A partition is hot if it gets so much of what an even spread would give it.
constexpr std::uint32_t hot_percent_of_even = 170;

std::string place_of(const wire::stuck_partition& at) {
  return (at.record ? "record " + std::to_string(*at.record) + " of " : "a record of ") + at.topic +
         "/" + std::to_string(at.partition);
}

std::string backlog_of(const wire::group_symptoms& group) {
  return group.lag_records ? show_count(*group.lag_records, "record")
                           : show_seconds(group.lag_ms / 1000);
}

suggested_command describe_command(const wire::group_symptoms& group) {
  return {"Show its members and their lag", lnc_line("group describe", group.name)};
}

void add_record_commands(problem& to, const wire::group_symptoms& group) {
  constexpr std::size_t copy_prefix_max = 240;
  const auto& at = group.stuck.front();
  if (!at.record)
    return;
  const auto partition = topic_option(at.topic) + " --partition " + std::to_string(at.partition);
  const auto record = std::to_string(*at.record);
  to.commands.push_back({"Read the record", "lnc consume " + partition + " --offset record:" +
                                                record + " --count 1 --format full"});
  // A consumer that crashes and restarts may be a member again when the command runs.
  if (at.suspect)
    to.commands.push_back(
        {"If the record is bad, copy and skip it",
         lnc_line("group skip", group.name,
                  partition + " --record " + record + " --kick " +
                      runtime::lnc_option("--copy-to",
                                          at.topic.substr(0, copy_prefix_max) + "-skipped"))});
}

// The lag ends in front of an open transaction, so its records never make a group look stuck. Only
// a transaction that holds the group's offsets does.
bool waits_behind(const wire::group_symptoms& group, const wire::transaction_info& transaction) {
  const auto& at = group.stuck.front();
  return at.departures <= 1 && transaction.age_ms + look_slack_ms >= at.age_ms &&
         std::ranges::count(transaction.groups, group.name) > 0;
}

problem held_problem(const wire::group_symptoms& group, const wire::transaction_info& transaction) {
  auto made = transaction_problem(transaction, transaction.age_ms);
  made.kind = "group_held";
  made.title = "Group " + group.name + " waits for transaction " + transaction.id;
  made.severity = problem_severity::warning;
  made.reach = problem_reach::named;
  return made;
}

problem stuck_problem(const wire::group_symptoms& group) {
  const auto& at = group.stuck.front();
  const auto waited = show_seconds(at.age_ms / 1000);
  problem made{.kind = "group_stuck",
               .title = "Group " + group.name + " is stuck " +
                        (group.stuck_count > 1 ? "in " + show_count(group.stuck_count, "partition")
                                               : "on " + place_of(at)),
               .remedy = "Nothing shows that a record is to blame. Look into the log of the "
                         "consumer, and at the services that it calls."};
  if (at.suspect)
    made.remedy = "The group commits in its other partitions, so the record is a possible cause. "
                  "If the consumer commits in batches, it may fail on a later one.";
  if (at.failed_attempts > 1) {
    made.cause = "Its consumers have ended " + show_count(at.failed_attempts, "time") +
                 " without committing " + place_of(at) + ".";
  } else if (at.member.empty() || (at.unread && group.members == 0)) {
    made.cause = "No member has committed " + place_of(at) + " for " + waited + ".";
    if (at.unread)
      made.remedy = "A possible cause is a partition that was added after the consumers had "
                    "started. Let them discover it, and begin there at the earliest offset.";
  } else {
    made.cause = "Consumer " + (at.client_id.empty() ? at.member : at.client_id) +
                 (at.host.empty() ? "" : " at " + at.host) + " has not committed " + place_of(at) +
                 " for " + waited + ".";
  }
  made.cause += " The group lags by " + backlog_of(group) + ".";
  if (group.subscriptions_differ)
    made.cause += " Its members subscribe to different topics, which is a possible cause.";
  add_record_commands(made, group);
  if (!at.suspect)
    made.commands.push_back(describe_command(group));
  return made;
}

problem stopped_problem(const wire::group_symptoms& group) {
  problem made{
      .kind = "group_stopped",
      .title = "Group " + group.name + " lags by " + backlog_of(group) + " and has no consumer",
      .cause = "It stopped at " + place_of(group.stuck.front()) +
               (group.last_departure.empty() ? "" : ", when " + group.last_departure) + ".",
      .remedy = "Start its consumers.",
      .commands = {describe_command(group)}};
  // Records can carry old times, so a departure that the coordinator has seen counts for more.
  if ((group.last_departure.empty() ? group.lag_ms : group.age_ms) > retired_after_ms) {
    made.severity = problem_severity::advice;
    made.remedy += " If the group is no longer needed: " + lnc_line("group delete", group.name);
  }
  add_record_commands(made, group);
  return made;
}

std::string partition_name(const wire::slowest_partition& at) {
  return at.topic + "/" + std::to_string(at.partition);
}

void explain_hot_partition(problem& to, const wire::slowest_partition& at) {
  const bool hot_key = at.keys && at.keys->has_hot_key();
  if (at.uneven)
    to.cause += " Partition " + partition_name(at) + " gets " +
                std::to_string(at.write_percent.value_or(0)) + " % of the topic's bytes.";
  if (hot_key)
    to.cause += (at.keys->key.empty() ? " One key" : " The key " + at.keys->key) + " has " +
                std::to_string(at.keys->percent) + " % of the newest " +
                show_count(at.keys->records, "record") + " in " + partition_name(at) + ".";
  to.remedy = hot_key ? "All records of a key go to one partition, so more consumers or partitions "
                        "do not help. Let the producers use a finer key, or make the consumer of "
                        "this partition faster."
                      : "Check the keys and the partitioner of the producers, or make the consumer "
                        "of this partition faster.";
  to.commands.push_back(
      {"Show the newest records", "lnc consume " + topic_option(at.topic) + " --partition " +
                                      std::to_string(at.partition) + " --last 20 --format full"});
}

// Partitions cannot be removed again, and new ones move keys. So they are proposed only if the lag
// is even, and a sample shows that the keys would spread.
void explain_busy_consumers(problem& to, const wire::group_symptoms& group) {
  const auto& at = group.slowest;
  if (at && at->keys && at->keys->has_hot_key())
    return explain_hot_partition(to, *at);
  to.remedy = "Each partition has its consumer, so make the consumers faster.";
  if (!at || !at->keys || group.topics.size() != 1 ||
      group.partitions * 2 > wire::topic_partitions_max)
    return;
  to.remedy = "Make the consumers faster, or add partitions and start more consumers. The backlog "
              "stays in the present partitions.";
  to.commands.push_back({"Add partitions (keys then move; there is no way back)",
                         lnc_line("topic set", group.topics.front(),
                                  "--partitions " + std::to_string(group.partitions * 2))});
}

problem lagging_problem(const wire::group_symptoms& group) {
  problem made{.kind = "group_lags",
               .title = "Group " + group.name + " lags by " + backlog_of(group),
               .cause = group.catching_up ? "It is catching up with a backlog"
                        : group.advice    ? "Its backlog does not grow clearly"
                                          : "It reads more slowly than the producers write",
               .remedy = "Start more consumers, up to one for each partition, or make them faster.",
               .commands = {describe_command(group)}};
  made.cause += ", with " + show_count(group.members, "member") + " for " +
                show_count(group.partitions, "partition") + ". The oldest unread record is " +
                show_seconds(group.lag_ms / 1000) + " old.";
  const auto& at = group.slowest;
  const bool uneven = at && at->uneven;
  const bool spare_partitions = group.members < group.partitions;
  if (uneven)
    made.title += ", most of all in " + partition_name(*at);
  if (uneven && at->write_percent.value_or(0) * at->topic_partitions >= hot_percent_of_even) {
    explain_hot_partition(made, *at);
  } else if (group.catching_up) {
    made.remedy = spare_partitions ? "Wait, or start more consumers, up to one for each partition."
                                   : "Wait: the backlog shrinks.";
  } else if (uneven) {
    made.cause += " The producers do not favour " + partition_name(*at) + ".";
    made.remedy =
        "Look into the log and the machine of " +
        (at->client_id.empty() ? "its consumer" : "consumer " + at->client_id) +
        (spare_partitions ? ", or start more consumers, up to one for each partition." : ".");
  } else if (!spare_partitions) {
    explain_busy_consumers(made, group);
  }
  return made;
}

problem unstable_problem(const wire::group_symptoms& group) {
  problem made{
      .kind = "group_rebalances",
      .title = "Group " + group.name + " keeps rebalancing",
      .cause = "Members leave and join again: " + show_count(group.rebalances, "rebalance") +
               " within a minute.",
      .remedy = "Look into the log of this consumer: it restarts, or takes longer than "
                "max.poll.interval.ms or its session timeout.",
      .commands = {{"Show who causes the rebalances", lnc_line("group describe", group.name)}}};
  if (const auto& loop = group.loop) {
    made.cause = "A consumer has dropped out " + show_count(loop->departures, "time") +
                 " in a row, last " + show_seconds(loop->lifetime_ms / 1000) + " after it joined";
    if (loop->poll_interval_ms > 0) {
      made.cause += ". A possible cause is that it does not poll within its max.poll.interval.ms "
                    "of " +
                    std::to_string(loop->poll_interval_ms) + ".";
      made.remedy = "Raise max.poll.interval.ms, or let the consumer work on fewer records between "
                    "two polls (max.poll.records). The log of the consumer confirms the cause.";
    } else {
      made.cause += ", because its heartbeats stopped.";
      made.remedy = "Look into the log of this consumer: it crashes, pauses or loses its network. "
                    "With a group.instance.id it may also exceed max.poll.interval.ms.";
    }
  }
  if (!group.last_departure.empty())
    made.cause += " Most recently, " + group.last_departure + ".";
  return made;
}

} // namespace

std::optional<problem> group_problem(const wire::group_symptoms& group,
                                     std::span<const wire::transaction_info> open,
                                     std::uint64_t now_ms) {
  using wire::group_health;
  problem made;
  if (group.status == group_health::unstable) {
    made = unstable_problem(group);
  } else if (group.status == group_health::lagging) {
    made = lagging_problem(group);
  } else if (!is_problem(group.status) || group.stuck.empty()) {
    return std::nullopt;
  } else if (group.status == group_health::stopped) {
    made = stopped_problem(group);
  } else {
    const auto holder =
        std::ranges::find_if(open, [&](const auto& each) { return waits_behind(group, each); });
    made = holder == open.end() ? stuck_problem(group) : held_problem(group, *holder);
  }
  if (group.usual_ms > 0)
    made.cause += " Its records usually wait " + show_seconds(group.usual_ms / 1000) + ".";
  if (group.advice)
    made.severity = problem_severity::advice;
  made.since_ms = now_ms - group.age_ms;
  made.topics = {group.stuck_count == 1 && !group.stuck.empty()
                     ? std::vector{group.stuck.front().topic}
                     : group.topics};
  made.groups = {{group.name}};
  made.clients = {group.clients};
  for (auto* names : {&made.topics, &made.groups, &made.clients})
    names->shorten();
  make_safe_to_paste(made); // The page of a group shows its problem without a diagnosis.
  return made;
}

} // namespace lance::client
