// Explains a decision of the authorizer. The verdict is the authorizer's own. The entries behind it
// are found by asking the authorizer again with one rule or ACL at a time, so no second copy of its
// logic exists. The function is pure, and any thread may call it.
#pragma once

#include <array>
#include <string_view>
#include <vector>

#include "actors/auth/authorizer.hpp"
#include "wire/access_check.hpp"

namespace lance::actors {

enum class access_cause : std::uint8_t {
  no_authentication, ///< auth.enabled is false.
  not_known_yet,     ///< The node has not read the rules and ACLs of the cluster yet.
  denied_by_acl,
  granted,    ///< A rule or an ACL allows the operation.
  no_rules,   ///< No rule or ACL was ever stored.
  write_only, ///< auth.write_only opens the operation.
  any_client, ///< Every authenticated client has the right while no ACL is stored.
  other_host, ///< An ACL would allow the operation from another address.
  not_granted,
  no_authorizer, ///< auth.authorizer is `none`.
  super_user,
  no_acl,         ///< auth.allow_if_no_acl opens the resource.
  groups_unknown, ///< A DENY for a group applies, because the token does not tell its groups.
};
[[nodiscard]] constexpr std::array<std::string_view, 13> words_of(access_cause) noexcept {
  return {"no_authentication", "not_known_yet", "denied_by_acl", "granted",     "no_rules",
          "write_only",        "any_client",    "other_host",    "not_granted", "no_authorizer",
          "super_user",        "no_acl",        "groups_unknown"};
}

struct access_explanation {
  static constexpr std::size_t entries_max = 10;

  bool allowed = false;
  access_cause cause = access_cause::not_granted;
  /// The lists have the first entries that make up the cause.
  std::vector<wire::acl> acls{};
  std::vector<cluster::access_rule> rules{};
};

/// A right on the cluster needs no name.
[[nodiscard]] access_explanation explain_access(const access_book& book, const caller& who,
                                                const cluster::needed_right& right,
                                                std::string_view name);

/// Answers `lnc acl check`. Errors: those of cluster::parse_rights().
[[nodiscard]] result<wire::access_decision> decide_access(const access_book& book,
                                                          const wire::access_check& asked);

} // namespace lance::actors
