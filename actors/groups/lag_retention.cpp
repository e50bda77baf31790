#include "actors/groups/lag_retention.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "actors/groups/lag_progress.hpp"
#include "client/records/units.hpp"
#include "runtime/clock.hpp"
#include "runtime/shell_word.hpp"
#include "wire/kept_groups.hpp"
#include "wire/retention_rule.hpp"

namespace lance::actors {

namespace {

/// A group that keeps up commits sooner, and causes no question about retention.
constexpr std::uint64_t lagging_from_ns = 10 * s_in_ns;
/// The trend of a group begins when it has used so much of the retention.
constexpr double trend_from = 0.1;

/// The list of topics has their limits, but their settings need a description of each topic.
struct listed_policy {
  wire::topic_policy policy;
  bool has_settings = false;
};

using policies_by_topic = std::map<std::string, listed_policy, std::less<>>;

struct retention_use {
  const wire::group_partition_info* at = nullptr;
  const client::group_lag* lag = nullptr;
  const wire::topic_policy* policy = nullptr;
  double by_age = 0;
  double by_size = 0;
  [[nodiscard]] double used() const noexcept { return std::max(by_age, by_size); }
};

double part_of_limit(std::uint64_t amount, std::optional<std::uint64_t> limit) noexcept {
  return limit.value_or(0) == 0 ? 0 : static_cast<double>(amount) / static_cast<double>(*limit);
}

// A partition that is overtaken already has a gap instead of a forecast.
bool is_at_risk(const watched_group& group, std::size_t index) {
  const auto& at = group.view.group.partitions[index];
  const auto& lag = group.view.lags[index];
  return lag && at.committed && lag->bytes > 0 && lag->skipped == 0 &&
         (group.members == 0 || !at.target.empty());
}

bool lags_at_all(const watched_group& group) noexcept {
  return group.total.age_ns >= lagging_from_ns;
}

// Returns false if the server has not described the topic.
bool add_topic_settings(const std::string& topic, listed_policy& listed, client::admin& server) {
  if (listed.has_settings)
    return true;
  wire::topic_policy described;
  listed.has_settings = server.partitions(topic, described).has_value();
  listed.policy.settings = std::move(described.settings);
  return listed.has_settings;
}

// Returns the partition that is nearest to its limit, if it has reached `trend_from` and retention
// does not wait for the group. A failed request clears `answers`, and the result is then uncertain.
retention_use worst_use(const watched_group& group, policies_by_topic& policies,
                        client::admin& server, bool& answers) {
  retention_use worst;
  for (std::size_t i = 0; i < group.view.lags.size(); ++i) {
    const auto& at = group.view.group.partitions[i];
    const auto listed = policies.find(at.topic);
    const auto& lag = group.view.lags[i];
    if (listed == policies.end() || !lag || !is_at_risk(group, i))
      continue;
    const auto& policy = listed->second.policy;
    const retention_use use{&at, &*lag, &policy,
                            part_of_limit(lag->age_ns / s_in_ns, policy.max_age_secs),
                            part_of_limit(lag->bytes, policy.max_bytes)};
    if (use.used() < trend_from || use.used() <= worst.used())
      continue;
    answers = answers && add_topic_settings(at.topic, listed->second, server);
    if (!std::ranges::contains(wire::kept_groups(policy.settings), group.view.group.name))
      worst = use;
  }
  return worst;
}

// Producers choose the times of records, while retention counts from the append.
bool use_append_time(retention_use& use, client::admin& server) {
  if (use.by_age == 0 || !use.lag->next_record || use.lag->estimated)
    return true;
  const auto batch =
      server.lookup(use.at->log, wire::lookup_kind::record, use.lag->next_record->value);
  if (!batch)
    return false;
  const auto now_ns = runtime::real_clock{}.wall_ns();
  const auto age_ns = batch->time_ns == 0 ? 0 : now_ns - std::min(now_ns, batch->time_ns);
  use.by_age = part_of_limit(age_ns / s_in_ns, use.policy->max_age_secs);
  return true;
}

// `--keep-for` replaces the list, so the command repeats the groups that are in it.
std::vector<wire::suggested_command> keep_commands(const std::string& topic,
                                                   const wire::topic_policy& policy,
                                                   const std::string& group) {
  auto groups = wire::kept_groups(policy.settings);
  if (groups.size() >= wire::kept_groups_max || !wire::can_keep_for(group))
    return {};
  groups.push_back(group);
  std::string options;
  for (const auto& each : groups)
    options += (options.empty() ? "" : " ") + runtime::lnc_option("--keep-for", each);
  return {{"Let retention wait for the group", runtime::lnc_command("topic set", topic, options)}};
}

wire::warning forecast_warning(const watched_group& group, const retention_use& use,
                               std::uint64_t left_s) {
  const auto& name = group.view.group.name;
  const auto limit =
      use.by_age >= use.by_size
          ? "for " + client::spell_seconds(use.policy->max_age_secs.value_or(0))
          : (wire::keeps_at_least(use.policy->settings) ? "of at least " : "up to ") +
                client::show_bytes(use.policy->max_bytes.value_or(0));
  return {.kind = "group_near_retention",
          .subject = name,
          .cause = "At the present pace, retention deletes unread records of " + use.at->topic +
                   "/" + std::to_string(use.at->partition) +
                   (left_s == 0 ? " at any moment" : " in about " + client::show_seconds(left_s)) +
                   ". The topic keeps records " + limit + ", and the group " +
                   (group.members == 0 ? "has no consumer." : "falls further behind."),
          .remedy = std::string{group.members == 0 ? "Start its consumers"
                                                   : "Repair its consumers, or make them faster"} +
                    ". To gain time, let retention wait for the group; the topic then needs more "
                    "disk space.",
          .commands = keep_commands(use.at->topic, *use.policy, name),
          .topics = {use.at->topic},
          .advice = group.habits.pace == cluster::group_pace::brief};
}

void add_gap_warning(watched_group& group) {
  const auto& gaps = group.gaps;
  group.symptoms.missed_records = gaps.missed_records;
  const auto now_ms = runtime::real_clock{}.wall_ns() / ms_in_ns;
  const auto age_ms = now_ms - std::min(now_ms, gaps.since_ms);
  // Retention extends the gap of a retired group for as long as the group exists.
  if (gaps.ranges == 0 || (group.members == 0 && age_ms > gap_warning_ms))
    return;
  const auto& newest = gaps.newest;
  const auto& name = group.view.group.name;
  wire::warning made{.kind = "group_missed_records",
                     .subject = name,
                     .age_ms = age_ms,
                     .topics = gaps.topics,
                     .advice = group.habits.pace == cluster::group_pace::brief &&
                               newest.cause != wire::gap_cause::latest};
  made.cause =
      std::string{"It has missed "} + (gaps.unread_records < gaps.records ? "up to " : "") +
      client::show_count(gaps.records, "record") + ". " +
      (gaps.ranges > 1 ? "Most recently, records " : "Records ") +
      std::to_string(newest.first_record) + " to " + std::to_string(newest.end_record - 1) +
      " of " + newest.topic + "/" + std::to_string(newest.partition) + " were " +
      wire::text_of(newest) + ". The count includes any markers, aborted and compacted records.";
  if (newest.cause == wire::gap_cause::latest)
    made.remedy =
        "To read them, stop the group and reset it to the first record of the gap, before "
        "retention deletes it. With auto.offset.reset=earliest a consumer does not jump to the "
        "end.";
  else
    made.remedy = "Deleted records return only from their source or from a backup.";
  if (newest.cause == wire::gap_cause::retention)
    made.remedy += " To prevent further gaps, let retention wait for the group (lnc topic set "
                   "--keep-for).";
  made.remedy += " The warning ends a day after the last gap, or when you acknowledge it.";
  group.symptoms.warnings.push_back(std::move(made));
}

} // namespace

void lag_retention::add_beyond_end(lag_book::groups& groups,
                                   const std::map<std::string, lag_gaps::offset_beyond_end>& found,
                                   std::uint64_t now_ms) {
  std::erase_if(beyond_since_ms_, [&](const auto& each) { return !found.contains(each.first); });
  for (auto& group : groups) {
    const auto& name = group.view.group.name;
    const auto offset = found.find(name);
    if (offset == found.end())
      continue;
    const auto& [log, position, end] = offset->second;
    const auto& partitions = group.view.group.partitions;
    const auto at = std::ranges::find(partitions, log, &wire::group_partition_info::log);
    if (at == partitions.end())
      continue;
    group.symptoms.warnings.push_back(
        {.kind = "group_beyond_end",
         .subject = name,
         .cause = "It has committed offset " + std::to_string(position) + " in " + at->topic + "/" +
                  std::to_string(at->partition) + ", which ends at " + std::to_string(end) +
                  ". A consumer that starts there applies auto.offset.reset, and with latest it "
                  "skips all records that are written until then. A possible cause is an offset "
                  "from another cluster or topic.",
         .remedy = "Stop the consumers, and reset the group to the first record that it needs.",
         .age_ms = now_ms - beyond_since_ms_.try_emplace(name, now_ms).first->second,
         .topics = {at->topic}});
  }
}

void lag_retention::look(lag_book::groups& groups, client::admin& server, std::uint64_t now_ms) {
  std::ranges::for_each(groups, add_gap_warning);
  policies_by_topic policies;
  if (std::ranges::any_of(groups, lags_at_all)) {
    auto topics = server.list_topics();
    if (!topics)
      return;
    for (auto& each : *topics) {
      auto& policy = each.policy;
      if (!policy.max_age_secs && !policy.max_bytes && !policy.compact.value_or(false)) {
        policy.max_age_secs = defaults_.max_age_secs;
        policy.max_bytes = defaults_.max_bytes;
      }
      policies.emplace(each.name, listed_policy{std::move(policy)});
    }
  }
  auto before = std::exchange(trends_, {});
  bool answers = true; // A leader that does not answer delays the look only once.
  for (auto& group : groups) {
    auto use = lags_at_all(group) ? worst_use(group, policies, server, answers) : retention_use{};
    if (use.lag == nullptr || use.used() < trend_from)
      continue;
    const auto& name = group.view.group.name;
    trends_.insert(before.extract(name));
    auto& known = trends_[name];
    answers = answers && use_append_time(use, server);
    if (!answers)
      continue;
    group.retention_left_s = known.forecast.look(use.used(), now_ms,
                                                 group.members == 0 ? lag_progress::confirmation_ms
                                                                    : usual_wait::default_limit_ms);
    if (!group.retention_left_s) {
      known.warned_since_ms = 0;
      continue;
    }
    known.warned_since_ms = known.warned_since_ms == 0 ? now_ms : known.warned_since_ms;
    group.symptoms.warnings.push_back(forecast_warning(group, use, *group.retention_left_s));
    group.symptoms.warnings.back().age_ms = now_ms - known.warned_since_ms;
  }
}

} // namespace lance::actors
