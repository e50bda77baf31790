// The courses that keep the bucket reach the internal logs of their node through this interface.
// remote_service implements it with messages to actors, and a simulator with tables of its own.
// The loop's thread calls all functions.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "cluster/remote/bucket_view.hpp"
#include "cluster/remote/course_loop.hpp"

namespace lance::cluster {

/// The leader of an internal log takes all members at one moment, from committed entries.
struct captured_tables {
  term in_term{};
  byte_offset position{};
  encoded_entries entries{};
  std::shared_ptr<const bucket_view> view{}; ///< Only `__meta` has a view.
};

class keeper_host {
 public:
  /// Returns nothing unless the node leads the log. Entries and view are left out if the position
  /// lies below `from`.
  virtual task<std::optional<captured_tables>> capture(log_id log, byte_offset from) = 0;
  /// Appends the entries to `__meta` in their order, if the node leads it in this term. Returns
  /// true if all are committed and the tables have accepted the last one; the owner_watch has the
  /// new facts by then. After false, any first part of the entries may still be committed.
  virtual task<bool> commit(term in_term, encoded_entries entries) = 0;
  /// Returns a random id.
  [[nodiscard]] virtual uuid new_store_id() = 0;

  /// The bucket had the whole state of the log at this steady time. Without a time, the node is not
  /// the one to store it.
  virtual void state_stored(log_id /*log*/, std::optional<std::uint64_t> /*at_ns*/) {}
  virtual void kept_folders_counted(std::uint64_t /*count*/) {}

 protected:
  ~keeper_host() = default;
};

} // namespace lance::cluster
