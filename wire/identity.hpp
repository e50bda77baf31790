// An identity is the word by which rules, quotas, the audit log and other nodes know a client:
// `token:NAME` for a user, `cert:NAME` for a subjectAltName of a certificate, and `group:NAME` for
// a group of users. The functions are pure.
#pragma once

#include <string>
#include <string_view>

namespace lance::wire {

inline constexpr std::string_view user_identity_prefix = "token:";
inline constexpr std::string_view certificate_identity_prefix = "cert:";
inline constexpr std::string_view group_identity_prefix = "group:";

[[nodiscard]] std::string user_identity(std::string_view name);
[[nodiscard]] std::string group_identity(std::string_view name);
[[nodiscard]] std::string certificate_identity(std::string_view name);

[[nodiscard]] constexpr bool is_user_identity(std::string_view identity) noexcept {
  return identity.starts_with(user_identity_prefix);
}
[[nodiscard]] constexpr bool is_group_identity(std::string_view identity) noexcept {
  return identity.starts_with(group_identity_prefix);
}

} // namespace lance::wire
