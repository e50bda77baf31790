// Tells the operator of an ACL that does not do what it seems to do. Any thread may call this.
#pragma once

#include <string>

#include "wire/acl.hpp"

namespace lance::client {
class admin;
} // namespace lance::client

namespace lance::client::cli {

/// Returns a sentence if the ACL can never match, or probably misses what it was meant for.
[[nodiscard]] std::string warning_of(const wire::acl& entry);

/// Returns the warning for an ACL whose subject or group this cluster does not know as a principal,
/// or an empty text. The function may connect to the server.
[[nodiscard]] std::string warning_of_principal(admin& server, const wire::acl& entry);

/// Returns the warning for a DENY of a group that has no issuer, or that applies to connected
/// users, or an empty text. The function blocks while it asks the nodes.
[[nodiscard]] std::string warning_of_group_denial(admin& server, const wire::acl& entry);

/// Returns the notice that a restored ACL for a subject or group counts, which it may not have done
/// in the saved cluster. The text is empty for other principals.
[[nodiscard]] std::string notice_of_restored_principal(const wire::acl& entry);

} // namespace lance::client::cli
