// A restore reaches the store only through this class, which takes no request that changes the
// bucket. It repeats a request that has failed for a passing reason, for about half a minute.
//
// The object belongs to the loop's thread.
#pragma once

#include "cluster/remote/object_store.hpp"

namespace lance::cluster {

class reading_store final : public object_store {
 public:
  /// The loop and the store outlive the object.
  reading_store(course_loop& loop, object_store& store) noexcept
      : loop_(loop), store_(store), asking_(loop) {}

  [[nodiscard]] bucket_client client(request_class kind) noexcept { return {loop_, *this, kind}; }
  void start(store_request request, std::function<void(store_outcome)> done) override;

 private:
  task<> ask(store_request request, std::function<void(store_outcome)> done);

  course_loop& loop_;
  object_store& store_;
  course_group asking_;
};

} // namespace lance::cluster
