// How much memory this process could still take before the kernel kills or throttles it: what the
// machine has left, and what is left below the limits of its control groups, the least of them.
#pragma once

#include <cstdint>
#include <string>

namespace lance::runtime {

/// Bytes; what the kernel would drop from its page cache counts as free. 0 when nothing is known.
/// Reads a few small files. `root` is before every path: "" for the real machine.
[[nodiscard]] std::uint64_t free_memory(const std::string& root = "");

/// The same for a process that is to stay below `limit_bytes` of resident memory; 0: no limit.
[[nodiscard]] std::uint64_t free_memory_within(std::uint64_t limit_bytes,
                                               const std::string& root = "");

/// Gives the system what the allocator holds and nothing uses. May take milliseconds.
void release_free_heap() noexcept;

} // namespace lance::runtime
