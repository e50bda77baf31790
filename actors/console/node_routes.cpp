// Answers /api/nodes (docs/api/now.md) with the report that each node makes of its own process.
#include "actors/console/node_routes.hpp"

#include <array>
#include <cmath>
#include <ctime>
#include <mutex>
#include <thread>

#include "actors/clients/report_service.hpp"
#include "actors/console/list_order.hpp"
#include "actors/console/parameters.hpp"
#include "client/admin/node_reports.hpp"
#include "runtime/cgroup.hpp"
#include "runtime/clock.hpp"
#include "runtime/free_memory.hpp"

namespace lance::actors::console {

namespace {

constexpr std::string_view process_usage_report = "process_usage";

class process_cpu_meter {
 public:
  /// Returns the cores that the process has used since an earlier call. Without a call in the last
  /// minute, the function blocks for a short measurement.
  double cores() {
    const std::scoped_lock lock{guard_};
    const auto age_ns = reading{}.time_ns - last_.time_ns;
    if (cores_ && age_ns < span_min_ns)
      return *cores_;
    if (!cores_ || age_ns > span_max_ns) {
      last_ = {};
      std::this_thread::sleep_for(first_span);
    }
    const reading now;
    cores_ = (now.cpu_s - last_.cpu_s) * static_cast<double>(s_in_ns) /
             static_cast<double>(now.time_ns - last_.time_ns);
    last_ = now;
    return *cores_;
  }

 private:
  static constexpr std::uint64_t span_min_ns = 2 * s_in_ns;
  static constexpr std::uint64_t span_max_ns = 60 * s_in_ns;
  static constexpr std::chrono::milliseconds first_span{200};

  struct reading {
    std::uint64_t time_ns = runtime::real_clock{}.steady_ns();
    double cpu_s = static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
  };

  std::mutex guard_;
  reading last_;
  std::optional<double> cores_;
};

response answer_nodes(const request& asked) {
  parameters given{asked};
  const auto sort = given.text("sort").value_or("");
  if (const auto wrong = given.error())
    return *wrong;
  if (!asked.may(cluster::rights::describe_cluster))
    return client::refuse(errc::not_authorized, "no permission to describe the cluster");
  client::admin server{asked.node};
  const auto reports = client::ask_nodes(server, {.kind = std::string{process_usage_report}});
  if (!reports)
    return tl::unexpected{reports.error()};
  std::vector<json> rows;
  for (const auto& each : *reports) {
    const bool answered = each.status == wire::report_status::ok;
    auto row = answered ? json::parse(each.body, nullptr, false) : json{};
    if (!row.is_object())
      row = json{{"problem", answered ? "the report of the node is not JSON" : each.body}};
    row["id"] = each.node.value;
    rows.push_back(std::move(row));
  }
  const auto order = list_order::of(
      sort, rows.size(),
      {member_column(rows, "id"), member_column(rows, "cpu_percent", 25),
       member_column(rows, "resident_bytes", double{256 * MiB}), member_column(rows, "uptime_ms")});
  if (!order)
    return tl::unexpected{order.error()};
  auto nodes = json::array();
  for (const auto at : order->page(0, rows.size()))
    nodes.push_back(order->marked(at, rows[at]));
  return json_answer({{"nodes", std::move(nodes)}, {"outliers", order->outliers()}});
}

} // namespace

void provide_process_usage(report_service& reports) {
  const auto meter = std::make_shared<process_cpu_meter>();
  const auto started_ns = runtime::real_clock{}.steady_ns();
  reports.provide(std::string{process_usage_report},
                  [meter, started_ns](const report_call& call) -> result<std::string> {
                    if (!call.rights.has(cluster::rights::describe_cluster))
                      return fail(errc::not_authorized);
                    json body;
                    body["cpu_percent"] = std::round(meter->cores() * 1000) / 10;
                    body["uptime_ms"] = (runtime::real_clock{}.steady_ns() - started_ns) / ms_in_ns;
                    if (const auto kib = runtime::number_after("/proc/self/status", "VmRSS:"))
                      body["resident_bytes"] = *kib * KiB;
                    if (const auto available = runtime::free_memory(); available > 0)
                      body["available_bytes"] = available;
                    return body.dump();
                  });
}

std::span<const route> node_routes() {
  static constexpr std::array routes{
      route{"/api/nodes", route_kind::overview, answer_nodes, std::chrono::seconds{2}}};
  return routes;
}

} // namespace lance::actors::console
