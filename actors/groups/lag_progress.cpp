#include "actors/groups/lag_progress.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "cluster/groups/group.hpp"

namespace lance::actors {

using wire::group_health;

namespace {

/// Kafka Connect names the groups of its sinks so, and commits their offsets once a minute.
constexpr std::string_view connect_prefix = "connect-";
constexpr std::uint64_t connect_patience_ms = 70'000;
constexpr std::uint64_t commit_gap_max_ms = 600'000;
/// A commit leaves a group behind if the next record is so old.
constexpr std::uint64_t behind_ns = 10 * s_in_ns;
constexpr std::uint64_t storm_window_ms = 60'000;
constexpr std::uint32_t storm_departures = 4;
constexpr std::size_t named_clients_max = 10;

bool is_departure(const wire::group_rebalance& event) noexcept {
  return event.cause == "member_left" || event.cause == "session_ended" ||
         event.cause == "member_removed";
}

bool has_commits(const wire::group_description& group) {
  return std::ranges::any_of(group.partitions, [](const auto& at) { return !!at.committed; });
}

struct member_churn {
  std::uint32_t timeouts = 0;
  std::uint32_t departures = 0;
  std::uint32_t returns = 0; ///< A return is a join that follows a departure.
  std::uint32_t rebalances = 0;
  std::uint64_t age_ms = 0; ///< The first of the events is so old.
  const wire::group_rebalance* last_departure = nullptr;
};

member_churn churn_within(const wire::group_description& group, std::uint64_t window_ms) {
  member_churn found;
  const wire::group_rebalance* previous = nullptr;
  for (const auto& event : group.recent) {
    if (event.age_ms > window_ms)
      continue;
    found.age_ms = std::max(found.age_ms, event.age_ms);
    found.rebalances += previous == nullptr || previous->generation != event.generation ? 1 : 0;
    if (is_departure(event)) {
      ++found.departures;
      found.timeouts += event.cause == "session_ended" ? 1 : 0;
      found.last_departure = &event;
    } else if (previous != nullptr && is_departure(*previous)) {
      ++found.returns;
    }
    previous = &event;
  }
  return found;
}

// A rolling restart replaces each member once, so a storm has more returns than members. The
// coordinator remembers only some events, which limits the count in a large group.
bool is_storm(const member_churn& churn, const watched_group& group) noexcept {
  return churn.returns >= storm_departures &&
         churn.returns > std::min(group.members + 1, cluster::recent_rebalances_max / 2 - 2);
}

wire::stuck_partition stuck_at(const client::group_view& view, std::size_t index,
                               std::uint64_t age_ms) {
  const auto& at = view.group.partitions[index];
  const auto churn = churn_within(view.group, age_ms);
  wire::stuck_partition stuck{.topic = at.topic,
                              .partition = at.partition,
                              .age_ms = age_ms,
                              .member = at.owner,
                              .departures = churn.departures};
  if (const auto record = view.lags[index]->next_record)
    stuck.record = record->value;
  const auto& members = view.group.members;
  if (const auto owner = std::ranges::find(members, at.owner, &wire::group_member_info::name);
      owner != members.end()) {
    stuck.client_id = owner->client;
    stuck.host = owner->host;
  } else if (const auto* last = churn_within(view.group, UINT64_MAX).last_departure) {
    stuck.member = last->member;
    // The id of a classic member is its client id or instance id, a dash, and a random number.
    if (!view.group.protocol_type.empty())
      stuck.client_id = last->member.substr(0, last->member.rfind('-'));
  }
  return stuck;
}

wire::group_symptoms outline_of(const watched_group& watched) {
  const auto& group = watched.view.group;
  return {.name = group.name,
          .protocol = protocol_of(group),
          .members = static_cast<std::uint32_t>(watched.members),
          .partitions =
              static_cast<std::uint32_t>(group.partitions.size() + watched.omitted_partitions),
          .topics = topics_of(group),
          .lag_records = watched.total.records,
          .lag_ms = watched.total.age_ns / ms_in_ns};
}

void add_culprits(watched_group& watched) {
  const auto& group = watched.view.group;
  auto& symptoms = watched.symptoms;
  for (const auto& each : group.members)
    if (symptoms.clients.size() < named_clients_max)
      symptoms.clients.push_back(each.client.empty() ? each.name : each.client);
  for (const auto& each : symptoms.stuck)
    if (symptoms.clients.empty() && !each.member.empty())
      symptoms.clients.push_back(each.client_id.empty() ? each.member : each.client_id);
  if (const auto* last = churn_within(group, UINT64_MAX).last_departure)
    symptoms.last_departure = rebalance_text(*last);
  symptoms.rebalances = churn_within(group, storm_window_ms).rebalances;
}

} // namespace

std::vector<std::string> topics_of(const wire::group_description& group) {
  std::set<std::string_view> topics;
  for (const auto& each : group.partitions)
    if (topics.size() < wire::group_topics_max)
      topics.insert(each.topic);
  return {topics.begin(), topics.end()};
}

std::string protocol_of(const wire::group_description& group) {
  if (!group.protocol_type.empty())
    return "classic";
  if (std::ranges::any_of(group.members, [](const auto& each) { return !each.host.empty(); }))
    return "consumer";
  if (!group.members.empty())
    return "lwp";
  if (group.generation == 0 || !has_commits(group))
    return {};
  return group.committer == "kafka" ? "consumer" : "lwp";
}

std::string rebalance_text(const wire::group_rebalance& rebalance) {
  static constexpr std::array<std::pair<std::string_view, std::string_view>, 6> texts{{
      {"member_joined", " joined"},
      {"member_left", " left"},
      {"session_ended", " timed out"},
      {"member_removed", " was removed"},
      {"subscription_changed", " changed its subscription"},
      {"partitions_changed", "the partitions of a topic changed"},
  }};
  for (const auto& [cause, text] : texts)
    if (cause == rebalance.cause)
      return (text.starts_with(' ') ? rebalance.member : "") + std::string{text};
  return "the coordinator changed";
}

void lag_progress::look(lag_book::groups& groups, std::uint64_t now_ms) {
  now_ms_ = now_ms;
  auto before = std::exchange(groups_, {});
  for (auto& group : groups) {
    const auto& name = group.view.group.name;
    groups_.insert(before.extract(name));
    auto& state = groups_.try_emplace(name, group_state{.first_seen_ms = now_ms}).first->second;
    group.measured_ms = now_ms;
    const bool measured =
        has_commits(group.view.group) &&
        std::ranges::any_of(group.view.lags, [](const auto& lag) { return !!lag; });
    state.turnover.look(group.view.group, now_ms,
                        measured ? std::optional<std::uint64_t>{group.total.age_ns / ms_in_ns}
                                 : std::nullopt);
    track(state, group.view);
    judge(state, group);
  }
}

void lag_progress::track(group_state& state, const client::group_view& view) const {
  const auto& partitions = view.group.partitions;
  const bool commits = has_commits(view.group);
  const auto before = std::exchange(state.partitions, {});
  std::optional<std::uint64_t> gap_ms;
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    const auto& at = partitions[i];
    const auto& lag = view.lags[i];
    if (!lag)
      continue;
    const auto known = before.find(at.log);
    auto next = known != before.end() ? known->second
                                      : partition_state{at.committed, at.committed_record, now_ms_};
    if (next.committed != at.committed || next.record != at.committed_record) {
      // A commit after a rebalance, or one of an operator, says nothing of the group's habits.
      const auto waited_ms = now_ms_ - next.moved_ms;
      if (next.wanted && churn_within(view.group, waited_ms).rebalances == 0 &&
          (!at.owner.empty() || view.group.generation == 0))
        gap_ms = std::min(gap_ms.value_or(commit_gap_max_ms), waited_ms);
      // An operator who moves the offset back does not show that the group reads slowly.
      const bool rewound = at.committed < next.committed;
      // Producers choose the times of records, so the offset must confirm that they are old.
      const bool behind = !rewound && lag->age_ns >= behind_ns && at.committed < next.earlier_end;
      next.behind_since_ms =
          behind ? std::optional{next.behind_since_ms.value_or(now_ms_)} : std::nullopt;
      next.committed = at.committed;
      next.record = at.committed_record;
      next.moved_ms = now_ms_;
    }
    const bool arrived = known != before.end()
                             ? lag->end > next.last_end
                             : lag->age_ns / ms_in_ns < now_ms_ - state.first_seen_ms;
    // A consumer that assigns itself has no generation, and may read only some partitions.
    if (!next.wanted && (at.committed || (commits && arrived && view.group.generation > 0))) {
      next.wanted = true;
      next.moved_ms = now_ms_;
    }
    next.earlier_end = std::exchange(next.last_end, lag->end);
    if (lag->bytes > 0)
      state.partitions.emplace(at.log, next);
  }
  if (!gap_ms)
    return;
  // A stall is a habit only when it repeats, or one incident would delay the alarm of the next.
  const auto habit_ms = *gap_ms > patience_ms ? std::min(*gap_ms, state.longest_gap_ms) : *gap_ms;
  state.longest_gap_ms = std::max(*gap_ms, state.longest_gap_ms / 4 * 3);
  state.commit_gap_ms = std::max(habit_ms, state.commit_gap_ms / 4 * 3);
}

