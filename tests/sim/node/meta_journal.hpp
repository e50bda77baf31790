// The log `__meta` of a simulated cluster, and the work of its leader. An entry is committed when
// it is appended, and the nodes apply it later. The product's own functions plan the entries.
#pragma once

#include <functional>

#include "actors/messages/cluster_messages.hpp"
#include "cluster/metadata/leader_duties.hpp"
#include "cluster/remote/reported_starts.hpp"
#include "tests/cluster/remote/kept_bucket.hpp"
#include "tests/sim/node/scenario.hpp"

namespace lance::sim {

class meta_journal {
 public:
  /// `appended` is called after each append.
  meta_journal(scenario& world, std::function<void()> appended);

  void append(const cluster::remote::encoded_entries& more);
  /// Lists the first node, which makes the tables those of a cluster.
  void form_cluster();
  /// Begins a term, whose leader has no reports yet.
  void elect(std::optional<node_id> node);
  [[nodiscard]] bool takes_entries() const noexcept;

  /// Creates a topic with one partition on these nodes, whose log is next_log().
  void create_topic(wire::topic_policy policy, const std::vector<node_id>& replicas);
  [[nodiscard]] log_id next_log() const;
  /// Returns false if the product refuses the change.
  bool change_topic(log_id log, wire::topic_policy change);

  void take(node_id from, const actors::leader_report& report);
  /// Appends the log starts and the ends of moves that leaders have reported.
  void work();

  cluster::remote::encoded_entries entries;
  cluster::testing::meta_tables tables;
  cluster::log_reports reports;
  std::optional<node_id> leader;
  term current_term;
  std::uint64_t stalled_until_ns = 0; ///< The log has no majority until then.

 private:
  [[nodiscard]] bool follows_report(const cluster::topology_entry& entry) const;

  scenario& world_;
  std::function<void()> appended_;
  cluster::leader_duties duties_;
  cluster::remote::reported_starts starts_;
};

} // namespace lance::sim
