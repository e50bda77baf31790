// The judgement of health: facts in, findings out. It answers two questions, which are never mixed:
// is something wrong, and may a node be stopped now? The third one, whether a node serves, is that
// of its probes and depends on no other node (actors/ops/health.hpp).
//
// Pure; any thread. Takes a look at each partition.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "wire/cluster_commands.hpp"

namespace lance::cluster {

/// A partition that its node does not serve as it should.
struct troubled_partition {
  std::string topic;
  std::uint32_t partition = 0;
  std::string state; ///< as DescribeTopic names it: `fenced`, `damaged`, ...
};

struct compaction_facts {
  struct blocked_replica {
    node_id node;
    wire::concerned_partition partition;
    wire::blocked_compaction report;
  };
  std::vector<blocked_replica> blocked = {}; ///< Each node reports at most one.
  /// The topics have cleanup.policy=compact, and compaction was neither switched on nor off.
  std::vector<std::string> waiting_topics = {};
  /// The compacted partitions have these indexes in the logs of health_facts::cluster.
  std::vector<std::size_t> compacted_logs = {};
};

/// As far as the judging node knows them: all that follow `status` may be missing.
struct health_facts {
  wire::cluster_status status;
  /// What the leader of `__meta` knows. None: the node runs alone, or does not lead.
  std::optional<wire::cluster_description> cluster = std::nullopt;
  /// Its internal logs, as if they were topics.
  std::vector<wire::cluster_log> internal = {};
  std::vector<node_id> full = {}; ///< nodes that are out of disk space
  /// Of a node that runs alone. In a cluster `cluster` has what is wrong with replicas.
  std::vector<troubled_partition> partitions = {};
  /// Where other nodes reach this one; set while it belongs to no cluster yet.
  std::string joins_at = {};
  std::optional<wire::unready_reason> unready = std::nullopt; ///< this node's, see its probes
  /// These nodes run on a new, empty data directory, and have not joined again yet.
  std::vector<node_id> replaced = {};
  std::optional<wire::stall_cause> stall = std::nullopt; ///< this node's
  std::vector<wire::held_transaction> transactions = {}; ///< Each node reports at most one.
  compaction_facts compaction = {};
  bool elections_repeat = false; ///< This node loses the same leaderships again and again.
  bool lacks_cpu = false;        ///< The threads of this node wait for a CPU during its stall.
  /// Both nodes of each pair run, and they do not reach each other. The lower id is the first.
  std::vector<std::pair<node_id, node_id>> cut_links = {};
  bool leader_is_relayed = false; ///< `__meta` has a leader, which only other nodes reach.
  std::optional<wire::impairment> impaired = std::nullopt; ///< The judging node says so of itself.
  /// The leaders of these logs are known to all nodes, but have not reported to a new leader of
  /// `__meta` yet.
  std::set<log_id> unreported = {};
  /// Topics whose retention.bytes is an upper limit that the operator has not chosen.
  std::vector<std::string> without_retention_rule = {};
};

/// Returns the nodes that have or get a replica, in ascending order: the wanted ones, and those
/// that are leaving and were not declared lost.
[[nodiscard]] std::vector<node_id> holders_of(const wire::cluster_log& log);
/// Returns false if the remaining holders may be new ones, which have no records yet.
[[nodiscard]] bool has_records_without(const wire::cluster_log& log,
                                       const std::vector<node_id>& lost);

struct health_report {
  std::vector<wire::finding> findings; ///< worst first
  std::map<node_id, wire::stop_answer> stops;
  /// The findings with these indexes are about transactions, and lack their ids.
  std::map<std::size_t, wire::held_transaction> transactions = {};
};

[[nodiscard]] health_report judge(const health_facts& facts);

/// Returns the findings with those transactional ids that the client may see.
[[nodiscard]] std::vector<wire::finding>
findings_for(const health_report& report, const std::function<bool(std::string_view)>& may_see);

/// Advice does not count.
[[nodiscard]] bool degraded(const std::vector<wire::finding>& findings) noexcept;

/// Fewer replicas are placed than the topic asks for. Whether those that are placed vote is another
/// question.
[[nodiscard]] bool wants_more_replicas(const wire::cluster_log& log) noexcept;

/// Voters that have all that is committed, and can be reached: those that the next failure leaves.
[[nodiscard]] std::vector<node_id> complete_voters(const wire::cluster_log& log,
                                                   const std::vector<wire::cluster_node>& nodes);
[[nodiscard]] std::size_t complete_replicas(const wire::cluster_log& log,
                                            const std::vector<wire::cluster_node>& nodes);

} // namespace lance::cluster
