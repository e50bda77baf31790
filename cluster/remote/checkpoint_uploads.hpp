// Writes this node's checkpoints (checkpoints.hpp): how far the partitions that it leads are
// uploaded, and the offsets of the `__groups` logs that it leads. Runs on the scheduler's thread.
#pragma once

#include <functional>
#include <map>

#include "cluster/remote/checkpoints.hpp"
#include "cluster/remote/manager_host.hpp"
#include "cluster/remote/owner_watch.hpp"

namespace lance::cluster::remote {

/// The node's replicas of copied logs. A log has its end offset here if the node leads it, and has
/// uploaded all of its records.
using uploaded_logs = std::map<log_id, std::optional<record_number>>;

class checkpoint_uploads {
 public:
  using log_source = std::function<task<uploaded_logs>()>;

  /// The references outlive the object. `interval_ns` is remote.state_s.
  checkpoint_uploads(runtime::task_scheduler& scheduler, object_store& store, owner_watch& watch,
                     manager_host& host, log_source logs, node_id self, std::uint64_t interval_ns);

 private:
  task<> run();
  task<> store_uploads(uuid cluster, bool is_due);
  task<> store_offsets(uuid cluster, log_id log);
  [[nodiscard]] std::uint64_t now_ms() const { return scheduler_.clock().wall_ns() / ms_in_ns; }

  runtime::task_scheduler& scheduler_;
  bucket_client bucket_;
  owner_watch& watch_;
  manager_host& host_;
  const log_source logs_;
  const node_id self_;
  const std::uint64_t interval_ns_;
  /// Unset until the checkpoints from before this node's start have been read.
  std::optional<std::map<log_id, upload_checkpoint>> uploads_;
  /// A `__groups` log needs a new checkpoint once it reaches this position.
  std::map<log_id, byte_offset> next_positions_;
  runtime::task_group running_;
};

} // namespace lance::cluster::remote
