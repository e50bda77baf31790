// Measures work by CPU time, which leaves out the time that a thread waits or is preempted.
#pragma once

#include <cstdint>
#include <ctime>

namespace lance::runtime {

/// Returns the CPU time of the calling thread. Each call is a system call.
[[nodiscard]] inline std::uint64_t thread_cpu_ns() noexcept {
  timespec used{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return static_cast<std::uint64_t>(used.tv_sec) * 1'000'000'000 +
         static_cast<std::uint64_t>(used.tv_nsec);
}

} // namespace lance::runtime
