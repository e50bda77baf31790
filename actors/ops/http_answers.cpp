#include "actors/ops/http_answers.hpp"

#include <optional>
#include <utility>

#include <nlohmann/json.hpp>

#include "actors/ops/http_origin.hpp"

namespace lance::actors {

namespace {

using json = nlohmann::ordered_json;

http_answer reply(int status, const json& body) {
  // A configuration may name paths in any bytes; the probe must not fail over them.
  return {status, "application/json", body.dump(-1, ' ', false, json::error_handler_t::replace)};
}

http_answer live(const health& state) {
  const bool alive = state.alive;
  return reply(alive ? 200 : 503, {{"status", alive ? "alive" : "not_alive"}});
}

http_answer ready(const health& state) {
  const bool ready = state.ready();
  return reply(ready ? 200 : 503, {{"status", ready ? "ready" : "not_ready"},
                                   {"data_plane_ready", state.data_plane()},
                                   {"coordinator_ready", state.coordinator_ready.load()}});
}

http_answer startup(const health& state) {
  if (state.startup_complete)
    return reply(200, {{"status", "started"}});
  json body{{"status", "starting"}};
  if (const auto total = state.logs_to_recover.load(); total > 0) {
    body["logs_recovered"] = state.logs_recovered.load();
    body["logs_to_recover"] = total;
  }
  return reply(503, body);
}

http_answer summary(const health& state) {
  const bool alive = state.alive;
  const bool ready = state.ready();
  const bool started = state.startup_complete;
  return reply(alive && ready && started ? 200 : 503,
               {{"alive", alive},
                {"ready", ready},
                {"data_plane_ready", state.data_plane()},
                {"coordinator_ready", state.coordinator_ready.load()},
                {"startup_complete", started}});
}

http_answer info(const health& state, const http_providers& providers) {
  json body{{"version", providers.version},
            {"build", providers.build},
            {"uptime_secs", providers.uptime_secs()},
            {"metadata_applied_offset", state.metadata_applied.load()},
            {"metadata_committed_offset", state.metadata_committed.load()}};
  if (!providers.commit.empty())
    body["commit"] = providers.commit;
  return reply(200, body);
}

// The answer for a client that may not see the names of topics and consumer groups.
std::optional<http_answer> names_refused(const http_request& request,
                                         const http_providers& providers) {
  std::string who;
  std::string why;
  const auto status =
      providers.admit ? providers.admit(request, http_deed::see_names, who, why) : 200;
  return status == 200 ? std::nullopt : std::optional{answer_refusal(status, why)};
}

http_answer switch_ready(const http_request& request, health& state,
                         const http_providers& providers) {
  const bool on = request.method == "POST";
  std::string who;
  std::string why;
  if (providers.admit)
    if (const auto status = providers.admit(
            request, on ? http_deed::make_ready : http_deed::make_unready, who, why);
        status != 200)
      return answer_refusal(status, why);
  state.wanted = on;
  return reply(200,
               {{"status", on ? "ready" : "not_ready"}, {"action", on ? "enabled" : "disabled"}});
}

http_answer show_config(std::string_view status, const http_providers& providers) {
  return reply(200, {{"status", status},
                     {"note", "effective values with their origin"},
                     {"config", providers.config_text()}});
}

// Nothing where the body is no object of texts, numbers and booleans.
std::optional<std::vector<std::pair<std::string, std::string>>> settings_in(std::string_view body) {
  const auto parsed = json::parse(body, nullptr, false);
  if (!parsed.is_object() || parsed.empty())
    return std::nullopt;
  std::vector<std::pair<std::string, std::string>> wanted;
  for (const auto& [path, value] : parsed.items()) {
    if (!value.is_string() && !value.is_number() && !value.is_boolean())
      return std::nullopt;
    wanted.emplace_back(path, value.is_string() ? value.get<std::string>() : value.dump());
  }
  return wanted;
}

http_answer configuration(const http_request& request, const http_providers& providers) {
  const bool changes = request.method == "POST";
  std::string who;
  std::string why;
  if (providers.admit)
    if (const auto status = providers.admit(
            request, changes ? http_deed::change_config : http_deed::see_config, who, why);
        status != 200)
      return answer_refusal(status, why);
  if (!changes)
    return show_config("ok", providers);
  if (!providers.change)
    return answer_refusal(403, "this node's settings cannot be changed");
  const auto wanted = settings_in(request.body);
  if (!wanted)
    return answer_refusal(400, R"(the body is no JSON object like {"log.level":"debug"})");
  if (const auto wrong = providers.change(*wanted, who); !wrong.empty())
    return answer_refusal(400, wrong);
  return show_config("changed", providers);
}

std::string_view without_end_slash(std::string_view path) noexcept {
  if (path.size() > 1 && path.ends_with('/'))
    path.remove_suffix(1);
  return path;
}

http_answer prometheus_page(std::optional<std::string> text) {
  return text ? http_answer{200, prometheus_content_type, *std::move(text)} : answer_error(503);
}

struct http_call {
  const http_request& request;
  const http_providers& providers;
  health* state; ///< The metrics port has no state.
};

/// The bits say on which ports a route exists, which methods it takes, and how it is guarded.
enum http_route_bits : unsigned {
  on_health_port = 1,
  on_metrics_port = 2,
  by_get = 4, ///< HEAD is answered as GET.
  by_options = 8,
  by_post = 16,
  by_delete = 32,
  shows_names = 64,
  /// Some load balancers probe with OPTIONS, which no other route takes.
  as_probe = on_health_port | by_get | by_options,
  on_both_ports = on_health_port | on_metrics_port,
};

struct http_route {
  std::string_view path;
  unsigned bits;
  http_answer (*answer)(const http_call&);

