// The route of docs/api/remote.md shows how each node stands with the bucket.
#include <array>

#include "actors/console/route.hpp"
#include "client/admin/remote_reports.hpp"
#include "wire/json_layout.hpp"

namespace lance::actors::console {

namespace {

response get_remote(const request& asked) {
  client::admin node{asked.node};
  const auto reports = client::ask_remote_reports(node);
  if (!reports)
    return tl::unexpected{reports.error()};
  auto rows = json::array();
  for (const auto& each : *reports)
    rows.push_back(wire::json_writer::value_of(each));
  return json_answer(
      {{"nodes", std::move(rows)}, {"command", asked.command({"remote", "status"})}});
}

} // namespace

std::span<const route> remote_routes() {
  static constexpr std::array routes{
      route{"/api/remote", route_kind::overview, get_remote, std::chrono::seconds{2}}};
  return routes;
}

} // namespace lance::actors::console
