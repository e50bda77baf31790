// Writes a log's directory according to its restore plan, and downloads the data that must be
// local. Verifies each batch, and holds one range of an object in memory at a time.
#pragma once

#include <optional>
#include <string>

#include "cluster/remote/restore_plan.hpp"

namespace lance::cluster::remote {

/// store_failure::code if a downloaded log cannot end with a gap, because compaction rejects a
/// batch.
inline constexpr std::string_view not_compactable_code = "NotCompactable";

/// All three outlive the tasks that use them. `files` works on any thread.
struct restore_tools {
  runtime::task_scheduler& scheduler;
  bucket_client bucket;
  storage::disk& files;
};

struct restore_target {
  std::string directory{};
  /// The node that opens the log as its only replica in a cluster. If set, `replica` is written.
  std::optional<node_id> replica_on{};
};

/// Returns the failure of a task that cannot write below this path.
[[nodiscard]] tl::unexpected<store_failure> restore_unwritable(const std::string& path,
                                                               const error& why);

/// Replaces the directory, durably. Returns an empty text, or the key of an object that is
/// corrupted or has vanished: the caller then plans without it. The arguments outlive the task.
task<store_result<std::string>> write_planned_log(restore_tools tools, const wanted_log& wanted,
                                                  const log_plan& plan,
                                                  const restore_target& target);

} // namespace lance::cluster::remote
