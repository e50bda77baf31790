// These rules decide when the group coordinator serves a consumer group that a link copies. The
// functions are pure, and the simulator calls them too.
#pragma once

#include <cstdint>
#include <string_view>

#include "cluster/mirror/group_origin.hpp"
#include "cluster/mirror/mirrors.hpp"

namespace lance::cluster::mirror {

enum class group_access : std::uint8_t { join, commit, fetch_offsets };

/// Returns true if a link decides when the group may run here. After a fail-over of its last topic
/// it no longer does, so that no client waits for a lost source.
[[nodiscard]] bool holds_group(const mirrors& table, std::string_view group);
/// Returns true if the client gets COORDINATOR_LOAD_IN_PROGRESS. After such a join or commit, the
/// coordinator reports the group as `wanted`, and group_task tries to move it here.
[[nodiscard]] bool group_waits(const mirrors& table, std::string_view group,
                               const group_origin& origin, group_access access);
/// Returns the part of group_waits() that does not search the saved offsets.
[[nodiscard]] bool group_awaits_source(const mirrors& table, std::string_view group,
                                       const group_origin& origin, group_access access);
/// Returns true while a recopy is going to restore the offset, so that its group waits.
[[nodiscard]] bool awaits_restore(const mirrors& table, const wire::mirror_offset& saved);
/// Updates `origin`, and returns true if the offsets of the change are to be stored.
[[nodiscard]] bool apply_group_change(group_origin& origin,
                                      const wire::mirror_group_change& change) noexcept;

} // namespace lance::cluster::mirror
