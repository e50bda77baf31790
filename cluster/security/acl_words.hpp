// Translates between ACLs and the words of `lnc acl`. The functions are pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/security/access.hpp"
#include "cluster/security/rights.hpp"
#include "wire/acl.hpp"

namespace lance::cluster {

/// Returns the arguments with which `lnc acl add` and `lnc acl delete` name the ACL, quoted for a
/// shell: `User:shop read topic orders --prefixed --deny`. `more` has further options.
[[nodiscard]] std::string acl_arguments(const wire::acl& entry, std::string_view more = {});

/// Returns the operations that `lnc acl check` asks about for one right of a rule.
[[nodiscard]] std::vector<needed_right> operations_of_right(right wanted, std::string_view name,
                                                            bool of_group);

} // namespace lance::cluster
