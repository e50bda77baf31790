#include "actors/messages/remote_board.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors {

namespace {

/// A failed request is retried within a minute. After a longer pause nothing needs it any more.
constexpr std::uint64_t failure_streak_pause_ns = 300 * s_in_ns;

// Another thread may have noted a time after the caller has read its clock.
std::uint64_t board_age_ms(std::uint64_t then_ns, std::uint64_t now_ns) noexcept {
  return (now_ns - std::min(now_ns, then_ns)) / ms_in_ns;
}

wire::remote_segment with_age(const noted_segment& noted, std::uint64_t now_ns) {
  auto segment = noted.segment;
  segment.age_ms = board_age_ms(noted.since_ns, now_ns);
  return segment;
}

} // namespace

void remote_board::set_bucket(std::string url, std::string endpoint, std::uint64_t now_ns) {
  const std::lock_guard lock{guard_};
  fixed_.url = std::move(url);
  fixed_.endpoint = std::move(endpoint);
  fixed_.standing = wire::remote_standing::unknown;
  standing_ns_ = now_ns;
}

void remote_board::set_standing(wire::remote_standing standing, std::string owner,
                                std::uint64_t history, std::uint64_t now_ns) {
  const std::lock_guard lock{guard_};
  if (std::exchange(fixed_.standing, standing) != standing)
    standing_ns_ = now_ns;
  fixed_.owner = std::move(owner);
  fixed_.history = history;
}

void remote_board::note_request(remote_request request, remote_outcome outcome,
                                std::string_view answer, std::string_view remedy,
                                std::uint64_t now_ns) {
  const std::lock_guard lock{guard_};
  ++totals_.requests[static_cast<std::size_t>(request)][static_cast<std::size_t>(outcome)];
  if (outcome == remote_outcome::ok) {
    answered_ns_ = now_ns;
    if (const auto own = failures_.find(request); own != failures_.end())
      own->second.outcome = remote_outcome::ok;
    return;
  }
  auto& streak = failures_[request];
  if (streak.outcome == remote_outcome::ok || now_ns > streak.last_ns + failure_streak_pause_ns)
    streak.first_ns = now_ns;
  streak.last_ns = now_ns;
  // A store that is full answers each HEAD and fails each PUT, as if it refused them.
  streak.outcome = answered_ns_ > streak.first_ns ? remote_outcome::refused : outcome;
  streak.answer = answer;
  streak.remedy = remedy;
}

void remote_board::add(remote_counter which, std::uint64_t amount) {
  const std::lock_guard lock{guard_};
  totals_.counters[static_cast<std::size_t>(which)] += amount;
}

void remote_board::set_shard(std::uint16_t shard, remote_shard_figures figures) {
  const std::lock_guard lock{guard_};
  std::swap(shards_[shard], figures);
}

void remote_board::set_cache_bytes(std::uint64_t bytes) {
  const std::lock_guard lock{guard_};
  fixed_.cache_bytes = bytes;
}

void remote_board::set_state_stored(log_id log, std::optional<std::uint64_t> at_ns) {
  const std::lock_guard lock{guard_};
  if (at_ns)
    states_ns_[log] = *at_ns;
  else
    states_ns_.erase(log);
}

void remote_board::set_kept_folders(std::uint64_t count) {
  const std::lock_guard lock{guard_};
  fixed_.kept_folders = count;
}

void remote_board::set_tiered_topics(bool any) {
  const std::lock_guard lock{guard_};
  fixed_.has_tiered_topics = any;
}

