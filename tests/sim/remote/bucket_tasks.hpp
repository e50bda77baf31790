// The tasks that the thread lance-remote runs in one life of a node.
#pragma once

#include <optional>

#include "actors/remote/segment_service.hpp"
#include "cluster/remote/lost_logs.hpp"
#include "tests/sim/node/sim_cluster.hpp"
#include "tests/sim/remote/sim_store.hpp"

namespace lance::sim::remote {

class site;

class bucket_tasks final : private cluster::remote::manager_host {
 public:
  bucket_tasks(site& of, sim_broker& on, sim_store& store);
  bucket_tasks(const bucket_tasks&) = delete;
  bucket_tasks& operator=(const bucket_tasks&) = delete;

  /// The site calls the function after each event.
  void end_turn() { tasks_.end_turn(); }
  /// The node has applied the committed entries, and learns which node leads `__meta`.
  void caught_up();
  /// Returns false while the log is being restored from the bucket.
  [[nodiscard]] bool may_open(const cluster::log_placement& row);

  [[nodiscard]] const sim_broker& host() const noexcept { return machine_; }
  [[nodiscard]] actors::remote::segment_service& segments() noexcept { return segments_; }
  [[nodiscard]] cluster::remote::bucket_manager& manager() noexcept { return manager_; }
  [[nodiscard]] bool has_seen_own_owner() const { return tasks_.has_seen_own_owner(); }
  /// A claim that is under way may still send its PUT when another leader has committed one.
  [[nodiscard]] bool may_claim() const;

  const bool has_wrong_prefix;
  std::map<log_id, batch_number>
      checked_offloads; ///< End of the manifest entries that were checked.

 private:
  runtime::task<std::optional<cluster::remote::captured_tables>> capture(log_id log,
                                                                         byte_offset from) override;
  runtime::task<bool> commit(term in_term, cluster::remote::encoded_entries entries) override;
  uuid new_store_id() override;

  [[nodiscard]] std::optional<std::uint64_t> permit();

  site& site_;
  environment& world_;
  sim_broker& machine_;
  process_timers timers_;
  const cluster::testing::meta_tables& tables_;
  std::optional<std::uint64_t> claimed_ns_; // The tables have had a bucket since this time.
  std::optional<term> leads_;
  task_host tasks_;
  actors::remote_board status_;
  cluster::remote::bucket_manager manager_;
  cluster::remote::compacted_uploads compacted_;
  actors::remote::segment_service segments_;
  cluster::remote::lost_logs lost_;
  bool restores_ = false;
};

} // namespace lance::sim::remote
