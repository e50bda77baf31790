// Shows an ACL in the words of `lnc acl add`. Any thread may call this.
#pragma once

#include <string>

#include "wire/acl.hpp"

namespace lance::client::cli {

/// Returns the arguments with which `lnc acl add` and `lnc acl delete` name the ACL, quoted for a
/// shell: `User:shop read topic orders --prefixed --deny`.
[[nodiscard]] std::string acl_arguments(const wire::acl& entry);

} // namespace lance::client::cli
