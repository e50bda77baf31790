// Lists the clients of a whole cluster, and the logins that its nodes have refused.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/node_reports.hpp"
#include "wire/client_report.hpp"

namespace lance::client {

/// Connected clients come first, each part ordered by key. The newest refusal comes first.
struct cluster_clients : wire::client_report {
  std::vector<wire::node_report> missing; ///< The clients of these nodes are not in the lists.
  /// The clock of each node was so far ahead of the caller's, less the time that its report was
  /// under way. The times in the lists are those of the caller's clock.
  std::map<node_id, std::int64_t> clocks_ahead_ms;
};

/// Asks the `nodes`, or else all. Blocks, and fails, as ask_nodes() does. Errors: invalid_request
/// (the query is too long), too.
[[nodiscard]] outcome<cluster_clients>
list_clients(admin& servers, const wire::client_query& query = {}, std::vector<node_id> nodes = {});

/// Returns the user's client that was active last, preferably one at `address`. Only its token
/// tells the groups of a user. Blocks, and fails, as list_clients() does.
[[nodiscard]] outcome<std::optional<wire::client_info>>
latest_client_of(admin& servers, const std::string& identity, const std::string& address);

/// Merges what the nodes have just answered to the query. Each event keeps its age, and gets its
/// time from a clock that shows `now_ms`, or with 0 from that of the first node.
[[nodiscard]] cluster_clients merge_client_reports(std::vector<wire::node_report> reports,
                                                   const wire::client_query& query,
                                                   std::uint64_t now_ms = 0);

} // namespace lance::client
