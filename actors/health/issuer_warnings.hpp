// Warns of issuers whose keys a node cannot fetch, and of their users that share a local name.
#pragma once

#include <cstdint>
#include <vector>

#include "actors/auth/trusted_issuers.hpp"
#include "wire/symptoms.hpp"

namespace lance::actors {

/// Users are named only with `names_users`. Any thread may call the function.
void add_issuer_warnings(const access_book& book, node_id node, bool names_users,
                         std::uint64_t now_ns, std::vector<wire::warning>& to);

} // namespace lance::actors
