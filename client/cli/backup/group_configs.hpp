// A backup saves the settings of consumer groups, and a restore sets them. The calls block.
#pragma once

#include <span>
#include <vector>

#include "client/admin/admin.hpp"
#include "client/cli/backup/backup_state.hpp"
#include "client/cli/output/context.hpp"
#include "wire/group_commands.hpp"

namespace lance::client::cli {

/// Settings belong to a name, which needs no group. Returns a description with only the settings
/// for each such name. `groups` ascend by name. A notice counts the names that an ACL withholds.
[[nodiscard]] outcome<std::vector<wire::group_description>>
describe_configured_names(const context& shared, admin& server,
                          std::span<const wire::group_summary> groups);

/// Sets the saved settings, and leaves the others alone. Settings that the servers reject, as
/// those of an older version do, get a notice: they must not keep the ACLs from being restored.
[[nodiscard]] outcome<> restore_group_configs(const context& shared, admin& server,
                                              std::span<const saved_group> groups);

} // namespace lance::client::cli
