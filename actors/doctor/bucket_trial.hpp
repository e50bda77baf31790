// `lance doctor` tries the bucket as a node would use it. It writes one small object below
// `doctor/` and deletes it, but only if the bucket has no owner or belongs to this node's cluster.
#pragma once

#include <vector>

#include "actors/doctor/finding.hpp"
#include "config/load.hpp"

namespace lance::actors::doctor {

/// Returns nothing without [remote]. Blocks; the first request that gets no answer ends the trial.
[[nodiscard]] std::vector<finding> try_bucket(const config::loaded& wanted);

} // namespace lance::actors::doctor
