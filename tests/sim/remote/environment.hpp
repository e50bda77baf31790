// All parts of one history of tiered storage share its scenario, its kind and its counters.
#pragma once

#include "tests/sim/node/scenario.hpp"
#include "tests/sim/remote/remote_world.hpp"

namespace lance::sim::remote {

/// A segment has up to three pieces.
inline constexpr std::uint32_t chunk_bytes = 400;
/// A record's value begins with this number plus its index in environment::written.
inline constexpr std::uint64_t first_value = 100'000;

/// The row outlasts lost majorities and restores, after which a transaction may end again.
struct written_record {
  log_id log{};
  std::uint64_t number = ~std::uint64_t{0};
  bool was_committed = false;
  bool was_aborted = false;
};

struct environment : scenario {
  using scenario::scenario;

  std::vector<std::uint64_t> events = std::vector<std::uint64_t>(counted_names.size());
  std::vector<written_record> written;

  /// The operator switches tiering and compaction on and off. The bucket then promises no restore,
  /// so no cluster and no log is lost.
  bool switches = false;
  std::uint64_t first_switch_ns = 0; ///< Tiering stays on until then.
  bool compacts = false; ///< The topics are compacted and under `copy_all`, and not tiered.
  /// All batches have one size, so the segments of two histories differ only in their checksums.
  bool is_regular = false;
  std::uint64_t state_ns = 0;
  std::uint64_t requests_per_fault = 0;

  void count(counted kind, std::uint64_t times = 1) {
    events[static_cast<std::size_t>(kind)] += times;
  }
};

} // namespace lance::sim::remote
