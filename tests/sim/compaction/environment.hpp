// All parts of one history share its time, its chance, its settings and its verdict.
#pragma once

#include <string>
#include <vector>

#include "cluster/raft/options.hpp"
#include "tests/sim/checkers/violations.hpp"
#include "tests/sim/compaction/compaction_world.hpp"
#include "tests/sim/event_loop.hpp"
#include "tests/sim/faults.hpp"
#include "tests/sim/random_stream.hpp"
#include "wire/compaction_settings.hpp"

namespace lance::sim::compaction {

inline constexpr log_id partition{9};

struct environment {
  explicit environment(std::uint64_t seed) : random(seed, 1) {}

  trace told;
  event_loop loop{told};
  random_stream random;
  violations broken;
  fault_counts disk_faults;
  std::vector<std::uint64_t> counts = std::vector<std::uint64_t>(counted_names.size());

  std::vector<node_id> nodes;
  bool unshared = false; ///< The only node runs without a cluster.
  bool faults = true;    ///< The faults end in the last part of a history.
  cluster::raft_options raft;
  wire::compaction_settings settings;

  [[nodiscard]] bool one_in(std::uint64_t cases) noexcept { return random.below(cases) == 0; }
  [[nodiscard]] bool fault(std::uint64_t cases) noexcept { return faults && one_in(cases); }
  /// Returns a random time between two numbers of milliseconds.
  [[nodiscard]] std::uint64_t some_ns(std::uint64_t least_ms, std::uint64_t most_ms) noexcept {
    return random.between(least_ms * ms_in_ns, most_ms * ms_in_ns);
  }
  void count(counted kind) { ++counts[static_cast<std::size_t>(kind)]; }
  /// `which` is the record, the key or the node that the text speaks of.
  void require(bool holds, std::string_view otherwise, std::uint64_t which) {
    if (!holds)
      broken.report(otherwise, std::to_string(which));
  }
};

} // namespace lance::sim::compaction
