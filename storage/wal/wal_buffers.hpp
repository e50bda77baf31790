// The newest bytes of a write-ahead log in memory, laid out as in its file. Writes go to the device
// from here, and deferred batches are read from here. The memory grows with use.
//
// The buffers are part of a write-ahead log, on its thread.
#pragma once

#include <cstdint>

#include "runtime/buffer_pool.hpp"
#include "storage/disk/ring.hpp"

namespace lance::storage {

class wal_buffers {
 public:
  /// The pool has so many buffers more than the ring needs, because the ring's content begins and
  /// ends within a buffer.
  static constexpr std::uint32_t spare_buffers = 2;

  /// No other object takes from `pool`, which outlives this one.
  explicit wal_buffers(runtime::buffer_pool& pool) noexcept : pool_(pool) {}

  /// The newest so many bytes stay in memory unless they are released.
  [[nodiscard]] std::uint64_t ring_bytes() const noexcept {
    return std::uint64_t{pool_.count() - spare_buffers} * pool_.buffer_bytes();
  }
  /// The positions [begin(), end()) are in memory.
  [[nodiscard]] std::uint64_t begin() const noexcept { return begin_; }
  [[nodiscard]] std::uint64_t end() const noexcept { return end_; }

  void append(byte_view bytes);
  /// Returns the bytes [from, to), or their first part if they lie in several buffers.
  [[nodiscard]] byte_span bytes(std::uint64_t from, std::uint64_t to) const noexcept;
  /// Returns the buffers to the pool that have no byte from this position on.
  void release_before(std::uint64_t position);

 private:
  void release_oldest();

  runtime::buffer_pool& pool_;
  ring<runtime::buffer_ref> buffers_; // The first buffer has the position begin_.
  std::uint64_t begin_ = 0;
  std::uint64_t end_ = 0;
};

} // namespace lance::storage
