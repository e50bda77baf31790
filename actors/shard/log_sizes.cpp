#include "actors/shard/log_sizes.hpp"

#include <algorithm>

#include "actors/shard/shard_context.hpp"

namespace lance::actors {

std::vector<log_size> sizes_of(shard_context& shard, std::span<const log_id> logs) {
  std::vector<log_size> sizes;
  sizes.reserve(logs.size());
  for (const auto id : logs) {
    const auto* log = shard.find(id);
    if (log == nullptr || log->files == nullptr)
      continue;
    const auto& files = *log->files;
    const auto& visible = log->replica.visible();
    const auto first = std::min(visible.first_of(files), visible.records);
    const auto start = std::min(visible.start_of(files), visible.end);
    // Files grow in steps of many megabytes, so offsets show growth better. Only a front part frees
    // space without moving an offset.
    const auto bytes =
        files.front() != nullptr ? files.disk_bytes() : visible.end.value - start.value;
    sizes.push_back({id, log->replica.leads().has_value(), visible.records, visible.end,
                     visible.records.value - first.value, bytes});
  }
  return sizes;
}

} // namespace lance::actors
