// Watches every output of every replica, and judges the promises that hold at all times:
//   - a term has one leader;
//   - a leader that an episode has guarded is not deposed;
//   - a new node acknowledges at L1 only while commits are younger than an election timeout, and
//     for an election timeout at most after the election of its successor;
//   - no leader has evidence that it led after the election of its successor;
//   - a new node asks for pre-votes only while the voters that it needs are linked;
//   - a leader that has resigned does not campaign until it has followed another, or for
//     abstain_ns, unless the other voters are no linked majority or have campaigned in vain;
//   - a former coordinator renews no session later than an election timeout after the next
//   election;
//   - no leader calls a committed position out of range;
//   - an older node gets no message that it cannot read.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "tests/sim/failover/model_replica.hpp"

namespace lance::sim::failover {

class ledger {
 public:
  struct log_entry {
    std::vector<std::size_t> voters;   ///< The first one is the preferred leader.
    std::optional<std::size_t> leader; ///< This node has won the newest term, and may be gone.
    term in_term;
    bool guarded = false; ///< That leader must stay.
    bool has_losses = false;
    batch_number committed_end{1};        ///< Some replica has known this end as committed.
    std::map<term, std::uint64_t> won_ns; ///< Each of these terms got its leader at that time.
  };

  explicit ledger(environment& shared);

  /// `links` is null on an older node.
  void judge(std::size_t node, const cluster::node_links* links, const model_replica& who,
             const cluster::raft_output& out);
  void opened(std::size_t node, std::size_t log) { watch_of(node, log) = {}; }
  void judge_sent(const cluster::message& what, bool to_new_node);
  /// The node renews a session for a request that has arrived at that time.
  void judge_renewal(std::size_t node, const model_replica& who, std::uint64_t arrived_ns);
  /// The node answers a fetch at a position that was committed when the fetch arrived.
  void judge_fetch(std::size_t node, const model_replica& who, batch_number start);
  void judge_evidence(std::size_t node, const model_replica& who);
  void unguard_all();

  std::vector<log_entry> logs;
  std::uint64_t vote_requests = 0;
  std::uint64_t heartbeats = 0;

 private:
  struct replica_watch {
    bool leads = false;
    batch_number end;
    batch_number committed_end;
    std::uint64_t waits_since_ns = 0; // The leader has committed nothing since, despite batches.
    std::optional<std::uint64_t> resigned_ns;
    std::ptrdiff_t campaigns = 0; // The node has begun so many since it had a leader.
  };

  [[nodiscard]] replica_watch& watch_of(std::size_t node, std::size_t log) {
    return watches_[log * world_.shape.nodes + node];
  }
  /// Returns when the first leader after the replica's term was elected.
  [[nodiscard]] std::optional<std::uint64_t> succeeded_ns(const model_replica& who) const;
  void judge_role(std::size_t node, const model_replica& who);
  void judge_acks(std::size_t node, const model_replica& who, const cluster::ack_points& acks);
  void judge_campaign(std::size_t node, const cluster::node_links& links, const model_replica& who);

  environment& world_;
  std::vector<replica_watch> watches_;
};

} // namespace lance::sim::failover
