// The subcommands of `lnc acl` for Kafka's ACLs. Only a cluster stores ACLs, no file does.
#pragma once

#include "client/cli/output/context.hpp"

namespace CLI {
class App;
}

namespace lance::client::cli {

/// Adds `lnc acl add` and `lnc acl delete`.
void add_acl_changes(CLI::App& acl, context& shared);

/// Prints the stored ACLs, one a line.
[[nodiscard]] exit_code list_acls(context& shared);

} // namespace lance::client::cli
