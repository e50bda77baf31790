// The task restores a cluster from its bucket, as `lance new-cluster --from-bucket` does. It writes
// the directories of the partitions, and returns the entries of the internal logs. It never changes
// the bucket, so it may run beside the running cluster. design.md has the reasons.
//
// Memory use: the metadata tables, and the manifests of the few logs in progress.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/remote/restore_report.hpp"

namespace lance::cluster::remote {

struct restore_request {
  node_id self{}; ///< This node gets the only replica of each log.
  /// Unset for a dry run, which writes nothing and downloads no records.
  std::optional<std::string> data_dir{};
  std::uint64_t seed = 0; ///< Random seed for new producer ids.
  std::uint32_t chunk_bytes = storage::remote::default_chunk_bytes;
  bool copies_all = false; ///< The lost cluster had `copy_all`, so it copied untiered topics too.
  /// Called after the snapshots are found and before the first write. On return the data directory
  /// must exist and contain no logs.
  std::function<store_result<>()> prepare{};
  /// Called after each partition.
  std::function<void(std::size_t done, std::size_t all)> progress{};
  std::optional<uuid> cluster{}; ///< By default the owner of the prefix is restored.
  bool skips_unreadable = false;
  std::set<std::string> rewound_groups{};
  rewind_choice other_groups = rewind_choice::undecided;
};

struct restored_cluster {
  restore_report report{};
  /// The caller writes each list into a new internal log, from its first batch on.
  encoded_entries meta{};
  std::vector<encoded_entries> groups{};
};

/// The first three arguments outlive the task. A failure may leave some logs in the directory; a
/// retry must delete them first.
task<store_result<restored_cluster>> restore_cluster(runtime::task_scheduler& scheduler,
                                                     object_store& store, storage::disk& files,
                                                     restore_request request);

} // namespace lance::cluster::remote
