// The keeper has all courses of a node that concern the bucket as a whole. Every node watches the
// owner, and stores the states of the `__groups` logs that it leads. The leader of `__meta` also
// claims the bucket, stores its own state, sweeps by that state, and runs the operator's commands.
//
// The loop's thread calls all functions.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>

#include "cluster/remote/bucket_ownership.hpp"
#include "cluster/remote/bucket_sweep.hpp"
#include "cluster/remote/state_uploads.hpp"

namespace lance::cluster {

class bucket_keeper {
 public:
  using change_reply = std::function<void(bucket_change_outcome)>;

  /// The references outlive the keeper. `interval_ns` is remote.state_s. The courses begin with the
  /// loop's next turn, and send nothing before the watch has facts.
  bucket_keeper(course_loop& loop, object_store& store, keeper_host& host,
                std::uint64_t interval_ns);

  /// The node tells the watch its facts. The watch's listener is the keeper's.
  [[nodiscard]] owner_watch& watch() noexcept { return watch_; }
  /// The keeper calls the function whenever the watch's standing may have changed.
  void on_standing(std::function<void()> listener) { listener_ = std::move(listener); }
  /// Calls `reply` once, unless the keeper is destroyed before.
  void change(wire::bucket_change asked, change_reply reply);

 private:
  struct waiting_change {
    wire::bucket_change asked;
    change_reply reply;
    std::uint64_t since_ns = 0;
  };

  void watch_changed();
  task<> keep_meta();
  task<> run_change(waiting_change change);
  task<> keep_groups();
  task<> sweep();

  course_loop& loop_;
  object_store& store_;
  keeper_host& host_;
  const std::uint64_t interval_ns_;
  owner_watch watch_;
  state_uploads states_;
  bucket_ownership ownership_;
  std::function<void()> listener_;
  std::optional<bucket_facts> seen_facts_;
  bool could_write_ = false;
  std::deque<waiting_change> changes_;
  course_event meta_due_;
  course_event groups_due_;
  course_event sweep_due_;
  course_group courses_;
};

} // namespace lance::cluster
