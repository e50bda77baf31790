// Thread pools for the blocking work and the store requests of tasks. Each class has its own
// threads, which start on demand and stay until shutdown.
//
// The scheduler's thread calls all functions.
#pragma once

#include <array>
#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <set>
#include <thread>
#include <vector>

#include "cluster/remote/object_store.hpp"

namespace lance::actors::remote {

class worker_pools final : public runtime::task_workers {
 public:
  /// A worker calls `wake` when deliver() has work.
  explicit worker_pools(std::function<void()> wake);
  /// Waits for the running jobs, and drops the others.
  ~worker_pools();

  void submit(runtime::work_class kind, runtime::blocking_job& job) override;
  void submit(cluster::remote::request_class kind, runtime::blocking_job& job);
  void withdraw(runtime::blocking_job& job) override;
  /// Calls finish() of the jobs that have run, and starts threads that the system refused earlier.
  void deliver();

 private:
  struct pool {
    const char* name = nullptr;
    std::size_t threads_max = 0;
    bool low_priority = false;
    std::size_t busy = 0;
    std::deque<runtime::blocking_job*> waiting{};
    std::condition_variable wanted{};
    std::vector<std::thread> threads{};
  };

  void enqueue(pool& to, runtime::blocking_job& job);
  void grow(pool& which);
  void serve(pool& own);

  const std::function<void()> wake_;
  std::mutex mutex_; ///< Guards all members below.
  std::array<pool, 2> work_;
  std::array<pool, 3> requests_;
  std::set<runtime::blocking_job*> running_;
  std::deque<runtime::blocking_job*> ran_;
  std::condition_variable job_ended_;
  bool closing_ = false;
};

} // namespace lance::actors::remote
