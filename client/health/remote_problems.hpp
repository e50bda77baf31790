// These functions make the problems of tiered storage from the symptoms of the nodes. They are
// pure, for any thread.
#pragma once

#include <vector>

#include "client/health/problem.hpp"
#include "client/health/survey.hpp"

namespace lance::client {

/// Returns the URL of the node's bucket, with its endpoint.
[[nodiscard]] std::string bucket_address(const wire::remote_report& report);

/// Returns a finding for each partition that has records whose objects are missing or corrupted.
/// Each such finding degrades the cluster.
[[nodiscard]] std::vector<wire::finding> unreadable_objects(const cluster_symptoms& symptoms);

/// Returns the problems of those findings, and the warnings and advice. The waiting uploads and the
/// old state of a node get no problems of their own while another problem names their cause.
[[nodiscard]] std::vector<problem> remote_problems(const cluster_symptoms& symptoms,
                                                   std::uint64_t now_ms);

/// Returns `records 10 to 19 of orders/0`, or `a segment of log 7` if the topic is hidden.
[[nodiscard]] std::string records_of(const wire::remote_segment& segment);

} // namespace lance::client