  [[nodiscard]] bool has(unsigned any) const noexcept { return (bits & any) != 0; }
};

constexpr http_route http_routes[] = {
    {"/health/live", as_probe, [](auto& c) { return live(*c.state); }},
    {"/health/ready", as_probe, [](auto& c) { return ready(*c.state); }},
    {"/health/startup", as_probe, [](auto& c) { return startup(*c.state); }},
    {"/health", as_probe, [](auto& c) { return summary(*c.state); }},
    {"/", on_health_port | by_options, [](auto& c) { return ready(*c.state); }},
    {"*", on_health_port | by_options, [](auto& c) { return ready(*c.state); }},
    {"/admin/info", on_health_port | by_get, [](auto& c) { return info(*c.state, c.providers); }},
    {"/admin/config", on_health_port | by_get | by_post,
     [](auto& c) { return configuration(c.request, c.providers); }},
    {"/admin/ready", on_health_port | by_post | by_delete,
     [](auto& c) { return switch_ready(c.request, *c.state, c.providers); }},
    {"/groups", on_health_port | by_get | shows_names,
     [](auto& c) { return http_answer{.body = c.providers.groups_text()}; }},
    {"/metrics", on_both_ports | by_get,
     [](auto& c) { return prometheus_page(c.providers.metrics_text()); }},
    {"/metrics/groups", on_both_ports | by_get | shows_names,
     [](auto& c) { return prometheus_page(c.providers.group_metrics_text()); }},
    {"/metrics/partitions", on_metrics_port | by_get | shows_names,
     [](auto& c) {
       const auto& text = c.providers.partitions_text;
       return text ? prometheus_page(text()) : answer_error(404);
     }},
    {"/metrics/histograms", on_metrics_port | by_get,
     [](auto& c) {
       const auto& text = c.providers.histograms_text;
       return text ? prometheus_page(text()) : answer_error(404);
     }},
};

unsigned method_bit(std::string_view method) noexcept {
  if (method == "GET" || method == "HEAD")
    return by_get;
  if (method == "OPTIONS")
    return by_options;
  if (method == "POST")
    return by_post;
  return method == "DELETE" ? unsigned{by_delete} : 0;
}

const http_route* find_http_route(unsigned ports, unsigned method, std::string_view path) noexcept {
  if (method == by_get || method == by_options)
    path = without_end_slash(path);
  for (const auto& each : http_routes)
    if (each.path == path && each.has(ports) && each.has(method))
      return &each;
  return nullptr;
}

// A foreign site can point its own name at loopback, and then read what a browser on this machine
// may read. Scrapers and scripts may use any name.
bool is_rebound_read(const http_request& request) noexcept {
  return request.from_browser && request.on_this_machine && request.authorization.empty() &&
         method_bit(request.method) == by_get && to_foreign_host(request.host, request.machine);
}

http_answer answer_route(const http_route& route, const http_call& call) {
  if (!route.has(by_options) && is_rebound_read(call.request))
    return answer_refusal(403, "the Host header does not name this machine: open 127.0.0.1");
  if (route.has(shows_names))
    if (auto refused = names_refused(call.request, call.providers))
      return *std::move(refused);
  return route.answer(call);
}

} // namespace

http_pace pace_of(std::string_view method, std::string_view path) noexcept {
  const auto* route = find_http_route(on_both_ports, method_bit(method), path);
  if (route == nullptr)
    return http_pace::no_route;
  return route->has(by_options) ? http_pace::at_once : http_pace::slow;
}

http_answer answer_health_port(const http_request& request, health& state,
                               const http_providers& providers) {
  const auto* route = find_http_route(on_health_port, method_bit(request.method), request.path);
  return route != nullptr ? answer_route(*route, {request, providers, &state}) : answer_error(404);
}

http_answer answer_metrics_port(const http_request& request, const http_providers& providers) {
  const auto* route = find_http_route(on_metrics_port, by_get, request.path);
  if (route == nullptr)
    return answer_error(404);
  if (!route->has(method_bit(request.method)))
    return answer_error(405);
  return answer_route(*route, {request, providers, nullptr});
}

} // namespace lance::actors
