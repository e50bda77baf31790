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
constexpr std::uint64_t connect_limit_ms = 70'000;
/// A look with a tool is over within this time.
constexpr std::uint64_t brief_membership_ms = 15'000;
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

// Returns nothing if the coordinator has not seen the group from its first generation on.
std::optional<bool> has_only_brief_members(const wire::group_description& group) {
  constexpr std::size_t members_max = 2;
  if (group.recent.empty() || group.recent.front().generation > 1)
    return group.members.empty() ? std::nullopt : std::optional{false};
  std::size_t joins = 0;
  std::uint64_t joined_age_ms = 0;
  for (const auto& event : group.recent) {
    if (event.cause == "member_joined") {
      ++joins;
      joined_age_ms = event.age_ms;
    } else if (is_departure(event) && (event.cause != "member_left" ||
                                       joined_age_ms >= event.age_ms + brief_membership_ms)) {
      return false;
    }
  }
  return joins <= members_max && (group.members.empty() || joined_age_ms < brief_membership_ms);
}

// The topic of a group has commits, and perhaps partitions that the group leaves to others.
struct topic_reading {
  bool has_commits = false;
  std::uint32_t first_unread = UINT32_MAX; ///< This partition has records, and no commit.
};

std::map<std::string_view, topic_reading> readings_of(const client::group_view& view) {
  std::map<std::string_view, topic_reading> topics;
  for (std::size_t i = 0; i < view.lags.size(); ++i) {
    const auto& at = view.group.partitions[i];
    auto& topic = topics[at.topic];
    topic.has_commits = topic.has_commits || at.committed.has_value();
    if (!at.committed && view.lags[i] && view.lags[i]->bytes > 0)
      topic.first_unread = std::min(topic.first_unread, at.partition);
  }
  return topics;
}

// A wait that ends after a crash, or by an operator's reset, says nothing of the group's habits.
bool is_own_commit(const wire::group_description& group, const wire::group_partition_info& at,
                   std::uint64_t waited_ms) {
  const auto churn = churn_within(group, waited_ms);
  return churn.timeouts == 0 && churn.returns < 2 &&
         (!at.owner.empty() || group.generation == 0 || churn.rebalances > 0);
}

cluster::group_habits habits_of(cluster::group_pace pace, const auto& waits) {
  cluster::group_habits habits{pace, {}};
  for (const auto& [topic, wait] : waits)
    if (wait.long_wait_ms() > 0 && habits.waits.size() < wire::group_topics_max)
      habits.waits.push_back({topic, static_cast<std::uint32_t>(wait.long_wait_ms() / 1000)});
  return habits;
}

