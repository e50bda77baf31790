// The simulated cluster has one committed `__meta` with the product's tables, and three nodes that
// apply it late. Its steps imitate actors/metadata/metadata_mirrors.cpp and the shards. The cluster
// checks the promises that hold when a row or a group changes.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "cluster/metadata/topology.hpp"
#include "cluster/mirror/fetcher.hpp"
#include "cluster/mirror/group_gate.hpp"
#include "cluster/mirror/mirrors_reports.hpp"
#include "tests/sim/mirror/mirrored_log.hpp"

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
};

struct model_group {
  cluster::group_origin origin;
  std::map<std::uint32_t, std::int64_t> offsets;
  std::int64_t wanted_ms = 0; ///< A client last waited for the group at this time.
};

class model_cluster {
 public:
  static constexpr std::size_t node_count = 3;

  model_cluster(environment& world, model_source& source);

  /// Returns whether the operator's command has changed the table.
  bool change(const wire::change_mirror_request& asked);
  [[nodiscard]] cluster::mirror::call_result<wire::mirror_updated>
  update(const wire::mirror_update& asked);
  void take(const wire::mirror_report& report);
  /// Sends the node's report, as the mirror actor does.
  void report(std::size_t node);
  [[nodiscard]] std::vector<wire::mirror_progress> progress(const std::string& topic) const;
  [[nodiscard]] result<wire::mirror_log_state> ask(const wire::mirror_log_request& asked);
  [[nodiscard]] result<> append(std::size_t node, log_id log,
                                const cluster::mirror::mirror_frame& frame);
  /// Only a take-over may release a group that still has members, or for which no client waits.
  [[nodiscard]] wire::mirror_groups_state
  change_groups(std::span<const wire::mirror_group_change> changes, bool is_takeover);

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
  /// Returns the main topic's row as the node knows it, if the node knows the present topic.
  [[nodiscard]] const wire::mirror_topic* row_at(std::size_t node) const;

  std::array<model_node, node_count> nodes;
  std::size_t meta_leader = 0;
  std::map<log_id, mirrored_log> logs;
  std::map<std::string, model_group> groups;
  std::set<wire::acl> acls;

 private:
  void apply(const cluster::mirror::mirror_entry& entry);
  void apply_to_topics(const cluster::metadata_entry& entry);
  void publish();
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
  std::array<std::int64_t, partition_count> replaced_ends_{}; // Earlier topics had these ends.
};

} // namespace lance::sim::mirror
