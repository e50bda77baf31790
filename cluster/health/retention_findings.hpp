// Finds the topics whose retention deletes more than Kafka would with the same settings.
//
// The function is pure, so any thread may call it.
#pragma once

#include <vector>

#include "cluster/health/judge.hpp"

namespace lance::cluster {

/// Adds a warning, but only once the format level lets the operator choose a retention rule.
void find_retention_problems(const health_facts& facts, std::vector<wire::finding>& to);

} // namespace lance::cluster
