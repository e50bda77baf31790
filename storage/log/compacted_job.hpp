// A job is the disk work of one change to a log's compacted part. The log hands the job out, any
// thread runs it, and log::finish_compacted_job() takes it back. A log has one job at a time,
// and its owner neither removes segments nor reopens the log meanwhile.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "storage/compaction/compacted_list.hpp"

namespace lance::storage {

struct compacted_job {
  std::string directory{};
  std::optional<compacted_list> next{};  ///< The job writes this list.
  std::optional<compacted_facts> made{}; ///< Only the next list names this file.
  /// The next list lacks these files. Readers may open them until the job is finished, so a later
  /// job deletes them.
  std::vector<compacted_facts> replaced{};
  std::vector<compacted_facts> obsolete{}; ///< The job deletes these files, behind the list.
  bool for_retention = false;

  bool written = false;  ///< The next list is durable.
  bool in_doubt = false; ///< The write has failed, and a crash may leave either list.

  /// Blocks, and uses nothing but the disk. The error is io_failed.
  result<> run(disk& files);

 private:
  result<> write_list(disk& files);
};

} // namespace lance::storage
