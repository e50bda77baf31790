// Threads for HTTP answers that may take a while. A thread starts when a job finds all others busy,
// and then sleeps between jobs until the pool ends. Any thread may call the pool.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

namespace lance::actors {

/// Starts a thread that takes no signals. The result is not joinable if the system has refused.
[[nodiscard]] std::thread start_http_thread(std::function<void()> body);

class http_workers {
 public:
  /// Threads with a `background_name`, which is a literal, do not preempt the lanes.
  http_workers(std::size_t threads_max, std::size_t waiting_max, const char* background_name)
      : threads_max_(threads_max), waiting_max_(waiting_max), background_name_(background_name) {}
  /// Waits for the running jobs, and drops the waiting ones.
  ~http_workers();
  http_workers(const http_workers&) = delete;
  http_workers& operator=(const http_workers&) = delete;

  /// Starts all threads now, for answers that must not depend on what the system has left later.
  void start_all();
  /// Returns false if too many jobs wait, or no thread can be started. The job must not throw.
  [[nodiscard]] bool submit(std::function<void()> job, std::uint64_t key = 0);
  /// Drops the waiting jobs that were submitted with this key.
  void cancel(std::uint64_t key);
  /// No further job begins while the pool is paused.
  void pause(bool paused);

 private:
  struct waiting_job {
    std::uint64_t key = 0;
    std::function<void()> run;
  };
  bool add_thread();
  void work();

  const std::size_t threads_max_;
  const std::size_t waiting_max_;
  const char* const background_name_;
  std::mutex guard_;
  std::condition_variable changed_;
  std::deque<waiting_job> waiting_;
  std::size_t running_ = 0;
  bool paused_ = false;
  bool stopping_ = false;
  std::vector<std::thread> threads_;
};

} // namespace lance::actors
