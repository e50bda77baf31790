// A cluster of simulated nodes with one partition at a time. It restarts nodes that have died,
// gives their shards the logs that `__meta` places there, and has each deletion checked. A
// simulator derives from it, and adds its workload and its ledger.
#pragma once

#include <deque>
#include <map>
#include <memory>

#include "tests/sim/node/deletion_checker.hpp"
#include "tests/sim/node/meta_journal.hpp"
#include "tests/sim/node/peer_network.hpp"
#include "tests/sim/node/shard_client.hpp"

namespace lance::sim {

/// What a node has in memory.
struct running_node {
  explicit running_node(machine& on) : process(on), client(on.world, process) {}

  shard_process process;
  shard_client client;
  cluster::testing::meta_tables tables;
  std::size_t applied = 0; ///< Number of entries in `tables`.
  /// What the shard was last told about each of its logs.
  std::map<log_id, std::pair<cluster::log_placement, cluster::topic_policy>> placed;
};

struct sim_broker : machine {
  using machine::machine;

  std::unique_ptr<running_node> running; ///< Null while the node is down.
  bool is_retired = false;               ///< The node never starts again.
};

class sim_cluster {
 public:
  sim_cluster(const sim_cluster&) = delete;
  sim_cluster& operator=(const sim_cluster&) = delete;

  sim_broker& add_node();
  /// The history calls this after each event.
  void poll();
  /// All nodes are lost. The destructor of a derived class calls this.
  void end();
  [[nodiscard]] bool lives() const noexcept { return timers_.has_value(); }
  /// Gives `__meta` a new term, with any running node as its leader.
  void elect();
  /// The node applies the committed entries.
  void catch_up(sim_broker& node);

  [[nodiscard]] const cluster::log_placement* placement() const {
    return meta.tables.places.find(log_);
  }
  [[nodiscard]] const cluster::topic_policy& policy() const;

  meta_journal meta;
  bool unshared = false; ///< The only node runs without a cluster.

 protected:
  explicit sim_cluster(scenario& world);
  virtual ~sim_cluster() = default;

  // -- what a simulator adds
  /// The node has opened its data directory, and is about to start its shard.
  virtual void starting(sim_broker& node, actors::shard_storage_options& options) = 0;
  /// The node has died. Its shard exists until stopped().
  virtual void stopping(sim_broker&) {}
  virtual void stopped(sim_broker&) {}
  virtual void caught_up(sim_broker&) {}
  /// After a refusal the simulator calls catch_up() again.
  virtual bool may_open(sim_broker&, const cluster::log_placement&) { return true; }
  virtual void receiving(actors::peer_message&) {}
  /// A leader has given the batch its place.
  virtual void placed(const storage::batch_header& header, keyed_batch batch) = 0;
  /// Called for each open log after each turn of a shard. It must call check_deletions().
  virtual void inspect(sim_broker& node, actors::shard_log& log) = 0;
  /// `__meta` has new entries.
  virtual void tables_changed() {}
  [[nodiscard]] virtual bool store_works() { return true; }

  // -- what a simulator uses
  /// Starts the timers of the cluster, but no node.
  void begin();
  void repeat(std::uint64_t least_ms, std::uint64_t most_ms, std::function<void()> what);
  /// The workload uses this log from now on.
  void use_log(log_id log);
  void start(sim_broker& node);
  void stop(sim_broker& node);
  void retire(sim_broker& node);
  void check_deletions(const actors::shard_log& log);

  [[nodiscard]] sim_broker& node_of(node_id id) { return nodes_[id.value - 1]; }
  [[nodiscard]] sim_broker* any_running();
  /// Returns a node that leads the partition and knows all commits, or null.
  [[nodiscard]] sim_broker* any_leader();
  [[nodiscard]] actors::shard_log* log_on(const sim_broker& node) const;

  // cluster_operations.cpp
  /// Crashes, isolates or pauses the node, makes it the preferred leader, or disturbs `__meta`.
  void disturb(sim_broker& node);
  void set_disk(sim_broker& node, storage::disk_level level);
  void heal();
  /// Returns false if `__meta` is unavailable, or refuses the change.
  bool change_topic(wire::topic_policy change);
  void delete_records();

  std::deque<sim_broker> nodes_;
  peer_network network_;
  std::optional<mortal_timers> timers_;
  log_id log_;
  std::optional<deletion_checker> deletions_;

 private:
  [[nodiscard]] shard_process::neighbors neighbors_of(sim_broker& node);
  void note_sealed(sim_broker& node, actors::sealed& message);
  void entries_appended();
  void place_logs(sim_broker& node);

  // cluster_operations.cpp
  void tick();
  void note_conditions();
  void note_progress();
  void publish_holds();

  scenario& scenario_;
  record_number kept_offset_; // Committed by the keep-for group.
  term calm_term_;
};

} // namespace lance::sim
