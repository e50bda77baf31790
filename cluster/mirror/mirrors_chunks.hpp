// Marks and saved offsets are too many for one entry of `__meta`. The function is pure.
#pragma once

#include <vector>

#include "cluster/entries/entry.hpp"
#include "wire/byte_layout.hpp"

namespace lance::cluster::mirror {

/// Splits a list into chunks that each fit into one entry.
template <class T>
[[nodiscard]] std::vector<std::vector<T>> in_entry_chunks(const std::vector<T>& list) {
  constexpr std::size_t chunk_bytes_max = long_topic_entry_bytes_max - 1024;
  std::vector<std::vector<T>> chunks;
  std::size_t bytes = 0;
  for (const auto& each : list) {
    const auto size = wire::size_in_bytes(each);
    if (chunks.empty() || bytes + size > chunk_bytes_max) {
      chunks.emplace_back();
      bytes = 0;
    }
    chunks.back().push_back(each);
    bytes += size;
  }
  return chunks;
}

} // namespace lance::cluster::mirror
