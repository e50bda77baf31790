// The thread `lance-remote` drives all courses of a node, and hands their blocking work and their
// requests to workers. A command without a node calls run() instead of start().
//
// The owner stops in three steps: it calls stop(), destroys its courses and all that refers to the
// loop, and then destroys this object. None of the steps waits for the store.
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

namespace lance::actors {

class remote_thread final : public cluster::object_store {
 public:
  /// Loads the libraries that a valid and enabled section needs, and sends no request. The error
  /// is a sentence that names what to install.
  [[nodiscard]] static tl::expected<std::unique_ptr<remote_thread>, std::string>
  open(const config::remote_section& remote);

  explicit remote_thread(std::unique_ptr<blocking_store> store);
  ~remote_thread();

  /// Between start() and stop(), loop and store belong to the thread, and else to the owner.
  [[nodiscard]] cluster::course_loop& loop() noexcept { return loop_; }
  [[nodiscard]] cluster::object_store& store() noexcept { return *this; }
  [[nodiscard]] cluster::bucket_client client(cluster::request_class kind) noexcept {
    return {loop_, *this, kind};
  }

  void start();
  /// Calls `step` on the thread, in order, or never if stop() comes first. Any thread may call the
  /// function, which does not block. The caller bounds the number of its open steps.
  void post(std::function<void()> step);
  /// Abandons all requests. On return no course runs, and none is resumed any more.
  void stop();

  /// Runs one course to its end on the calling thread, and returns its result.
  template <class T>
  T run(runtime::task<T> course) {
    course.begin();
    serve([&] { return course.ended(); });
    return course.await_resume();
  }

 private:
  struct open_request;

  void start(cluster::store_request request,
             std::function<void(cluster::store_outcome)> done) override;
  void serve(const std::function<bool()>& ended);
  void wake();

  const runtime::real_clock clock_{};
  const std::unique_ptr<blocking_store> store_;
  cluster::stop_flag stopping_{false};
  std::mutex mutex_; ///< The mutex guards `posted_` and `woken_`.
  std::condition_variable wanted_;
  std::vector<std::function<void()>> posted_;
  bool woken_ = false;
  std::list<open_request> requests_;
  worker_pools workers_; ///< The workers end before the members above, which they use.
  cluster::course_loop loop_;
  std::thread thread_;
};

} // namespace lance::actors
