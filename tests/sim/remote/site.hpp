// A site is one cluster that uses the bucket, with its clients and its operator. It has one topic
// with one partition at a time, and one consumer group whose offsets go to the bucket.
#pragma once

#include <deque>
#include <memory>

#include "cluster/groups/group.hpp"
#include "cluster/remote/restore_cluster.hpp"
#include "tests/sim/remote/bucket_tasks.hpp"
#include "tests/sim/remote/ledger.hpp"

namespace lance::sim::remote {

class site final : public sim_cluster {
 public:
  site(environment& in, sim_store& bucket, std::uint8_t name);
  ~site() override;

  // -- for the history -------------------------------------------------------------------------
  void begin_new(std::size_t nodes);
  /// The first machine has the restored logs, and `books` their ledgers.
  void begin_restored(const cluster::remote::restored_cluster& restored, const site& source);
  /// The history calls the function after each event.
  void end_turn();
  void end_faults();
  void harm();
  /// Does nothing while no node can take the command.
  void change_bucket(wire::bucket_action action);

  /// Returns what keeps the site from being at rest with a whole bucket, or an empty text.
  [[nodiscard]] std::string_view unfinished();
  /// The consumer begins again, and has_read_all() tells when it has reached the end.
  void read_again();
  [[nodiscard]] bool has_read_all() const noexcept { return has_read_all_; }
  /// Returns whether the topic was both tiered and compacted, so that no restore is promised.
  [[nodiscard]] bool is_mixed() const noexcept {
    return !world.compacts && deletions_->was_compacted();
  }
  [[nodiscard]] bool changes_bucket() const noexcept { return changer_ != nullptr; }
  /// Returns whether a node restores a log that has lost all replicas.
  [[nodiscard]] bool awaits_log() const noexcept { return awaits_log_; }
  [[nodiscard]] std::optional<wire::remote_standing> standing();

  // -- for the nodes ---------------------------------------------------------------------------
  /// Returns false if the term has ended, or `__meta` has no majority.
  bool commit(term in_term, const cluster::remote::encoded_entries& more);
  /// The log that had lost all replicas is about to open.
  void log_restored();
  /// Returns the keys of the objects that a restore can use now.
  [[nodiscard]] std::set<std::string> readable_keys();
  [[nodiscard]] cluster::remote::encoded_entries state_of_groups() const;

  environment& world;
  sim_store& store;
  const uuid id;
  const cluster::testing::meta_tables& tables = meta.tables;
  byte_offset groups_position;
  std::map<log_id, ledger> books;
  std::set<log_id> deleted_logs;
  bool is_held = false;     ///< The site was restored, and the operator has not adopted the bucket.
  bool is_replaced = false; ///< The operator gives the bucket to another site.
  bool has_given_up = false; ///< The operator has given up the kept folders.
  bool is_watched = false;   ///< A restore reads the bucket, and no log is lost meanwhile.
  std::uint64_t writes_left = 0;

 private:
  void starting(sim_broker& node, actors::shard_storage_options& options) override;
  void stopped(sim_broker& node) override;
  void caught_up(sim_broker& node) override { tasks_.at(node.id).caught_up(); }
  bool may_open(sim_broker& node, const cluster::log_placement& row) override {
    return tasks_.at(node.id).may_open(row);
  }
  void placed(const storage::batch_header& header, keyed_batch batch) override;
  void inspect(sim_broker& node, actors::shard_log& log) override;
  void tables_changed() override;
  bool store_works() override;

  void start_workload();
  void check_offloads(sim_broker& node, storage::log& log);
  [[nodiscard]] bool is_idle(sim_broker& node) const;
  void keep_up();

  // site_changes.cpp has what clients and operators do.
  void create_topic();
  void produce();
  void read();
  void take_records(std::uint64_t from, const fetch_result& found);
  void take_refusal(actors::shard_log& log, std::uint64_t from, errc refusal);
  void operate();
  void change_settings();
  void replace_topic();
  void move();
  void isolate_survivor();
  void lose_majority(sim_broker& survivor);
  void lose_only_replica();

  sim_store other_prefix_;
  std::map<node_id, bucket_tasks> tasks_; // Of the running nodes.
  std::vector<node_id> first_nodes_;
  const sim_broker* changer_ = nullptr;
  bool awaits_log_ = false;
  std::set<std::string> keys_at_loss_;
  record_number first_record_at_loss_;
  std::uint64_t position_ = 0;
  std::uint64_t consumers_ = 0; // Replies to an earlier consumer are dropped.
  bool has_read_all_ = false;
  std::optional<cluster::partition_offset> committed_offset_;
};

/// Checks that the bucket has a segment that a replica has offloaded.
void check_offload(site& by, log_id log, const storage::remote::segment_metadata& segment);
/// Judges a PUT or a DELETE that a node of the site is about to send.
void check_change(site& by, const bucket_tasks& node,
                  const cluster::remote::store_request& request);

} // namespace lance::sim::remote
