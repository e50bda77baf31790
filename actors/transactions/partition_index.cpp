#include "actors/transactions/partition_index.hpp"

#include <utility>

namespace lance::actors {

std::optional<cluster::topic_partition> partition_index::find(log_id log) {
  if (!std::exchange(is_built_, true)) {
    by_log_.clear();
    for (const auto& [name, id] : topics_.names()) {
      std::uint32_t partition = 0;
      for (const auto each : topics_.find(id)->logs)
        by_log_[each.value] = {id, partition++};
    }
  }
  const auto found = by_log_.find(log.value);
  return found == by_log_.end() ? std::nullopt : std::optional{found->second};
}

} // namespace lance::actors
