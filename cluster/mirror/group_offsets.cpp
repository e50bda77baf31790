#include "cluster/mirror/group_offsets.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "runtime/check.hpp"
#include "runtime/formats.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster::mirror {

namespace {

/// A target splits requests only between changes, so one change must be well below the size limit.
constexpr std::size_t group_change_bytes_max = wire::mirror_call_bytes_max / 4;

/// The local partition of a copied offset. Without a log the offset is not copied.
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

// Returns the offset at which the local log diverges from the source's, if it does.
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

using offset_lists = std::span<const std::vector<wire::mirror_offset>>;

struct group_log_ends {
  source_partition at{};
  std::int64_t greatest_offset = -1;
  std::int64_t first = 0; ///< `--since` may have left out the records before this offset.
  std::int64_t end = -1;
  std::optional<std::int64_t> source_end{}; ///< It is read only if an offset lies beyond `end`.
};

std::map<log_id, group_log_ends> read_log_ends(const wire::mirror_link& link,
                                               const mirror_tables& tables, source_cluster& source,
                                               target_cluster& target, offset_lists groups) {
  std::map<log_id, group_log_ends> ends;
  std::vector<log_id> logs;
  for (const auto& offsets : groups)
    for (const auto& each : offsets)
      if (const auto to = group_target_of(link, tables, each);
          to.log && (!to.row->is_forked() || link.since_ms > 0)) {
        const auto [known, is_new] = ends.try_emplace(*to.log);
        if (is_new) {
          known->second.at = {each.topic, each.partition};
          logs.push_back(*to.log);
        }
        known->second.greatest_offset = std::max(known->second.greatest_offset, each.offset);
      }
  if (logs.empty())
    return ends;
  const auto extents = target.extents(logs);
  std::vector<group_log_ends*> lagging;
  std::vector<source_partition> partitions;
  std::set<std::string> topics;
  for (std::size_t at = 0; at < logs.size(); ++at) {
    auto& log = ends[logs[at]];
    log.end = extents[at] ? extents[at]->end : -1;
    log.first = extents[at] && link.since_ms > 0 ? extents[at]->start : 0;
    if (log.end < 0 || log.greatest_offset <= log.end)
      continue;
    lagging.push_back(&log);
    partitions.push_back(log.at);
    topics.insert(log.at.topic);
  }
  if (lagging.empty() || !source.catalog(std::vector<std::string>{topics.begin(), topics.end()}))
    return ends;
  const auto watermarks = source.offsets(partitions, source_position::watermark, 0);
  for (std::size_t at = 0; at < lagging.size(); ++at)
    if (watermarks[at])
      lagging[at]->source_end = *watermarks[at];
  return ends;
}

void fit_offset(fitted_group& group, wire::mirror_offset offset, const group_offset_target& to,
                const group_log_ends* log) {
  wire::mirror_source_offset original{offset.offset};
  if (log !=
      nullptr) // A consumer before the log start offset would be reset, by default to the end.
    offset.offset = std::max(offset.offset, log->first);
  if (const auto limit = group_offset_limit(*to.row, offset.partition))
    offset.offset = std::min(offset.offset, *limit);
  if (log != nullptr && log->end < offset.offset &&
      !runtime::planted(runtime::plant::mirror_offset_above_end)) {
    // The copy would never reach an offset that the source's own log lacks.
    original.lowered = offset.offset <= log->source_end.value_or(offset.offset);
    (original.lowered ? group.lagging : group.beyond_end) =
        offset.topic + "/" + std::to_string(offset.partition);
    offset.offset = log->end;
  }
  if (offset.offset < 0) {
    group.awaited.insert(offset.topic);
    return;
  }
  group.sum += group_offset_hash(offset, to.topic);
  group.offsets.push_back(std::move(offset));
  group.sources.push_back(original);
}

} // namespace

std::vector<fitted_group> fit_group_offsets(const wire::mirror_link& link,
                                            const mirror_tables& tables, source_cluster& source,
                                            target_cluster& target, offset_lists groups) {
  const auto ends = read_log_ends(link, tables, source, target, groups);
  std::vector<fitted_group> all;
  all.reserve(groups.size());
  for (const auto& offsets : groups) {
    auto& group = all.emplace_back();
    for (const auto& offset : offsets) {
      if (offset.offset < 0)
        continue;
      const auto to = group_target_of(link, tables, offset);
      if (to.is_mirrored)
        group.source_sum += group_offset_hash(offset, {});
      if (to.log)
        fit_offset(group, offset, to, ends.contains(*to.log) ? &ends.at(*to.log) : nullptr);
      else
        (to.is_mirrored ? group.awaited : group.others).insert(offset.topic);
    }
  }
  return all;
}

