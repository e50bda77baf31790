// The course restores a cluster from its bucket, as `lance new-cluster --from-bucket` does. It
// writes the directories of the partitions, and returns the entries of the internal logs. It never
// changes the bucket, so it may run beside the living cluster. design.md has the reasons.
//
// The course has the tables in memory, and the rows of the few logs that it works on.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cluster/remote/restore_report.hpp"

namespace lance::cluster {

struct restore_request {
  node_id self{}; ///< This node gets the only replica of each log.
  /// Without a data directory the course writes nothing, and downloads no record.
  std::optional<std::string> data_dir{};
  std::uint64_t seed = 0; ///< The number is random.
  std::uint32_t piece_bytes = storage::usual_piece_bytes;
  bool copies_all = false; ///< The lost cluster had `copy_all`, so it copied untiered topics too.
  /// The course calls the function when it has found the states, and before it writes. The data
  /// directory must exist then, without logs.
  std::function<store_result<>()> prepare{};
  /// The course calls the function after each partition.
  std::function<void(std::size_t done, std::size_t all)> progress{};
};

struct restored_cluster {
  restore_report report{};
  /// The caller writes each list into a new internal log, from its first batch on.
  encoded_entries meta{};
  std::vector<encoded_entries> groups{};
};

/// The first three arguments outlive the course. After a failure the directory has any part of the
/// logs, and a repetition begins by deleting them.
task<store_result<restored_cluster>> restore_cluster(course_loop& loop, object_store& store,
                                                     storage::disk& files, restore_request request);

} // namespace lance::cluster
