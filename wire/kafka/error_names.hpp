// The names of Kafka's error codes, as clients print them and as operators search for them.
#pragma once

#include <cstdint>
#include <string>

namespace lance::wire::kafka {

/// Returns a name such as NOT_LEADER_OR_FOLLOWER, or the number if Kafka 4.4 has no such code.
[[nodiscard]] std::string error_name(std::int16_t code);

} // namespace lance::wire::kafka
