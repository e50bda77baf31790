// A prefix may have the snapshots of several clusters: those that continue each other, and
// unrelated ones that version 0.5.0 allowed to adopt it. A restore and an adoption tell them apart
// by the newest `__meta` snapshot of each.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/remote/bucket_listing.hpp"

namespace lance::cluster::remote {

/// Distinguishes the topics to which two clusters have assigned the same id.
struct topic_identity {
  std::string name{};
  std::uint64_t created_at = 0;
  friend bool operator==(const topic_identity&, const topic_identity&) = default;
};

struct stored_cluster {
  uuid id{};
  std::uint64_t epoch = 0;
  // The remaining members are empty if the snapshot is corrupted or unreadable.
  std::uint64_t state_ms = 0;
  uuid store{};
  std::set<uuid> predecessors{};
  std::vector<std::string> topics{};
  std::map<log_id, topic_identity> logs{};

  /// Returns whether one of the two clusters continues the other, or both continue a third.
  [[nodiscard]] bool shares_lineage(const uuid& other,
                                    const std::set<uuid>& its_predecessors) const;
  /// Returns whether this cluster has topics, and neither lineage nor a topic in common with
  /// `other`. The topics decide for clusters of version 0.5.0, which stored no lineage.
  [[nodiscard]] bool is_unrelated_to(const stored_cluster& other) const;
};

/// Returns the clusters that have a `__meta` snapshot among `states`, the highest epoch first.
task<store_result<std::vector<stored_cluster>>> read_stored_clusters(bucket_client bucket,
                                                                     std::vector<state_key> states);

/// Returns one line with the cluster's uuid, the time of its snapshot, and its first topics.
[[nodiscard]] std::string text_of(const stored_cluster& stored);

} // namespace lance::cluster::remote
