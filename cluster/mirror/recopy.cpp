#include "cluster/mirror/recopy.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <set>
#include <utility>

#include "cluster/mirror/group_offsets.hpp"
#include "cluster/mirror/return_reading.hpp"
#include "runtime/formats.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster::mirror {

namespace {

call_result<std::vector<std::int64_t>> local_ends(target_cluster& target, const std::string& name,
                                                  const mirrored_topic& topic) {
  std::vector<std::int64_t> ends;
  for (const auto& each : target.extents(topic.logs)) {
    if (!each)
      return failed_with(wire::mirror_cause::local_failure,
                         "a partition of " + name + " cannot be read here now");
    ends.push_back(each->end);
  }
  return ends;
}

call_result<std::vector<std::int64_t>> recopy_source_ends(source_cluster& source,
                                                          const source_topic& topic) {
  std::vector<source_partition> all;
  all.reserve(topic.partitions.size());
  for (std::uint32_t partition = 0; partition < topic.partitions.size(); ++partition)
    all.push_back({topic.name, partition});
  std::vector<std::int64_t> ends;
  for (const auto& each : source.offsets(all, source_position::watermark, 0)) {
    if (!each)
      return tl::unexpected{each.error()};
    ends.push_back(*each);
  }
  return ends;
}

// A topic is deleted only while the source has one that can take its place.
call_result<source_topic> original_topic(source_cluster& source, const std::string& name) {
  auto topic = describe_source_topic(source, name);
  if (topic && topic->partitions.size() > wire::mirror_partitions_max)
    return failed_with(wire::mirror_cause::too_many_partitions,
                       "the source's topic " + name + " has more than 1,024 partitions");
  return topic;
}

// Returns an epoch base above all leader epochs that clients have seen. Local epochs were the old
// base plus a term, and a term stays below the margin.
call_result<std::int32_t> next_base(const wire::mirror_topic& row, const source_topic& topic) {
  if (runtime::planted(runtime::plant::mirror_recopy_old_base))
    return row.epoch_base;
  std::int64_t base = row.epoch_base;
  for (const auto& each : topic.partitions)
    base = std::max<std::int64_t>(base, each.epoch);
  base += wire::mirror_epoch_margin;
  if (base > std::numeric_limits<std::int32_t>::max() - wire::mirror_epoch_margin)
    return failed_with(wire::mirror_cause::refused_by_source,
                       "the leader epochs of " + row.name + " leave no room for another copy");
  return static_cast<std::int32_t>(base);
}

} // namespace

call_result<> store_next_row(target_cluster& target, wire::mirror_topic row,
                             std::vector<wire::mirror_offset> saved) {
  ++row.revision;
  wire::mirror_update update{.link = row.link, .saved = std::move(saved)};
  update.rows.push_back(std::move(row));
  const auto response = target.update(update);
  if (!response)
    return tl::unexpected{response.error()};
  if (response->refused.empty())
    return {};
  return failed_with(wire::mirror_cause::local_failure,
                     "the row of " + update.rows.front().name +
                         " was not stored: " + response->refused.front().error.detail);
}

call_result<> lift_fence(const wire::mirror_topic& row, source_cluster& source,
                         target_cluster& target) {
  if (!row.fenced)
    return {};
  const auto response = target.update({.link = row.link, .asked = {row.name}});
  if (!response)
    return tl::unexpected{response.error()};
  if (response->standings.empty() || response->standings.front().revision != row.revision)
    return failed_with(wire::mirror_cause::local_failure,
                       "the row of " + row.name + " has changed");
  const auto fence = fence_of(row.name);
  auto lifted = source.delete_acls({&fence, 1});
  return lifted || lifted.error().cause == wire::mirror_cause::no_fence ? call_result<>{} : lifted;
}

call_result<std::vector<wire::mirror_offset>> offsets_of_own_groups(target_cluster& target,
                                                                    const wire::mirror_topic& row) {
  auto offsets = target.group_offsets(row.name);
  if (!offsets)
    return offsets;
  const auto tables = target.tables();
  std::set<std::string> copied;
  for (const auto& each : *offsets)
    if (const auto* link = tables->table.link_of_group(each.group);
        link != nullptr && link->name == row.link)
      copied.insert(each.group);
  // Copied offsets need no saving: the link copies them again, unless the source has lost records.
  const bool spares_copies =
      tables->formats >= runtime::migration_level && !row.is_forked() &&
      std::ranges::all_of(row.partitions, [](const auto& each) { return each.parted < 0; });
  std::set<std::pair<std::string, std::uint32_t>> copies;
  std::vector<wire::mirror_group_change> requests;
  requests.reserve(copied.size());
  for (const auto& group : copied)
    requests.push_back(
        {.group = group, .verb = wire::mirror_group_verb::inspect, .merges = spares_copies});
  if (!requests.empty()) {
    const auto response = target.change_groups(row.link, requests);
    if (!response)
      return tl::unexpected{response.error()};
    for (const auto& group : response->own)
      copied.erase(group);
    for (const auto& group : response->merged)
      for (const auto& each : group.copied)
        if (each.topic == row.name)
          copies.emplace(group.group, each.partition);
  }
  std::erase_if(*offsets, [&](const auto& each) {
    return each.offset < 0 || copied.contains(each.group) ||
           copies.contains({each.group, each.partition});
  });
  return offsets;
}

