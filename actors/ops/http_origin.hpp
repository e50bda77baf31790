// Where a request to the HTTP port comes from. The port is open for probes, and without
// authentication whoever sits at this machine may change things: so it matters that nobody else
// speaks through him. A web page that he looks at can send requests to loopback, under a name of
// its own that it lets point there (DNS rebinding). Pure; any thread.
#pragma once

#include <string_view>

#include "actors/ops/http_answers.hpp"

namespace lance::actors {

/// Returns the host of "host", "host:port", "[::1]:port" or "::1".
[[nodiscard]] std::string_view host_in(std::string_view authority) noexcept;

/// Whether the peer of a connection is this machine: one that came over loopback, or, where only
/// one address is listened on, from that address. All are texts; `bound` with its port.
[[nodiscard]] bool is_this_machine(std::string_view peer, std::string_view local,
                                   std::string_view bound) noexcept;
/// A web page of another origin sends it.
[[nodiscard]] bool from_foreign_page(const http_request& request) noexcept;

/// The request was not sent to an address, `localhost` or a name of this machine. `machine`: its
/// name.
[[nodiscard]] bool to_foreign_host(std::string_view host, std::string_view machine) noexcept;

} // namespace lance::actors
