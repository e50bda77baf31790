// Partitions by their topic's name. Handlers use these sets to answer a partition once, and so that
// their work does not grow with the product of what is asked for and what exists.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "actors/kafka/request_context.hpp"

namespace lance::actors::kafka {

/// The topic's name is not copied: it lies in the request, or in an answer of the node.
using named_partition = std::pair<std::string_view, std::int32_t>;
using partition_set = std::set<named_partition>;

inline task<> add_partitions(request_context& host, partition_set& to, std::string_view topic,
                             std::span<const std::int32_t> partitions) {
  for (const auto partition : partitions) {
    co_await host.share_lane();
    to.emplace(topic, partition);
  }
}

} // namespace lance::actors::kafka
