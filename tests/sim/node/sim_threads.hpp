// The threads of a shard, as events. A job runs in one step at a random moment, and its owner
// learns of the result later. A crash drops the jobs that have not run.
#pragma once

#include <deque>
#include <functional>

#include "actors/compaction/compaction_client.hpp"
#include "runtime/blocking_thread.hpp"
#include "tests/sim/node/machine.hpp"

namespace lance::sim {

class sim_thread final : public runtime::polled_runner {
 public:
  sim_thread(machine& on, std::function<void()> waker)
      : world_(on.world), disk_(on.disk), timers_(on), waker_(std::move(waker)) {}

  void submit(runtime::blocking_job& job) override;
  /// Runs and finishes the jobs that are left, at once. Returns false if there were none.
  bool drain();

 private:
  [[nodiscard]] std::uint64_t some_time();
  void run_next();

  scenario& world_;
  sim_disk& disk_;
  process_timers timers_;
  std::function<void()> waker_;
  std::deque<runtime::blocking_job*> jobs_;
  bool has_run_first_ = false;
};

class sim_compaction_thread final : public actors::compaction_client {
 public:
  sim_compaction_thread(machine& on, std::function<void()> waker)
      : machine_(on), timers_(on), waker_(std::move(waker)) {}

  /// A shard that is refused asks again at its next tick.
  bool take_turn() override { return !machine_.delays_passes; }
  void end_turn() override {}
  void start(step work, bool urgent) override;
  bool busy() const override { return is_busy_; }
  void skip_pause() override {}

 private:
  machine& machine_;
  process_timers timers_;
  std::function<void()> waker_;
  bool is_busy_ = false;
};

} // namespace lance::sim
