#include "cluster/health/compaction_findings.hpp"

#include <algorithm>
#include <utility>

#include "cluster/health/cluster_view.hpp"
#include "cluster/health/wording.hpp"
#include "runtime/released_formats.hpp"

namespace lance::cluster {

namespace {

wire::finding blocked_finding(const compaction_facts::blocked_replica& replica, bool standalone) {
  const auto& report = replica.report;
  auto made = about_partitions("compaction_blocked", {}, {}, {replica.partition});
  made.count = report.count;
  made.problem = name_of(replica.node) + " cannot compact " + made.concerns.front();
  if (report.state == wire::compaction_state::disk_space) {
    made.problem += ": its disk has no space for an output file";
    made.remedy =
        "free at least io.segment_bytes: delete a topic, reduce a retention, or enlarge the disk";
  } else if (report.state == wire::compaction_state::corrupted) {
    made.problem += ": a batch is corrupted";
    made.remedy = standalone
                      ? "stop the node, then run lnc segment verify and lnc segment repair"
                      : "the replica is rebuilt automatically if two others are intact; otherwise "
                        "stop the node, then run lnc segment verify and lnc segment repair";
  } else {
    made.problem += ": the last pass failed";
    made.remedy = "the node retries automatically; compaction_failed in its log has the cause";
  }
  if (report.count > 1)
    made.problem += " (" + std::to_string(report.count) + " partitions are blocked there)";
  return made;
}

void find_held_tombstones(const health_facts& facts, std::vector<wire::finding>& to) {
  for (const auto& node : facts.cluster->nodes) {
    if (node.connected)
      continue;
    partition_list partitions;
    for (const auto index : facts.compaction.compacted_logs)
      if (const auto& log = facts.cluster->logs.at(index); contains(log.replicas, node.id))
        partitions.push_back({log.topic, log.partition});
    if (!partitions.empty())
      to.push_back(advice(
          about_partitions(tombstones_held_kind,
                           "tombstones stay in " + some_of(names_of(partitions)) + " while " +
                               name_of(node.id) + " is offline; they cost only disk space",
                           "start the node, or move its replicas: lnc cluster drain " +
                               std::to_string(node.id.value),
                           partitions)));
  }
}

} // namespace

wire::finding compaction_off_advice(const std::string& list, std::vector<std::string> topics) {
  return advice(about(
      compaction_off_kind,
      "not compacted, because cleanup.policy=compact was set with an earlier version: " + list,
      "to keep only the newest value of each key: lnc topic set TOPIC --compact, or lnc topic set "
      "--all --compact. Update programs that read them with LANCE's library first. --no-compact "
      "keeps all values, and ends this advice",
      std::move(topics)));
}

void find_compaction_problems(const health_facts& facts, std::vector<wire::finding>& to) {
  for (const auto& each : facts.compaction.blocked)
    to.insert(std::ranges::find(to, false, &wire::finding::degraded),
              blocked_finding(each, facts.status.standalone));
  if (facts.cluster)
    find_held_tombstones(facts, to);
  const auto& waiting = facts.compaction.waiting_topics;
  if (!waiting.empty() && facts.status.formats >= runtime::compaction_level)
    to.push_back(compaction_off_advice(some_of(waiting), waiting));
}

} // namespace lance::cluster
