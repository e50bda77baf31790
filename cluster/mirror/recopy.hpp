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
/// Returns the offsets in the topic of the groups that no copy of the link keeps up to date.
[[nodiscard]] call_result<std::vector<wire::mirror_offset>>
offsets_of_own_groups(target_cluster& target, const wire::mirror_topic& row);

/// Saves the offsets, lowered to where the logs part, and begins the step `replacing`.
[[nodiscard]] call_result<> recopy_save(const wire::mirror_topic& row, source_cluster& source,
                                        target_cluster& target);
/// Deletes the topic, and begins the step `restoring` with the source's id and a higher base.
[[nodiscard]] call_result<> recopy_replace(const wire::mirror_topic& row, source_cluster& source,
                                           target_cluster& target);
/// Restores the saved offsets as far as the new logs have come. Ends the recopy when they have
/// reached them all, or if the caller `gives_up` waiting for the source.
[[nodiscard]] call_result<> recopy_restore(const wire::mirror_topic& row, source_cluster& source,
                                           target_cluster& target, bool gives_up);

} // namespace lance::cluster::mirror
