// The report says what a restore has found in the bucket, and what is lost. All values are plain.
#pragma once

#include <string>
#include <vector>

#include "cluster/groups/assignor.hpp"
#include "cluster/remote/restore_log.hpp"
#include "cluster/remote/stored_clusters.hpp"

namespace lance::cluster::remote {

struct restored_partition {
  std::string topic{};
  std::uint32_t partition = 0;
  log_id log{};
  log_outcome found{};
  std::uint64_t moved_offsets = 0; ///< Committed offsets that were reset to the log end.
};

enum class rewind_choice : std::uint8_t { undecided, rewind, keep };

/// A consumer group that has committed offsets after the complete-up-to time.
struct group_rewind {
  std::string group{};
  std::map<topic_partition, rewind_target> targets{};
  std::uint64_t records = 0; ///< Input that the group repeats after a rewind.
  rewind_choice choice = rewind_choice::undecided;
};

struct restore_report {
  uuid cluster{};              ///< The cluster whose metadata was restored.
  std::uint64_t epoch = 0;     ///< Epoch of the `__meta` snapshot.
  std::uint64_t tables_ms = 0; ///< Unix time of the `__meta` snapshot.
  /// Messages about unusable snapshots and uncertain choices.
  std::vector<std::string> warnings{};
  std::vector<restored_partition> partitions{}; ///< Sorted by topic and partition.
  std::uint64_t topics = 0;
  std::uint64_t users = 0; ///< Tokens count as users.
  std::uint64_t acls = 0;  ///< Access rules count as ACLs.
  std::uint64_t quotas = 0;
  std::uint64_t tees = 0;
  std::uint64_t rewound_tees = 0; ///< Their targets are topics of this cluster.
  std::uint64_t mirrors = 0;
  std::uint64_t consumer_groups = 0;
  std::uint64_t open_transactions = 0;
  std::uint64_t unknown_folders = 0; ///< Folders that belong to no known log.
  std::vector<stored_cluster> other_clusters{};
  /// Unix time up to which all uploaded partitions are complete. Unset if there are none.
  std::optional<std::uint64_t> complete_ms{};
  std::string limiting_partition{}; ///< The partition that determines `complete_ms`.
  std::vector<std::string> empty_topics{};
  std::vector<group_rewind> rewinds{}; ///< Sorted by group.
};

} // namespace lance::cluster::remote
