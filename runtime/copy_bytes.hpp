// Copies of long byte ranges. Do not use std::ranges::copy for them: the one of GCC 12 copies byte
// by byte if its source is const.
#pragma once

#include <cstddef>
#include <cstring>

#include "runtime/bytes.hpp"

namespace lance::runtime {

/// `to` has room for `from`, which may be empty. Returns the end of the copy.
inline std::byte* copy_bytes(byte_view from, std::byte* to) noexcept {
  if (!from.empty())
    std::memmove(to, from.data(), from.size());
  return to + from.size();
}

/// Like copy_bytes(), for ranges that do not overlap and are unlikely to be in the CPU's caches.
/// The CPU's own prefetching stops at each page boundary. Unlike copy_cold(), this leaves the copy
/// in the caches.
inline std::byte* copy_with_prefetch(byte_view from, std::byte* to) noexcept {
  constexpr std::size_t line_bytes = 64;
  constexpr std::size_t step_bytes = 1024;
  constexpr std::size_t distance_bytes = 2 * step_bytes;
  for (; from.size() >= distance_bytes + step_bytes; from = from.subspan(step_bytes)) {
    for (auto at = distance_bytes; at < distance_bytes + step_bytes; at += line_bytes) {
      __builtin_prefetch(to + at, 1);
      __builtin_prefetch(from.data() + at);
    }
    to = copy_bytes(from.first(step_bytes), to);
  }
  return copy_bytes(from, to);
}

} // namespace lance::runtime