call_result<> recopy_save(const wire::mirror_topic& row, source_cluster& source,
                          target_cluster& target) {
  const auto there = original_topic(source, row.name);
  if (!there)
    return tl::unexpected{there.error()};
  if (const auto base = next_base(row, *there); !base)
    return tl::unexpected{base.error()};
  auto parted = recopy_source_ends(source, *there);
  if (!parted)
    return tl::unexpected{parted.error()};
  const auto tables = target.tables();
  std::vector<wire::mirror_offset> saved;
  if (const auto here = tables->topics.find(row.name); here != tables->topics.end()) {
    const auto ends = local_ends(target, row.name, here->second);
    if (!ends)
      return tl::unexpected{ends.error()};
    for (std::size_t at = 0; at < parted->size(); ++at)
      (*parted)[at] = std::min((*parted)[at], at < ends->size() ? (*ends)[at] : 0);
    auto offsets = offsets_of_own_groups(target, row);
    if (!offsets)
      return tl::unexpected{offsets.error()};
    saved = *std::move(offsets);
  }
  auto next = row;
  next.step = wire::mirror_step::replacing;
  next.partitions.resize(std::max(parted->size(), row.partitions.size()));
  for (std::size_t at = 0; at < next.partitions.size(); ++at) {
    auto& place = next.partitions[at];
    auto offset = at < parted->size() && there->uuid == row.uuid ? (*parted)[at] : 0;
    for (const auto known : {place.parted, place.fork})
      offset = known < 0 ? offset : std::min(offset, known);
    place.parted = offset;
  }
  std::erase_if(saved, [&](const auto& each) { return each.partition >= parted->size(); });
  for (auto& each : saved)
    each.offset = std::min(each.offset, next.partitions[each.partition].parted);
  return store_next_row(target, std::move(next), std::move(saved));
}

call_result<> recopy_replace(const wire::mirror_topic& row, source_cluster& source,
                             target_cluster& target) {
  const auto there = original_topic(source, row.name);
  if (!there)
    return tl::unexpected{there.error()};
  const auto base = next_base(row, *there);
  if (!base)
    return tl::unexpected{base.error()};
  if (row.order.fence)
    if (auto lifted = lift_fence(row, source, target); !lifted)
      return lifted;
  const auto deleted = target.update({.link = row.link, .replaced = {row.name}});
  if (!deleted)
    return tl::unexpected{deleted.error()};
  if (!deleted->refused.empty())
    return failed_with(wire::mirror_cause::local_failure,
                       "topic " + row.name +
                           " was not deleted: " + deleted->refused.front().error.detail);
  wire::mirror_topic next{
      .name = row.name,
      .link = row.link,
      .revision = row.revision,
      .step = wire::mirror_step::restoring,
      .earlier = row.forwards() ? wire::mirror_state::forwarding : wire::mirror_state::following,
      .order = {.renumber = row.order.renumber, .timeout_ms = row.order.timeout_ms},
      .ordered_ms = row.ordered_ms,
      .uuid = there->uuid,
      .epoch_base = *base,
      .first_epoch_base = row.first_epoch_base,
      .left_out = row.left_out};
  next.partitions.resize(there->partitions.size());
  for (std::size_t at = 0; at < next.partitions.size(); ++at)
    next.partitions[at].parted = at < row.partitions.size() ? row.partitions[at].parted : 0;
  return store_next_row(target, std::move(next));
}

// The offsets advance with the ends of the new logs. No offset thus lies beyond a log end, and each
// group has offsets if the copy stops halfway.
call_result<> recopy_restore(const wire::mirror_topic& row, source_cluster& source,
                             target_cluster& target, bool gives_up) {
  const auto tables = target.tables();
  const auto here = tables->topics.find(row.name);
  if (here == tables->topics.end())
    return {}; // catalog_task creates the topic.
  const auto ends = local_ends(target, row.name, here->second);
  if (!ends)
    return tl::unexpected{ends.error()};
  std::map<std::string, std::vector<wire::mirror_offset>> groups;
  std::set<std::uint32_t> behind;
  if (const auto* saved = tables->table.saved_offsets())
    for (const auto& each : *saved) {
      if (each.topic != row.name || each.partition >= ends->size())
        continue;
      auto& offset = groups[each.group].emplace_back(each).offset;
      if (offset > (*ends)[each.partition])
        behind.insert(each.partition);
      offset = std::min(offset, (*ends)[each.partition]);
    }
  std::vector<wire::mirror_group_change> changes;
  changes.reserve(groups.size());
  for (auto& [group, offsets] : groups)
    changes.push_back(
        {.group = group, .verb = wire::mirror_group_verb::restore, .offsets = std::move(offsets)});
  if (!changes.empty())
    if (const auto sent = send_group_changes(row.link, target, std::move(changes)); !sent)
      return tl::unexpected{sent.error()};
  if (!behind.empty() && !gives_up) {
    // The logs get no more batches of a topic that the source has deleted and created again.
    const auto source_ends =
        describe_source_topic(source, row.name).and_then([&](const source_topic& there) {
          return there.uuid == row.uuid ? recopy_source_ends(source, there)
                                        : std::vector<std::int64_t>{};
        });
    if (!source_ends)
      return tl::unexpected{source_ends.error()};
    if (std::ranges::any_of(behind, [&](std::uint32_t at) {
          return at < source_ends->size() && (*ends)[at] < (*source_ends)[at];
        }))
      return {};
  }
  auto next = row;
  next.step = wire::mirror_step::none;
  if (row.forwards() || row.order.renumber) // With `renumber`, the recopy completes a return.
    next.state = wire::mirror_state::forwarding;
  return store_next_row(target, std::move(next));
}

} // namespace lance::cluster::mirror
