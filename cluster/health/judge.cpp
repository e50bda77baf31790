#include "cluster/health/judge.hpp"

#include <algorithm>
#include <iterator>

#include "cluster/health/cluster_view.hpp"
#include "cluster/health/compaction_findings.hpp"
#include "cluster/health/held_readers.hpp"
#include "cluster/health/retention_findings.hpp"
#include "cluster/health/stalls.hpp"
#include "cluster/health/wording.hpp"

namespace lance::cluster {

namespace {

void add_topics_on_nodes(wire::finding& finding, const wire::cluster_description& cluster) {
  const auto& nodes = finding.nodes;
  if (nodes.empty())
    return;
  std::set<std::string_view> topics;
  for (const auto& log : cluster.logs)
    if (const auto holders = holders_of(log);
        std::ranges::find_first_of(holders, nodes) != holders.end())
      topics.insert(log.topic);
  set_topics(finding, topics);
}

} // namespace

std::vector<node_id> holders_of(const wire::cluster_log& log) {
  // A server before 0.6.0 tells only the last report of the leader.
  const auto& others = log.leaving.empty() ? log.voters : log.leaving;
  auto nodes = log.replicas;
  for (const auto node : others)
    if (!contains(nodes, node) && !contains(log.lost, node))
      nodes.push_back(node);
  std::ranges::sort(nodes);
  return nodes;
}

bool has_records_without(const wire::cluster_log& log, const std::vector<node_id>& lost) {
  const auto& placed = log.leaving.size() >= log.replicas.size() ? log.leaving : log.replicas;
  return std::ranges::any_of(log.voters.empty() ? placed : log.voters, [&](node_id node) {
    return !contains(lost, node) && !contains(log.lost, node);
  });
}

health_report judge(const health_facts& facts) {
  std::optional<cluster_view> view;
  if (facts.cluster)
    view.emplace(facts);
  health_report report;
  find_problems(facts, view ? &*view : nullptr, report.findings);
  std::vector<wire::finding> stalls;
  find_repeated_elections(facts, stalls);
  find_stalls(facts, stalls);
  // A stall follows the findings that may explain it, and comes before mere advice.
  const auto advice = std::ranges::find(report.findings, false, &wire::finding::degraded);
  report.findings.insert(advice, stalls.begin(), stalls.end());
  find_compaction_problems(facts, report.findings);
  find_retention_problems(facts, report.findings);
  find_held_readers(facts, report);
  for (auto& each : report.findings)
    if (facts.cluster && each.degraded)
      add_topics_on_nodes(each, *facts.cluster);
  report.stops = judge_stops(facts, view ? &*view : nullptr);
  return report;
}

bool degraded(const std::vector<wire::finding>& findings) noexcept {
  return std::ranges::any_of(findings, &wire::finding::degraded);
}

bool wants_more_replicas(const wire::cluster_log& log) noexcept {
  return log.replicas.size() < log.replicas_wanted;
}

std::vector<node_id> complete_voters(const wire::cluster_log& log,
                                     const std::vector<wire::cluster_node>& nodes) {
  std::vector<node_id> complete;
  std::ranges::copy_if(log.voters, std::back_inserter(complete), [&](node_id voter) {
    const auto node = std::ranges::find(nodes, voter, &wire::cluster_node::id);
    const auto lag = std::ranges::find(log.lag, voter, &wire::follower_lag::node);
    return (node == nodes.end() || node->connected) && !contains(log.damaged, voter) &&
           (lag == log.lag.end() || !lag->behind());
  });
  return complete;
}

std::size_t complete_replicas(const wire::cluster_log& log,
                              const std::vector<wire::cluster_node>& nodes) {
  return complete_voters(log, nodes).size();
}

} // namespace lance::cluster
