// These functions clamp a consumer group's offsets from the source to the local logs, and send the
// changes to the group coordinators. The calls block as those of the source and the target do.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "cluster/mirror/target_cluster.hpp"

namespace lance::cluster::mirror {

struct fitted_group {
  std::vector<wire::mirror_offset> offsets{}; ///< No offset lies above its log's end or its fork.
  std::vector<wire::mirror_source_offset> sources{}; ///< One element for each of `offsets`.
  std::string lagging{};    ///< A partition whose log has not reached the offset yet, as `topic/0`.
  std::string beyond_end{}; ///< A partition whose offset lies beyond the end at the source too.
  std::set<std::string> awaited{}; ///< Selected topics that cannot take their offsets yet.
  std::set<std::string> others{};  ///< Topics with offsets that the link does not copy.
  std::uint64_t source_sum = 0;    ///< Hash of the source's offsets in the link's topics.
  std::uint64_t sum = 0;           ///< Hash of `offsets` and their topic ids.

  [[nodiscard]] bool is_lowered() const noexcept { return !lagging.empty(); }
  [[nodiscard]] bool reads_link() const noexcept { return !offsets.empty() || !awaited.empty(); }
};

/// Clamps the offsets of each group to the local logs. The log ends are read after the offsets, so
/// a copy without lag lowers no offset. A log whose end is unknown counts as lagging.
[[nodiscard]] std::vector<fitted_group>
fit_group_offsets(const wire::mirror_link& link, const mirror_tables& tables,
                  source_cluster& source, target_cluster& target,
                  std::span<const std::vector<wire::mirror_offset>> groups);

/// Returns the change that copies the offsets, in the form of the cluster's format level.
[[nodiscard]] wire::mirror_group_change copy_of(std::string name, fitted_group group,
                                                const mirror_tables& tables, bool knows_own);

/// Returns true if the link's patterns neither select the group nor exclude it with `!`.
[[nodiscard]] bool is_overlooked(const wire::mirror_link& link, std::string_view group);

/// Says which offsets of the group the link does not copy, and what the operator can do. The detail
/// is empty if it copies all, or if the group reads none of its topics.
[[nodiscard]] wire::mirror_group_status uncopied_offsets(const wire::mirror_link& link,
                                                         const mirrors& table,
                                                         const std::string& name,
                                                         const fitted_group& group);

/// Sends the changes. A change with many offsets goes in parts, and releases its group last.
[[nodiscard]] call_result<wire::mirror_groups_state>
send_group_changes(const std::string& link, target_cluster& target,
                   std::vector<wire::mirror_group_change> changes);

} // namespace lance::cluster::mirror
