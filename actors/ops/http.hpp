// The operator's side: health and administration on one port, Prometheus text on another. What is
// answered is decided in http_answers, what was asked in http_reader; http_loop has the sockets
// and threads.
//
// Each port has a thread that reads, writes and answers probes, and two more for answers that may
// take a while; none of them touches the record path. So a probe is answered whatever else is
// connected: silent and slow clients cost a place, of which there are 256; a new client gets that
// of whoever has been silent for longest.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "actors/ops/health.hpp"
#include "actors/ops/http_answers.hpp"
#include "runtime/result.hpp"

namespace lance::actors {

/// "host:port", IPv4, IPv6 in brackets or a name; port 0 lets the kernel choose. An empty address
/// leaves that port closed.
struct http_addresses {
  std::string health;
  std::string metrics;
};

class http_loop;
class http_site;
class tls_source;

/// The health port may serve a site and TLS as well. Both objects outlive the server.
struct http_extras {
  http_site* site = nullptr;
  const tls_source* tls = nullptr;
  std::size_t connections_max = 256; ///< Connections of the site and of TLS have their own places.
};

class http_server {
 public:
  /// The ports are open on return. `state`, and what the providers look at, must outlive the
  /// server. On an error `explanation` is a sentence for the operator. Errors: bad_config (an
  /// address that cannot be read or resolved), io_failed with errno (e.g. EADDRINUSE). Blocks for
  /// the lookup of a name, and 3 s for a port that is taken.
  static result<std::unique_ptr<http_server>> start(const http_addresses& addresses, health& state,
                                                    http_providers providers,
                                                    std::string& explanation,
                                                    const http_extras& extras = {});

  /// Closes both ports and waits for the threads: for a provider that is at work, at worst.
  ~http_server();
  http_server(const http_server&) = delete;
  http_server& operator=(const http_server&) = delete;

  /// As bound, with the port the kernel chose, e.g. "127.0.0.1:41234"; empty when not asked for.
  [[nodiscard]] std::string health_address() const;
  [[nodiscard]] std::string metrics_address() const;

 private:
  http_server(health& state, http_providers providers);

  health& state_;
  const http_providers providers_;
  std::unique_ptr<http_loop> second_loop_; ///< The loop outlives those that hand it connections.
  std::unique_ptr<http_loop> health_port_;
  std::unique_ptr<http_loop> metrics_port_;
  std::vector<std::unique_ptr<http_loop>> other_family_; ///< of the same addresses
};

} // namespace lance::actors
