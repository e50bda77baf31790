// The key under which a shard keeps what it knows of a transactional producer in one partition.
#pragma once

#include <compare>
#include <cstdint>

#include "runtime/types.hpp"

namespace lance::actors {

/// The keys of one log are adjacent in their order.
struct partition_producer {
  log_id log;
  std::uint64_t producer = 0;
  friend auto operator<=>(const partition_producer&, const partition_producer&) = default;
};

} // namespace lance::actors
