// Tells operators and other clusters how a node treats the groups of its issuers. Any thread may
// call the functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "actors/auth/access_book.hpp"

namespace lance::actors {

/// Returns the issuers that have `groups_claim`. They are valid as long as the book.
[[nodiscard]] std::vector<const config::issuer_section*>
issuers_with_groups(const access_book& book);

/// Tells whether the identity is that of a user, or a group, of one of those issuers.
[[nodiscard]] bool has_issuer_with_groups(const access_book& book, std::string_view identity);
[[nodiscard]] inline bool may_have_groups(const access_book& book, std::string_view identity) {
  return wire::is_user_identity(identity) && has_issuer_with_groups(book, identity);
}

/// Returns the cluster's default together with the settings of the issuers.
[[nodiscard]] wire::missing_groups_policy missing_groups_in_force(const access_book& book);

/// Returns the identities of a login's groups: first all that can decide, then a few others.
[[nodiscard]] std::vector<std::string> shown_groups(const access_book& book,
                                                    const client_login& login);

} // namespace lance::actors
