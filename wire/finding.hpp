// What servers find wrong with a node or a cluster, and whether a node may be stopped: members of
// the replies to GetClusterStatus and DescribeCluster. Who finds it is cluster/health.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/types.hpp"
#include "wire/layout.hpp"

namespace lance::wire {

/// Things that one finding names; `count` has them all.
inline constexpr std::size_t finding_concerns_max = 100;
inline constexpr std::size_t concern_bytes_max =
    300; ///< the longest name of a topic, and a partition

struct concerned_partition {
  std::string topic{};
  std::uint32_t partition = 0;
  static void layout(auto& self, auto& io) {
    io("topic", self.topic, {.bytes_max = concern_bytes_max});
    io("partition", self.partition);
  }
  friend bool operator==(const concerned_partition&, const concerned_partition&) = default;
};

struct finding {
  std::string kind{};                  ///< Scripts read the word; problem_kinds.cpp has the list.
  std::string problem{};               ///< a sentence
  std::string remedy{};                ///< what helps, with the command
  bool degraded = true;                ///< false: advice; what it tells of can be healthy
  std::uint32_t count = 1;             ///< partitions, topics or nodes
  std::vector<std::string> concerns{}; ///< `orders/0`, `orders`, `node 3`
  std::optional<std::uint64_t> age_secs{}; ///< The judging node has seen the finding for so long.
  /// The topics have a replica on the nodes of `concerns`, or a partition among its partitions.
  std::vector<std::string> topics{};
  std::uint32_t topic_count = 0; ///< The count includes the topics that `topics` has no room for.
  // The concerns are also here as data. Versions before 0.5.0 send only their names.
  std::vector<node_id> nodes{};
  std::vector<concerned_partition> partitions{};
  static void layout(auto& self, auto& io) {
    io("kind", self.kind);
    io("problem", self.problem);
    io("remedy", self.remedy);
    io("degraded", self.degraded);
    io("count", self.count);
    io("concerns", self.concerns,
       {.bytes_max = concern_bytes_max, .count_max = finding_concerns_max});
    io("age_secs", self.age_secs, {.sparse = true});
    io("topics", self.topics,
       {.sparse = true, .bytes_max = concern_bytes_max, .count_max = finding_concerns_max});
    io("topic_count", self.topic_count, {.sparse = true});
    io("nodes", self.nodes, {.sparse = true, .count_max = finding_concerns_max});
    io("partitions", self.partitions, {.sparse = true, .count_max = finding_concerns_max});
  }
  friend bool operator==(const finding&, const finding&) = default;
};

struct stop_answer {
  bool may = true;
  std::vector<finding> findings{}; ///< why not; else what is interrupted meanwhile
  static void layout(auto& self, auto& io) {
    io("may", self.may);
    io("findings", self.findings);
  }
  friend bool operator==(const stop_answer&, const stop_answer&) = default;
};

/// A JSON array.
[[nodiscard]] std::string encode(const std::vector<finding>& findings);

} // namespace lance::wire
