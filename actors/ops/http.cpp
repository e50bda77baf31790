#include "actors/ops/http.hpp"

#include <utility>

#include "actors/net/listener.hpp"
#include "actors/ops/http_loop.hpp"
#include "runtime/check.hpp"

namespace lance::actors {

http_server::http_server(health& state, http_providers providers)
    : state_(state), providers_(std::move(providers)) {}

http_server::~http_server() = default;

result<std::unique_ptr<http_server>> http_server::start(const http_addresses& addresses,
                                                        health& state, http_providers providers,
                                                        std::string& explanation,
                                                        const http_extras& extras) {
  LANCE_CHECK(providers.metrics_text && providers.config_text && providers.uptime_secs);
  std::unique_ptr<http_server> made{new http_server{state, std::move(providers)}};
  auto& self = *made; // its address stays, and the ports end before it
  const auto open = [&explanation, &self](std::unique_ptr<http_loop>& into,
                                          const std::string& address, const char* key,
                                          const char* flag,
                                          const http_loop_options& options) -> result<> {
    if (address.empty())
      return {};
    const auto named = std::string{key} + " (" + flag + "): ";
    if (address.starts_with(':')) {
      explanation = named + "'" + address + "' is not an address: write host:port";
      return fail(errc::bad_config);
    }
    const auto listeners =
        listen_on(address, 1, explanation, taken_patience, address_families::all);
    if (!listeners) {
      explanation = named + explanation;
      return tl::unexpected{listeners.error()};
    }
    const auto& found = listeners->front();
    if (found.other_family >= 0)
      self.other_family_.push_back(std::make_unique<http_loop>(
          options, listening_socket{found.other_family, found.address}));
    into = std::make_unique<http_loop>(options, found);
    return {};
  };
  const auto answer_health = [&self](const http_request& request) {
    return answer_health_port(request, self.state_, self.providers_);
  };
  const auto answer_metrics = [&self](const http_request& request) {
    return answer_metrics_port(request, self.providers_);
  };
  if (!addresses.health.empty() && (extras.site != nullptr || extras.tls != nullptr))
    self.second_loop_ = std::make_unique<http_loop>(
        http_loop_options{answer_health, extras.site, extras.tls, nullptr, extras.connections_max});
  auto opened = open(self.health_port_, addresses.health, "http.bind", "--http",
                     {answer_health, extras.site, extras.tls, self.second_loop_.get()});
  if (opened)
    opened =
        open(self.metrics_port_, addresses.metrics, "metrics.bind", "--metrics", {answer_metrics});
  if (!opened)
    return tl::unexpected{opened.error()};
  return made;
}

std::string http_server::health_address() const {
  return health_port_ ? health_port_->address_text() : std::string{};
}

std::string http_server::metrics_address() const {
  return metrics_port_ ? metrics_port_->address_text() : std::string{};
}

} // namespace lance::actors