wire::mirror_group_change copy_of(std::string name, fitted_group group, const mirror_tables& tables,
                                  bool knows_own) {
  LANCE_CHECK(group.offsets.size() == group.sources.size());
  const bool merges = tables.formats >= runtime::migration_level;
  if (!merges)
    group.sources.clear();
  return {.group = std::move(name),
          .verb = wire::mirror_group_verb::copy,
          .lowered = group.is_lowered(),
          .offsets = std::move(group.offsets),
          .merges = merges,
          .knows_own = merges && knows_own,
          .sources = std::move(group.sources)};
}

bool is_overlooked(const wire::mirror_link& link, std::string_view group) {
  return std::ranges::none_of(link.groups, [&](const std::string& each) {
    const auto pattern = each.substr(each.starts_with('!') ? 1 : 0);
    return wire::matches_patterns({&pattern, 1}, group);
  });
}

wire::mirror_group_status uncopied_offsets(const wire::mirror_link& link, const mirrors& table,
                                           const std::string& name, const fitted_group& group) {
  if (!group.reads_link())
    return {name};
  if (const auto* other = table.link_of_group(name); other != nullptr && other->name != link.name)
    return {.name = name,
            .state = wire::mirror_group_state::not_copied,
            .detail =
                "it belongs to the link " + other->name + ". Copy all its topics with one link",
            .blocks = true};
  if (is_overlooked(link, name))
    return {.name = name,
            .state = wire::mirror_group_state::not_copied,
            .detail =
                "it reads " +
                (group.offsets.empty() ? *group.awaited.begin() : group.offsets.front().topic) +
                " at the source, and would start here without offsets. Add it to --groups, "
                "or exclude it there with !",
            .blocks = true};
  for (const auto& topic : group.others) {
    const auto* row = table.find_topic(topic);
    if (row == nullptr)
      return {.name = name,
              .detail = "it also has offsets in " + topic +
                        ", which the link does not copy. If it still reads that topic, add it to "
                        "--topics before the group moves"};
    if (!row->is_forked() && row->link != link.name)
      return {.name = name,
              .detail = "its offsets in " + topic +
                        " are not copied, because that topic belongs "
                        "to the link " +
                        row->link + ". Copy all its topics with one link",
              .blocks = true};
  }
  for (std::size_t at = 0; at < group.offsets.size(); ++at)
    if (const auto& each = group.offsets[at]; each.offset > group.sources[at].offset)
      return {.name = name,
              .detail = "--since has left out records of " + each.topic +
                        " that it has not read. It resumes here at the first copied one"};
  if (group.beyond_end.empty())
    return {name};
  return {.name = name,
          .detail = "its offset in " + group.beyond_end +
                    " lies beyond the end of the source's log, and is lowered to the end"};
}

call_result<wire::mirror_groups_state>
send_group_changes(const std::string& link, target_cluster& target,
                   std::vector<wire::mirror_group_change> changes) {
  std::vector<wire::mirror_group_change> parts;
  for (auto& change : changes) {
    std::size_t bytes = 0;
    const auto sources = std::exchange(change.sources, {});
    auto offsets = std::exchange(change.offsets, {});
    for (std::size_t at = 0; at < offsets.size(); ++at) {
      if (bytes >= group_change_bytes_max) {
        if (auto& part = parts.emplace_back(change); part.verb == wire::mirror_group_verb::release)
          part.verb = wire::mirror_group_verb::copy;
        change.offsets.clear();
        change.sources.clear();
        bytes = 0;
      }
      bytes += wire::size_in_bytes(offsets[at]) + sizeof(wire::mirror_source_offset);
      change.offsets.push_back(std::move(offsets[at]));
      if (change.merges)
        change.sources.push_back(sources[at]);
    }
  }
  if (!parts.empty())
    if (auto sent = target.change_groups(link, parts); !sent)
      return sent;
  return target.change_groups(link, changes);
}

} // namespace lance::cluster::mirror
