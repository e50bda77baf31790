// `lnc cluster balance` gives each node its share of replicas, bytes and leaders. The command keeps
// no state: each run plans from the placements that the cluster has, so a new run resumes the work.
#pragma once

#include "client/cli/output/context.hpp"

namespace CLI {
class App;
}

namespace lance::client::cli {

void add_cluster_balance(CLI::App& cluster, context& shared);

} // namespace lance::client::cli
