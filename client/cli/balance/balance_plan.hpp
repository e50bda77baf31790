// Plans where replicas and preferred leaders go, so that each node has its share.
//
// The goals have an order, and a later one never undoes an earlier one: leaving nodes are empty,
// each partition spreads over as many zones as it can, the nodes have equally many replicas, they
// have about equally many bytes, and they lead equally many partitions.
//
// The functions are pure. A plan for the result of a plan changes nothing.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "runtime/types.hpp"

namespace lance::client::cli {

struct balance_node {
  node_id id{};
  std::string zone{}; ///< A node without a zone is a zone of its own.
  bool leaves = false;
};

struct balance_partition {
  std::string topic{};
  std::uint64_t bytes = 0;
  std::vector<node_id> replicas{}; ///< The preferred leader comes first.
  friend bool operator==(const balance_partition&, const balance_partition&) = default;
};

struct node_share {
  std::uint64_t replicas = 0;
  std::uint64_t leaders = 0;
  std::uint64_t bytes = 0;
};
[[nodiscard]] std::map<node_id, node_share>
shares_of(const std::vector<balance_partition>& partitions);

/// Returns the partitions in the same order, with their new replicas. A partition loses replicas
/// only if it has more than nodes remain. At least one node must remain, and `nodes` must include
/// every node that has a replica.
[[nodiscard]] std::vector<balance_partition>
plan_balance(const std::vector<balance_node>& nodes,
             const std::vector<balance_partition>& partitions);

} // namespace lance::client::cli
