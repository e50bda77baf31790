// Decides whether the cluster can create or change a topic as a client asks. A refusal has LWP's
// code and Kafka's: several causes share one code in LWP, and Kafka's clients branch on the cause.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/metadata/metadata.hpp"
#include "cluster/metadata/topology.hpp"
#include "wire/kafka/error_code.hpp"

namespace lance::cluster {

/// Long values of all topics together take at most this much of every node's memory.
inline constexpr std::size_t long_settings_bytes_max = 16 * MiB;

struct topic_refusal {
  errc code{};
  wire::kafka::error_code kafka_code{};
  std::string why{};
};

struct node_room {
  /// Each node has memory for so many replicas. A node that is missing has no limit.
  std::map<node_id, std::uint64_t> partitions_max{};
  std::vector<node_id> away{}; ///< These nodes get new replicas only if the others are too few.
};

/// The defaults of topics that the nodes have together (inherited_settings.hpp).
struct cluster_defaults {
  /// Of each setting the value that keeps most. Empty if no node has defaults.
  wire::topic_settings values{};
  bool complete = false; ///< Every node has told its defaults.
  bool differ = false;   ///< The nodes that have answered disagree.
  /// A new topic that follows defaults gets these numbers, unless its creator names others.
  std::optional<std::uint32_t> partitions{};
  std::optional<std::uint32_t> replicas{};
  friend bool operator==(const cluster_defaults&, const cluster_defaults&) = default;
};

struct topic_facts {
  const metadata& topics;
  const topology& places;
  node_id self{};
  bool alone = false;        ///< This node is no part of a cluster.
  std::uint32_t formats = 0; ///< Nodes may write formats up to this level.
  node_room room{};
  bool has_bucket = false;
  wire::retention usual_limits{}; ///< These limits hold for topics without any of their own.
  /// Rule for the size limits that Kafka's clients set. An upgraded cluster has none by default.
  std::string_view default_retention_rule{};
  cluster_defaults defaults{};
};

/// Refuses a name with a dot while nodes may run that stop reading `__meta` at such a name.
[[nodiscard]] std::optional<topic_refusal> check_name_format(const topic_facts& facts,
                                                             std::string_view name);

/// Returns the entry that creates the topic, or why there can be no such topic.
[[nodiscard]] tl::expected<metadata_entry, topic_refusal>
plan_topic_creation(const topic_facts& facts, const wire::topic_change_request& asked,
                    std::uint64_t now_s);

/// Returns the entry that changes the topic `id`, or why it cannot be changed. The request's name
/// is not used.
[[nodiscard]] tl::expected<metadata_entry, topic_refusal>
plan_topic_change(const topic_facts& facts, topic_id id, const wire::topic_change_request& asked);

/// Returns the entries that put the last partitions of the topic on the assigned nodes. Where the
/// topic has more replicas than an assignment names, further nodes are chosen, those that are
/// `away` last.
[[nodiscard]] std::vector<topology_entry>
plan_assignments(const topology& places, const topic& row,
                 std::span<const std::vector<node_id>> assignments,
                 std::span<const node_id> away = {});

} // namespace lance::cluster
