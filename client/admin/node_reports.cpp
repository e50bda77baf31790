#include "client/admin/node_reports.hpp"

#include <utility>

#include "wire/byte_layout.hpp"

namespace lance::client {

outcome<std::vector<wire::node_report>> ask_nodes(admin& servers,
                                                  const wire::node_reports_request& request) {
  if (request.kind.size() > wire::short_text_bytes_max ||
      request.query.size() > wire::report_query_bytes_max ||
      request.nodes.size() > wire::report_nodes_max)
    return refuse(errc::too_large, "the request for reports is too long");
  const auto payload = wire::to_bytes(request);
  auto reply = servers.ask({wire::command::get_node_reports, payload, wire::command::node_reports},
                           wire::from_bytes<wire::node_reports, errc::invalid_request>);
  if (reply)
    return std::move(reply->nodes);
  if (reply.error().sentence.find("Invalid client command") != std::string::npos)
    return refuse(errc::unsupported,
                  "the server is older than 0.4.0: upgrade it, or ask a node that is upgraded",
                  reply.error().node);
  return tl::unexpected{std::move(reply.error())};
}

} // namespace lance::client
