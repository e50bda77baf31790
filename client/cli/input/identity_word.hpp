// Rules and quotas store identities, such as token:shop. An operator may write the principal of an
// ACL instead, such as User:shop. The functions are pure.
#pragma once

#include <string>
#include <string_view>

namespace lance::client::cli {

/// Returns the identity of a principal (`User:NAME`, `Group:NAME`), and any other word unchanged.
[[nodiscard]] std::string identity_named(std::string_view word);

/// Converts the subject of a quota like identity_named(). ` client:ID` may follow the principal.
[[nodiscard]] std::string quota_subject_named(std::string_view words);

} // namespace lance::client::cli
