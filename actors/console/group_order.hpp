// The functions sort the list of consumer groups, and the partitions of one group.
#pragma once

#include "actors/console/list_order.hpp"
#include "wire/group_commands.hpp"
#include "wire/symptoms.hpp"

namespace lance::actors::console {

[[nodiscard]] client::outcome<list_order>
order_groups(const request& asked, const std::vector<const wire::group_symptoms*>& groups);

/// Asks the leaders where the logs end, and blocks for a few seconds at most. The lag by which the
/// function sorts counts transaction markers too. Only the order by `lag_seconds` reads records.
[[nodiscard]] client::outcome<list_order>
order_group_partitions(const request& asked,
                       const std::vector<wire::group_partition_info>& partitions);

} // namespace lance::actors::console
