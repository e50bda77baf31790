// The protocols that a node speaks with its clients: LWP and Kafka's, told apart by the first byte
// of a connection.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "actors/kafka/request_metrics.hpp"
#include "actors/net/protocol.hpp"
#include "runtime/formats_in_use.hpp"
#include "runtime/memory_shares.hpp"
#include "wire/setting_effects.hpp"

namespace lance::actors::kafka {

/// What the operator chose for Kafka's clients ([kafka] in the configuration).
struct options {
  bool auto_create = true;               ///< topics that clients ask for are made
  std::uint32_t num_partitions = 1;      ///< of those, and of those made without a number
  std::uint64_t retention_s = 0;         ///< of topics made without `retention.ms`; 0: no limit
  bool count_records = true;             ///< also those of compressed batches
  bool raise_replicas = true;            ///< A new topic with two replicas gets three.
  std::uint32_t replicas = 0;            ///< Default of new topics; 0: that of the cluster.
  wire::topic_settings topic_defaults{}; ///< See wire/topic_defaults.hpp.
  bool delete_topics = true;
  wire::node_settings node{}; ///< Topics read these back while they have no value of their own.
  const runtime::formats_in_use* formats = nullptr; ///< outlives all connections
  runtime::memory_share* fetch_sessions = nullptr;  ///< outlives all connections; null: no bound
  /// The function returns after how many seconds idle consumer groups expire, or 0 for never.
  std::function<std::uint64_t()> group_retention_s = [] { return std::uint64_t{0}; };
  /// All copies of these options count their requests here.
  std::shared_ptr<request_metrics> metrics = std::make_shared<request_metrics>();
};

/// Requests of Kafka's clients are refused until format level 3 is in use.
[[nodiscard]] protocol_factory speaks_both(const options& chosen);

} // namespace lance::actors::kafka
