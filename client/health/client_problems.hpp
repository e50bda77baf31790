// Makes the problems of clients: refused logins, denied and failed requests, and throttling. The
// functions are pure, for any thread.
#pragma once

#include <vector>

#include "client/health/problem.hpp"
#include "wire/client_report.hpp"

namespace lance::client {

/// A client that gives up after one error is named for so long.
inline constexpr std::uint32_t client_trouble_secs = 90;

/// Clients with the same trouble share one problem. In a `degraded` cluster, errors without a
/// remedy of their own are left out, because they follow from the problems of the nodes.
[[nodiscard]] std::vector<problem> client_problems(const wire::client_report& report,
                                                   bool degraded);
/// Returns the client id, or else the identity, or else the address.
[[nodiscard]] std::string short_name_of(const wire::client_key& client);

} // namespace lance::client
