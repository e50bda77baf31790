// Decides where a backup or an export of a partition ends. Pure; any thread.
#pragma once

#include <algorithm>

#include "runtime/plant.hpp"

namespace lance::client {

/// Returns the end of a copy after a reply. A copy begins with the end that the log has at that
/// time. A pass of compaction may then remove a value below this end in favour of a newer one above
/// it, and a copy that stopped there would lack the key. The newer value was committed before the
/// pass, so it lies below the `log_end` of each reply that lacks the older one.
///
/// `Position` is a byte offset or a record number.
template <class Position>
[[nodiscard]] Position copy_end(Position end, bool reply_lacks_records, Position log_end) noexcept {
  if (!reply_lacks_records || runtime::planted(runtime::plant::backup_stops_early))
    return end;
  return std::max(end, log_end);
}

} // namespace lance::client
