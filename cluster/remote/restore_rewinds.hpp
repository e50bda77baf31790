// Committed offsets reach the bucket sooner than records do, so a restore can keep the offsets of
// a job and lose its results. These functions find the groups concerned, and the offsets from which
// they would produce all lost results again. Record timestamps play no part: a lagging group
// processes old records late. No I/O.
#pragma once

#include <span>

#include "cluster/remote/checkpoints.hpp"
#include "cluster/remote/restore_tables.hpp"

namespace lance::cluster::remote {

/// Sets `complete_ms`, `limiting_partition` and `empty_topics` of the report.
void report_completeness(const partitions_in_restore& partitions,
                         std::span<const upload_checkpoint> checkpoints, restore_report& report);

/// Gives the log start as the target to each offset that has moved back, or was deleted, between
/// two successive snapshots, also if it has caught up since. The lowest committed offset would not
/// do: a consumer that seeks back processes records before its next commit.
void note_resets(const group_table& before, const group_table& after,
                 const partitions_in_restore& partitions, pending_rewinds& pending);

/// Returns the groups of `restored` that are ahead of their offsets in `earlier`, or of a target
/// that is still `pending` from a previous restore. A group without an earlier offset in a
/// partition has the log start as its target.
[[nodiscard]] std::vector<group_rewind> plan_rewinds(const group_table& restored,
                                                     const group_table& earlier,
                                                     const pending_rewinds& pending,
                                                     const partitions_in_restore& partitions);

/// Returns the groups whose rewind would begin before the log start offset of a copied partition.
/// The targets are not clamped to it, and `records` is an upper bound of the deleted input.
/// `stored` has the offsets before restored_groups::fit_to(), which also moves idle groups forward.
[[nodiscard]] std::vector<group_rewind> find_deleted_input(const group_table& stored,
                                                           const group_table& earlier,
                                                           const pending_rewinds& pending,
                                                           const partitions_in_restore& partitions);

/// Returns the entries of `__meta` that keep the rewind until the operator decides.
[[nodiscard]] encoded_entries entries_of(const group_rewind& rewind);

} // namespace lance::cluster::remote
