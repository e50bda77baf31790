// The command `lnc cluster acknowledge`.
#pragma once

#include "client/cli/output/context.hpp"

namespace CLI {
class App;
}

namespace lance::client::cli {

void add_cluster_acknowledge(CLI::App& cluster, context& shared);

} // namespace lance::client::cli
