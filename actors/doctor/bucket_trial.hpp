// `lance doctor` tries the bucket as a node would use it. It writes objects below
// `doctor/` and deletes them, but only if the bucket has no owner or belongs to this node's
// cluster.
#pragma once

#include <vector>

#include "actors/doctor/finding.hpp"
#include "config/load.hpp"

namespace lance::actors::doctor {

/// Returns nothing without [remote]. Blocks.
[[nodiscard]] std::vector<finding> try_bucket(const config::loaded& wanted);

} // namespace lance::actors::doctor
