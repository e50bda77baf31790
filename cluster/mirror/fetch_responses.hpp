// These functions decide what the source's response for one partition means, and store the gaps and
// the stops that follow from it. The functions block only in rare cases, all of which follow a gap.
#pragma once

#include <vector>

#include "cluster/mirror/fetch_partition.hpp"

namespace lance::cluster::mirror {

/// Returns the frames to append, and counts them as one append in flight if there are any. The
/// frames point into `response`. The Fetch was sent at `sent`.
[[nodiscard]] std::vector<mirror_frame> take_fetch_response(fetch_context& with,
                                                            fetch_partition& part,
                                                            const source_records& response,
                                                            fetch_moment sent);

/// Sets `failure` of each checked partition whose next batch is too large. Such a response closes
/// its connection, so each retry gets the first response of a new connection, which the fetcher
/// otherwise discards.
void find_oversized_batches(const fetch_partitions& asked, const source_fetched& fetched);

/// Counts a corrupted or malformed response. The third consecutive one sets `part.failure`.
void count_bad_response(fetch_context& with, fetch_partition& part,
                        const wire::mirror_error& error);

/// Stops the topic of a partition that has a `failure` and no append in flight.
void stop_fetched_topic(fetch_context& with, fetch_partition& part);

} // namespace lance::cluster::mirror
