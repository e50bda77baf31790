// A site is one cluster: its machines and their network, its `__meta`, and its clients. An entry of
// `__meta` is committed when it is appended, and the nodes apply it later. The site has one topic
// with one partition at a time, and one consumer group.
#pragma once

#include <deque>
#include <memory>

#include "cluster/groups/group.hpp"
#include "cluster/remote/restore_cluster.hpp"
#include "tests/sim/remote/node_process.hpp"

namespace lance::sim::remote {

class site {
 public:
  site(environment& in, sim_store& bucket, std::uint8_t name);
  ~site();
  site(const site&) = delete;
  site& operator=(const site&) = delete;

  // -- for the history -------------------------------------------------------------------------
  machine& add_machine();
  void begin_new(std::size_t nodes);
  /// The first machine has the restored logs, and `books` their ledgers.
  void begin_restored(const cluster::restored_cluster& restored, const site& source);
  /// All nodes are lost.
  void end();
  /// The history calls the function after each event.
  void end_turn();
  void end_faults();
  void harm();
  /// Does nothing while no node can take the command.
  void change_bucket(wire::bucket_action action);
  /// A new leader of `__meta` lists the whole bucket, as each leader does once a day.
  void elect();

  /// Returns what keeps the site from being at rest with a whole bucket, or an empty text.
  [[nodiscard]] std::string_view unfinished();
  /// The consumer begins again, and has_read_all() tells when it has reached the end.
  void read_again();
  [[nodiscard]] bool has_read_all() const noexcept { return has_read_all_; }
  [[nodiscard]] bool lives() const noexcept { return timers_.has_value(); }
  [[nodiscard]] bool changes_bucket() const noexcept { return changer_ != nullptr; }
  /// Returns whether a node restores a log that has lost all replicas.
  [[nodiscard]] bool awaits_log() const noexcept { return awaits_log_; }
  [[nodiscard]] std::optional<wire::remote_standing> standing() const;

  // -- for the nodes ---------------------------------------------------------------------------
  void send(const cluster::message& what, std::vector<std::byte> beside);
  /// Returns false if the term has ended, or `__meta` has no majority.
  bool commit(term in_term, const cluster::encoded_entries& more);
  void report(node_id by, const wire::start_report& start);
  void report(const cluster::membership& members);
  void replica_opened(const machine& on);
  /// The log that had lost all replicas is about to open.
  void log_restored();
  void read();
  /// Returns the keys of the objects that a restore can use now.
  [[nodiscard]] std::set<std::string> readable_keys();
  [[nodiscard]] cluster::encoded_entries state_of_groups() const;
  [[nodiscard]] const cluster::log_placement* placement() const;

  environment& world;
  sim_store& store;
  const uuid id;
  bool unshared = false;
  cluster::encoded_entries entries;
  cluster::testing::meta_tables tables;
  cluster::log_reports reports; ///< The starts of these reports may not be committed.
  machine* meta_leader = nullptr;
  term meta_term;
  byte_offset groups_position;
  std::map<log_id, ledger> books;
  std::set<log_id> deleted_logs;
  bool is_held = false;     ///< The site was restored, and the operator has not adopted the bucket.
  bool is_replaced = false; ///< The operator gives the bucket to another site.
  bool has_given_up = false; ///< The operator has given up the kept folders.
  bool is_watched = false;   ///< A restore reads the bucket, and no log is lost meanwhile.
  std::uint64_t writes_left = 0;

 private:
  void append(const cluster::encoded_entries& more);
  void repeat(std::uint64_t least_ms, std::uint64_t most_ms, void (site::*what)());
  void begin();
  void start(machine& one);
  void stop(machine& one);
  void retire(machine& one);
  [[nodiscard]] machine* any_running();
  [[nodiscard]] hosted_replica* replica_on(const machine& one) const;
  [[nodiscard]] hosted_replica* any_leader();
  [[nodiscard]] bool takes_entries() const;
  void keep_up();

  // site_changes.cpp has what clients and operators do.
  void create_topic();
  void produce();
  void delete_records();
  void replace_topic();
  void move();
  void isolate_survivor();
  void lose_majority(machine& survivor);
  void lose_only_replica();

  sim_store other_prefix_;
  std::deque<machine> machines_;
  std::vector<node_id> first_nodes_;
  std::optional<mortal_timers> timers_;
  log_id log_;
  std::uint64_t stalled_until_ns_ = 0;
  const machine* changer_ = nullptr;
  bool awaits_log_ = false;
  std::set<std::string> keys_at_loss_;
  record_number first_record_at_loss_;
  std::uint32_t transactions_ = 0;
  std::uint64_t position_ = 0;
  bool has_read_all_ = false;
  std::optional<cluster::partition_offset> committed_offset_;
};

/// Judges a PUT or a DELETE that a node of the site is about to send.
void check_change(site& by, const node_process& node, const cluster::store_request& request);

} // namespace lance::sim::remote
