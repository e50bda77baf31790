// Wraps a node's object store. Records outcomes and bytes for status and metrics, and logs failed
// requests with a rate limit.
#pragma once

#include "actors/messages/event_limit.hpp"
#include "actors/messages/remote_board.hpp"
#include "cluster/remote/object_store.hpp"

namespace lance::actors::remote {

class counted_store final : public cluster::remote::object_store {
 public:
  /// `store` must complete no request after this object or `status` is destroyed.
  counted_store(cluster::remote::object_store& store, remote_board& status) noexcept
      : store_(store), status_(status) {}

  void start(cluster::remote::store_request request,
             std::function<void(cluster::remote::store_outcome)> done) override;

 private:
  void log_failure(const cluster::remote::store_failure& failure, std::uint64_t now_ns);

  cluster::remote::object_store& store_;
  remote_board& status_;
  event_limit log_limit_;
};

} // namespace lance::actors::remote
