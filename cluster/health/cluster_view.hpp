// A cluster as the judgement looks at it: which nodes there are, and in which state a replica is.
// Private to this room.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/health/judge.hpp"

namespace lance::cluster {

using node_ids = std::vector<node_id>;

[[nodiscard]] bool contains(const node_ids& all, node_id one) noexcept;

/// Looks at the facts, which must outlive it.
class cluster_view {
 public:
  explicit cluster_view(const health_facts& facts);

  [[nodiscard]] const wire::cluster_description& cluster() const noexcept { return cluster_; }
  [[nodiscard]] bool online(node_id node) const { return contains(online_, node); }
  [[nodiscard]] node_ids offline_of(const node_ids& some) const;
  /// As health_facts::replaced.
  [[nodiscard]] const node_ids& replaced() const noexcept { return replaced_; }
  /// Nodes that may have replicas: neither draining nor never connected, or being replaced.
  [[nodiscard]] std::size_t for_replicas() const noexcept { return for_replicas_; }
  [[nodiscard]] const node_ids& full() const noexcept { return full_; }
  /// Returns how many replicas the partition has, or will get in this cluster.
  [[nodiscard]] std::size_t replicas_possible(const wire::cluster_log& log) const noexcept;

  /// Why the replica of this voter could not help to commit: `node 2 is offline`; empty: it could.
  [[nodiscard]] std::string hindrance(const wire::cluster_log& log, node_id voter) const;
  [[nodiscard]] bool any_cut() const noexcept { return !cut_links_.empty(); }
  /// Returns whether both nodes run and do not reach each other.
  [[nodiscard]] bool is_cut(node_id one, node_id other) const;

 private:
  const wire::cluster_description& cluster_;
  const std::vector<std::pair<node_id, node_id>>& cut_links_;
  node_ids online_;
  node_ids full_;
  node_ids replaced_;
  std::map<node_id, std::string> unready_; ///< and why they cannot take part
  std::size_t for_replicas_ = 0;
};

/// With fewer replicas none may be missing.
inline constexpr std::size_t replicas_to_survive = 3;

void find_problems(const health_facts& facts, const cluster_view* view,
                   std::vector<wire::finding>& to);
[[nodiscard]] std::map<node_id, wire::stop_answer> judge_stops(const health_facts& facts,
                                                               const cluster_view* view);

} // namespace lance::cluster
