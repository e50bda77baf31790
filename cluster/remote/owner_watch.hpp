// Decides whether this node may write to the bucket, or rely on it for the only copy of a segment.
// It polls the `owner` object and compares it with `__meta`. Reading needs no permission.
//
// The scheduler's thread calls all functions.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "cluster/remote/bucket_table.hpp"
#include "cluster/remote/object_store.hpp"
#include "cluster/remote/owner_object.hpp"
#include "wire/remote_report.hpp"

namespace lance::cluster::remote {

/// Available once the node has replayed `__meta`, from format level 5 on.
struct bucket_state {
  uuid cluster{};
  ownership_kept ownership{};
  bool is_copy = false;         ///< The data directory is a copy that awaits an adoption.
  std::optional<term> leads{};  ///< Set while the node is the active leader of `__meta`.
  std::uint32_t group_logs = 0; ///< Number of `__groups` logs.
  /// Whether the cluster may write the formats of runtime::recovery_level.
  bool has_recovery_level = true;
  friend bool operator==(const bucket_state&, const bucket_state&) = default;
};

class owner_watch {
 public:
  /// The scheduler and the store outlive the watch. `interval_ns` is remote.state_s.
  owner_watch(runtime::task_scheduler& scheduler, object_store& store, std::uint64_t interval_ns);

  /// Polls `owner` forever.
  task<> run();
  /// Without a state, access is read-only.
  void set_state(const std::optional<bucket_state>& state);
  /// Registers a callback that runs after each change of the state and each read of `owner`.
  void on_change(std::function<void()> listener) { listener_ = std::move(listener); }

  /// Check this right before each PUT, DELETE and offload. The permission is a lease: it expires if
  /// `owner` could not be read for two intervals plus a minute.
  [[nodiscard]] bool may_write() const { return standing() == wire::remote_standing::owner; }
  /// Waits until may_write() holds.
  task<> permission();
  /// Returns the bucket epoch for new objects, which is at least 1 while may_write() holds.
  [[nodiscard]] std::uint64_t epoch() const noexcept {
    return state_ ? state_->ownership.epoch : 0;
  }
  /// Reads `owner` now, and returns the store's response.
  task<store_outcome> read();
  /// Reads `owner` now. Returns true if that has succeeded, and may_write() holds.
  task<bool> confirm();
  /// Records that the first claim failed because the bucket is not empty.
  void note_occupied();

  [[nodiscard]] std::uint64_t interval_ns() const noexcept { return interval_ns_; }
  [[nodiscard]] wire::remote_standing standing() const;
  [[nodiscard]] const std::optional<bucket_state>& state() const noexcept { return state_; }
  /// Returns the content of `owner`, if the last read has found a valid one.
  [[nodiscard]] std::optional<bucket_owner> found() const {
    return last_ ? last_->owner : std::nullopt;
  }

 private:
  struct reading {
    std::uint64_t asked_ns = 0;
    bool exists = false;
    std::optional<bucket_owner> owner{};
  };

  [[nodiscard]] wire::remote_standing validate_owner() const;
  void changed();

  runtime::task_scheduler& scheduler_;
  bucket_client bucket_;
  const std::uint64_t interval_ns_;
  std::optional<bucket_state> state_;
  std::optional<reading> last_;
  std::uint64_t reads_begun_ = 0;
  std::uint64_t reads_outdated_ = 0; ///< Responses to reads up to this number are stale.
  bool is_occupied_ = false;
  runtime::task_event read_due_;
  runtime::task_event granted_;
  std::function<void()> listener_;
};

} // namespace lance::cluster::remote
