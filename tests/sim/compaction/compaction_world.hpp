// One seed gives one history of a compacted partition on one node or three. Each node runs
// the server's shard on a simulated disk. Producers write keys, tombstones and
// transactions while nodes crash, lose power and stay away. Then the faults end, and every replica
// must shrink to the newest value of each key.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "tests/sim/seed_runner.hpp"

namespace lance::sim::compaction {

/// A run counts these events, to show that its histories are not empty.
enum class counted : std::uint8_t {
  pass,
  several_files,
  failed_pass,
  removed_tombstones,
  crash_in_pass,
  snapshot,
  crash_in_copy,
  corrupted_piece,
  aborted_transaction,
  retention,
  deletion,
  consumer,
  backup,
  restarted_backup,
  changed_setting
};
inline constexpr std::array<std::string_view, 15> counted_names{"passes",
                                                                "lists with several files",
                                                                "failed passes",
                                                                "switches without some tombstones",
                                                                "crashes during a pass",
                                                                "installed snapshots",
                                                                "crashes during a copy",
                                                                "corrupted pieces",
                                                                "aborted transactions",
                                                                "starts moved by retention",
                                                                "deletions of records",
                                                                "consumers that finished in time",
                                                                "backups",
                                                                "backups that missed tombstones",
                                                                "changed settings"};

/// With `print`, each event is a line on the standard output.
[[nodiscard]] seed_report run_history(std::uint64_t seed, bool print);

} // namespace lance::sim::compaction
