// A leader that cannot read the bucket serves no remote segment, and uploads none. So it hands its
// copied logs to nodes that can, and gets none back until it reads again. If no node reads the
// bucket, leadership stays as it is.
//
// The class does no I/O and reads no clock. log_tiering owns it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>

#include "actors/messages/remote_board.hpp"

namespace lance::actors {

class bucket_failover {
 public:
  /// An idle node notices an outage only at its next read of `owner`. The leader waits for longer,
  /// so that an outage of the store itself moves no log.
  explicit bucket_failover(std::uint64_t owner_interval_ns) noexcept
      : delay_ns_(std::min(owner_interval_ns, 60 * s_in_ns) + 30 * s_in_ns) {}

  void set_own(const bucket_access& access) noexcept { own_ = access; }
  void set_peer(node_id node, std::optional<bool> reads) { peers_[node] = reads; }

  [[nodiscard]] bool hands_over() const noexcept { return own_.failing_ns >= delay_ns_; }
  [[nodiscard]] bool is_successor(node_id node) const { return reads(node) == true; }
  /// Returns whether the node gets no copied log, even as its preferred leader.
  [[nodiscard]] bool avoids(node_id node) const {
    return own_.reads == true && reads(node) == false;
  }

 private:
  [[nodiscard]] std::optional<bool> reads(node_id node) const {
    const auto found = peers_.find(node);
    return found != peers_.end() ? found->second : std::nullopt;
  }

  const std::uint64_t delay_ns_;
  bucket_access own_;
  std::map<node_id, std::optional<bool>> peers_;
};

} // namespace lance::actors
