// A single-threaded scheduler for coroutines (tasks) that wait for timers, events or blocking work.
// Tasks are resumed only within turn(), so no other function here reenters its caller.
//
// Destroying a suspended task cancels its wait. The scheduler outlives its tasks and events. It
// owns neither a thread nor a clock: a node's thread or a simulator drives it.
#pragma once

#include <coroutine>
#include <cstdint>
#include <functional>
#include <limits>
#include <list>
#include <map>
#include <optional>
#include <type_traits>

#include "runtime/blocking_thread.hpp"
#include "runtime/clock.hpp"
#include "runtime/task.hpp"

namespace lance::runtime {

inline constexpr std::uint64_t forever_ns = std::numeric_limits<std::uint64_t>::max();

/// Selects a worker pool. Upload workers have low CPU and disk priority.
enum class work_class : std::uint8_t { load, upload };

/// Runs blocking work for a scheduler, whose thread calls both functions.
class task_workers {
 public:
  /// Calls run() on any thread, and then finish() on the scheduler's thread.
  virtual void submit(work_class kind, blocking_job& job) = 0;
  /// Cancels a job whose finish() has not been called. Blocks while its run() is executing.
  virtual void withdraw(blocking_job& job) = 0;

 protected:
  ~task_workers() = default;
};

class task_scheduler {
 public:
  task_scheduler(const runtime::clock& clock, task_workers& workers)
      : clock_(clock), workers_(workers) {}
  task_scheduler(const task_scheduler&) = delete;

  [[nodiscard]] const runtime::clock& clock() const noexcept { return clock_; }

  /// Resumes the tasks that are due, earliest first.
  void turn();
  /// Returns the monotonic time at which turn() has work, or forever_ns. Any spawn, notification or
  /// completion can change it.
  [[nodiscard]] std::uint64_t next_turn_ns() const noexcept {
    return due_.empty() ? forever_ns : due_.begin()->first;
  }

  /// A sleep of 0 yields to the other runnable tasks.
  task<> sleep(std::uint64_t duration_ns);

  /// Runs `work(const stop_flag&)` on a worker, and returns its result. The work may use the task's
  /// variables by reference, but nothing that other tasks use. A task that is destroyed meanwhile
  /// sets the flag, and blocks the thread until the work has returned.
  template <class Work, class Result = std::invoke_result_t<Work&, const stop_flag&>>
  task<Result> offload(work_class kind, Work work) {
    if constexpr (std::is_void_v<Result>) {
      const work_function plain = std::ref(work);
      co_await run_on_worker(kind, plain);
    } else {
      std::optional<Result> made;
      const work_function keeping = [&](const stop_flag& stop) { made.emplace(work(stop)); };
      co_await run_on_worker(kind, keeping);
      co_return *std::move(made);
    }
  }

 private:
  friend class task_event;
  using work_function = std::function<void(const stop_flag&)>;
  struct waiter;
  task<> run_on_worker(work_class kind, const work_function& work);

  const runtime::clock& clock_;
  task_workers& workers_;
  std::multimap<std::uint64_t, waiter*> due_;
};

/// An event wakes the tasks that wait for it. If none waits, the next wait ends at once, so a task
/// that checks its condition and then waits misses no change.
class task_event {
 public:
  explicit task_event(task_scheduler& scheduler) noexcept : scheduler_(scheduler) {}
  task_event(const task_event&) = delete;
  /// Tasks that still wait are left to their timeouts.
  ~task_event();

  void notify();
  /// Returns false if the time has passed without a notification.
  task<bool> wait(std::uint64_t timeout_ns = forever_ns);

 private:
  friend class task_scheduler;

  task_scheduler& scheduler_;
  std::list<task_scheduler::waiter*> waiters_;
  bool pending_ = false;
};

/// Owns concurrent tasks, and cancels the unfinished ones on destruction. Declare it after
/// everything that they use. A task must not destroy or clear its own group.
class task_group {
 public:
  explicit task_group(task_scheduler& scheduler) noexcept
      : scheduler_(scheduler), changed_(scheduler) {}

  /// The task begins in the scheduler's next turn.
  void spawn(task<> coroutine);
  /// Waits until fewer than `count` tasks run. Await it before spawn() to limit concurrency.
  task<> fewer_than(std::size_t count);
  task<> join() { return fewer_than(1); }
  [[nodiscard]] std::size_t size() const noexcept { return running_.size(); }
  void clear();

 private:
  task<> watch(task<> coroutine, std::list<task<>>::iterator place);

  task_scheduler& scheduler_;
  task_event changed_;
  task<> ended_; ///< A coroutine cannot destroy itself, so the next one that ends does it.
  std::list<task<>> running_;
};

} // namespace lance::runtime
