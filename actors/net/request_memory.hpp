// One network lane's part of the node's memory for requests (memory_shares::requests). Three
// quarters are for requests in progress and replies that clients have not read. One quarter is for
// the unread input of parked connections.
//
// Plain; the lane's thread. Lanes have fixed parts, so that counting needs no atomic operation.
#pragma once

#include <cstdint>
#include <utility>

#include "runtime/memory_shares.hpp"

namespace lance::actors {

class request_memory {
 public:
  request_memory(runtime::memory_share& of_node, std::uint32_t lanes) noexcept
      : of_node_(of_node), quarter_(of_node.limit() / lanes / 4) {}

  /// A connection has `now` bytes. `counted` is what the sum had of it, and becomes `now`.
  void count_held(std::size_t& counted, std::size_t now) noexcept {
    held_ += now - std::exchange(counted, now);
  }
  void count_parked(std::size_t& counted, std::size_t now) noexcept {
    parked_ += now - std::exchange(counted, now);
  }

  [[nodiscard]] std::uint64_t held_limit() const noexcept { return 3 * quarter_; }
  /// Connections get little credit, and those that do not read their replies are closed soon.
  [[nodiscard]] bool scarce() const noexcept { return held_ > held_limit() / 2; }
  /// Connections have to be closed at once.
  [[nodiscard]] bool exceeded() const noexcept { return held_ > held_limit(); }
  [[nodiscard]] bool can_park(std::size_t bytes) const noexcept {
    return bytes == 0 || parked_ + bytes <= quarter_;
  }

  /// Brings the node's sum up to date, for its metrics.
  void report() noexcept {
    of_node_.take(held_ + parked_);
    of_node_.give_back(std::exchange(reported_, held_ + parked_));
  }

 private:
  runtime::memory_share& of_node_;
  const std::uint64_t quarter_;
  std::uint64_t held_ = 0;
  std::uint64_t parked_ = 0;
  std::uint64_t reported_ = 0;
};

} // namespace lance::actors
