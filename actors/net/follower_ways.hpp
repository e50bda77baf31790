// A connection whose consumer is in this node's rack reads from the followers here. This class
// decides which of its partitions go to their leaders all the same: those that a follower has just
// refused, because it lags, or lacks the consumer's position.
//
// The class is plain and has one owner. Times are steady.
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>

#include "actors/messages/leader_map.hpp"

namespace lance::actors {

class follower_ways {
 public:
  /// Refused partitions are forwarded for this time. All of them return together: partitions that
  /// took turns would end each fetch at once, and the client would ask without a pause.
  static constexpr std::uint64_t detour_ns = 250 * ms_in_ns;
  /// The ways are chosen again after this time, since leader_map::edition() ignores who is in sync.
  static constexpr std::uint64_t renewal_ns = 1 * s_in_ns;

  /// The owner calls this before it asks is_served_here() for the partitions of a fetch.
  void begin_choice(std::uint64_t now_ns) {
    if (!has_new_refusal_ && now_ns >= detour_end_ns_)
      refused_.clear();
    has_new_refusal_ = false;
    chosen_ns_ = now_ns;
  }
  /// Returns whether the follower on this node is asked for a log that another node leads.
  [[nodiscard]] bool is_served_here(const leader_map& leaders, log_id log) const {
    const auto* report = leaders.report_of(log);
    return report != nullptr && std::ranges::contains(report->in_sync, leaders.self()) &&
           !leaders.is_relayed(report->leader) && !refused_.contains(log);
  }
  /// The next fetch forwards this partition, however late it comes.
  void note_refusal(log_id log, std::uint64_t now_ns) {
    if (refused_.empty())
      detour_end_ns_ = now_ns + detour_ns;
    refused_.insert(log);
    has_new_refusal_ = true;
  }
  /// Returns whether a fetch may continue with the ways of the previous one.
  [[nodiscard]] bool is_current(std::uint64_t now_ns) const noexcept {
    return refused_.empty() && now_ns < chosen_ns_ + renewal_ns;
  }

 private:
  std::set<log_id> refused_;
  std::uint64_t detour_end_ns_ = 0;
  std::uint64_t chosen_ns_ = 0;
  bool has_new_refusal_ = false;
};

} // namespace lance::actors
