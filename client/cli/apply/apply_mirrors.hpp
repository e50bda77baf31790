// The source decides on a mirrored topic, and on the ACLs and users that a link copies. So `lnc
// apply` leaves them to the link. The function is pure.
#pragma once

#include <string>
#include <vector>

#include "client/cli/apply/apply_plan.hpp"
#include "wire/mirror_commands.hpp"

namespace lance::client::cli {

/// Removes the changes that topics refuse until they are own, and returns a warning for each. The
/// function fails if a change deletes a kind of entry that a link copies, because `lnc` cannot tell
/// which entries are the link's.
[[nodiscard]] tried<std::vector<std::string>> spare_mirrors(std::vector<apply_change>& changes,
                                                            const wire::mirror_list& mirrors);

} // namespace lance::client::cli
