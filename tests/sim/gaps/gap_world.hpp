// One history of a consumer group whose records are deleted, whose offsets are reset, and whose
// members, leaders and coordinators change. The group table with its book of gaps, its entries and
// snapshots, the coordinator's questions and the leaders' notes of reads are the product's. Logs,
// consumers and the delays between them are simulated.
//
// The promises:
// - Each record below the group's position or the log's start was sent to the group, or is listed.
// - A record that was read and committed is not listed once a check has seen its commit. If its
//   leader or the coordinator was replaced before that check, it may be listed, but not as unread.
//   The same holds if its consumer restarted under one client id before the partition's first
//   check.
// - No record is counted twice.
// - If the consumers stay, and only fetched records are deleted, the list ends up empty.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "tests/sim/seed_runner.hpp"

namespace lance::sim::gaps {

inline constexpr std::array<std::string_view, 8> counted_names{
    "jumps over deleted records",
    "deletions between a fetch and its commit",
    "resets",
    "new partitions",
    "changes of the coordinator",
    "checks that came late or twice",
    "gaps of unread records",
    "gaps that were perhaps read"};

[[nodiscard]] seed_report run_history(std::uint64_t seed, bool print);

} // namespace lance::sim::gaps
