// One seed gives one history of transactions. Producers of both protocols copy records while their
// messages are lost, late and repeated, and while all logs change their leaders. Then the producers
// die and the faults end: every transaction must end in time, and new producers must succeed.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "tests/sim/seed_runner.hpp"

namespace lance::sim::transactions {

/// A run counts these events, to show that its histories are not empty.
enum class counted : std::uint8_t {
  commit,
  abort,
  timeout,
  fencing,
  operator_abort,
  resumed_commit,
  election,
  new_producer_id,
  lost_marker,
  new_cluster,
  deleted_file
};
inline constexpr std::array<std::string_view, 11> counted_names{"commits",
                                                                "aborts by clients",
                                                                "timeouts",
                                                                "fenced transactions",
                                                                "aborts by operators",
                                                                "commits after a restart",
                                                                "elections",
                                                                "changes of a producer id",
                                                                "lost markers",
                                                                "new clusters",
                                                                "deleted .abt files"};

/// With `print`, each event is a line on the standard output.
[[nodiscard]] seed_report run_history(std::uint64_t seed, bool print);

} // namespace lance::sim::transactions
