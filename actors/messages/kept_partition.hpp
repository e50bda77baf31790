// The metadata actor tells a shard with this value for which consumer groups the retention of a
// partition waits (wire/kept_groups.hpp). The value never changes, so threads may share it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/types.hpp"

namespace lance::actors {

struct kept_partition {
  topic_id topic{};
  std::uint32_t partition = 0;
  std::string topic_name{};
  std::vector<std::string> groups{}; ///< The list is never empty.
};

} // namespace lance::actors
