#include "cluster/mirror/group_offsets.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "runtime/plant.hpp"

namespace lance::cluster::mirror {

namespace {

/// A target cuts its requests only between changes, so one change has to be well below their bound.
constexpr std::size_t group_change_bytes_max = wire::mirror_call_bytes_max / 4;

/// The target says where a copied offset belongs. Without a log the offset is not copied.
struct group_offset_target {
  bool is_mirrored = false; ///< The link copies the topic, or is about to.
  const wire::mirror_topic* row = nullptr;
  topic_id topic{};
  std::optional<log_id> log{};
};

group_offset_target group_target_of(const wire::mirror_link& link, const mirror_tables& tables,
                                    const wire::mirror_offset& offset) {
  const auto known = tables.table.topics().find(offset.topic);
  if (known == tables.table.topics().end())
    return {.is_mirrored = !wire::is_broker_topic(offset.topic) &&
                           wire::matches_patterns(link.topics, offset.topic)};
  const auto& row = *known->second;
  // The offsets of a recreated topic are about other records than those here.
  if (row.link != link.name || row.deleted || row.error.cause == wire::mirror_cause::recreated)
    return {};
  const auto topic = tables.topics.find(offset.topic);
  if (topic == tables.topics.end() || offset.partition >= topic->second.logs.size() ||
      row.step == wire::mirror_step::saving || row.step == wire::mirror_step::replacing)
    return {.is_mirrored = !row.is_forked()};
  return {true, &row, topic->second.id, topic->second.logs[offset.partition]};
}

// Returns the offset from which the source has other records than the log here, if there is one.
std::optional<std::int64_t> group_offset_limit(const wire::mirror_topic& row,
                                               std::uint32_t partition) {
  const auto place =
      partition < row.partitions.size() ? row.partitions[partition] : wire::mirror_fork{};
  if (row.is_forked())
    return std::max<std::int64_t>(place.fork, 0);
  if (row.error.cause == wire::mirror_cause::truncated && place.parted >= 0)
    return place.parted;
  return std::nullopt;
}

// The hashes of a group's offsets are added, so their order does not matter.
std::uint64_t group_offset_hash(const wire::mirror_offset& offset, topic_id topic) {
  return std::hash<std::string>{}(offset.topic + '/' + std::to_string(topic.value) + '/' +
                                  std::to_string(offset.partition) + '/' +
                                  std::to_string(offset.offset) + '/' + offset.metadata);
}

} // namespace

std::vector<fitted_group>
fit_group_offsets(const wire::mirror_link& link, const mirror_tables& tables,
                  target_cluster& target,
                  std::span<const std::vector<wire::mirror_offset>> groups) {
  std::map<log_id, std::int64_t> ends;
  for (const auto& offsets : groups)
    for (const auto& each : offsets)
      if (const auto to = group_target_of(link, tables, each); to.log && !to.row->is_forked())
        ends.emplace(*to.log, -1);
  std::vector<log_id> logs;
  logs.reserve(ends.size());
  for (const auto& [log, end] : ends)
    logs.push_back(log);
  if (!logs.empty()) {
    const auto extents = target.extents(logs);
    for (std::size_t at = 0; at < logs.size(); ++at)
      if (extents[at])
        ends[logs[at]] = extents[at]->end;
  }
  std::vector<fitted_group> all;
  all.reserve(groups.size());
  for (const auto& offsets : groups) {
    auto& group = all.emplace_back();
    for (auto offset : offsets) {
      if (offset.offset < 0)
        continue;
      const auto to = group_target_of(link, tables, offset);
      if (to.is_mirrored)
        group.source_sum += group_offset_hash(offset, {});
      if (!to.log) {
        (to.is_mirrored ? group.awaits_topic : group.reads_others) = true;
        continue;
      }
      if (const auto limit = group_offset_limit(*to.row, offset.partition))
        offset.offset = std::min(offset.offset, *limit);
      if (!to.row->is_forked() && ends[*to.log] < offset.offset &&
          !runtime::planted(runtime::plant::mirror_offset_above_end)) {
        group.lowered = true;
        offset.offset = ends[*to.log];
      }
      if (offset.offset < 0)
        continue;
      group.sum += group_offset_hash(offset, to.topic);
      group.offsets.push_back(std::move(offset));
    }
  }
  return all;
}

call_result<wire::mirror_groups_state>
send_group_changes(const std::string& link, target_cluster& target,
                   std::vector<wire::mirror_group_change> changes) {
  std::vector<wire::mirror_group_change> parts;
  for (auto& change : changes) {
    std::size_t bytes = 0;
    for (auto& offset : std::exchange(change.offsets, {})) {
      if (bytes >= group_change_bytes_max) {
        const bool restores = change.verb == wire::mirror_group_verb::restore;
        parts.push_back({change.group, restores ? change.verb : wire::mirror_group_verb::copy,
                         change.lowered, change.empty_at_source,
                         std::exchange(change.offsets, {})});
        bytes = 0;
      }
      constexpr std::size_t fixed_bytes = 24;
      bytes += fixed_bytes + offset.group.size() + offset.topic.size() + offset.metadata.size();
      change.offsets.push_back(std::move(offset));
    }
  }
  if (!parts.empty())
    if (auto sent = target.change_groups(link, parts); !sent)
      return sent;
  return target.change_groups(link, changes);
}

} // namespace lance::cluster::mirror
