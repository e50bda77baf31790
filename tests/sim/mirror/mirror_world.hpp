// In one history, three nodes copy a topic from a source, take it over and return it. The table of
// mirrors, all tasks, the appender with its producers, and the rules for clients are the
// product's. The source, Raft, the actors and the clients are models. tests/sim/README.md lists the
// promises.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "tests/sim/seed_runner.hpp"

namespace lance::sim::mirror {

enum class counted : std::uint8_t {
  copied_batch,
  gap,
  forwarded_batch,
  local_batch,
  cutover,
  failover,
  stop,
  given_back,
  recopy,
  released_group,
  election,
};
inline constexpr std::array<std::string_view, 11> counted_names{
    "copied batches", "gaps in copies",  "forwarded batches", "batches behind a fork",
    "cut-overs",      "fail-overs",      "stopped topics",    "returns",
    "recopies",       "released groups", "elections"};

[[nodiscard]] seed_report run_history(std::uint64_t seed, bool print);

} // namespace lance::sim::mirror
