// An identity is the word by which rules, quotas, the audit log and other nodes know a client:
// `token:NAME` for a user, `cert:NAME` for a subjectAltName of a certificate, and `group:NAME` for
// a group of users. An identity is one word of printable ASCII, so the names of users and groups
// are escaped in it. The functions are pure.
#pragma once

#include <string>
#include <string_view>

namespace lance::wire {

inline constexpr std::string_view user_identity_prefix = "token:";
inline constexpr std::string_view certificate_identity_prefix = "cert:";
inline constexpr std::string_view group_identity_prefix = "group:";

/// LWP's Authenticate has a message of SCRAM behind this mark, with which no UTF-8 begins.
inline constexpr std::string_view scram_login_mark = "\xffSCRAM ";

/// Writes `%`, `*`, the characters of `also`, blanks and all bytes but printable ASCII as `%XX`.
[[nodiscard]] std::string escaped_name(std::string_view name, std::string_view also = {});
[[nodiscard]] std::string unescaped_name(std::string_view text);
/// Tells whether a name is UTF-8 without control characters, and not empty.
[[nodiscard]] bool is_readable_name(std::string_view name) noexcept;

[[nodiscard]] std::string user_identity(std::string_view name);
[[nodiscard]] std::string group_identity(std::string_view name);
[[nodiscard]] std::string certificate_identity(std::string_view name);

[[nodiscard]] constexpr bool is_user_identity(std::string_view identity) noexcept {
  return identity.starts_with(user_identity_prefix);
}
[[nodiscard]] constexpr bool is_group_identity(std::string_view identity) noexcept {
  return identity.starts_with(group_identity_prefix);
}

/// Returns the identity of a client whose token does not tell its groups, such as `group:sso:*`.
/// It matches each DENY for a group of that issuer, and no ALLOW. No real group has this identity,
/// because a star in a name is escaped.
[[nodiscard]] inline std::string unknown_groups_identity(std::string_view issuer_prefix) {
  return group_identity(issuer_prefix) + '*';
}
[[nodiscard]] constexpr bool is_unknown_groups(std::string_view identity) noexcept {
  return is_group_identity(identity) && identity.ends_with('*');
}

/// Returns the name of a user or group. The result is empty if no readable name has this identity.
[[nodiscard]] std::string name_in(std::string_view identity);
/// Returns the principal by which an ACL names the identity, such as `User:shop`.
[[nodiscard]] std::string principal_of(std::string_view identity);

} // namespace lance::wire
