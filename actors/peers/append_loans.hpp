// Lends a leader's append buffers to the connections of its followers, so that batches reach the
// sockets without a copy. Producers never wait for a slow follower: only a part of the pool is
// lent, and further batches are copied.
//
// A shard's storage actor owns the object, on its thread. Any thread may drop a loan.
#pragma once

#include <memory>
#include <vector>

#include "runtime/buffer_pool.hpp"
#include "runtime/permit_pool.hpp"
#include "storage/disk/options.hpp"

namespace lance::actors {

class append_loans {
 public:
  /// Fewer bytes cost less to copy than to send from a place of their own.
  static constexpr std::size_t bytes_min = 1 * KiB;

  /// Lends at most a quarter of the pool, and leaves room for the largest batch and the tail cache.
  void use(const runtime::buffer_pool& pool, const storage::options& chosen);
  [[nodiscard]] bool has_pool() const noexcept { return pool_ != nullptr; }

  /// Returns an owner that keeps the bytes valid, or null if the caller has to copy them.
  [[nodiscard]] std::shared_ptr<const void> lend(byte_view bytes);

 private:
  const runtime::buffer_pool* pool_ = nullptr;
  std::size_t buffers_max_ = 0;
  runtime::permit_pool permits_;
  std::vector<std::weak_ptr<const void>> loans_; ///< By the index of the buffer.
};

} // namespace lance::actors
