// The functions find trouble that shows only over time, in the day of history that each node has of
// all nodes. They are pure. docs/monitoring.md has the rules.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "actors/history/store.hpp"
#include "wire/symptoms.hpp"

namespace lance::actors {

/// Adds a warning for each of the nodes that crashes or freezes again and again.
void find_unsteady_nodes(const history::contents& all, std::span<const node_id> nodes,
                         std::uint64_t now_ms, std::vector<wire::warning>& to);

struct kafka_presence {
  std::uint64_t since_ms = 0;
  bool remote = false; ///< Some of the clients run on other machines.
};
/// Returns nothing unless Kafka's clients came to any node after `started_ms`, and at least two
/// samples ago. One visit is enough: librdkafka may never ask again after a wrong address.
[[nodiscard]] std::optional<kafka_presence>
find_kafka_presence(const history::contents& all, std::uint64_t started_ms, std::uint64_t now_ms);

} // namespace lance::actors
