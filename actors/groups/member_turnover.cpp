#include "actors/groups/member_turnover.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors {

namespace {

constexpr std::uint32_t loop_departures_min = 3;
/// A member that works for longer than its poll interval and this time is in no loop.
constexpr std::int64_t loop_work_max_ms = 120'000;
/// The next departure of a loop may be so much later than the previous period suggests.
constexpr std::int64_t loop_slack_ms = 15'000;
/// The bound limits the memory of one group. Some members suffice to see a loop.
constexpr std::size_t successors_max = 64;

bool ends_membership(const wire::group_rebalance& event) noexcept {
  return event.cause == "member_left" || event.cause == "session_ended";
}

} // namespace

void member_turnover::look(const wire::group_description& group, std::uint64_t now_ms,
                           std::optional<std::uint64_t> lag_ms) {
  if (group.generation < generation_) // The group has been deleted and created again.
    *this = {};
  std::uint32_t shortest_ms = 0;
  for (const auto& member : group.members)
    if (member.poll_interval_ms > 0 && (shortest_ms == 0 || member.poll_interval_ms < shortest_ms))
      shortest_ms = member.poll_interval_ms;
  if (shortest_ms > 0)
    poll_interval_ms_ = shortest_ms;
  const auto now = static_cast<std::int64_t>(now_ms);
  const bool keeps_up = lag_ms && *lag_ms < poll_interval_ms_ / 10;
  const bool kept_up = std::exchange(kept_up_, keeps_up);
  const auto known = generation_;
  for (const auto& event : group.recent) {
    if (event.generation <= known)
      continue;
    generation_ = event.generation;
    const auto at_ms = now - static_cast<std::int64_t>(event.age_ms);
    if (ends_membership(event))
      note_departure(event, at_ms, kept_up && keeps_up);
    else if (event.cause == "member_joined" && newest_.departures > 0 &&
             at_ms - newest_.last_ms <= poll_interval_ms_ + lifetime_max_ms() &&
             successors_.size() < successors_max)
      successors_.try_emplace(event.member, successor{at_ms, newest_});
  }
  // A departure shows only when the rebalance that it causes has ended.
  std::erase_if(successors_, [&](const auto& each) {
    return now - each.second.joined_ms > 2 * lifetime_max_ms();
  });
}

void member_turnover::note_departure(const wire::group_rebalance& event, std::int64_t at_ms,
                                     bool keeps_up) {
  newest_ = {1, at_ms, at_ms};
  const auto known = successors_.find(event.member);
  if (known == successors_.end())
    return;
  const auto lifetime_ms = std::max<std::int64_t>(0, at_ms - known->second.joined_ms);
  const auto before = known->second.after;
  successors_.erase(known);
  // A job that does its work and leaves in order may run as often as it likes. Its runs may happen
  // to last a poll interval, but only a consumer that does not poll leaves old records unread.
  const bool slow = !keeps_up && overran(event, lifetime_ms);
  if (lifetime_ms > lifetime_max_ms() || (!slow && event.cause != "session_ended"))
    return;
  newest_ = {before.departures + 1, before.first_ms, at_ms};
  if (newest_.departures < loop_departures_min)
    return;
  loop_ = {.departures = newest_.departures,
           .lifetime_ms = static_cast<std::uint64_t>(lifetime_ms),
           .poll_interval_ms = slow ? poll_interval_ms_ : 0};
  loop_began_ms_ = newest_.first_ms;
  loop_ends_ms_ = at_ms + (at_ms - before.last_ms) + loop_slack_ms;
}

std::optional<wire::member_loop> member_turnover::loop(std::uint64_t now_ms) const {
  const auto now = static_cast<std::int64_t>(now_ms);
  if (loop_.departures == 0 || now > loop_ends_ms_)
    return std::nullopt;
  auto found = loop_;
  found.age_ms = static_cast<std::uint64_t>(now - loop_began_ms_);
  return found;
}

std::uint32_t member_turnover::failed_attempts(const wire::group_description& group,
                                               std::uint64_t window_ms) const {
  std::map<std::string_view, std::uint64_t> joined;
  std::uint32_t attempts = 0;
  for (const auto& event : group.recent) {
    if (event.age_ms > window_ms)
      continue;
    if (event.cause == "member_joined")
      joined.try_emplace(event.member, event.age_ms);
    if (const auto known = joined.find(event.member);
        known != joined.end() && ends_membership(event)) {
      attempts += overran(event, static_cast<std::int64_t>(known->second - event.age_ms)) ? 0 : 1;
      joined.erase(known);
    }
  }
  return attempts;
}

// The times of events that different looks have seen are not exact, so a tenth may be missing.
bool member_turnover::overran(const wire::group_rebalance& departure,
                              std::int64_t lifetime_ms) const noexcept {
  return departure.cause == "member_left" && poll_interval_ms_ > 0 &&
         lifetime_ms >= poll_interval_ms_ - poll_interval_ms_ / 10;
}

std::int64_t member_turnover::lifetime_max_ms() const noexcept {
  return poll_interval_ms_ + loop_work_max_ms;
}

} // namespace lance::actors
