// The rules by which a coordinator treats a consumer group that a link copies. The functions are
// pure, and the simulator calls them too.
#pragma once

#include <cstdint>
#include <string_view>

#include "cluster/mirror/mirrors.hpp"

namespace lance::cluster {

/// The log of `__groups` stores these facts of a group.
struct group_origin {
  bool own = false;
  bool lowered = false;
  bool empty_at_source = false;
  friend bool operator==(const group_origin&, const group_origin&) = default;
};

enum class group_access : std::uint8_t { join, commit, fetch_offsets };

/// Returns true if the client gets 14. A join or commit that waits makes the group wanted.
[[nodiscard]] bool group_waits(const mirrors& table, std::string_view group,
                               const group_origin& origin, group_access access);
/// Updates `origin`, and returns true if the offsets of the change are to be stored.
[[nodiscard]] bool apply_group_change(group_origin& origin,
                                      const wire::mirror_group_change& change) noexcept;

} // namespace lance::cluster
