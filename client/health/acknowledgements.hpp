// Acknowledges problems at all nodes, and marks those that are acknowledged.
#pragma once

#include <span>

#include "client/admin/admin.hpp"
#include "client/health/problem.hpp"
#include "wire/acknowledgements.hpp"

namespace lance::client {

/// Returns `KIND` or `KIND:SUBJECT`, which stays the same while the problem lasts. The caller has
/// not yet added whom the problem hits.
[[nodiscard]] std::string id_of(const problem& which);

/// Blocks for some seconds at most, and succeeds if a node has stored the request. Returns a
/// sentence for each node that has not. Errors: invalid_request, not_authorized, unsupported.
[[nodiscard]] outcome<std::vector<std::string>>
acknowledge(const connection_options& servers, const wire::acknowledge_request& request);

/// Gives each problem the newest of the rows with its id, if that row is in force.
void mark_acknowledged(std::span<problem> problems, std::span<const wire::acknowledgement> rows,
                       std::uint64_t now_ms);
/// Returns what the nodes have stored for the problems. A node that does not answer adds nothing,
/// so a failure can only show more.
[[nodiscard]] std::vector<wire::acknowledgement>
ask_acknowledgements(admin& servers, std::span<const problem> problems, std::vector<node_id> nodes);

} // namespace lance::client
