// The subcommands of `lnc acl` for Kafka's ACLs. Only a cluster stores ACLs, no file does.
#pragma once

#include <optional>

#include "client/cli/output/context.hpp"
#include "wire/access_check.hpp"

namespace CLI {
class App;
}

namespace lance::client::cli {

/// Adds `lnc acl add` and `lnc acl delete`.
void add_acl_changes(CLI::App& acl, context& shared);

/// Prints the stored ACLs, one a line.
[[nodiscard]] exit_code list_acls(context& shared);

/// Prints the cluster's own decision for `lnc acl check`. A user without given groups gets those of
/// its latest client. Returns nothing, and prints nothing, if the server is older than 0.6.0.
[[nodiscard]] std::optional<exit_code> print_decision(context& shared, wire::access_check asked);

} // namespace lance::client::cli
