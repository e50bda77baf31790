// An answer whose cost grows with the number of partitions tells its page how long to wait.
#pragma once

#include <cstdint>

namespace lance::actors::console {

/// Returns `refresh_ms` for an answer that needed the description of so many partitions. One
/// description costs about 30 us of CPU time, and an open page may take 0.5 % of a core.
[[nodiscard]] constexpr std::uint64_t refresh_ms_for(std::uint64_t partitions) noexcept {
  return 10 * partitions;
}

} // namespace lance::actors::console
