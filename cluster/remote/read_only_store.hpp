// A read-only wrapper, through which a restore accesses the store. It retries transient failures
// for about half a minute.
//
// The object belongs to the scheduler's thread.
#pragma once

#include "cluster/remote/object_store.hpp"

namespace lance::cluster::remote {

class read_only_store final : public object_store {
 public:
  /// The scheduler and the store outlive the object.
  read_only_store(runtime::task_scheduler& scheduler, object_store& store) noexcept
      : scheduler_(scheduler), store_(store), asking_(scheduler) {}

  [[nodiscard]] bucket_client client(request_class kind) noexcept {
    return {scheduler_, *this, kind};
  }
  void start(store_request request, std::function<void(store_outcome)> done) override;

 private:
  task<> ask(store_request request, std::function<void(store_outcome)> done);

  runtime::task_scheduler& scheduler_;
  object_store& store_;
  runtime::task_group asking_;
};

} // namespace lance::cluster::remote
