// The logs that keep the state of consumer groups, `__groups`: internal logs, as many as the
// cluster settled on when its first group came. Pure; any thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "actors/messages/internal_logs.hpp"
#include "cluster/metadata/topology.hpp"
#include "runtime/fnv.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

inline constexpr const char* groups_name = "__groups";
/// More coordinators than a cluster has nodes are of no use.
inline constexpr std::uint32_t group_logs_max = 256;

/// Their numbers stand at the beginning of those of internal logs.
[[nodiscard]] constexpr log_id group_log_at(std::uint32_t number) noexcept {
  return log_id{cluster::internal_logs + number};
}
[[nodiscard]] constexpr bool is_group_log(log_id log) noexcept {
  return log.value >= cluster::internal_logs && log.value < cluster::internal_logs + group_logs_max;
}
/// Returns whether the log is `__meta` or one of `__groups`.
[[nodiscard]] constexpr bool is_internal_log(log_id log) noexcept {
  return log == meta_log || is_group_log(log);
}

/// The log of a group, of `logs`: FNV-1a of its name. Never changed: it says where groups are.
[[nodiscard]] constexpr log_id log_of_group(std::string_view group, std::uint32_t logs) noexcept {
  const auto hash = runtime::fnv1a(group);
  return group_log_at(static_cast<std::uint32_t>(hash % logs));
}

} // namespace lance::actors
