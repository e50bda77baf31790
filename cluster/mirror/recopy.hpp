// A recopy replaces a topic by a new copy, and keeps the offsets of own groups. Each function takes
// a row in its step, and may be repeated after an error. The calls block for a bounded time.
#pragma once

#include <vector>

#include "cluster/mirror/target_cluster.hpp"

namespace lance::cluster::mirror {

/// Stores the row as its next revision, after the saved offsets. Errors: local_failure.
[[nodiscard]] call_result<> store_next_row(target_cluster& target, wire::mirror_topic row,
                                           std::vector<wire::mirror_offset> saved = {});
/// Lifts the link's fence, if it has one. The row is confirmed first, so a replaced leader of
/// `__meta` fails with local_failure.
[[nodiscard]] call_result<> lift_fence(const wire::mirror_topic& row, source_cluster& source,
                                       target_cluster& target);
/// Returns the topic's committed offsets that the link would not copy from the source again.
[[nodiscard]] call_result<std::vector<wire::mirror_offset>>
offsets_of_own_groups(target_cluster& target, const wire::mirror_topic& row);

/// Saves the offsets, lowered to where the logs diverge, and begins the step `replacing`.
[[nodiscard]] call_result<> recopy_save(const wire::mirror_topic& row, source_cluster& source,
                                        target_cluster& target);
/// Deletes the topic, and begins `restoring` with the source's topic id and a higher epoch base.
[[nodiscard]] call_result<> recopy_replace(const wire::mirror_topic& row, source_cluster& source,
                                           target_cluster& target);
/// Restores the saved offsets, clamped to the ends of the new logs. Ends the recopy when the logs
/// have reached all offsets, or if the caller `gives_up` waiting for the source.
[[nodiscard]] call_result<> recopy_restore(const wire::mirror_topic& row, source_cluster& source,
                                           target_cluster& target, bool gives_up);

} // namespace lance::cluster::mirror
