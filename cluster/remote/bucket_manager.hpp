// Runs a node's bucket-wide tasks. Every node watches the `owner` object, and uploads snapshots
// (state objects) of the `__groups` logs that it leads. The leader of `__meta` also claims the
// bucket, uploads its own snapshot, deletes unneeded objects (the sweep), and runs admin commands.
//
// The scheduler's thread calls all functions.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>

#include "cluster/remote/bucket_ownership.hpp"
#include "cluster/remote/bucket_sweep.hpp"
#include "cluster/remote/state_uploads.hpp"

namespace lance::cluster::remote {

class bucket_manager {
 public:
  using change_reply = std::function<void(bucket_change_outcome)>;

  /// The references outlive the manager. `interval_ns` is remote.state_s. The tasks start in the
  /// scheduler's next turn, and send no request before owner_watch::set_state().
  bucket_manager(runtime::task_scheduler& scheduler, object_store& store, manager_host& host,
                 std::uint64_t interval_ns);

  /// The node calls set_state() on the watch. Its on_change() is reserved for the manager.
  [[nodiscard]] owner_watch& watch() noexcept { return watch_; }
  /// Registers a callback for possible changes of owner_watch::standing().
  void on_standing(std::function<void()> listener) { listener_ = std::move(listener); }
  /// Calls `reply` once, unless the manager is destroyed before.
  void change(wire::bucket_change asked, change_reply reply);

 private:
  struct waiting_change {
    wire::bucket_change asked;
    change_reply reply;
    std::uint64_t since_ns = 0;
  };

  void watch_changed();
  task<> manage_meta();
  task<> run_change(waiting_change change);
  task<> manage_groups();
  task<> sweep();

  runtime::task_scheduler& scheduler_;
  object_store& store_;
  manager_host& host_;
  const std::uint64_t interval_ns_;
  owner_watch watch_;
  state_uploads states_;
  bucket_ownership ownership_;
  std::function<void()> listener_;
  std::optional<bucket_state> seen_state_;
  bool could_write_ = false;
  std::deque<waiting_change> changes_;
  runtime::task_event meta_due_;
  runtime::task_event groups_due_;
  runtime::task_event sweep_due_;
  runtime::task_group tasks_;
};

} // namespace lance::cluster::remote
