// A course is a coroutine that decides something about the bucket, and waits for the store, for
// time or for a worker in between. The loop resumes all courses on one thread, and only within
// turn(): no function of this file resumes a course while its caller runs.
//
// A course may be destroyed wherever it waits, and its wait then ends with it. The loop outlives
// its courses and events. The loop has no thread and no time of its own: remote_thread drives it in
// a node, and the simulator in tests.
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

namespace lance::cluster {

using runtime::stop_flag;
using runtime::task;

inline constexpr std::uint64_t forever_ns = std::numeric_limits<std::uint64_t>::max();

/// Each class has workers of its own. Those of uploads yield CPU and disk to the rest of the node.
enum class work_class : std::uint8_t { load, upload };

/// The loop's thread calls both functions.
class course_workers {
 public:
  /// Calls run() on any thread, and then finish() on the loop's thread.
  virtual void submit(work_class kind, runtime::blocking_job& job) = 0;
  /// Forgets a job whose finish() has not been called. Blocks while its run() is under way.
  virtual void withdraw(runtime::blocking_job& job) = 0;

 protected:
  ~course_workers() = default;
};

class course_loop {
 public:
  course_loop(const runtime::clock& clock, course_workers& workers)
      : clock_(clock), workers_(workers) {}
  course_loop(const course_loop&) = delete;

  [[nodiscard]] const runtime::clock& clock() const noexcept { return clock_; }

  /// Resumes the courses that are due, in the order in which they became so.
  void turn();
  /// Returns the steady time from which turn() has work, or forever_ns. Each call of a course, an
  /// event or a completion can change it.
  [[nodiscard]] std::uint64_t next_turn_ns() const noexcept {
    return due_.empty() ? forever_ns : due_.begin()->first;
  }

  /// A sleep of 0 lets the other courses run that are due.
  task<> sleep(std::uint64_t duration_ns);

  /// Runs `work(const stop_flag&)` on a worker, and returns its result. The work may use the
  /// course's variables by reference, but nothing that other courses use. A course that is
  /// destroyed meanwhile sets the flag, and blocks the thread until the work has returned.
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
  friend class course_event;
  using work_function = std::function<void(const stop_flag&)>;
  struct waiter;
  task<> run_on_worker(work_class kind, const work_function& work);

  const runtime::clock& clock_;
  course_workers& workers_;
  std::multimap<std::uint64_t, waiter*> due_;
};

/// An event wakes the courses that wait for it. If none waits, the next wait ends at once, so a
/// course that checks its condition and then waits misses no change.
class course_event {
 public:
  explicit course_event(course_loop& loop) noexcept : loop_(loop) {}
  course_event(const course_event&) = delete;
  /// Courses that still wait are left to their timeouts.
  ~course_event();

  void notify();
  /// Returns false if the time has passed without a notification.
  task<bool> wait(std::uint64_t timeout_ns = forever_ns);

 private:
  friend class course_loop;

  course_loop& loop_;
  std::list<course_loop::waiter*> waiters_;
  bool pending_ = false;
};

/// A group owns courses that run side by side, and destroys those that have not ended. Declare it
/// after all that they use. A course must not destroy or clear its own group.
class course_group {
 public:
  explicit course_group(course_loop& loop) noexcept : loop_(loop), changed_(loop) {}

  /// The course begins in the loop's next turn.
  void spawn(task<> course);
  /// Waits until fewer than `count` courses run. Before each spawn() this bounds their number.
  task<> fewer_than(std::size_t count);
  task<> join() { return fewer_than(1); }
  [[nodiscard]] std::size_t size() const noexcept { return running_.size(); }
  void clear();

 private:
  task<> watch(task<> course, std::list<task<>>::iterator place);

  course_loop& loop_;
  course_event changed_;
  task<> ended_; ///< A coroutine cannot destroy itself, so the next one that ends does it.
  std::list<task<>> running_;
};

} // namespace lance::cluster
