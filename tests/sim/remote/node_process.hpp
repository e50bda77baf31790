// A process is one life of a node. It applies the entries of `__meta` to its own tables, and owns
// the courses and the replicas, as the actors and the thread lance-remote do in a real node.
#pragma once

#include <map>
#include <memory>

#include "cluster/remote/compacted_uploads.hpp"
#include "cluster/remote/lost_logs.hpp"
#include "cluster/remote/piece_loads.hpp"
#include "cluster/remote/segment_courses.hpp"
#include "tests/sim/remote/hosted_replica.hpp"
#include "tests/sim/remote/sim_store.hpp"

namespace lance::sim::remote {

class site;

/// A machine outlives its processes.
struct machine {
  machine(environment& world, node_id self);

  node_id id;
  std::size_t index; ///< No other machine of the history has this number.
  sim_disk disk;
  storage::options chosen;
  std::map<log_id, cluster::vote_record> votes; ///< The cluster simulator tests the file of votes.
  storage::disk_level disk_level = storage::disk_level::ok;
  std::uint64_t isolated_until_ns = 0;
  bool has_wrong_prefix = false;
  bool is_retired = false;
  std::unique_ptr<node_process> process;
};

class node_process final : private cluster::keeper_host {
 public:
  node_process(site& of, machine& on, sim_store& store);
  ~node_process();
  node_process(const node_process&) = delete;
  node_process& operator=(const node_process&) = delete;

  [[nodiscard]] bool needs_restart() const;
  /// The site calls the function after each event.
  void end_turn();
  /// Applies the committed entries, and learns which node leads `__meta`.
  void catch_up();
  void catch_up_later();

  /// Returns null unless the node has an open replica of the log.
  [[nodiscard]] hosted_replica* replica_of(log_id log) const;
  [[nodiscard]] const machine& host() const noexcept { return machine_; }
  [[nodiscard]] const cluster::testing::meta_tables& tables() const noexcept { return tables_; }
  [[nodiscard]] cluster::bucket_keeper& keeper() noexcept { return keeper_; }
  [[nodiscard]] bool has_seen_own_owner() const { return courses_.has_seen_own_owner(); }
  /// A claim that is under way may still send its PUT when another leader has committed one.
  [[nodiscard]] bool may_claim() const;

 private:
  friend class hosted_replica;

  cluster::task<std::optional<cluster::captured_tables>> capture(log_id log,
                                                                 byte_offset from) override;
  cluster::task<bool> commit(term in_term, cluster::encoded_entries entries) override;
  uuid new_store_id() override;

  [[nodiscard]] std::optional<std::uint64_t> permit();
  void place(const cluster::log_placement& row);
  void take(const cluster::piece_news& news);

  site& site_;
  environment& world_;
  machine& machine_;
  mortal_timers timers_;
  cluster::testing::meta_tables tables_;
  std::size_t applied_ = 0;
  std::uint64_t unclaimed_ns_ = 0; // The tables had no bucket at this time.
  std::optional<term> leads_;
  course_host courses_;
  storage::piece_cache cache_;
  cluster::bucket_keeper keeper_;
  cluster::compacted_uploads compacted_;
  cluster::segment_courses segments_;
  cluster::piece_loads loads_;
  cluster::lost_logs lost_;
  cluster::piece_failures failures_;
  bool restores_ = false;
  bool has_reply_buffer_ = true; // The pool of reply buffers has a single one.
  std::map<log_id, std::unique_ptr<hosted_replica>> replicas_;
};

} // namespace lance::sim::remote
