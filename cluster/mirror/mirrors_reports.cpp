#include "cluster/mirror/mirrors_reports.hpp"

#include <algorithm>
#include <limits>

namespace lance::cluster::mirror {

void mirror_reports::take(const wire::mirror_report& report, const mirrors& table,
                          const metadata& topics, std::uint64_t now_ns) {
  if (table.find_link(report.link) == nullptr)
    return;
  const auto row_of = [&](const std::string& name) {
    const auto* row = table.find_topic(name);
    return row != nullptr && row->link == report.link ? row : nullptr;
  };
  node_is_up(report.node, now_ns);
  auto& link = links_[report.link];
  if (!report.facts.empty())
    link.facts = report.facts.front();
  for (const auto& name : report.refused_names)
    if (link.refused_ns.size() < refused_names_max || link.refused_ns.contains(name))
      link.refused_ns[name] = now_ns;
  link.reported_ns[report.node] = now_ns;
  // A node that has stopped or restarted may have forwarded batches that it never reported, so the
  // search for direct writes restarts.
  const auto silent = std::erase_if(
      link.reported_ns, [&](const auto& each) { return now_ns > each.second + away_ns; });
  const bool has_restarted = std::ranges::any_of(report.additions, [](const auto& each) {
    return each.forwarding.empty() && each.groups.empty();
  });
  if (silent > 0 || has_restarted)
    for (auto& [name, heard] : topics_)
      if (const auto* row = row_of(name); row != nullptr && row->forwards()) {
        heard.observed_ns = 0;
        for (auto& [number, partition] : heard.partitions)
          partition.writes = {};
      }
  for (const auto& addition : report.additions) {
    if (!addition.groups.empty())
      link.groups = addition.groups.front();
    for (const auto& each : addition.forwarding)
      if (row_of(each.topic) != nullptr)
        take_forwarding(each, now_ns);
  }
  for (const auto& each : report.topics)
    if (const auto* row = row_of(each.name); row != nullptr && each.revision <= row->revision)
      take_topic(report.node, each, *row, topics.find(each.name), now_ns);
  for (const auto& each : report.excess) {
    if (row_of(each.topic) == nullptr)
      continue;
    auto& heard = topics_[each.topic];
    if (heard.beyond_fork.value_or(each.beyond_fork) < each.beyond_fork)
      heard.direct_ns = now_ns;
    heard.beyond_fork = each.beyond_fork;
  }
}

void mirror_reports::take_forwarding(const wire::mirror_forwarding& report, std::uint64_t now_ns) {
  auto& heard = topics_[report.topic];
  if (report.error.is_set()) {
    heard.forward_error = report.error;
    heard.forward_error_ns = now_ns;
  }
  for (const auto& each : report.ranges)
    if (each.partition < wire::mirror_partitions_max && each.from >= 0)
      heard.partitions[each.partition].writes.add_forwarded(each.from, each.end);
    else if (each.partition < wire::mirror_partitions_max)
      heard.partitions[each.partition].writes.add_unknown(each.end, now_ns);
}

// Returns the time before which all running nodes have reported what they forwarded.
std::uint64_t mirror_reports::settled_ns(const std::string& link, std::uint64_t now_ns) const {
  constexpr std::uint64_t response_delay_ns = 900 * ms_in_ns;
  auto oldest_ns = now_ns;
  for (const auto& [node, reported_ns] : links_.at(link).reported_ns)
    oldest_ns = std::min(oldest_ns, reported_ns);
  return oldest_ns - std::min(oldest_ns, response_delay_ns);
}

void mirror_reports::take_topic(node_id node, const wire::mirror_topic_report& report,
                                const wire::mirror_topic& row, const topic* known,
                                std::uint64_t now_ns) {
  auto& heard = topics_[row.name];
  if (known != nullptr && heard.id != known->id) {
    if (heard.id != topic_id{} || row.epoch_base != row.first_epoch_base)
      heard = {.first_revision = row.revision, .nodes = heard.nodes};
    heard.id = known->id;
  }
  auto& from = heard.nodes[node];
  from.revision = std::max(from.revision, report.revision);
  // A lower count comes from a node that has restarted.
  heard.jumped += report.jumped >= from.jumped ? report.jumped - from.jumped : report.jumped;
  from.jumped = report.jumped;
  if (known == nullptr || report.revision < heard.first_revision)
    return;
  if (row.state == wire::mirror_state::returning) { // Returned batches are not direct writes.
    for (auto& [number, partition] : heard.partitions)
      partition.writes = {};
    return;
  }
  const auto settled = settled_ns(row.link, now_ns);
  for (const auto& each : report.partitions) {
    if (each.partition >= known->policy.partitions)
      continue;
    // A former leader's high watermark stays valid, although the new leader may not know it yet.
    auto& [progress, heard_ns, writes] = heard.partitions[each.partition];
    progress.end = std::max(progress.end, each.end);
    progress.complete_ms = std::max(progress.complete_ms, each.complete_ms);
    if (each.source_end >= 0) {
      progress.source_end = each.source_end;
      writes.add_source_end(each.source_end, now_ns);
      writes.settle(settled);
      heard.direct_ns = std::max(heard.direct_ns, writes.direct_ns());
      if (heard.observed_ns == 0)
        heard.observed_ns = now_ns;
    }
    progress.error = each.error;
    heard_ns = now_ns;
  }
}

void mirror_reports::prune(const mirrors& table, const metadata& topics, std::uint64_t now_ns) {
  std::erase_if(links_, [&](const auto& each) { return table.find_link(each.first) == nullptr; });
  std::erase_if(topics_, [&](const auto& each) { return table.find_topic(each.first) == nullptr; });
  for (auto& [name, link] : links_)
    std::erase_if(link.refused_ns, [&](const auto& each) {
      return now_ns > each.second + refused_name_lasts_ns || topics.find(each.first) != nullptr ||
             table.link_claiming(each.first) == nullptr;
    });
}

wire::mirror_standing mirror_reports::standing_of(const wire::mirror_topic& row,
                                                  std::span<const node_id> nodes,
                                                  std::span<const node_id> holders,
                                                  std::uint64_t now_ns) const {
  const auto heard = topics_.find(row.name);
  const auto knows = [&](node_id node) {
    if (heard == topics_.end())
      return false;
    const auto found = heard->second.nodes.find(node);
    return found != heard->second.nodes.end() && found->second.revision >= row.revision;
  };
  const auto is_away = [&](node_id node) {
    const auto up = up_ns_.find(node);
    return now_ns > (up == up_ns_.end() ? began_ns_ : up->second) + away_ns;
  };
  return {
      row.name, row.revision, row.is_fetched(),
      std::ranges::all_of(nodes, [&](node_id node) { return knows(node) || is_away(node); }),
      std::ranges::all_of(holders, [&](node_id node) { return knows(node) && !is_away(node); })};
}

wire::mirror_link_status mirror_reports::status_of(const wire::mirror_link& link,
                                                   bool all_groups) const {
  wire::mirror_link_status status{.link = link};
  if (const auto heard = links_.find(link.name); heard != links_.end()) {
    status.facts = heard->second.facts;
    for (const auto& each : heard->second.groups.groups)
      if (all_groups ||
          (!each.detail.empty() && status.groups.size() < wire::mirror_link_notes_max))
        status.groups.push_back(each);
    status.more_groups = all_groups ? heard->second.groups.more : 0;
    for (const auto& [name, refused_ns] : heard->second.refused_ns)
      status.refused_names.push_back(name);
  }
  return status;
}

wire::mirror_topic_status mirror_reports::status_of(const wire::mirror_topic& row,
                                                    const metadata& topics, bool partitions,
                                                    std::uint64_t now_ns,
                                                    std::int64_t now_ms) const {
  wire::mirror_topic_status status{.row = row, .error = row.error};
  wire::mirror_error of_partition;
  if (!partitions)
    status.row.partitions.clear();
  const auto* known = row.deleted ? nullptr : topics.find(row.name);
  if (known == nullptr)
    return status;
  static const heard_topic silent;
  const auto found = topics_.find(row.name);
  const auto& heard = found == topics_.end() ? silent : found->second;
  status.partition_count = known->policy.partitions;
  status.jumped = heard.jumped;
  status.beyond_fork = row.state == wire::mirror_state::own ? heard.beyond_fork.value_or(0) : 0;
  const auto wall_ms = [&](std::uint64_t at_ns) {
    return at_ns == 0 || now_ms == 0
               ? 0
               : now_ms - static_cast<std::int64_t>((now_ns - at_ns) / ms_in_ns);
  };
  status.observed_ms = wall_ms(heard.observed_ns);
  status.direct_write_ms = wall_ms(heard.direct_ns);
  status.complete_ms = std::numeric_limits<std::int64_t>::max();
  bool has_lag = !row.is_forked();
  std::uint64_t lag = 0;
  for (std::uint32_t partition = 0; partition < status.partition_count; ++partition) {
    wire::mirror_progress progress;
    wire::mirror_direct_writes writes;
    if (row.is_forked() && partition < row.partitions.size()) {
      const auto& fork = row.partitions[partition];
      progress = {.end = fork.fork, .source_end = fork.source_end, .complete_ms = fork.complete_ms};
    } else if (const auto at = heard.partitions.find(partition);
               at != heard.partitions.end() && heard.id == known->id) {
      progress = at->second.progress;
      writes = at->second.writes.found();
      if (!row.is_fetched() || now_ns > at->second.heard_ns + error_lasts_ns)
        progress.error = {};
    }
    progress.partition = partition;
    has_lag = has_lag && progress.end >= 0 && progress.source_end >= 0;
    if (has_lag && progress.source_end > progress.end)
      lag += static_cast<std::uint64_t>(progress.source_end - progress.end);
    // A partition that was added after the fork has nothing of the source.
    if (!row.is_forked() || partition == 0 || partition < row.partitions.size())
      status.complete_ms = std::min(status.complete_ms, progress.complete_ms);
    if (!of_partition.is_set())
      of_partition = progress.error;
    if (partitions)
      status.partitions.push_back(std::move(progress));
    if (partitions && now_ms != 0 && !row.is_forked())
      status.direct_writes.push_back(writes);
  }
  if (!of_partition.is_set() && row.state == wire::mirror_state::forwarding &&
      now_ns <= heard.forward_error_ns + away_ns)
    of_partition = heard.forward_error;
  // Only a fetched topic has errors of partitions. The error in its row is that of a failed
  // operation, and stays until the next one, so it must not hide why the copy waits now.
  if (of_partition.is_set())
    status.error = std::move(of_partition);
  if (has_lag)
    status.lag = lag;
  return status;
}

} // namespace lance::cluster::mirror
