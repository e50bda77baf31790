// In one history, three nodes copy topics from a source, take them over and return them. The tables
// of mirrors and groups, all tasks, the appender with its producers, and the rules for clients are
// the product's. The source, Raft, the actors and the clients are models. tests/sim/README.md lists
// the promises.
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
  upgrade,
  widening,
  narrowing,
  new_link,
  forward,
  undo,
  wave,
  returned_source,
  move,
  second_move,
  rollback,
  plain_rollback,
  exact_start,
  source_group,
  local_group,
  source_acl,
  local_acl,
  pasted_command,
  source_setting,
  local_setting,
  deletion,
  status,
};
inline constexpr std::array<std::string_view, 33> counted_names{
    "copied batches",
    "gaps in copies",
    "forwarded batches",
    "batches behind a fork",
    "cut-overs",
    "fail-overs",
    "stopped topics",
    "returns",
    "recopies",
    "released groups",
    "elections",
    "finished upgrades",
    "widened links",
    "narrowed links",
    "recreated links",
    "forwarded topics",
    "undone forwards",
    "cut-overs beside following topics",
    "sources back after a fail-over",
    "moved applications",
    "applications moved again",
    "rollbacks with the command",
    "rollbacks without it",
    "starts on the other side that must not repeat",
    "groups changed at the source",
    "groups deleted here",
    "ACLs changed at the source",
    "ACLs changed here",
    "pasted commands",
    "settings changed at the source",
    "settings changed here",
    "deletions of records at the source",
    "comparisons after a status"};

[[nodiscard]] seed_report run_history(std::uint64_t seed, bool print);

} // namespace lance::sim::mirror
