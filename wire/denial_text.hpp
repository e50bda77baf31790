// The last error of a denied client (client_report.hpp) has one of these messages. Health chooses
// the remedy by them, so they must not change. Nodes before 0.5.0 always say `not_granted`.
#pragma once

#include <string_view>

namespace lance::wire::denial_text {

inline constexpr std::string_view not_granted = "no rule or ACL allows the request";
inline constexpr std::string_view denied_by_acl = "an ACL denies the request";

} // namespace lance::wire::denial_text
