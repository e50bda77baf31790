// Notices that another program deleted files of a log, and what the log does then: it reports the
// gap, and continues if no other node has the records. Blocks.
//
// What the log had is known from the file `extents` of the node, from `log.start`, and from indexes
// without a segment.
#pragma once

#include "storage/recovery/opening_log.hpp"

namespace lance::storage {

/// The log had batches from `next` on.
[[nodiscard]] bool had_batches_behind(const opening_log& log, batch_number next);

/// Continues the log with a segment that lies behind missing ones. Nobody else has what a log
/// without other replicas has lost, and the rest is no reason to stop: readers pass over the gap.
/// Errors: exhausted when the log would have to begin behind the gap, and the quarantine has no
/// room for what lies before it; io_failed.
result<> join_behind_gap(opening_log& log, const recovered_segment& found);

/// After all segments: those before the first and behind the last. Numbers of missing batches are
/// not used again. A replica that lacks its last batches is damaged. Errors: io_failed.
result<> find_missing_files(opening_log& log);

/// A replica is damaged if its compacted or remote part is gone together with `log.start`, which
/// would have said that there is one. Call this after the recovery of these parts.
void find_missing_front(opening_log& log);

} // namespace lance::storage
