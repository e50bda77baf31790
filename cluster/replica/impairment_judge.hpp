// Decides whether this node is too impaired to lead, and which logs it then leaves to other nodes.
// A node with a slow disk, or one whose long packets are lost, answers all heartbeats, so no
// follower would replace it. The reasons are in cluster/design.md, "Impaired nodes".
//
// Each shard owns one judge. The owner
//   - reports the events of its replicas and of its links, and calls tick() every 50 ms;
//   - publishes verdict() in the node's condition, and passes the conditions of others to heard();
//   - while gives_up(), resigns each log that it leads for which should_resign() is true;
//   - postpones a campaign unless may_campaign();
//   - hands no log to a node that is_impaired().
//
// The class does no I/O and reads no clock. It changes only who leads, never what is committed.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>

#include "cluster/raft/raft.hpp"
#include "cluster/replica/lost_batch_watch.hpp"
#include "cluster/replica/slow_disk_watch.hpp"
#include "runtime/bytes.hpp"
#include "wire/node_condition.hpp"

namespace lance::cluster {

class impairment_judge {
 public:
  /// A verdict lasts for this time after its last evidence. The time doubles up to `pause_max_ns`
  /// when the next verdict comes within `pause_max_ns` after the end of the previous one.
  static constexpr std::uint64_t first_pause_ns = 60 * s_in_ns;
  static constexpr std::uint64_t pause_max_ns = 600 * s_in_ns;
  /// A tick counts as this time at most. So the evidence grows slowly on a node that is paused or
  /// short of CPU, where everything is late.
  static constexpr std::uint64_t step_max_ns = 60 * ms_in_ns;

  explicit impairment_judge(const raft_options& chosen) noexcept;

  // -- the replicas of the shard
  /// The leader's core has just been told of new batches.
  void appended(log_id log, const raft& core, std::uint64_t now_ns);
  /// The core may have changed in any way.
  void observe(log_id log, const raft& core, std::uint64_t now_ns);
  /// The replica ends, or its disk is full or has failed. This replaces observe() meanwhile.
  void forget(log_id log) noexcept { disk_.forget(log); }
  /// A message leaves with so many bytes of batches. This and received() are for logs whose appends
  /// to a node share one ordered connection: an append that arrives clears that connection.
  void sent(const message& what, std::uint64_t bytes);
  void sent(const message& what, std::span<const byte_view> beside);
  /// A message has arrived, and the core is about to get it.
  void received(const message& what, const raft& core);

  // -- the other nodes, and the other shards of this node
  void linked(node_id node);
  void unlinked(node_id node);
  /// A bulk connection to the node was established. The call precedes linked().
  void bulk_connected(node_id node);
  /// The node has sent its condition, which may come before linked().
  void heard(node_id node, const wire::node_condition& condition);
  /// Notes whether any shard of this node has a verdict. All shards then give up their logs.
  void set_node_impaired(bool impaired) noexcept { node_impaired_ = impaired; }

  void tick(std::uint64_t now_ns);

  // -- decisions, as of the last tick
  /// Returns what this shard has found.
  [[nodiscard]] std::optional<wire::impairment> verdict() const noexcept { return verdict_; }
  /// Returns whether the other node says that it is impaired.
  [[nodiscard]] bool is_impaired(node_id node) const;
  /// Returns whether this node is impaired, has had a second to hear the same of other nodes, and
  /// is not one of an impaired majority.
  [[nodiscard]] bool gives_up() const;
  /// Returns whether this node should resign a log that it leads. It keeps a log that the other
  /// voters cannot lead, or that they have not taken although it left it to them.
  [[nodiscard]] bool should_resign(log_id log, const membership& members);
  /// raft::resign() has succeeded.
  void resigned(log_id log) { left_ns_[log] = now_ns_; }
  /// Returns false while the other voters have precedence: until they have failed, and for
  /// raft_options::abstain_ns at most.
  [[nodiscard]] bool may_campaign(log_id log, const raft& core);

 private:
  struct other_node {
    std::uint64_t linked_ns = 0;
    bool linked = false;
    bool impaired = false;
    bool disk_full = false;
    bool can_lead = true; // The node has no other reason not to lead, such as a full disk.
  };

  void note(wire::impairment found);
  [[nodiscard]] bool leaves_to_others(log_id log, const membership& members);

  std::uint64_t unit_ns_;
  std::uint64_t abstain_ns_;
  slow_disk_watch disk_;
  lost_batch_watch batches_;
  std::map<node_id, other_node> others_;
  std::uint64_t now_ns_ = 0;
  std::optional<wire::impairment> verdict_;
  std::uint64_t pause_ns_ = 0; // It is 0 before the first verdict.
  std::uint64_t verdict_ends_ns_ = 0;
  bool node_impaired_ = false;
  std::optional<std::uint64_t> impaired_since_ns_;
  // This node has left each of these logs to the others at that time, and none of them has led it.
  std::map<log_id, std::uint64_t> left_ns_;
};

} // namespace lance::cluster
