// After a return the source rules the topic again. This code finds what that would undo: records
// that only this cluster has or keeps, deletions of keys, and revoked rights. `lnc` refuses such a
// return without --force.
//
// The function changes nothing, and blocks as the calls of the source and the target do.
#pragma once

#include <vector>

#include "cluster/mirror/return_checks.hpp"

namespace lance::cluster::mirror {

/// Returns notes with the subject `loss`. The topic is own.
[[nodiscard]] call_result<std::vector<wire::mirror_note>>
find_return_losses(const wire::mirror_link& link, const wire::mirror_topic& row,
                   const mirrored_topic& topic, const return_destination& destination,
                   bool renumber, source_cluster& source, target_cluster& target);

} // namespace lance::cluster::mirror