// A streak lasts from its first failure to its last, so a single failure never grows into an alarm.
std::optional<wire::failed_store_request> remote_board::worst_failure(std::uint64_t now_ns) const {
  std::optional<wire::failed_store_request> worst;
  for (const auto& [request, streak] : failures_) {
    wire::failed_store_request failure{.request = std::string{wire::to_text(request)},
                                       .answer = streak.answer,
                                       .remedy = streak.remedy,
                                       .age_ms = board_age_ms(streak.last_ns, now_ns)};
    // Any success shows that the store is back. It does not show that the node has the permission
    // for another kind of request.
    const bool has_ended =
        streak.outcome == remote_outcome::ok ||
        (streak.outcome == remote_outcome::failed && answered_ns_ >= streak.last_ns);
    if (!has_ended && now_ns <= streak.last_ns + failure_streak_pause_ns)
      failure.lasts_ms = board_age_ms(streak.first_ns, streak.last_ns);
    if (!worst || failure.lasts_ms > worst->lasts_ms ||
        (failure.lasts_ms == worst->lasts_ms && failure.age_ms < worst->age_ms))
      worst = std::move(failure);
  }
  // The refusal of a HEAD has no body, so another request that is refused now explains it better.
  if (worst && worst->lasts_ms && worst->request == wire::to_text(remote_request::head))
    for (const auto& [request, streak] : failures_)
      if (request != remote_request::head && streak.outcome == remote_outcome::refused &&
          streak.last_ns >= failures_.at(remote_request::head).first_ns) {
        worst->request = wire::to_text(request);
        worst->answer = streak.answer;
        worst->remedy = streak.remedy;
      }
  return worst;
}

wire::remote_report remote_board::report(std::uint64_t now_ns) const {
  const std::lock_guard lock{guard_};
  auto made = fixed_;
  if (made.standing == wire::remote_standing::no_bucket)
    return made;
  made.standing_ms = board_age_ms(standing_ns_, now_ns);
  if (answered_ns_)
    made.answer_age_ms = board_age_ms(*answered_ns_, now_ns);
  made.failure = worst_failure(now_ns);
  const noted_segment* oldest = nullptr;
  for (const auto& [number, shard] : shards_) {
    made.remote_bytes += shard.remote_bytes;
    made.backlog_segments += shard.backlog_segments;
    made.backlog_bytes += shard.backlog_bytes;
    made.missing_objects += shard.missing_objects;
    made.unlisted_replicas += shard.unlisted_replicas;
    if (const auto listed_ns = shard.oldest_listing_ns)
      made.listing_age_ms =
          std::max(made.listing_age_ms.value_or(0), board_age_ms(*listed_ns, now_ns));
    if (const auto& waits = shard.oldest_waiting;
        waits && (oldest == nullptr || waits->since_ns < oldest->since_ns))
      oldest = &*waits;
    for (const auto& each : shard.unreadable)
      made.unreadable.push_back(with_age(each, now_ns));
  }
  if (oldest != nullptr)
    made.oldest_waiting = with_age(*oldest, now_ns);
  for (const auto& [log, at_ns] : states_ns_)
    made.state_age_ms = std::max(made.state_age_ms.value_or(0), board_age_ms(at_ns, now_ns));
  return made;
}

std::vector<blocking_front> remote_board::blocking_fronts() const {
  const std::lock_guard lock{guard_};
  std::vector<blocking_front> all;
  for (const auto& [number, shard] : shards_)
    all.insert(all.end(), shard.blocking.begin(), shard.blocking.end());
  return all;
}

// A node with a wrong endpoint or prefix gets responses, but not this cluster's objects.
bucket_access remote_board::access(std::uint64_t now_ns) const {
  using wire::remote_standing;
  const std::lock_guard lock{guard_};
  if (fixed_.standing == remote_standing::no_bucket)
    return {};
  if (fixed_.standing == remote_standing::missing || fixed_.standing == remote_standing::foreign)
    return {false, now_ns - std::min(now_ns, standing_ns_)};
  const auto gets = failures_.find(remote_request::get);
  if (gets != failures_.end() && gets->second.outcome != remote_outcome::ok)
    return {false, gets->second.last_ns - std::min(gets->second.last_ns, gets->second.first_ns)};
  return {answered_ns_.has_value()};
}

remote_board::totals remote_board::counted() const {
  const std::lock_guard lock{guard_};
  return totals_;
}

} // namespace lance::actors
