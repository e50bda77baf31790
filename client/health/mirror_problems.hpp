// These functions make the problems of mirrors from the answer to DescribeMirrors, and are pure,
// for any thread.
#pragma once

#include <vector>

#include "client/health/problem.hpp"
#include "wire/mirror_commands.hpp"

namespace lance::client {

/// Returns one finding for the stopped topics of each link and cause. Stopped topics degrade the
/// cluster.
[[nodiscard]] std::vector<wire::finding> stopped_mirrors(const wire::mirror_list& list);

/// Returns the warnings and the advice, at most one of each kind for a link.
[[nodiscard]] std::vector<problem> mirror_problems(const wire::mirror_list& list);

} // namespace lance::client
