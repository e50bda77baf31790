// One helper thread for system calls that block, where no ring does them: files in the fallback.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "runtime/file_closer.hpp"

namespace lance::runtime {

/// Long work reads this flag between its steps. It is set when the result is no longer wanted.
using stop_flag = std::atomic<bool>;

/// A blocking deed and what follows. Kept by its owner until finish() was called.
class blocking_job {
 public:
  virtual void run() = 0;    ///< on the helper thread; may block
  virtual void finish() = 0; ///< on the thread that calls blocking_thread::deliver()

  blocking_job* next = nullptr; ///< the queue's, while the job is in it

 protected:
  ~blocking_job() = default;
};

/// Where blocking deeds go: the helper thread, or a simulated one.
class job_runner {
 public:
  /// Jobs are run one after the other in the order given.
  virtual void submit(blocking_job& job) = 0;

 protected:
  ~job_runner() = default;
};

struct blocking_options {
  const char* name = "lance-blocking";
  bool all_cpus = false; ///< Otherwise the thread shares the CPU of a pinned lane that makes it.
  close_policy closes = close_policy::direct;
};

/// A runner whose owner polls for the jobs that have run. Simulators implement it without a thread.
class polled_runner : public job_runner {
 public:
  virtual ~polled_runner() = default;

  /// Calls finish() of all done jobs, on the caller's thread; true if there were any.
  bool deliver();
  [[nodiscard]] bool ready() const noexcept {
    return done_.load(std::memory_order_acquire) != nullptr;
  }

 protected:
  /// Queues a job that has run for deliver(). Any thread may call it.
  void add_done(blocking_job& job) noexcept;

 private:
  std::atomic<blocking_job*> done_{nullptr};
};

/// Runs jobs one after the other in the order given. The queue is intrusive: its bound is the
/// number of jobs that exist (each log and each read slot owns exactly one or two).
class blocking_thread final : public polled_runner {
 public:
  /// `waker` is called on the helper thread whenever a job is ready for deliver().
  blocking_thread(void (*waker)(void*), void* context, const blocking_options& options = {});
  /// Finishes what was submitted (without finish()), then joins.
  ~blocking_thread() override;

  void submit(blocking_job& job) override;

 private:
  void loop(const blocking_options& options);

  void (*waker_)(void*);
  void* context_;
  std::mutex mutex_;
  std::condition_variable wanted_;
  blocking_job* first_ = nullptr;
  blocking_job* last_ = nullptr;
  bool stop_ = false;
  std::thread thread_;
};

} // namespace lance::runtime
