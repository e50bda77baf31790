// One seed gives one history of transactions. Producers of both protocols copy records while their
// messages are lost, late and repeated, and while all logs change their leaders. Then the producers
// die and the faults end: every transaction must end in time, and new producers must succeed.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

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

struct history_report {
  std::uint64_t hash = 0; ///< Two runs with the same hash had the same events.
  std::uint64_t events = 0;
  std::array<std::uint64_t, counted_names.size()> counts{};
  std::string violation; ///< The text is empty if every promise was kept.
};

/// With `print`, each event is a line on the standard output.
[[nodiscard]] history_report run_history(std::uint64_t seed, bool print = false);

} // namespace lance::sim::transactions
