// One thread takes a step that another thread may cancel. A step is never cut in half: cancel()
// waits for the one that is under way, and no step begins afterwards.
#pragma once

#include <functional>
#include <mutex>

#include "runtime/result.hpp"

namespace lance::runtime {

class cancellable {
 public:
  /// Blocks while a step runs.
  void cancel() {
    const std::lock_guard lock{mutex_};
    is_cancelled_ = true;
  }
  /// The error is closed after cancel(), and else that of the step.
  result<> unless_cancelled(const std::function<result<>()>& step) {
    const std::lock_guard lock{mutex_};
    return is_cancelled_ ? fail(errc::closed) : step();
  }

 private:
  std::mutex mutex_;
  bool is_cancelled_ = false;
};

} // namespace lance::runtime
