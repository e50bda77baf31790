// Keeps the leaders of a node visible across one cut link. Each node tells the others which nodes
// it reaches. If two of its peers both say that they do not reach each other, it passes each of
// them the reports of the other one.
//
// Both ends have to say so. A node that was killed or hangs never does, so a third node that has
// not noticed its end yet does not vouch for it. Reports travel over one relay at most.
//
// The class is plain and has one owner. Times are steady. It holds the reports of each connected
// node, and for a node that is not connected those of each relay.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "actors/messages/leader_map.hpp"
#include "wire/leader_states.hpp"

namespace lance::actors {

class leader_relay {
 public:
  /// The delay is longer than the longest pause between two dials. So a start, a stop or a reset of
  /// a connection begins no relay.
  static constexpr std::uint64_t relay_after_ns = 3 * s_in_ns;
  /// A link between two other nodes counts as cut after this time.
  static constexpr std::uint64_t cut_after_ns = 10 * s_in_ns;

  using node_pair = std::pair<node_id, node_id>; ///< The lower id is the first.
  struct actions {
    std::vector<std::pair<node_id, wire::relay_states>> send; ///< Each frame follows its receiver.
    std::vector<leaders_reported> take; ///< They count like the reports of connected nodes.
    bool relayed_changed = false;       ///< relayed() or reached_by_peers() may have changed.
  };

  explicit leader_relay(node_id self) noexcept : self_(self) {}

  /// The connection replaces an earlier one. `takes_part`: the node knows frames of the kind
  /// `relay`.
  [[nodiscard]] actions connected(node_id node, bool takes_part, std::uint64_t now_ns);
  [[nodiscard]] actions disconnected(node_id node, std::uint64_t now_ns);
  /// A connected node has reported changes of the logs that it leads.
  [[nodiscard]] actions reported(node_id leader, std::span<const wire::led_log> logs);
  [[nodiscard]] actions heard(node_id from, const wire::relay_states& states, std::uint64_t now_ns);
  /// Call it about once a second.
  [[nodiscard]] actions tick(std::uint64_t now_ns);

  /// Returns whether the node runs, and only other nodes reach it.
  [[nodiscard]] bool is_relayed(node_id node) const { return sources_.contains(node); }
  [[nodiscard]] bool any_relayed() const noexcept { return !sources_.empty(); }
  [[nodiscard]] std::vector<node_id> relayed() const;
  /// Returns the nodes that this one does not reach, and of which a peer says that it does.
  [[nodiscard]] std::set<node_id> reached_by_peers() const;
  /// Returns the pairs of running nodes that do not reach each other. This node may be one of them.
  [[nodiscard]] std::vector<node_pair> cut_links(std::uint64_t now_ns) const;

 private:
  using led_logs = std::map<log_id, wire::led_log>;
  struct peer {
    bool takes_part = false;
    std::optional<std::set<node_id>> reached; ///< It is empty until the peer has said it.
    led_logs leads;
    std::set<node_id> gets;            ///< This node passes the peer the reports of these nodes.
    std::map<node_id, led_logs> gives; ///< The peer passes this node these reports, by leader.
  };

  void update(bool links_changed, std::uint64_t now_ns, actions& out);
  void find_gaps(std::uint64_t now_ns);
  void choose_sources(actions& out);
  /// Sends at least one frame, also without logs.
  void send(node_id to, node_id leader, std::span<const wire::led_log> logs, actions& out) const;

  const node_id self_;
  std::map<node_id, peer> peers_;
  std::map<node_pair, std::uint64_t> gaps_ns_; ///< Two peers do not reach each other since then.
  std::map<node_id, node_id> sources_; ///< This node believes one relay for each relayed node.
};

} // namespace lance::actors
