// All parts of one history share its time, its chance, its settings and its verdict. The base class
// lets the history run the passes of the compaction simulator.
#pragma once

#include "tests/sim/compaction/environment.hpp"
#include "tests/sim/remote/remote_world.hpp"
#include "wire/remote_settings.hpp"

namespace lance::sim::remote {

/// A segment has up to three pieces.
inline constexpr std::uint32_t piece_bytes = 400;
/// A record's value begins with this number plus its index in environment::written.
inline constexpr std::uint64_t first_value = 100'000;

/// The row outlasts lost majorities and restores, after which a transaction may end again.
struct written_record {
  log_id log{};
  std::uint64_t number = ~std::uint64_t{0};
  bool was_committed = false;
  bool was_aborted = false;
};

struct environment : compaction::environment {
  using compaction::environment::environment;

  std::vector<std::uint64_t> events = std::vector<std::uint64_t>(counted_names.size());
  std::vector<written_record> written;
  std::size_t machines = 0;

  wire::remote_settings remote;
  bool compacts = false; ///< The topics are compacted and under `copy_all`, and not tiered.
  /// All batches have one size, so the segments of two histories differ only in their checksums.
  bool is_regular = false;
  std::uint64_t segment_batches = 0;
  std::uint64_t state_ns = 0;
  std::uint64_t requests_per_fault = 0;

  void count(counted kind, std::uint64_t times = 1) {
    events[static_cast<std::size_t>(kind)] += times;
  }
};

} // namespace lance::sim::remote
