// Lists what Kafka's principals would change in a cluster that still has the old meaning: ACLs and
// rules that would begin to count, and certificates that would become users. Also lists why a
// DENY for a group may miss its members. Any thread may call the function.
#pragma once

#include <vector>

#include "actors/auth/access_book.hpp"
#include "wire/symptoms.hpp"

namespace lance::actors {

/// The warnings name principals, so only a caller that may list ACLs may get them.
void add_principal_warnings(const access_source& access, std::vector<wire::warning>& to);

} // namespace lance::actors
