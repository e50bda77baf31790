// The connections of a shard's Raft groups to other nodes, and the messages that one turn of the
// lane has for them. Partitions use the shard's own pair of connections to a node that has such
// pairs. Internal logs, and all logs to other nodes, use the main pair.
//
// Plain; owned by the shard's storage actor, its thread. What is under way to a node is bounded by
// peer_unsent_max, on the shard's own pair by its share of that and one frame; more is dropped, as
// by a network.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <span>

#include "actors/messages/cluster_messages.hpp"
#include "actors/peers/append_loans.hpp"
#include "actors/peers/peer_outbox.hpp"
#include "cluster/raft/node_links.hpp"

namespace lance::actors {

class peer_lines {
 public:
  /// `shards`: of this node.
  explicit peer_lines(unsigned shards = 1) noexcept;

  enum class change : std::uint8_t {
    none,
    gained, ///< the node can be reached
    lost,   ///< its last connection broke
  };
  change linked(const peer_link& link, std::uint64_t now_ns = 0);
  [[nodiscard]] bool contains(node_id node) const { return links_.is_up(node); }
  /// Returns the table by which the log's Raft group judges the other nodes.
  [[nodiscard]] const cluster::node_links& links_of(log_id log) const noexcept {
    return log.value < cluster::internal_logs ? links_ : main_links_;
  }
  /// Returns false if the node's messages must be dropped, because it has no connection. A broker
  /// may still read some after the directory has reported its connection as lost.
  [[nodiscard]] bool accepts_from(node_id node) const { return nodes_.contains(node); }
  /// All connected nodes know idle Raft groups. The formats of a node are known before it gets its
  /// first message.
  [[nodiscard]] bool know_idle_groups() const;
  /// Returns the newest format level that a connected node reads, and 0 for any other node.
  [[nodiscard]] std::uint32_t formats_of(node_id node) const;

  /// False: the message is dropped. Borrows or copies `beside`.
  bool say(const cluster::message& what, std::span<const byte_view> beside);
  /// Hands over the messages since the last call.
  void flush(const std::function<void(const caf::actor& broker, peer_write frames)>& to);
  void wrote(const peer_wrote& what);
  /// The next message to the node brings a follower so many bytes of its backlog.
  void backlog_follows(node_id node, std::uint64_t bytes);
  /// Returns the bytes that have to leave this process until the last such message has left. Later
  /// messages do not count, so a busy link does not keep a follower from catching up.
  [[nodiscard]] std::uint64_t backlog_queued(node_id node) const;
  void clear() {
    nodes_.clear();
    links_.clear();
    main_links_.clear();
  }

  append_loans loans;

 private:
  struct peer_lane_state {
    caf::actor broker;
    std::uint64_t link = 0;
    std::uint64_t unsent = 0;
    std::uint64_t backlog_end = 0; // the position in the unsent bytes
  };
  struct pair_state {
    std::array<peer_lane_state, 2> lanes; // by wire::peer_lane
    peer_outbox out;

    [[nodiscard]] std::uint64_t bulk_queued() const noexcept {
      return lanes[1].unsent + out.bytes(wire::peer_lane::bulk);
    }
  };
  struct peer_state {
    std::array<pair_state, 2> pairs; // the main pair, and the shard's own
    std::uint32_t formats = 0;
    bool has_own_pair = false;

    /// Returns the index of the pair that partitions use.
    [[nodiscard]] std::size_t of_partitions() const noexcept { return has_own_pair ? 1 : 0; }
  };

  change note(const peer_link& link);

  const std::uint64_t own_unsent_max_;
  cluster::node_links links_;
  cluster::node_links main_links_; // The internal logs do not wait for the shard's own pair.
  std::map<node_id, peer_state> nodes_;
};

} // namespace lance::actors
