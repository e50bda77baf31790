// This node as a part of its cluster. A node that starts, or joins, takes these steps:
//
//   1. It finds its cluster: in the data directory, or through the nodes of its configuration.
//      cluster/metadata/cluster_search.hpp decides, metadata_nodes.hpp carries it out.
//   2. It reads `__meta` as far as that is committed, and applies the entries to its tables.
//      actors/journal/internal_log.hpp knows when they are complete.
//   3. It opens the replicas that the tables place on it: metadata_replicas.hpp.
//   4. It serves when all are open, and is ready when they have caught up with their leaders:
//      cluster/metadata/node_start.hpp. metadata_health.hpp tells clients and probes.
//
// From then on it applies each committed entry, and metadata_state.hpp watches that it keeps up.
// While it leads `__meta` it also plans them:
// metadata_leader.hpp. A node without replication.peers takes the same steps, alone.
//
// Private to the metadata actor's source files.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actors/metadata/metadata_admin.hpp"
#include "actors/metadata/metadata_health.hpp"
#include "actors/metadata/metadata_leader.hpp"
#include "actors/metadata/metadata_nodes.hpp"
#include "actors/metadata/metadata_replicas.hpp"
#include "actors/metadata/metadata_state.hpp"
#include "actors/metadata/report_outbox.hpp"
#include "cluster/metadata/journal_progress.hpp"

namespace lance::actors {

class metadata_actor::cluster_part {
 public:
  explicit cluster_part(metadata_actor& actor);

  // -- messages, in the order in which a start brings them
  void begin();
  void seen(const peer_seen& what);
  void linked(const peer_link& what);
  void wrote(const peer_wrote& what) { nodes_.connections().wrote(what); }
  void heard(const peer_condition& what) {
    nodes_.heard(what);
    state_.tell_nodes(); // The condition has the addresses of the node's listeners.
  }
  void heard(const peer_leaders& what);
  void heard(const peer_relay& what) { state_.heard(what); }
  void led(const log_led& what);
  void settled(const journal_settled& what);
  void confirmed(const leadership_confirmed& what);
  /// Committed entries of `__meta`, or why there are none.
  void read(read_reply& reply);
  void read_on();
  void caught_up(log_id log) { replicas_.caught_up(log); }
  void give_up_replica(log_id log) { replicas_.give_up(log); }
  void rewind_groups(const log_continued& what) { replicas_.rewind_groups(what); }
  void changed(const log_condition& what) { health_.changed(what); }
  void changed(const compaction_condition& what) { nodes_.changed(what); }
  void changed(const shard_verdict& what) { nodes_.changed(what); }
  void changed(const internal_log_checked& what) { nodes_.changed(what); }
  void reported(const leader_report& what);
  /// The leader of `__meta` has answered so many reports, or they have failed.
  void reports_answered(std::size_t requests);
  void reported(leaders_reported what) { state_.reported(std::move(what.logs)); }
  void tick();

  void leadership_changed(bool leads);
  /// An entry of `__meta` was applied.
  void applied(const applied_entry& what);
  /// Puts the topic's last partitions on these nodes, before the leader's duties choose others.
  void place_assigned(const cluster::topic& row, std::vector<std::vector<node_id>> assignments);
  [[nodiscard]] std::function<void()> hold_placements() { return leader_.hold_plans(); }
  /// `__meta` was compacted: what lies before this batch stands behind it again.
  void compacted(batch_number first);
  /// True: the request waits for the tables, or was about the cluster and is answered.
  bool handle(const control_request& request);
  void publish() { health_.publish(); }

  // -- what other parts of the metadata actor ask
  /// This node leads `__meta`, and may plan changes.
  [[nodiscard]] bool leads() const noexcept { return journal_.leads(); }
  [[nodiscard]] tables_status tables() const { return state_.tables(); }
  [[nodiscard]] bool is_up(node_id node) const { return state_.is_up(node); }
  [[nodiscard]] wire::cluster_status status() const { return health_.status(); }
  [[nodiscard]] const cluster::health_report& judged(bool with_names) {
    return health_.judged(with_names);
  }
  /// Returns how many replicas of partitions this node has.
  [[nodiscard]] std::size_t replica_count() const noexcept { return replicas_.count(); }
  [[nodiscard]] cluster::node_room room() const { return {nodes_.partitions_max(), nodes_.away()}; }
  [[nodiscard]] cluster::cluster_defaults topic_defaults() const { return nodes_.topic_defaults(); }
  /// Empty while there is none.
  [[nodiscard]] std::string uuid() const;
  /// The log of a partition, if it is led here and the tables are complete.
  [[nodiscard]] std::optional<log_id> led_log(topic_id topic, std::uint32_t partition) const;
  /// Where each log of the topic is served is known here.
  [[nodiscard]] bool reaches_all(const cluster::topic& topic) const;
  [[nodiscard]] std::vector<wire::log_leader> leaders_of(const std::vector<log_id>& logs) const;
  /// Adds which nodes have the log, and which one leads it.
  void add_places(wire::partition_info& to) const;
  /// Adds which nodes have replicas of the logs of consumer groups.
  void add_members(groups_placed& to) const;

 private:
  /// A request that came before the tables were complete. Each is its connection's only one.
  struct waiting_request {
    control_request what;
    std::uint64_t since_ns = 0;
  };

  void find_cluster();
  void join(const cluster::cluster_notes& notes);
  void complete_tables();
  void follow_up();
  void refuse_entry(errc why);
  void report_to_leader();
  void applied_to_topic(const cluster::metadata_change& change, const std::vector<log_id>& logs);
  [[nodiscard]] bool can_answer(wire::command code) const;
  [[nodiscard]] bool soon_answers(wire::command code) const;
  void serve_waiting();

  metadata_actor& actor_;
  const member_options& options_;
  const cluster::journal_progress& journal_;
  node_part nodes_;
  state_part state_;
  replica_part replicas_;
  leader_part leader_;
  health_part health_;
  admin_part admin_;
  std::vector<waiting_request> waiting_;
  report_outbox outbox_{options_.self.id};
};

} // namespace lance::actors
