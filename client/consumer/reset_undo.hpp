// The functions restore the offsets that a consumer group had before its last reset, expiry or
// deletion, for `lnc group reset --undo`. They block as the calls of admin do.
#pragma once

#include <string>
#include <vector>

#include "client/consumer/offset_reset.hpp"

namespace lance::client {

struct undo_plan {
  wire::group_description group{}; ///< A group that no longer exists has only its name and events.
  wire::group_event event{};
  reset_plan restored{};
  /// The group had no offset in these partitions before the reset.
  std::vector<wire::group_partition> removed{};
};

/// Changes nothing. A partition in which the group has read again all that a reset had rewound
/// keeps its offset. Errors: invalid_request (there is nothing to undo), unknown_member.
[[nodiscard]] outcome<undo_plan> plan_undo(const connection_options& options,
                                           const std::string& group);

} // namespace lance::client
