// This part of group_table stores the groups that mirrors copy (cluster/mirror/design.md).
#include <algorithm>
#include <utility>

#include "cluster/groups/group_table.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster {

group_origin group_table::origin_of(std::string_view group) const noexcept {
  const auto* of = find(group);
  if (of == nullptr)
    return {};
  auto origin = of->origin;
  origin.own = origin.own || (!origin.copied && !of->unused());
  return origin;
}

result<std::optional<offsets_copied>> group_table::plan_copy(offsets_copied entry) const {
  const auto* of = find(entry.group);
  if (of == nullptr && groups_.size() >= groups_max)
    return fail(errc::throttled);
  const group_state none;
  const auto& group = of == nullptr ? none : *of;
  auto changed = std::exchange(entry.offsets, {});
  std::erase_if(changed, [&](const partition_offset& each) {
    const auto known = group.offsets.find(each.at);
    return known != group.offsets.end() && !known->second.noted &&
           known->second.record == each.record && known->second.metadata == each.metadata;
  });
  std::ranges::sort(changed, {}, &partition_offset::at);
  if (changed.size() > copied_offsets_max ||
      std::ranges::adjacent_find(changed, {}, &partition_offset::at) != changed.end())
    return fail(errc::invalid_request);
  for (std::span<const partition_offset> left{changed}; !left.empty();) {
    const auto some = left.first(std::min(left.size(), commit_offsets_max));
    const auto judged = in_order(group, some);
    if (!judged)
      return tl::unexpected{judged.error()};
    entry.offsets.insert(entry.offsets.end(), judged->begin(), judged->end());
    left = left.subspan(some.size());
  }
  if (entry.offsets.empty() && entry.origin == group.origin)
    return std::optional<offsets_copied>{};
  return std::optional{std::move(entry)};
}

// The group may have become own while the entry was on its way, so the table judges it again.
result<> group_table::change(const offsets_copied& entry) {
  if (origin_of(entry.group).own && !entry.restores &&
      !runtime::planted(runtime::plant::mirror_copy_after_own))
    return {};
  if (find(entry.group) == nullptr) {
    group_row row;
    row.name = entry.group;
    row.revision = 1;
    row.next_member = next_member_;
    put(row);
  }
  auto& of = groups_.at(entry.group);
  of.origin = entry.origin;
  of.idle_since.reset();
  if (of.committer == committer_kind::unknown)
    of.committer = committer_kind::kafka;
  // The group has read the records between two copies at the source, so they are no gap.
  const bool tracks = std::exchange(tracks_gaps_, false);
  put(of, entry.offsets);
  tracks_gaps_ = tracks;
  if (tracks) {
    gap_bytes_ -= of.gaps.memory_bytes();
    for (const auto& each : entry.offsets)
      of.gaps.forget(each.at);
    gap_bytes_ += of.gaps.memory_bytes();
  }
  return {};
}

result<> group_table::change(const origin_kept& entry) {
  const auto at = groups_.find(entry.group);
  if (at == groups_.end())
    return fail(errc::invalid_request);
  at->second.origin = entry.origin;
  return {};
}

} // namespace lance::cluster
