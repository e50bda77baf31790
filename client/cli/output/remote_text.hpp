// These functions word the state of the bucket for `lnc remote status` and the support file. They
// are pure, for any thread.
#pragma once

#include <string>
#include <vector>

#include "client/admin/remote_reports.hpp"

namespace lance::client::cli {

/// Returns the facts of the bucket, a row for each node, and the lines on what has failed.
[[nodiscard]] std::string remote_status_text(const std::vector<remote_node_report>& nodes);

/// The next two functions show the local and the remote part of each partition.
[[nodiscard]] std::string remote_parts_text(const wire::topic_description& topic);
[[nodiscard]] std::string remote_parts_json(const wire::topic_description& topic);

} // namespace lance::client::cli
