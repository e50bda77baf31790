// The commands for mirrors, as `lnc`, health and the console send them. Each call blocks. A server
// without mirrors gives `unsupported`.
#pragma once

#include "client/admin/admin.hpp"
#include "wire/mirror_commands.hpp"

namespace lance::client {

[[nodiscard]] outcome<wire::mirror_changed> change_mirror(admin& cluster,
                                                          const wire::change_mirror_request& asked);
/// Asks for all pages, and joins them.
[[nodiscard]] outcome<wire::mirror_list> describe_mirrors(admin& cluster,
                                                          wire::describe_mirrors_request asked);
/// Asks any question but `missing`.
[[nodiscard]] outcome<wire::mirror_survey> survey_mirror(admin& cluster,
                                                         const wire::ask_mirror_request& asked);
[[nodiscard]] outcome<wire::missing_page> read_missing(admin& cluster,
                                                       const wire::ask_mirror_request& asked);

} // namespace lance::client
