// The time, randomness and verdict of one history, and the configuration that its nodes share.
#pragma once

#include <string>
#include <string_view>

#include "cluster/raft/options.hpp"
#include "tests/sim/checkers/violations.hpp"
#include "tests/sim/event_loop.hpp"
#include "tests/sim/faults.hpp"
#include "tests/sim/random_stream.hpp"
#include "wire/remote_settings.hpp"

namespace lance::sim {

struct scenario {
  explicit scenario(std::uint64_t seed) : random(seed, 1) {}

  trace told;
  event_loop loop{told};
  random_stream random;
  violations broken;
  fault_counts disk_faults;
  bool faults = true; ///< False in the last part of a history.

  cluster::raft_options raft;
  wire::remote_node bucket;
  std::uint64_t grace_ns = 200 * ms_in_ns; ///< `retention.grace_s`
  /// A segment ends after this many batches, because the smallest size would hold a whole history.
  std::uint64_t segment_batches = 8;
  std::uint32_t transactions = 0; ///< Transactions begun so far; each has its own producer id.

  [[nodiscard]] bool one_in(std::uint64_t cases) noexcept { return random.below(cases) == 0; }
  [[nodiscard]] bool fault(std::uint64_t cases) noexcept { return faults && one_in(cases); }
  /// Returns a random time between two numbers of milliseconds.
  [[nodiscard]] std::uint64_t some_ns(std::uint64_t least_ms, std::uint64_t most_ms) noexcept {
    return random.between(least_ms * ms_in_ns, most_ms * ms_in_ns);
  }
  /// `which` is the record, the key or the node that the text speaks of.
  void require(bool holds, std::string_view otherwise, std::uint64_t which) {
    if (!holds)
      broken.report(otherwise, std::to_string(which));
  }
};

} // namespace lance::sim
