// Makes the problems of clients: refused logins, denied and failed requests, and throttling. The
// functions are pure, for any thread.
#pragma once

#include <span>
#include <vector>

#include "client/health/problem.hpp"
#include "wire/acl.hpp"
#include "wire/client_report.hpp"

namespace lance::client {

/// A client that gives up after one error is named for so long.
inline constexpr std::uint32_t client_trouble_secs = 90;

/// Clients with the same trouble share one problem. In a `degraded` cluster, errors without a
/// remedy of their own are left out, because they follow from the problems of the nodes. `denials`
/// are the stored ACLs with the permission `deny`, as far as they are known.
[[nodiscard]] std::vector<problem> client_problems(const wire::client_report& report, bool degraded,
                                                   std::span<const wire::acl> denials = {});
/// Tells whether the client's last error is a denial by an ACL, which no grant would end.
[[nodiscard]] bool is_denied_by_acl(const wire::client_info& client) noexcept;
/// Returns the client id, or else the identity, or else the address.
[[nodiscard]] std::string short_name_of(const wire::client_key& client);

} // namespace lance::client
