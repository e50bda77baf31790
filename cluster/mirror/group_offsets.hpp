// These functions fit the offsets that a group has at the source to the logs here, and send changes
// of groups. The calls block as those of the target do.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "cluster/mirror/target_cluster.hpp"

namespace lance::cluster::mirror {

struct fitted_group {
  std::vector<wire::mirror_offset> offsets{}; ///< No offset lies above its log's end or its fork.
  bool lowered = false;                       ///< A log has not reached an offset yet.
  bool awaits_topic = false;    ///< The link selects a topic or partition that is not here yet.
  bool reads_others = false;    ///< The group has offsets in topics that the link does not copy.
  std::uint64_t source_sum = 0; ///< The hash covers the source's offsets in the link's topics.
  std::uint64_t sum = 0;        ///< The hash covers `offsets` and the ids of their topics.
};

/// Asks for the ends after the offsets were read, so a copy that is current lowers none. A log
/// whose end is unknown counts as behind.
[[nodiscard]] std::vector<fitted_group>
fit_group_offsets(const wire::mirror_link& link, const mirror_tables& tables,
                  target_cluster& target, std::span<const std::vector<wire::mirror_offset>> groups);

/// Sends the changes. A change with many offsets goes in parts, and releases its group last.
[[nodiscard]] call_result<wire::mirror_groups_state>
send_group_changes(const std::string& link, target_cluster& target,
                   std::vector<wire::mirror_group_change> changes);

} // namespace lance::cluster::mirror
