// The subcommands of `lnc remote` that decide what happens after a loss, and the check before an
// empty prefix is adopted.
#pragma once

#include "client/admin/admin.hpp"
#include "client/cli/commands/commands.hpp"

namespace lance::client::cli {

/// Adds `rewind`, `keep-offsets` and `skip-unreadable`.
void add_remote_recovery(CLI::App& remote, context& shared);

/// Asks the leaders of all partitions, and fails unless each has all of its records on its disk.
[[nodiscard]] outcome<> require_no_remote_segments(const connection_options& servers);

} // namespace lance::client::cli
