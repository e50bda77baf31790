// The course restores one log: it lists the log's folder, reads the trailers and lists, plans, and
// writes the directory. It only reads the bucket, and copes with a sweep that runs meanwhile.
//
// The course has about 500 bytes in memory for each object of the log.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/remote/restore_files.hpp"

namespace lance::cluster {

struct log_outcome {
  storage::log_place begin{}; ///< Readers begin here.
  storage::log_place end{};
  term next_term{};
  std::uint64_t newest_ns = 0; ///< The last segment with records has ended at this time, or 0.
  std::uint64_t remote_bytes = 0;
  std::uint64_t local_bytes = 0;
  std::vector<missing_range> gaps{};
  std::vector<std::string> corrupted{}; ///< The log was restored without these objects.
  std::uint64_t history = 0;            ///< The folder has no object of a higher history.
  std::optional<batch_number> older_objects_below{}; ///< See log_plan::leaves_older_objects.

  [[nodiscard]] bool has_objects() const noexcept { return remote_bytes + local_bytes > 0; }
};

struct log_request {
  wanted_log wanted{};
  std::optional<restore_target> target{}; ///< Without a target the course writes nothing.
  bool has_folder = true;                 ///< A listing of all folders may have shown none.
  std::uint32_t piece_bytes = storage::usual_piece_bytes;
};

task<store_result<log_outcome>> restore_log(restore_tools tools, log_request request);

} // namespace lance::cluster
