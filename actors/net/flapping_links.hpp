// Notices links to other nodes that end again and again, as they do when long packets are lost.
// Such a link returns at once, and the leaders at its other end have not changed. Metadata waits
// for its return, so that clients keep those leaders.
//
// The class does no I/O and reads no clock. Each network actor owns one.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "runtime/types.hpp"

namespace lance::actors {

class flapping_links {
 public:
  /// Longest time between two ends of a flapping link; by default a silent one ends after 3 s.
  static constexpr std::uint64_t period_max_ns = 10 * s_in_ns;
  /// Time for the reconnection of a busy node, and for the other node's report of what it leads.
  static constexpr std::uint64_t return_ns = s_in_ns;

  void ended(node_id node, std::uint64_t now_ns) {
    if (now_ns < std::exchange(stable_from_ns_[node], now_ns + period_max_ns))
      until_ns_ = now_ns + return_ns;
  }
  [[nodiscard]] bool awaits_return(std::uint64_t now_ns) const noexcept {
    return now_ns < until_ns_;
  }

 private:
  std::map<node_id, std::uint64_t> stable_from_ns_;
  std::uint64_t until_ns_ = 0;
};

} // namespace lance::actors
