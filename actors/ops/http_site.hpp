// The interface through which the health port serves the web console.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/ops/http_answer.hpp"
#include "actors/ops/http_reader.hpp"

namespace lance::actors {

/// The other end of a connection is a client or its proxy.
struct http_peer {
  std::string address;
  bool on_this_machine = false;
  bool encrypted = false;
  std::vector<std::string> certificate_names = {}; ///< TLS has verified the names.
  std::string certificate_subject = {};
  bool has_empty_subject = false; ///< The peer has shown a certificate, and its subject is empty.
};

/// Sends an answer, but not before the steady clock shows `not_before_ns`. Any thread may call the
/// function, even after the connection or the port has closed.
using http_reply =
    std::function<void(std::shared_ptr<const http_answer> answer, std::uint64_t not_before_ns)>;

class http_site {
 public:
  virtual ~http_site() = default;

  /// Tells whether a path belongs to the site. The thread of the probes calls the function, too.
  [[nodiscard]] virtual bool serves(std::string_view path) const = 0;
  /// Calls `reply` once, now or later. One thread calls the function, which must not block.
  virtual void serve(http_message asked, const http_peer& peer, http_reply reply) = 0;
};

} // namespace lance::actors
