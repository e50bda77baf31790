// What this node tells about itself and the cluster: its state for clients, probes and metrics, the
// nodes and partitions for operators, and what is wrong. Private to the metadata actor's source
// files.
#pragma once

#include <array>
#include <map>
#include <string_view>
#include <vector>

#include "actors/metadata/metadata_leader.hpp"
#include "actors/metadata/metadata_nodes.hpp"
#include "actors/metadata/metadata_replicas.hpp"
#include "actors/metadata/metadata_state.hpp"
#include "cluster/health/finding_ages.hpp"
#include "cluster/health/judge.hpp"
#include "cluster/metadata/journal_progress.hpp"
#include "cluster/metadata/majority_watch.hpp"

namespace lance::actors {

class metadata_actor::health_part {
 public:
  /// All of them outlive this.
  health_part(metadata_actor& actor, const cluster::journal_progress& journal,
              const node_part& nodes, const state_part& state, const leader_part& leader,
              replica_part& replicas);

  void tick();
  void changed(const log_condition& what);
  /// The node may have come further since the last call: the actor that asked for it hears what has
  /// changed.
  void publish();
  /// Call it after node_part::linked(). `was_connected` is from before that call.
  void linked(const peer_link& what, bool was_connected);

  [[nodiscard]] wire::cluster_status status() const;
  [[nodiscard]] bool is_up(node_id node) const { return state_.is_up(node); }
  /// What is wrong, and which nodes may be stopped, as far as this node knows; valid until the next
  /// call. Without names for clients that may not see all topics.
  [[nodiscard]] const cluster::health_report& judged(bool with_names);
  [[nodiscard]] wire::cluster_log row_of(const cluster::log_placement& placed) const;
  [[nodiscard]] wire::cluster_node row_of(const cluster::node_row& node) const;
  /// Of a log that has no topic.
  [[nodiscard]] wire::cluster_log internal_row(log_id log, const char* name,
                                               std::uint32_t partition) const;

 private:
  struct published_state {
    wire::cluster_status status;
    bool coordinated = false; ///< the tables are complete, and `__meta` has a leader
    bool current = false;     ///< the replicas here have caught up since the start
    bool cut_off = false;     ///< The other nodes may be serving without this one.
    friend bool operator==(const published_state&, const published_state&) = default;
  };
  struct judgement {
    cluster::health_report report;
    std::uint64_t at_ns = 0;
    std::uint64_t took_ns = 0;
  };

  /// Returns the last result while it is younger than `reuse` times the CPU time that it took.
  [[nodiscard]] const cluster::health_report& judged(bool with_names, std::uint64_t reuse);
  void check_lag(std::uint64_t now_ns);
  void note_leaderless();
  void watch_majority();
  [[nodiscard]] cluster::health_facts facts(bool with_names) const;
  [[nodiscard]] cluster::compaction_facts compaction_facts(const std::vector<node_id>& reporting,
                                                           bool with_names) const;
  void add_report(wire::cluster_log& row) const;
  /// `here` is node_part::present().
  [[nodiscard]] std::optional<node_id> leader_of(log_id log, std::span<const node_id> here,
                                                 std::uint64_t now_ns) const;

  metadata_actor& actor_;
  const member_options& options_;
  const cluster::journal_progress& journal_;
  const node_part& nodes_;
  const state_part& state_;
  const leader_part& leader_;
  replica_part& replicas_;
  cluster::majority_watch majority_;
  std::map<log_id, std::string_view> troubled_; ///< of the logs here, with their state
  std::map<log_id, std::uint64_t> leaderless_since_ns_;
  std::array<judgement, 2> judged_; ///< without names, and with them
  std::set<node_id> silent_;        ///< The links to these nodes timed out, and were not closed.
  cluster::finding_ages ages_;
  published_state published_;
};

} // namespace lance::actors
