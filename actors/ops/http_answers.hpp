// What each HTTP request is answered, without any HTTP: method and path in, status and body out.
// Bodies and codes are those of the operator's surface and do not change; members may be added.
//
//   health port     GET /health/live /health/ready /health/startup /health, also HEAD and OPTIONS;
//                   OPTIONS / and * are answered as /health/ready
//                   GET /metrics /metrics/groups /groups /admin/info /admin/config
//                   POST and DELETE /admin/ready
//                   POST /admin/config: {"log.level":"debug","quota.connections":5}, all or
//                   nothing. Refusals are {"error":..,"reason":sentence} with 400, 401 or 403;
//                   any other path, unless the console has it, is 404 {"error":"not_found"}
//   metrics port    GET and HEAD /metrics /metrics/partitions /metrics/groups /metrics/histograms;
//                   another method there: 405 {"error":"method_not_allowed"}; another path: 404
//                   {"error":"not_found"}
//
// With http.names_need_token /groups, /metrics/groups and /metrics/partitions ask for a token: 401,
// or 403 without a right on all topics.
//
// A slash at the end of a path that is read changes nothing; so HEAD is answered as GET, and its
// body left out on the way.
//
// Any thread, as far as the providers allow it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/ops/health.hpp"
#include "actors/ops/http_answer.hpp"

namespace lance::actors {

/// What is asked of the HTTP ports beyond probes and the metrics of the node.
enum class http_deed : std::uint8_t {
  see_config,
  change_config,
  make_ready,
  make_unready,
  see_names ///< of all topics and consumer groups
};

struct http_request;

/// Where the texts come from. All must be set; each may be called on any thread and by several at
/// once. An exception out of one is a 500 for that request.
struct http_providers {
  std::function<std::string()> metrics_text; ///< Prometheus text format 0.0.4
  std::function<std::string()>
      group_metrics_text;                   ///< the same, with a series for each group's partition
  std::function<std::string()> groups_text; ///< consumer groups and their lag, as JSON
  std::function<std::string()> config_text; ///< the effective configuration, secrets left out
  std::function<std::uint64_t()> uptime_secs; ///< of the process
  std::string version;                        ///< e.g. "0.3.0"
  std::string build;                          ///< what carries the files, e.g. "io_uring"
  /// Whether a request may do this, see live_settings: 200, or another status with a sentence in
  /// `why`. Not set: every client may do what can be done.
  std::function<int(const http_request& request, http_deed what, std::string& who,
                    std::string& why)>
      admit = {};
  /// More Prometheus text. Not set: there are no such paths. No partitions: not known yet.
  std::function<std::optional<std::string>()> partitions_text = {};
  std::function<std::string()> histograms_text = {};
  std::string commit = {}; ///< that was built; empty: not known
  /// Empty, or what is wrong with the change.
  std::function<std::string(const std::vector<std::pair<std::string, std::string>>& wanted,
                            const std::string& who)>
      change = {};
};

/// `path` as sent, without the query.
struct http_request {
  std::string_view method = {};
  std::string_view path = {};
  std::string_view authorization = {}; ///< the header
  std::string_view body = {};
  std::string_view host = {};       ///< whom it was sent to, with the port
  std::string_view origin = {};     ///< the header
  std::string_view fetch_site = {}; ///< the header Sec-Fetch-Site
  std::string_view machine = {};    ///< this one's name
  bool on_this_machine = false;     ///< it comes from there, and through no proxy
  std::string_view address = {};    ///< This is the numeric address of the client, or of its proxy.
  bool from_browser = false;
};

inline constexpr std::string_view prometheus_content_type =
    "text/plain; version=0.0.4; charset=utf-8";

enum class http_pace : std::uint8_t {
  no_route, ///< Neither port has such a route.
  at_once,  ///< The request is a probe, whose answer takes no time.
  slow,     ///< The answer may block.
};
[[nodiscard]] http_pace pace_of(std::string_view method, std::string_view path) noexcept;

/// POST and DELETE /admin/ready change `state.wanted`.
[[nodiscard]] http_answer answer_health_port(const http_request& request, health& state,
                                             const http_providers& providers);
[[nodiscard]] http_answer answer_metrics_port(const http_request& request,
                                              const http_providers& providers);

} // namespace lance::actors
