// The task restores one log: it lists the log's folder, reads the trailers and lists, plans, and
// writes the directory. It only reads the bucket, and copes with a sweep that runs meanwhile.
//
// The task has about 500 bytes in memory for each object of the log.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/remote/restore_files.hpp"

namespace lance::cluster::remote {

struct log_outcome {
  storage::log_place begin{}; ///< Log start.
  storage::log_place end{};
  term next_term{};
  std::uint64_t newest_ns = 0; ///< Last append time of the last segment with records, or 0.
  std::uint64_t remote_bytes = 0;
  std::uint64_t local_bytes = 0;
  std::vector<restore_gap> gaps{};
  std::vector<std::string> corrupted{};              ///< Keys of the skipped objects.
  std::uint64_t epoch = 0;                           ///< Highest epoch in the folder.
  std::optional<batch_number> older_objects_below{}; ///< See log_plan::leaves_older_objects.
  std::uint64_t foreign_segments = 0;

  [[nodiscard]] bool has_objects() const noexcept { return remote_bytes + local_bytes > 0; }
};

struct log_request {
  wanted_log wanted{};
  std::optional<restore_target> target{}; ///< Unset for a dry run.
  bool has_folder = true;                 ///< False if the log is known to have no objects.
  std::uint32_t chunk_bytes = storage::remote::default_chunk_bytes;
};

task<store_result<log_outcome>> restore_log(restore_tools tools, log_request request);

} // namespace lance::cluster::remote
