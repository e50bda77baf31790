// Decides when the connections of Kafka's clients are closed for their silence.
//
// A client gives up its connection to a node that is off the network, and repeats its request at
// another one. Its kernel still delivers the abandoned request when the node is back, up to minutes
// later. The node may lead again by then, and would append an old value after newer ones. So a node
// that returns from isolation closes the connections on which it has received nothing since.
//
// The class does no I/O and reads no clock. Each network actor owns one.
#pragma once

#include <cstdint>
#include <optional>

#include "actors/messages/group_messages.hpp"

namespace lance::actors {

class silent_clients {
 public:
  /// Default of Kafka's `connections.max.idle.ms`.
  static constexpr std::uint64_t default_idle_ns = 600 * s_in_ns;
  /// A shorter isolation is a reset of the connections between nodes.
  static constexpr std::uint64_t isolation_min_ns = s_in_ns;

  /// Without `idle_ns` the version that has founded the cluster decides.
  explicit silent_clients(std::optional<std::uint64_t> idle_ns) noexcept
      : configured_ns_(idle_ns) {}

  /// Returns when this node's isolation began, if it has just ended.
  [[nodiscard]] std::optional<std::uint64_t> see(const nodes_seen& nodes, std::uint64_t now_ns);
  /// Returns after how long an idle connection is closed, or 0 for never.
  [[nodiscard]] std::uint64_t idle_ns() const noexcept {
    return configured_ns_.value_or(is_older_cluster_ ? 0 : default_idle_ns);
  }
  [[nodiscard]] bool keeps_older_default() const noexcept {
    return !configured_ns_ && is_older_cluster_;
  }

 private:
  std::optional<std::uint64_t> configured_ns_;
  std::optional<std::uint64_t> isolated_ns_;
  bool is_older_cluster_ = false;
};

} // namespace lance::actors
