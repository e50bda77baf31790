// One seed gives one history of a bucket, and of the clusters that use it one after the other. The
// first cluster has one node or three, and each later one is restored from the bucket. At the end
// the faults stop, the bucket must become whole and free of leftovers, and a last drill reads it.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "tests/sim/seed_runner.hpp"

namespace lance::sim::remote {

/// A run counts these events, to show that its histories are not empty.
enum class counted : std::uint8_t {
  upload,
  offload,
  remote_read,
  refused_read,
  aborted_transaction,
  retention,
  deletion,
  deleted_topic,
  deleted_object,
  compacted_list,
  late_request,
  harmed_object,
  harmed_owner,
  wrong_prefix,
  crash,
  move,
  changed_setting,
  ended_tiering,
  low_disk,
  lost_majority,
  lost_log,
  drill,
  adoption,
  second_restore,
  moved_offset
};
inline constexpr std::array<std::string_view, 25> counted_names{"uploads",
                                                                "offloads",
                                                                "fetches from the bucket",
                                                                "refused reads",
                                                                "aborted transactions",
                                                                "moved log starts",
                                                                "deletions of records",
                                                                "deleted topics",
                                                                "deleted objects",
                                                                "stored compacted lists",
                                                                "late requests",
                                                                "lost or corrupted objects",
                                                                "lost or foreign owners",
                                                                "starts with a wrong prefix",
                                                                "kills and power cuts",
                                                                "moves to an empty node",
                                                                "changed settings",
                                                                "ends of tiering",
                                                                "low disks",
                                                                "lost majorities",
                                                                "logs that lost all replicas",
                                                                "drills beside a living cluster",
                                                                "adoptions after a restore",
                                                                "restores of a restored cluster",
                                                                "offsets moved to an end"};

/// With `print`, each event is a line on the standard output.
[[nodiscard]] seed_report run_history(std::uint64_t seed, bool print);

} // namespace lance::sim::remote
