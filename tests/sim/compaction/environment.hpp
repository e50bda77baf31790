// All parts of one history of compaction share its scenario and its counters.
#pragma once

#include <vector>

#include "tests/sim/compaction/compaction_world.hpp"
#include "tests/sim/node/scenario.hpp"

namespace lance::sim::compaction {

struct environment : scenario {
  using scenario::scenario;

  std::vector<std::uint64_t> counts = std::vector<std::uint64_t>(counted_names.size());
  // A pass may use settings that have changed since, so the checks use the lowest values so far.
  std::uint64_t min_lag_ns = ~std::uint64_t{0};
  std::uint64_t delete_retention_ns = ~std::uint64_t{0};

  void count(counted kind, std::uint64_t times = 1) {
    counts[static_cast<std::size_t>(kind)] += times;
  }
};

} // namespace lance::sim::compaction
