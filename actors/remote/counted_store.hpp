// All requests of a node pass this store, which notes their outcomes and bytes on the board.
#pragma once

#include "actors/messages/remote_board.hpp"
#include "cluster/remote/object_store.hpp"

namespace lance::actors {

class counted_store final : public cluster::object_store {
 public:
  /// `board` outlives the requests of `store`.
  counted_store(cluster::object_store& store, remote_board& board) noexcept
      : store_(store), board_(board) {}

  void start(cluster::store_request request,
             std::function<void(cluster::store_outcome)> done) override;

 private:
  cluster::object_store& store_;
  remote_board& board_;
};

} // namespace lance::actors