wire::stuck_partition stuck_at(const client::group_view& view, std::size_t index,
                               std::uint64_t age_ms) {
  const auto& at = view.group.partitions[index];
  const auto churn = churn_within(view.group, age_ms);
  wire::stuck_partition stuck{.topic = at.topic,
                              .partition = at.partition,
                              .age_ms = age_ms,
                              .member = at.owner,
                              .departures = churn.departures,
                              .unread = !at.committed && has_commits(view.group)};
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
  symptoms.subscriptions_differ = std::ranges::any_of(group.members, [&](const auto& each) {
    return !std::ranges::is_permutation(each.topics, group.members.front().topics);
  });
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

void lag_progress::backlog::observe(std::uint64_t age_ms, std::uint64_t bytes) noexcept {
  constexpr std::uint64_t margin_min_ms = 15'000;
  constexpr std::uint64_t margin_max_ms = 120'000;
  least_age_ms = std::min(least_age_ms, age_ms);
  least_bytes = std::min(least_bytes, bytes);
  most_bytes = std::max(most_bytes, bytes);
  grows = age_ms >= least_age_ms + std::clamp(least_age_ms / 2, margin_min_ms, margin_max_ms) &&
          bytes > least_bytes && bytes >= most_bytes - most_bytes / 10;
}

std::vector<cluster::habits_noted> lag_progress::look(lag_book::groups& groups,
                                                      std::uint64_t now_ms) {
  now_ms_ = now_ms;
  std::vector<cluster::habits_noted> changed;
  auto before = std::exchange(groups_, {});
  for (auto& group : groups) {
    const auto& name = group.view.group.name;
    if (auto known = before.extract(name))
      groups_.insert(std::move(known));
    else
      groups_.emplace(name, first_state(group));
    auto& state = groups_.at(name);
    group.measured_ms = now_ms;
    const bool measured =
        has_commits(group.view.group) &&
        std::ranges::any_of(group.view.lags, [](const auto& lag) { return !!lag; });
    state.turnover.look(group.view.group, now_ms,
                        measured ? std::optional<std::uint64_t>{group.total.age_ns / ms_in_ns}
                                 : std::nullopt);
    track(state, group);
    note_pace(state, group);
    judge(state, group);
    if (auto habits = habits_of(state.pace, state.waits); habits != group.habits) {
      changed.push_back({name, habits});
      group.habits = std::move(habits);
    }
  }
  return changed;
}

lag_progress::group_state lag_progress::first_state(const watched_group& group) const {
  group_state state{.first_seen_ms = now_ms_, .pace = group.habits.pace};
  for (const auto& [topic, usual_s] : group.habits.waits)
    state.waits.try_emplace(topic, std::uint64_t{usual_s} * 1000, now_ms_);
  return state;
}

void lag_progress::note_pace(group_state& state, const watched_group& watched) const {
  using cluster::group_pace;
  const auto& group = watched.view.group;
  if (watched.omitted_partitions > 0 && group.partitions.empty())
    return;
  std::uint64_t sum = 0;
  for (const auto& each : group.partitions)
    sum += each.committed_record ? each.committed_record->value
                                 : each.committed.value_or(byte_offset{}).value;
  const bool has_moved =
      std::exchange(state.offset_sum, sum) != sum && state.first_seen_ms < now_ms_;
  if (has_moved)
    state.committed_ms = now_ms_;
  if (group.generation == 0) {
    state.pace = has_moved ? group_pace::regular : state.pace;
  } else if (const auto brief = has_only_brief_members(group)) {
    if (!*brief)
      state.pace = group_pace::unknown;
    else if (group.members.empty() && has_commits(group))
      state.pace = group_pace::brief;
  }
}

void lag_progress::note_commit(partition_state& state, const wire::group_partition_info& at,
                               const client::group_lag& lag) const {
  // An operator who moves the offset back does not show that the group reads slowly. Producers
  // choose the times of records, so the offset must confirm that they are old.
  if (at.committed < state.committed || lag.age_ns < behind_ns ||
      at.committed >= state.earlier_end) {
    state.behind.reset();
  } else {
    if (!state.behind)
      state.behind = backlog{now_ms_};
    state.behind->observe(state.last_age_ms, lag.bytes);
  }
  state.committed = at.committed;
  state.record = at.committed_record;
  state.moved_ms = now_ms_;
  state.arrived_ms.reset();
}

void lag_progress::track(group_state& state, const watched_group& group) const {
  const auto& view = group.view;
  const auto& partitions = view.group.partitions;
  const auto topics = readings_of(view);
  const auto before = std::exchange(state.partitions, {});
  const bool shows_first_wait =
      state.pace == cluster::group_pace::brief ||
      (view.group.generation == 0 && state.pace != cluster::group_pace::regular);
  // Each entry has a topic's longest wait that has ended, and whether the group has shown no other.
  std::map<std::string_view, std::pair<std::uint64_t, bool>> waits;
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    const auto& at = partitions[i];
    const auto& lag = view.lags[i];
    if (!lag)
      continue;
    const auto known = before.find(at.log);
    auto next = known != before.end() ? known->second
                                      : partition_state{at.committed, at.committed_record, now_ms_};
    const bool arrived = known != before.end()
                             ? lag->end > next.last_end
                             : lag->age_ns / ms_in_ns < now_ms_ - state.first_seen_ms;
    // An unplaced offset has only a lower bound in bytes, which may change without a commit.
    if (at.committed_record ? next.record != at.committed_record : next.committed != at.committed) {
      const auto waited_ms = now_ms_ - next.moved_ms;
      if (at.committed >= next.committed && is_own_commit(view.group, at, waited_ms)) {
        auto& [longest_ms, is_first] = waits.try_emplace(at.topic, 0, true).first->second;
        longest_ms = std::max(longest_ms, waited_ms);
        is_first = is_first && !next.wanted;
      }
      note_commit(next, at, *lag);
    } else if (!next.arrived_ms && lag->records.value_or(2) > 1 &&
               (known != before.end() ? arrived : state.first_seen_ms < now_ms_)) {
      next.arrived_ms = now_ms_; // One record waits for ever if a client commits the last offset.
    }
    // A consumer that assigns itself may read only some partitions. It is expected to read a new
    // one only if it has read all others.
    const auto& topic = topics.at(at.topic);
    const auto width = group.first_widths.find(at.topic);
    const bool has_read_whole =
        width != group.first_widths.end() && topic.first_unread >= width->second;
    if (!next.wanted &&
        (at.committed ||
         (topic.has_commits && (has_read_whole || (arrived && view.group.generation > 0))))) {
      next.wanted = true;
      next.moved_ms = now_ms_;
    }
    next.in_read_topic = topic.has_commits;
    next.earlier_end = std::exchange(next.last_end, lag->end);
    next.last_age_ms = lag->age_ns / ms_in_ns;
    if (lag->bytes > 0 && lag->records != 0U)
      state.partitions.emplace(at.log, next);
  }
  for (const auto& [topic, wait] : waits)
    state.waits[std::string{topic}].observe(wait.first, now_ms_, wait.second || shows_first_wait);
  if (group.omitted_partitions == 0)
    std::erase_if(state.waits, [&](const auto& each) { return !topics.contains(each.first); });
}

