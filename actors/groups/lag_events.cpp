#include "actors/groups/lag_events.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "actors/groups/lag_gaps.hpp"
#include "client/admin/node_reports.hpp"
#include "client/admin/retention.hpp"
#include "client/records/units.hpp"
#include "wire/byte_layout.hpp"
#include "wire/kept_groups.hpp"
#include "wire/retention_rule.hpp"

namespace lance::actors {

using wire::group_event_kind;

namespace {

/// All nodes have deleted their replicas within this time.
constexpr std::uint64_t deletion_spread_ms = 1'500;
/// A count waits so long for a partition without a leader, and then stays incomplete.
constexpr std::uint64_t count_retried_ms = 60'000;
constexpr std::chrono::seconds estimate_timeout{5};

struct merged_deletions {
  std::string deleted_by{};
  std::string changed_by{};
  std::map<std::uint32_t, std::uint64_t> ends{};
};

// Returns no row for a topic beyond the bound of one query.
std::map<std::string, merged_deletions> ask_deletions(client::admin& server,
                                                      const std::set<std::string>& topics) {
  std::map<std::string, merged_deletions> found;
  deletions_query query{{topics.begin(), topics.end()}};
  query.topics.resize(std::min(topics.size(), deletions_query::topics_max));
  if (query.topics.empty())
    return found;
  const auto reports = client::ask_nodes(
      server, {std::string{deletions_report}, std::string{as_text(wire::to_bytes(query))}});
  for (const auto& report : reports.value_or(std::vector<wire::node_report>{})) {
    const auto body = wire::from_bytes<deletions_body>(as_bytes(report.body));
    if (report.status != wire::report_status::ok || !body)
      continue;
    for (const auto& each : body->topics) {
      auto& merged = found[each.topic];
      add_author(merged.deleted_by, each.deleted_by);
      add_author(merged.changed_by, each.changed_by);
      for (const auto& [partition, record] : each.ends)
        merged.ends[partition] = std::max(merged.ends[partition], record);
    }
  }
  return found;
}

void count_deleted(cluster::stored_event& event, const merged_deletions& deleted) {
  event.by = deleted.deleted_by;
  event.partial = event.truncated;
  for (auto& [former, end, existed] : event.offsets) {
    const auto known = deleted.ends.find(former.at.partition);
    event.partial = event.partial || known == deleted.ends.end() || !former.record;
    end = known == deleted.ends.end() ? 0 : known->second;
    event.unread += former.record ? end - std::min(end, former.record->value) : 0;
  }
}

void count_waiting(lag_slice::event& event, client::lag_look& lags) {
  lags.prepare(event.partitions);
  event.stored.partial = event.stored.truncated;
  for (const auto& each : event.partitions) {
    const auto lag = lags.at(each);
    event.stored.partial = event.stored.partial || !lag || !lag->records;
    event.stored.unread += lag ? lag->records.value_or(0) : 0;
  }
}

wire::warning event_warning(const lag_slice::event& event, std::uint64_t age_ms) {
  const auto& shown = event.shown;
  wire::warning made{.subject = event.stored.group,
                     .cause = "It " + wire::text_of(shown) + ".",
                     .age_ms = age_ms,
                     .topics = shown.topics,
                     .advice = event.stored.brief};
  if (!shown.by.empty())
    made.cause += " The request came from " + shown.by + ".";
  if (shown.kind == group_event_kind::topic_deleted) {
    made.kind = "group_lost_topic";
    if (event.successor_partitions > 0)
      made.cause += " The topic exists again, with only " +
                    client::show_count(event.successor_partitions, "partition") + ".";
    made.remedy = "Deleted records return only from their source or from a backup. If a client has "
                  "created the topic again, check its partitions and settings. The warning ends "
                  "after a day, or when you acknowledge it.";
    return made;
  }
  if (shown.kind == group_event_kind::reset) {
    made.kind = "group_reset";
    made.advice = shown.repeated_records == 0 && shown.unread_records == 1; // lnc group skip
    made.remedy = "If the reset was intended, acknowledge the problem. Otherwise stop the "
                  "consumers, and undo it.";
  } else {
    made.kind = "group_expired";
    made.remedy = "With auto.offset.reset=latest its consumers will skip these records. If the "
                  "group is still needed, restore its offsets before they start, and raise "
                  "groups.retention_s. Otherwise acknowledge the problem.";
  }
  if (!shown.undo.empty())
    made.commands = {{"Restore the previous offsets", shown.undo}};
  return made;
}

// A group has one warning of each kind, with the words of its newest event.
void add_event_warning(std::vector<wire::warning>& to, wire::warning made) {
  const auto known = std::ranges::find(to, made.kind, &wire::warning::kind);
  if (known == to.end())
    return to.push_back(std::move(made));
  made.topics.insert(made.topics.end(), known->topics.begin(), known->topics.end());
  made.cause += " Earlier events of this kind are still in effect, too.";
  made.advice = made.advice && known->advice;
  if (made.commands.empty())
    made.commands = std::move(known->commands);
  *known = std::move(made);
}

std::string command_to_keep(const shortened_retention& change) {
  const auto& before = change.before;
  const auto& now = change.topic.policy;
  wire::topic_policy changed;
  if (now.max_age_secs != before.max_age_secs)
    changed.max_age_secs = now.max_age_secs;
  if (now.max_bytes != before.max_bytes)
    changed.max_bytes = now.max_bytes;
  for (const auto name : {std::string_view{"cleanup.policy"}, wire::retention_rule_setting})
    if (wire::value_of(now.settings, name) != wire::value_of(before.settings, name))
      changed.settings.push_back({std::string{name}, {}});
  return client::command_to_undo(change.topic.name, before, changed,
                                 wire::is_compacted(before.settings) &&
                                     !before.compact.value_or(false) &&
                                     !wire::is_compacted(now.settings));
}

std::uint64_t unread_before(const watched_group& group,
                            const std::map<log_id, record_number>& kept) {
  std::uint64_t records = 0;
  for (std::size_t i = 0; i < group.view.lags.size(); ++i) {
    const auto& at = group.view.group.partitions[i];
    const auto& lag = group.view.lags[i];
    if (const auto first = kept.find(at.log);
        first != kept.end() && at.committed && lag && lag->next_record)
      records += first->second.value - std::min(first->second, *lag->next_record).value;
  }
  return records;
}

} // namespace

lag_events::findings lag_events::look(std::vector<lag_slice::event> events,
                                      lag_book::groups& groups, client::admin& server,
                                      client::lag_look& lags) {
  const auto now_ms = runtime::real_clock{}.wall_ns() / ms_in_ns;
  const auto age_of = [&](const auto& event) { return now_ms - std::min(now_ms, event.time_ms); };
  std::set<std::string> deleted_topics;
  for (const auto& each : events)
    if (!each.stored.noted && each.stored.kind == group_event_kind::topic_deleted)
      deleted_topics.insert(each.stored.topic);
  const auto deletions = ask_deletions(server, deleted_topics);
  find_commits_among_resets(events, server);
  findings found;
  std::map<std::string, std::vector<wire::warning>> warnings;
  for (auto& each : events) {
    auto& stored = each.stored;
    if (!stored.noted && stored.kind == group_event_kind::topic_deleted) {
      const auto known = deletions.find(stored.topic);
      if (known == deletions.end() ||
          (stored.time_ms <= now_ms && age_of(stored) < deletion_spread_ms))
        continue;
      count_deleted(stored, known->second);
    } else if (!stored.noted && stored.kind != group_event_kind::reset) {
      count_waiting(each, lags);
      if (stored.partial && !stored.truncated && age_of(stored) < count_retried_ms)
        continue;
    }
    each.shown.by = stored.by;
    each.shown.unread_records = stored.unread;
    each.shown.counted = !stored.partial;
    if (each.is_open && stored.unread + stored.repeated + each.successor_partitions > 0)
      add_event_warning(warnings[stored.group], event_warning(each, age_of(stored)));
    if (!stored.noted)
      found.entries.emplace_back(cluster::event_noted{std::move(stored)});
  }
  for (auto& group : groups)
    if (auto own = warnings.extract(group.view.group.name))
      std::ranges::move(own.mapped(), std::back_inserter(group.symptoms.warnings));
  for (auto& [name, own] : warnings)
    for (auto& each : own) {
      each.groups = {name};
      found.warnings.push_back(std::move(each));
    }
  look_at_retentions(found, groups, server);
  return found;
}

// Each change is estimated once. Topics that take too long wait for the next look.
void lag_events::look_at_retentions(findings& to, const lag_book::groups& groups,
                                    client::admin& server) {
  const auto until = client::deadline::after(estimate_timeout);
  auto before = std::exchange(estimates_, {});
  for (const auto& change : retentions_.pending()) {
    const auto& topic = change.topic.name;
    const auto now_ms = client::deadline::now_ns() / ms_in_ns;
    const auto left_s = (change.until_ms - std::min(change.until_ms, now_ms) + 999) / 1000;
    auto& known = estimates_[topic] = before[topic];
    const auto kept_groups = wire::kept_groups(change.topic.policy.settings);
    if (known.since_ms != change.since_ms) {
      std::map<log_id, record_number> kept;
      const auto gone = until.passed()
                            ? std::nullopt
                            : client::estimate_deletion(server, change.topic, left_s, until, kept);
      if (!gone)
        continue;
      known = {change.since_ms, gone->records, ask_deletions(server, {topic})[topic].changed_by};
      for (const auto& group : groups) {
        const auto& name = group.view.group.name;
        const auto unread =
            std::ranges::contains(kept_groups, name) ? 0 : unread_before(group, kept);
        if (unread == 0 || group.habits.pace == cluster::group_pace::brief)
          continue;
        to.entries.emplace_back(
            cluster::event_noted{{.group = name,
                                  .kind = group_event_kind::retention_shortened,
                                  .topic = topic,
                                  .by = known.by,
                                  .time_ms = runtime::real_clock{}.wall_ns() / ms_in_ns,
                                  .unread = unread,
                                  .noted = true}});
      }
    }
    if (known.records > 0)
      to.warnings.push_back(
          {.kind = "retention_shortened",
           .subject = topic,
           .cause = "In " + client::show_seconds(left_s) + ", retention deletes up to " +
                    client::show_count(known.records, "record") + ". The topic now keeps " +
                    client::limit_text(change.topic.policy) + " instead of " +
                    client::limit_text(change.before) + ".",
           .remedy = "If that was not intended, restore the previous retention before then.",
           .commands = {{"Keep the records", command_to_keep(change)}},
           .age_ms = now_ms - std::min(now_ms, change.since_ms),
           .topics = {topic}});
  }
}

} // namespace lance::actors
