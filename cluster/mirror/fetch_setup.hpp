// These steps prepare partitions for their next Fetch, in this order. Each step asks for many
// partitions at once, pauses those that fail, and blocks as the source and the target do.
#pragma once

#include "cluster/mirror/fetch_partition.hpp"

namespace lance::cluster::mirror {

/// Opens closed logs with the three steps of design.md, and gives them a cursor.
void open_fetched_logs(fetch_context& with, const fetch_partitions& parts);
/// Reads the last batch that each log has from the source.
void read_fetched_tails(fetch_context& with, const fetch_partitions& parts);
/// Looks up the source's leaders of `parts`. Each later Fetch carries the new leader epochs, so the
/// function also updates the other partitions of these topics in `all`.
void route_fetched_logs(fetch_context& with, const fetch_partitions& parts,
                        const fetch_partitions& all);
/// Checks that the source's leaders have not truncated the tails, and finds where fetching resumes.
void check_fetched_logs(fetch_context& with, const fetch_partitions& parts);

} // namespace lance::cluster::mirror
