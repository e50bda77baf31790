#include "cluster/health/judge.hpp"

#include <algorithm>

#include "cluster/health/cluster_view.hpp"
#include "cluster/health/compaction_findings.hpp"
#include "cluster/health/held_readers.hpp"
#include "cluster/health/stalls.hpp"

namespace lance::cluster {

health_report judge(const health_facts& facts) {
  std::optional<cluster_view> view;
  if (facts.cluster)
    view.emplace(facts);
  health_report report;
  find_problems(facts, view ? &*view : nullptr, report.findings);
  std::vector<wire::finding> stalls;
  find_stalls(facts, stalls);
  // A stall follows the findings that may explain it, and comes before mere advice.
  const auto advice = std::ranges::find(report.findings, false, &wire::finding::degraded);
  report.findings.insert(advice, stalls.begin(), stalls.end());
  find_compaction_problems(facts, report.findings);
  find_held_readers(facts, report);
  report.stops = judge_stops(facts, view ? &*view : nullptr);
  return report;
}

bool degraded(const std::vector<wire::finding>& findings) noexcept {
  return std::ranges::any_of(findings, &wire::finding::degraded);
}

bool wants_more_replicas(const wire::cluster_log& log) noexcept {
  return log.replicas.size() < log.replicas_wanted;
}

std::size_t complete_replicas(const wire::cluster_log& log,
                              const std::vector<wire::cluster_node>& nodes) {
  return static_cast<std::size_t>(std::ranges::count_if(log.voters, [&](node_id voter) {
    const auto node = std::ranges::find(nodes, voter, &wire::cluster_node::id);
    const auto lag = std::ranges::find(log.lag, voter, &wire::follower_lag::node);
    return (node == nodes.end() || node->connected) && !contains(log.damaged, voter) &&
           (lag == log.lag.end() || !lag->behind());
  }));
}

} // namespace lance::cluster
