// The command `lnc cluster health`.
#pragma once

#include "client/cli/output/context.hpp"

namespace CLI {
class App;
}

namespace lance::client::cli {

/// Below `cluster`. `app` has the global options.
void add_cluster_health(CLI::App& cluster, const CLI::App& app, context& shared);

/// Prints the advice of `lnc cluster health` on all topics that wait for `lnc topic set --compact`.
void tell_of_waiting_topics(context& shared);

} // namespace lance::client::cli
