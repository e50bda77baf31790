#include "cluster/health/loss_findings.hpp"

namespace lance::cluster {

namespace {

constexpr std::uint64_t loss_reported_ms = std::uint64_t{24} * 3600 * 1000;

wire::finding undecided_rewinds_finding(std::size_t groups) {
  return {.kind = "restore_offsets_ahead",
          .problem = std::to_string(groups) +
                     (groups == 1 ? " consumer group" : " consumer groups") +
                     " committed offsets after the time up to which the restored topics are "
                     "complete, so results of their input may be lost",
          .remedy = "list them with lnc remote rewind --all --dry-run. Stop the jobs that write "
                    "their results to this cluster, and let them repeat that "
                    "input with lnc remote rewind GROUP. Then keep the offsets of all others: lnc "
                    "remote keep-offsets --all",
          .degraded = false,
          .count = static_cast<std::uint32_t>(groups)};
}

} // namespace

std::vector<wire::finding> loss_findings(const metadata& topics, const topology& places,
                                         const remote::bucket_table& table, std::uint64_t now_ms,
                                         const char* hidden_name) {
  std::vector<wire::finding> found;
  if (!table.rewinds().empty())
    found.push_back(undecided_rewinds_finding(table.rewinds().size()));
  wire::finding lost{.kind = "partition_lost", .degraded = false, .count = 0};
  for (const auto& [log, loss] : table.losses()) {
    const auto* placed = places.find(log);
    const auto* row = placed == nullptr ? nullptr : topics.find(placed->topic);
    if (row == nullptr || row->id == default_topic_id ||
        (loss.wall_ms != 0 && loss.wall_ms + loss_reported_ms < now_ms))
      continue;
    if (++lost.count > wire::finding_concerns_max)
      continue;
    const auto name = hidden_name != nullptr ? std::string{hidden_name} : row->name;
    lost.concerns.push_back(name + '/' + std::to_string(placed->partition));
    lost.partitions.push_back({name, placed->partition});
  }
  if (lost.count == 0)
    return found;
  lost.problem = "the records of " + lost.concerns.front() +
                 (lost.count > 1 ? " and " + std::to_string(lost.count - 1) + " more" : "") +
                 " were lost with the last replica" +
                 (table.has_bucket() ? ", except those in the bucket" : "");
  lost.remedy = "produce the lost records again if you can, and give the topic more replicas. This "
                "warning ends a day after the loss";
  if (table.has_bucket())
    lost.remedy += ". If the partition stays without a leader, the event lost_log_not_restored has "
                   "the reason. To continue without the records that it waits for: lnc remote "
                   "skip-unreadable";
  found.push_back(std::move(lost));
  return found;
}

} // namespace lance::cluster
