// A job is the disk work of one change to a log's remote list. The log hands the job out, any
// thread runs it, and log::finish_remote_job() takes it back. A log has one job at a time, and its
// owner neither removes segments nor reopens the log meanwhile.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "storage/remote/remote_list.hpp"

namespace lance::storage {

struct remote_job {
  std::string directory{};
  log_id log{};
  std::uint64_t first = 0; ///< The log has the rows with the ordinals [first, end) now.
  std::uint64_t end = 0;
  std::vector<remote_row> added{};
  log_place border{};   ///< The segments continue here behind the added rows.
  batch_number start{}; ///< The job drops the rows that end at or below the start.
  /// On a full disk the index of the first added segment may be deleted to make room.
  bool may_delete_index = false;

  std::optional<list_summary> next{}; ///< The changed list is durable.
  bool in_doubt = false;              ///< The job has failed, and a crash may leave either list.
  bool corrupted = false;             ///< The job has met a corrupted row.

  /// Blocks, and uses nothing but the disk. The errors are those of remote_list.
  result<> run(disk& files);

 private:
  result<> change_list(disk& files);
};

} // namespace lance::storage
