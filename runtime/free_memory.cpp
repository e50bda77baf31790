#include "runtime/free_memory.hpp"

#include <algorithm>
#include <optional>

#include <malloc.h>

#include "runtime/cgroup.hpp"
#include "runtime/memory_groups.hpp"

namespace lance::runtime {

std::uint64_t free_memory(const std::string& root) {
  std::optional<std::uint64_t> least;
  const auto lower = [&](std::uint64_t found) { least = std::min(least.value_or(found), found); };
  if (const auto kib = number_after(root + "/proc/meminfo", "MemAvailable:"))
    lower(*kib * 1024);
  for (const auto& group : memory_groups(root))
    if (group.used)
      lower(group.limit - std::min(group.limit, *group.used));
  return least.value_or(0);
}

std::uint64_t free_memory_within(std::uint64_t limit_bytes, const std::string& root) {
  const auto free = free_memory(root);
  const auto kib = number_after(root + "/proc/self/status", "VmRSS:");
  if (limit_bytes == 0 || !kib)
    return free;
  return std::min(free, limit_bytes - std::min(limit_bytes, *kib * 1024));
}

void release_free_heap() noexcept {
#ifdef __GLIBC__
  ::malloc_trim(0);
#endif
}

} // namespace lance::runtime
