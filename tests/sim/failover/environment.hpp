// What all parts of one history share: its shape, the costs of work, time, chance and the counts.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/raft/raft.hpp"
#include "tests/sim/checkers/violations.hpp"
#include "tests/sim/event_loop.hpp"
#include "tests/sim/random_stream.hpp"

namespace lance::sim::failover {

/// Each kind of work takes so much CPU time. The values are a model, and no measurement.
namespace cost {
inline constexpr std::uint64_t message_ns = 10 * us_in_ns; ///< The sender and the receiver pay it.
inline constexpr std::uint64_t append_ns = 25 * us_in_ns;
inline constexpr std::uint64_t tick_ns = 2 * us_in_ns;
inline constexpr std::uint64_t vote_ns = 40 * us_in_ns;
inline constexpr std::uint64_t role_ns = 60 * us_in_ns;
inline constexpr std::uint64_t fetch_ns = 50 * us_in_ns;
inline constexpr std::uint64_t open_ns = 100 * us_in_ns;
inline constexpr std::uint64_t reopen_ns = ms_in_ns;
} // namespace cost

/// All nodes have the product's default times.
inline constexpr cluster::raft_options defaults{};

/// The first log has the options of the product's internal logs, and a coordinator.
inline constexpr std::size_t internal_log = 0;

/// A run counts these events, to show that its histories are not empty.
enum class counted : std::uint8_t {
  batch,
  election,
  permit,
  handover,
  resignation,
  truncation,
  refusal_without_replica,
  silent_link,
  withheld_ack,
  hung_shard,
  impaired_node,
  lost_majority,
  renewal,
  confirmed_term,
  count
};
inline constexpr std::array<std::string_view, static_cast<std::size_t>(counted::count)>
    counted_names{"batches",
                  "elections",
                  "permits",
                  "handovers",
                  "resigned logs",
                  "truncations",
                  "refusals without a replica",
                  "links that timed out",
                  "acknowledgements of L1 held back",
                  "nodes that left because a shard hung",
                  "verdicts of an impaired node",
                  "logs that went on without a lost majority",
                  "renewed sessions",
                  "leaderships confirmed by a term query"};

struct cluster_shape {
  std::size_t nodes = 3;
  std::size_t replicas = 3;
  std::size_t shards = 1;
  std::size_t logs = 1;
  std::uint64_t batches_per_second = 1;
  /// Each node gets so much CPU time in a period. With 0 there is no limit.
  std::uint64_t quota_ns = 0;
  std::uint64_t latency_ns = ms_in_ns;     ///< A message takes up to this time.
  std::uint64_t create_ns = cost::open_ns; ///< The creation of a replica takes so much CPU time.
  std::uint64_t flush_ns = ms_in_ns;       ///< A healthy disk takes up to this time.
};

/// The simulator numbers nodes and logs from 0, and the product from 1.
[[nodiscard]] constexpr node_id id_of_node(std::size_t node) noexcept {
  return node_id{static_cast<std::uint16_t>(node + 1)};
}
[[nodiscard]] constexpr std::size_t index_of(node_id node) noexcept {
  return std::size_t{node.value} - 1;
}
[[nodiscard]] constexpr log_id id_of_log(std::size_t log) noexcept {
  return log_id{static_cast<std::uint32_t>(log + 1)};
}
[[nodiscard]] constexpr std::size_t index_of(log_id log) noexcept {
  return std::size_t{log.value} - 1;
}

struct environment {
  environment(std::uint64_t seed, const cluster_shape& chosen) : shape(chosen), chance(seed, 1) {}

  [[nodiscard]] std::uint64_t now_ns() const noexcept { return loop.now_ns(); }
  [[nodiscard]] cluster::moment now() noexcept { return {loop.now_ns(), chance.next()}; }
  void count(counted what) { ++counts[static_cast<std::size_t>(what)]; }
  [[nodiscard]] std::uint64_t count_of(counted what) const {
    return counts[static_cast<std::size_t>(what)];
  }
  void report(std::string_view promise, std::size_t node, std::size_t log,
              const std::string& what) {
    broken.report(promise, "log " + std::to_string(log + 1) + ", node " + std::to_string(node + 1) +
                               " " + what);
  }

  const cluster_shape shape;
  trace told;
  event_loop loop{told};
  violations broken;
  random_stream chance;
  std::vector<std::uint64_t> counts = std::vector<std::uint64_t>(counted_names.size());
};

} // namespace lance::sim::failover
