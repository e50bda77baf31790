// Follows the joins and departures of one consumer group over many looks, and tells a consumer that
// drops out again and again from a deployment. A deployment replaces each member once, and the new
// member stays. In a loop, the successor of a departed member soon drops out too.
//
// The class is pure, and has one owner.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "wire/group_causes.hpp"
#include "wire/group_commands.hpp"

namespace lance::actors {

class member_turnover {
 public:
  /// Takes the rebalances that are new since the previous call. `lag_ms` is the age of the oldest
  /// unread record, if it is known.
  void look(const wire::group_description& group, std::uint64_t now_ms,
            std::optional<std::uint64_t> lag_ms = {});
  /// Returns the loop until its next departure is overdue.
  [[nodiscard]] std::optional<wire::member_loop> loop(std::uint64_t now_ms) const;
  /// Counts the consumers that have joined within `window_ms` and have ended again. A consumer that
  /// has left after its max.poll.interval.ms does not count, because it may only be slow.
  [[nodiscard]] std::uint32_t failed_attempts(const wire::group_description& group,
                                              std::uint64_t window_ms) const;

 private:
  /// In a chain, each departed member is the successor of the previous one.
  struct chain {
    std::uint32_t departures = 0;
    std::int64_t first_ms = 0;
    std::int64_t last_ms = 0;
  };
  struct successor {
    std::int64_t joined_ms = 0;
    chain after{};
  };

  void note_departure(const wire::group_rebalance& event, std::int64_t at_ms, bool keeps_up);
  [[nodiscard]] bool overran(const wire::group_rebalance& departure,
                             std::int64_t lifetime_ms) const noexcept;
  [[nodiscard]] std::int64_t lifetime_max_ms() const noexcept;

  std::uint64_t generation_ = 0;
  std::uint32_t poll_interval_ms_ = 0; ///< The value is 0 until a Kafka client has been a member.
  bool kept_up_ = false;               ///< The group had hardly any lag at the previous look.
  chain newest_;
  std::map<std::string, successor> successors_;
  wire::member_loop loop_;
  std::int64_t loop_began_ms_ = 0;
  std::int64_t loop_ends_ms_ = 0;
};

} // namespace lance::actors
