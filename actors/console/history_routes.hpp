// Other routes take the current rates of topics from the history.
#pragma once

#include "actors/console/route.hpp"

namespace lance::actors::console {

/// Returns {"orders": {"records_per_s": 80, "bytes_per_s": 40960}, ...} for the newest samples of
/// all nodes. A topic without a member was idle, or the caller may not see it.
[[nodiscard]] client::outcome<json> topic_rates(const request& asked);

} // namespace lance::actors::console