void lag_progress::find_stuck(const group_state& state, watched_group& group) const {
  const auto& view = group.view;
  const auto& partitions = view.group.partitions;
  const auto patience =
      std::max(view.group.name.starts_with(connect_prefix) ? connect_patience_ms : patience_ms,
               state.commit_gap_ms / 2 * 3);
  // A member that works through the backlog of one partition lets its other partitions wait.
  std::set<std::string_view> busy;
  for (const auto& at : partitions)
    if (const auto known = state.partitions.find(at.log);
        known != state.partitions.end() && known->second.behind_since_ms &&
        now_ms_ - known->second.moved_ms < confirmation_ms)
      busy.insert(at.owner);
  const bool commits = has_commits(view.group);
  // Each entry has the time of waiting, the age of the record, and the partition's index.
  std::vector<std::tuple<std::uint64_t, std::uint64_t, std::size_t>> found;
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    const auto known = state.partitions.find(partitions[i].log);
    if (known == state.partitions.end() || busy.contains(partitions[i].owner))
      continue;
    const auto waited_ms = now_ms_ - known->second.moved_ms;
    // A group keeps the offsets of topics to which its members no longer subscribe.
    const bool abandoned = group.members > 0 && partitions[i].target.empty() &&
                           !view.group.state.ends_with("Rebalance");
    if (waited_ms < confirmation_ms || abandoned)
      continue;
    const auto churn = churn_within(view.group, std::min(waited_ms, storm_window_ms));
    // A consumer that is killed before its first commit shows nothing but timeouts.
    const bool crashes = (churn.returns >= 2 && churn.returns > group.members) ||
                         (!commits && churn.timeouts > 0 && group.members > 0);
    if (crashes || (known->second.wanted && waited_ms >= patience))
      found.emplace_back(waited_ms, view.lags[i]->age_ns, i);
  }
  std::ranges::sort(found, std::ranges::greater{});
  group.symptoms.stuck_count = static_cast<std::uint32_t>(found.size());
  found.resize(std::min(found.size(), stuck_max));
  for (const auto& [waited_ms, age_ns, index] : found) {
    auto& stuck = group.symptoms.stuck.emplace_back(stuck_at(view, index, waited_ms));
    stuck.failed_attempts = state.turnover.failed_attempts(view.group, waited_ms);
  }
}

