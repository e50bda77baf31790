// The course writes the directory of a log as its plan says, and downloads what goes to the disk.
// It verifies each batch, and has one range of an object in memory at a time.
#pragma once

#include <optional>
#include <string>

#include "cluster/remote/restore_plan.hpp"

namespace lance::cluster {

/// All three outlive the courses that use them. `files` works on any thread.
struct restore_tools {
  course_loop& loop;
  bucket_client bucket;
  storage::disk& files;
};

struct restore_target {
  std::string directory{};
  /// This node opens the log as its only replica in a cluster, and needs the file `replica` then.
  std::optional<node_id> replica_on{};
};

/// Returns the failure of a course that cannot write below this path.
[[nodiscard]] tl::unexpected<store_failure> restore_unwritable(const std::string& path,
                                                               const error& why);

/// Replaces the directory, durably. Returns an empty text, or the key of an object that is
/// corrupted or has vanished: the caller then plans without it. The arguments outlive the course.
task<store_result<std::string>> write_planned_log(restore_tools tools, const wanted_log& wanted,
                                                  const log_plan& plan,
                                                  const restore_target& target);

} // namespace lance::cluster
