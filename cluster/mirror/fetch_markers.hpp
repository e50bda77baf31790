// The fetcher replaces the markers that a LANCE source has removed. The source's compaction keeps
// no marker, so it may remove that of a transaction which is open in the copy. The source keeps
// only committed records, and sends their batches without a leader epoch. The transaction is thus
// committed if the source still has such a batch of it. Otherwise an abort hides only records that
// compaction has removed.
//
// The fetcher's thread calls the functions, which block as the calls of the target do.
#pragma once

#include "cluster/mirror/fetch_partition.hpp"

namespace lance::cluster::mirror {

/// Reduces `framed`, which begins at the cursor, to the frames that the log may append now. If a
/// gap may hide a marker, the function drops the frames from the gap on. At the gap it starts a
/// fetch_review, and afterwards replaces the frames with the missing markers.
void restore_markers(fetch_context& with, fetch_partition& part, framed_batches& framed);

/// Processes a Fetch response for the cursor's review. Errors: those of frame_batches().
[[nodiscard]] call_result<> review_transactions(fetch_cursor& cursor,
                                                const source_records& response);

} // namespace lance::cluster::mirror