bool lag_progress::find_stuck(const group_state& state, watched_group& group) const {
  const auto& view = group.view;
  const auto& partitions = view.group.partitions;
  const auto wait_in = [&](const std::string& topic) {
    const auto known = state.waits.find(topic);
    return known == state.waits.end() ? usual_wait{} : known->second;
  };
  // A member that works through the backlog of one partition lets its other partitions wait.
  std::set<std::string_view> busy;
  for (const auto& at : partitions)
    if (const auto known = state.partitions.find(at.log);
        known != state.partitions.end() && known->second.behind &&
        now_ms_ - known->second.moved_ms < confirmation_ms)
      busy.insert(at.owner);
  const bool commits = has_commits(view.group);
  const bool has_shown_pace =
      state.pace == cluster::group_pace::regular ||
      (state.pace == cluster::group_pace::unknown && view.group.generation > 0);
  const auto left = left_partitions(view.group);
  // Each entry has whether the wait harms, its time, the age of the record, and the partition.
  std::vector<std::tuple<bool, std::uint64_t, std::uint64_t, std::size_t>> found;
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    const auto known = state.partitions.find(partitions[i].log);
    if (known == state.partitions.end() || busy.contains(partitions[i].owner) || left[i])
      continue;
    const auto& at = known->second;
    const auto waited_ms = now_ms_ - at.moved_ms;
    if (waited_ms < confirmation_ms)
      continue;
    const auto churn = churn_within(view.group, std::min(waited_ms, storm_window_ms));
    // A consumer that is killed before its first commit shows nothing but timeouts.
    const bool crashes =
        (at.in_read_topic || !commits) && ((churn.returns >= 2 && churn.returns > group.members) ||
                                           (!commits && churn.timeouts > 0 && group.members > 0));
    const auto limit_ms =
        std::max(view.group.name.starts_with(connect_prefix) ? connect_limit_ms : 0,
                 wait_in(partitions[i].topic).limit_ms());
    const bool is_overdue = has_shown_pace && now_ms_ - at.arrived_ms.value_or(now_ms_) >= limit_ms;
    if (crashes || (at.wanted && waited_ms >= limit_ms))
      found.emplace_back(crashes || is_overdue, waited_ms, view.lags[i]->age_ns, i);
  }
  std::ranges::sort(found, std::ranges::greater{});
  auto& symptoms = group.symptoms;
  symptoms.stuck_count = static_cast<std::uint32_t>(found.size());
  found.resize(std::min(found.size(), stuck_max));
  for (const auto& [harms, waited_ms, age_ns, index] : found) {
    auto& stuck = symptoms.stuck.emplace_back(stuck_at(view, index, waited_ms));
    stuck.failed_attempts = state.turnover.failed_attempts(view.group, waited_ms);
    // A consumer whose database is down fails on every record. Only its progress in other
    // partitions shows that this record differs.
    const auto idle_ms = now_ms_ - state.committed_ms;
    stuck.suspect = found.size() == 1 && stuck.failed_attempts >= 2 &&
                    idle_ms + confirmation_ms <= waited_ms &&
                    idle_ms < usual_wait::default_limit_ms;
  }
  if (found.empty())
    return false;
  symptoms.usual_ms = wait_in(symptoms.stuck.front().topic).long_wait_ms();
  return std::get<bool>(found.front());
}

void lag_progress::judge(group_state& state, watched_group& group) const {
  auto& symptoms = group.symptoms = outline_of(group);
  bool is_harmed = find_stuck(state, group);
  std::uint64_t behind_ms = 0;
  bool falls_behind = false;
  for (const auto& [log, each] : state.partitions)
    if (each.behind) {
      behind_ms = std::max(behind_ms, now_ms_ - each.behind->since_ms);
      falls_behind = falls_behind || each.behind->grows;
    }
  const bool records_wait = group.total.age_ns / ms_in_ns >= confirmation_ms;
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
    is_harmed = is_harmed || falls_behind || records_wait;
  } else if (!symptoms.stuck.empty() && (is_harmed || !falls_behind)) {
    symptoms.age_ms = symptoms.stuck.front().age_ms;
    // A group whose consumers have failed on the record stays stuck between their restarts.
    const auto& first = symptoms.stuck.front();
    const bool tried = group.members > 0 || first.failed_attempts > 1 ||
                       (first.unread && group.view.group.generation == 0);
    symptoms.status = tried ? group_health::stuck : group_health::stopped;
  } else if (is_storm(recent, group)) {
    symptoms.status = group_health::unstable;
    symptoms.age_ms =
        state.status == group_health::unstable ? now_ms_ - state.problem_since_ms : recent.age_ms;
    is_harmed = falls_behind || records_wait;
  } else if (behind_ms >= confirmation_ms || falls_behind) {
    symptoms.stuck.clear();
    symptoms.stuck_count = 0;
    symptoms.status = group_health::lagging;
    is_harmed = falls_behind;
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
  symptoms.advice = is_problem(symptoms.status) && !is_harmed;
  if (is_problem(symptoms.status))
    add_culprits(group);
}

} // namespace lance::actors
