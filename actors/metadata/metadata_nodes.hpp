// The nodes of the cluster: how this one finds or forms it, which others belong to it, and which
// are connected. What is known is noted in the data directory, in the file `cluster`, before
// another node relies on it. Private to the metadata actor's source files.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "actors/messages/compaction_messages.hpp"
#include "actors/messages/impairment_messages.hpp"
#include "actors/metadata/connected_nodes.hpp"
#include "actors/metadata/metadata_actor.hpp"
#include "cluster/health/election_watch.hpp"
#include "cluster/metadata/cluster_notes.hpp"
#include "cluster/metadata/cluster_search.hpp"
#include "cluster/metadata/greeted_nodes.hpp"
#include "cluster/metadata/journal_members.hpp"
#include "cluster/metadata/journal_progress.hpp"
#include "runtime/format_range.hpp"

namespace lance::actors {

class metadata_actor::node_part {
 public:
  /// `journal` outlives this.
  node_part(metadata_actor& actor, const cluster::journal_progress& journal);

  /// True: this call found the cluster that the node belongs to from now on.
  [[nodiscard]] bool find_cluster();
  /// That cluster has no other node yet, and so no tables to read.
  [[nodiscard]] bool is_founder_alone() const noexcept { return search_.is_alone(); }
  /// The node belongs to this cluster: other actors hear of it, and its replica of `__meta` is
  /// opened.
  void join(const cluster::cluster_notes& notes);

  void tick();
  /// Tells the access book how old the cluster is, which decides the meaning of principals.
  void tell_age() const;
  void changed(const compaction_condition& what);
  /// The other nodes and all shards hear at once when the node's verdict changes.
  void changed(const shard_verdict& what);
  void changed(const internal_log_checked& what);
  void deposed(log_id log) { elections_.deposed(log, actor_.clock_.steady_ns()); }
  void linked(const peer_link& what) { connected_.linked(what, actor_.clock_.steady_ns()); }
  void heard(const peer_condition& what) { connected_.heard(what); }
  /// A node has connected, and was accepted or rejected.
  void seen(const peer_seen& what);
  /// The directory of peers accepts the nodes that this says.
  void tell_peers();
  /// The tables, which are complete, may have other nodes or newer formats. Called again and again,
  /// because a step may fail.
  void take_table();
  /// Which nodes have replicas of `__meta` and of the logs of consumer groups follows from the
  /// table, and from what draining nodes still have.
  void place_journal();
  /// These pairs of running nodes do not reach each other, so another node should lead `__meta`.
  void note_cut_links(std::span<const std::pair<node_id, node_id>> links);
  void removed(node_id node) { greeted_.removed(node, connected(node)); }
  /// The operator hears why there is no cluster yet.
  void report_search() const;
  /// And what an unfinished upgrade keeps from clients. Called again and again.
  void report_upgrade();

  /// None: this node belongs to no cluster yet.
  [[nodiscard]] const std::optional<cluster::cluster_notes>& notes() const noexcept {
    return notes_;
  }
  [[nodiscard]] connected_nodes& connections() noexcept { return connected_; }
  [[nodiscard]] bool connected(node_id node) const { return connected_.has(node); }
  /// Nodes of the table without a connection to this one; and the others, with this one.
  [[nodiscard]] std::vector<node_id> away() const;
  [[nodiscard]] std::vector<node_id> present() const;
  /// As greeted_nodes::replaced().
  [[nodiscard]] std::vector<node_id> replaced() const {
    return greeted_.replaced(actor_.contents_.places);
  }
  /// The newest formats that the node reads; 0: it is not connected.
  [[nodiscard]] std::uint32_t formats_of(node_id node) const;
  [[nodiscard]] std::optional<wire::node_condition> condition_of(node_id node) const;
  /// Returns the verdict of the first shard that has one.
  [[nodiscard]] std::optional<wire::impairment> impaired() const;
  /// Nodes as they greeted. The leader's duties forget those that were taken over.
  [[nodiscard]] cluster::greeted_nodes& greeted() noexcept { return greeted_; }

  /// Why newer formats may not be written yet; empty: every node reads them.
  [[nodiscard]] std::string hinders_upgrade(std::uint32_t level = runtime::newest_formats) const;
  /// The formats that the leader raises the cluster to without being asked.
  [[nodiscard]] std::uint32_t formats_due() const;
  /// Returns how many replicas each node has memory for. A node that does not tell, because it is
  /// offline or runs an older version, counts as one of this node's size.
  [[nodiscard]] std::map<node_id, std::uint64_t> partitions_max() const;
  /// Returns the defaults of topics, as far as the nodes have told them.
  [[nodiscard]] cluster::cluster_defaults topic_defaults() const;

  /// Of `__meta` and of the logs of consumer groups.
  [[nodiscard]] const cluster::journal_members& journal_members() const noexcept {
    return journal_members_;
  }
  [[nodiscard]] group_policy journal_group() const;

 private:
  [[nodiscard]] bool save(const cluster::cluster_notes& found);
  void set_shared(const cluster::cluster_notes& notes);
  void note_nodes();
  void tell_journal_group();
  void take_formats();
  [[nodiscard]] std::uint32_t founding_formats() const;
  [[nodiscard]] bool is_new_cluster() const;
  [[nodiscard]] wire::node_condition own_condition() const;
  [[nodiscard]] std::vector<node_id> removed_nodes() const;

  metadata_actor& actor_;
  const member_options& options_;
  const cluster::journal_progress& journal_;
  cluster::cluster_search search_; ///< until there are notes
  std::optional<cluster::cluster_notes> notes_;
  cluster::greeted_nodes greeted_;
  connected_nodes connected_;
  cluster::election_watch elections_;
  std::map<std::uint16_t, wire::impairment> verdicts_; ///< The key is the shard.
  std::set<log_id> corrupted_internal_logs_;
  cluster::journal_members journal_members_;
  std::set<node_id> cut_ends_;
  std::vector<node_id> told_removed_;             ///< to the directory of peers
  bool reported_unnamed_peers_ = false;           ///< the log has it
  bool reported_upgrade_ = false;                 ///< the same
  std::optional<byte_offset> topics_searched_at_; ///< `any_tiered_` holds at this position.
  bool any_tiered_ = false;
  const std::uint64_t began_ns_;
  std::map<log_id, wire::compaction_state> blocked_compactions_; ///< The replicas are this node's.
};

} // namespace lance::actors