void lag_progress::judge(group_state& state, watched_group& group) const {
  auto& symptoms = group.symptoms = outline_of(group);
  find_stuck(state, group);
  std::uint64_t behind_ms = 0;
  for (const auto& [log, each] : state.partitions)
    behind_ms = std::max(behind_ms, now_ms_ - each.behind_since_ms.value_or(now_ms_));
  const auto recent = churn_within(group.view.group, storm_window_ms);
  state.spread.look(group.view, behind_ms > 0);
  const auto loop =
      group.members > 0 || recent.departures > 0 ? state.turnover.loop(now_ms_) : std::nullopt;
  // A consumer that exceeds its poll interval loses its commits, and no record is to blame.
  if (loop && (loop->poll_interval_ms > 0 || symptoms.stuck.empty())) {
    symptoms.stuck.clear();
    symptoms.stuck_count = 0;
    symptoms.status = group_health::unstable;
    symptoms.age_ms = loop->age_ms;
    symptoms.loop = loop;
  } else if (!symptoms.stuck.empty()) {
    symptoms.age_ms = symptoms.stuck.front().age_ms;
    // A group whose consumers have failed on the record stays stuck between their restarts.
    const bool tried = group.members > 0 || symptoms.stuck.front().failed_attempts > 1;
    symptoms.status = tried ? group_health::stuck : group_health::stopped;
  } else if (is_storm(recent, group)) {
    symptoms.status = group_health::unstable;
    symptoms.age_ms =
        state.status == group_health::unstable ? now_ms_ - state.problem_since_ms : recent.age_ms;
  } else if (behind_ms >= confirmation_ms) {
    symptoms.status = group_health::lagging;
    symptoms.age_ms = behind_ms;
    symptoms.slowest = state.spread.slowest(group.view);
    symptoms.catching_up = static_cast<double>(group.total.bytes) < state.usual_lag_bytes;
  } else if (symptoms.partitions == 0 ||
             std::ranges::any_of(group.view.lags, [](const auto& lag) { return !!lag; })) {
    symptoms.status = group.members > 0 ? group_health::reading : group_health::idle;
  }
  const auto lag_bytes = static_cast<double>(group.total.bytes);
  state.usual_lag_bytes = behind_ms == 0 ? lag_bytes : (3 * state.usual_lag_bytes + lag_bytes) / 4;
  state.problem_since_ms = now_ms_ - symptoms.age_ms;
  state.status = symptoms.status;
  if (is_problem(symptoms.status))
    add_culprits(group);
}

} // namespace lance::actors
