// The bucket manager's interface to the node's internal logs. actors::remote::service implements it
// with actor messages, and the simulator with its own tables. Called on the scheduler's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "cluster/remote/bucket_view.hpp"
#include "runtime/task_scheduler.hpp"

namespace lance::cluster::remote {

using runtime::task;

/// A consistent snapshot of an internal log's committed state, taken by its leader.
struct captured_tables {
  term in_term{};
  byte_offset position{};
  encoded_entries entries{};
  std::shared_ptr<const bucket_view> view{}; ///< Only `__meta` has a view.
};

class manager_host {
 public:
  /// Returns nothing unless the node leads the log. Entries and view are left out if the position
  /// lies below `from`.
  virtual task<std::optional<captured_tables>> capture(log_id log, byte_offset from) = 0;
  /// Appends the entries to `__meta` in order, if the node leads it in this term. Returns true once
  /// all are committed, the last was accepted, and the owner_watch has the new state. After false,
  /// any prefix of the entries may still be committed.
  virtual task<bool> commit(term in_term, encoded_entries entries) = 0;
  /// Returns a random id.
  [[nodiscard]] virtual uuid new_store_id() = 0;

  /// Reports the monotonic time at which the log's snapshot in the bucket was last current, or
  /// nothing if this node is not responsible for it.
  virtual void state_stored(log_id /*log*/, std::optional<std::uint64_t> /*at_ns*/) {}
  virtual void kept_folders_counted(std::uint64_t /*count*/) {}

 protected:
  ~manager_host() = default;
};

} // namespace lance::cluster::remote
