// Makes the findings about transactions for which readers of committed records wait. Each node
// reports at most one of those that it coordinates. The functions are pure, for any thread.
#pragma once

#include "cluster/health/judge.hpp"

namespace lance::cluster {

/// Adds the findings without the transactional ids, which findings_for() fills in.
void find_held_readers(const health_facts& facts, health_report& to);

} // namespace lance::cluster
