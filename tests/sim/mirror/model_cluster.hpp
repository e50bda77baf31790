// The simulated cluster has one committed `__meta` with the product's tables, and three nodes that
// apply it late. Its steps imitate actors/metadata/metadata_mirrors.cpp and the shards. The cluster
// checks the promises that hold when a row changes.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <string>

#include "cluster/metadata/topology.hpp"
#include "cluster/mirror/fetcher.hpp"
#include "cluster/mirror/mirrors_reports.hpp"
#include "cluster/mirror/mirrors_shapes.hpp"
#include "tests/sim/mirror/mirrored_log.hpp"
#include "tests/sim/mirror/model_coordinator.hpp"
#include "tests/sim/mirror/model_rights.hpp"

namespace lance::sim::mirror {

struct model_node {
  bool is_up = true;
  std::int64_t changes_ms = 0;      ///< A node that is down starts again at this time.
  std::int64_t frozen_until_ms = 0; ///< The node applies no entry before this time.
  std::int64_t current_ms = 0;      ///< The node last had all entries at this time.
  std::shared_ptr<const cluster::mirror::mirror_tables> tables;
  /// The fetcher has told this progress after its last step.
  std::vector<cluster::mirror::fetched_log> fetched;
  int forwards = 0; ///< The member counts the forwarded batches under way.
  std::vector<wire::mirror_forwarding> forwarded; ///< Ranges since the last report.
};

/// What a task of the leader of `__meta` shares with `lnc mirror status`.
struct task_status {
  bool needs_refresh = false;
  wire::mirror_link_facts facts{};
};

class model_cluster {
 public:
  static constexpr std::size_t node_count = 3;

  model_cluster(environment& world, model_source& source);

  /// Returns whether the operator's command has changed the table.
  bool change(const wire::change_mirror_request& asked);
  bool delete_topic(const std::string& name);
  bool change_retention(const std::string& topic, const wire::topic_setting& setting);
  void finish_upgrade();
  /// Sends a client's batch to the source, and keeps its offsets for the node's next report.
  produce_answer forward(std::size_t node, const cluster::mirror::source_partition& to,
                         const batch_bytes& batch);
  [[nodiscard]] cluster::mirror::call_result<wire::mirror_updated>
  update(const wire::mirror_update& asked);
  void take(const wire::mirror_report& report);
  /// Sends the node's report, as the mirror actor does.
  void report(std::size_t node);
  [[nodiscard]] std::vector<wire::mirror_topic_status>
  statuses(std::span<const std::string> topics) const;
  [[nodiscard]] result<wire::mirror_log_state> ask(const wire::mirror_log_request& asked);
  [[nodiscard]] result<> append(std::size_t node, log_id log,
                                const cluster::mirror::mirror_frame& frame);

  void elect_meta(std::size_t node);
  /// Nodes apply entries, and leaders abort the transactions that no coordinator knows.
  void tick();

  [[nodiscard]] const cluster::mirror::mirrors& table() const noexcept { return table_; }
  [[nodiscard]] const std::shared_ptr<const cluster::mirror::mirror_tables>&
  tables() const noexcept {
    return tables_;
  }
  /// Both functions are about the main topic, and return null while it lacks a row or its logs.
  [[nodiscard]] const wire::mirror_topic* row() const noexcept { return row_; }
  [[nodiscard]] mirrored_log* log_of(std::uint32_t partition) { return main_logs_[partition]; }
  /// Both functions return null if the topic does not exist here.
  [[nodiscard]] mirrored_log* log_of(const partition_name& at);
  [[nodiscard]] const cluster::topic* find(const std::string& name) const {
    return topics_.find(name);
  }
  /// Returns the greatest end that a log of this name has had, also before a recopy.
  [[nodiscard]] std::int64_t greatest_end(const partition_name& at);
  /// Returns the main topic's row as the node knows it, if the node knows the present topic.
  [[nodiscard]] const wire::mirror_topic* row_at(std::size_t node) const;

  std::array<model_node, node_count> nodes;
  std::size_t meta_leader = 0;
  std::map<log_id, mirrored_log> logs;
  model_coordinator groups;
  model_rights rights;
  task_status catalog_status;
  task_status group_status;

 private:
  void apply(const cluster::mirror::mirror_entry& entry);
  void apply_to_topics(const cluster::metadata_entry& entry);
  void publish();
  [[nodiscard]] cluster::topic_facts facts() const;
  void check_transition(const wire::mirror_topic& before, const wire::mirror_topic& after);
  void check_fork(const wire::mirror_topic& own, std::uint32_t partition);
  void check_returned(const wire::mirror_topic& before, std::uint32_t partition);
  [[nodiscard]] const std::string& topic_of(log_id log) const;

  environment& world_;
  model_source& source_;
  cluster::mirror::mirrors table_;
  cluster::metadata topics_;
  cluster::topology places_;
  cluster::mirror::mirror_reports reports_;
  std::shared_ptr<const cluster::mirror::mirror_tables> tables_;
  const wire::mirror_topic* row_ = nullptr;
  std::array<mirrored_log*, partition_count> main_logs_{};
  std::map<partition_name, std::int64_t> replaced_ends_; // Earlier topics had these ends.
};

} // namespace lance::sim::mirror
