// Asks the nodes of a cluster for what only each of them knows, through the node that answers.
#pragma once

#include "client/admin/admin.hpp"
#include "wire/node_reports.hpp"

namespace lance::client {

/// Blocks for the request's timeout at most, once a server is connected. The cluster needs no
/// leader. A node that is down, slow or older has an entry that says so, and does not fail the
/// call. Errors: not_authenticated, unsupported (the server that answers is older than 0.4.0).
[[nodiscard]] outcome<std::vector<wire::node_report>>
ask_nodes(admin& servers, const wire::node_reports_request& request);

} // namespace lance::client
