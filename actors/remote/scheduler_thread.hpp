// The thread `lance-remote` drives all tasks of a node, and hands their blocking work and their
// requests to workers. A command without a node calls run() instead of start().
//
// The owner stops in three steps: it calls stop(), destroys its tasks and all that refers to the
// scheduler, and then destroys this object. None of the steps waits for the store.
#pragma once

#include <condition_variable>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "actors/remote/blocking_store.hpp"
#include "actors/remote/worker_pools.hpp"
#include "config/config.hpp"

namespace lance::actors::remote {

class scheduler_thread final : public cluster::remote::object_store {
 public:
  /// Loads the libraries that a valid and enabled section needs, and sends no request. The error is
  /// a message that names what to install.
  [[nodiscard]] static tl::expected<std::unique_ptr<scheduler_thread>, std::string>
  open(const config::remote_section& remote);

  explicit scheduler_thread(std::unique_ptr<blocking_store> store);
  ~scheduler_thread();

  /// Between start() and stop(), scheduler and store belong to the thread, and else to the owner.
  [[nodiscard]] runtime::task_scheduler& scheduler() noexcept { return scheduler_; }
  [[nodiscard]] cluster::remote::object_store& store() noexcept { return *this; }
  [[nodiscard]] cluster::remote::bucket_client
  client(cluster::remote::request_class kind) noexcept {
    return {scheduler_, *this, kind};
  }

  void start();
  /// Calls `step` on the thread, in order, or never if stop() comes first. Any thread may call the
  /// function, which does not block. The caller bounds the number of its open steps.
  void post(std::function<void()> step);
  /// Abandons all requests. On return no task runs, and none is resumed any more.
  void stop();

  /// Runs one task to completion on the calling thread, and returns its result.
  template <class T>
  T run(runtime::task<T> coroutine) {
    coroutine.begin();
    serve([&] { return coroutine.ended(); });
    return coroutine.await_resume();
  }

 private:
  struct open_request;

  void start(cluster::remote::store_request request,
             std::function<void(cluster::remote::store_outcome)> done) override;
  void serve(const std::function<bool()>& ended);
  void wake();

  const runtime::real_clock clock_{};
  const std::unique_ptr<blocking_store> store_;
  runtime::stop_flag stopping_{false};
  std::mutex mutex_; ///< Guards `posted_` and `woken_`.
  std::condition_variable wanted_;
  std::vector<std::function<void()>> posted_;
  bool woken_ = false;
  std::list<open_request> requests_;
  worker_pools workers_; ///< Destroyed before the members above, which the workers use.
  runtime::task_scheduler scheduler_;
  std::thread thread_;
};

} // namespace lance::actors::remote
