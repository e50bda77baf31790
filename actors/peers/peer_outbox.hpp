// What a shard's groups say to one other node in one turn, as frames (wire/protocol.md, "Between
// nodes"): appends, rebases and pieces of files travel one by one on the bulk lane, all other
// messages together on the control lane. So the beats of all groups are one write.
//
// Plain; one owner. Bounded by its owner, who takes what is there in every turn.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "actors/messages/cluster_messages.hpp"
#include "actors/peers/append_loans.hpp"
#include "cluster/raft/raft_message.hpp"
#include "runtime/bytes.hpp"
#include "wire/peer.hpp"

namespace lance::actors {

class peer_outbox {
 public:
  [[nodiscard]] static wire::peer_lane lane_of(const cluster::message& what) noexcept;

  /// Copies what travels beside, as far as `loans` does not lend it. The views hold during the
  /// call.
  void add(const cluster::message& what, std::span<const byte_view> beside,
           append_loans* loans = nullptr);

  [[nodiscard]] bool empty(wire::peer_lane lane) const noexcept { return bytes(lane) == 0; }
  [[nodiscard]] std::size_t bytes(wire::peer_lane lane) const noexcept {
    return lane == wire::peer_lane::control ? control_.size() : bulk_.size() + shared_bytes_;
  }
  /// Whole frames; the lane is empty then.
  [[nodiscard]] peer_write take(wire::peer_lane lane);

 private:
  void close_frame();
  void add_bulk(byte_view bytes, append_loans* loans);
  void add_head(const cluster::message& what, std::size_t bulk_bytes);

  std::vector<std::byte> control_; // closed frames, then the one being filled
  std::size_t open_at_ = 0;        // where that one begins
  std::vector<std::byte> bulk_;
  std::vector<shared_bulk> shared_;
  std::size_t shared_bytes_ = 0;
  // The sizes of the previous writes. A turn reserves as much, so that its vectors rarely grow.
  std::size_t previous_control_bytes_ = 0;
  std::size_t previous_bulk_bytes_ = 0;
};

} // namespace lance::actors
