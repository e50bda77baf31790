// The append buffer that is being filled. All logs of a lane put their batches into it one behind
// the other, so a log that gets one small batch takes no whole buffer.
//
// The device takes only blocks that are aligned in memory. A long stretch of one log is therefore
// placed so that its blocks are aligned, and is written from here. Short stretches are packed
// without a gap, and their commit group copies them.
//
// The arena lives on the thread that takes buffers from its pool, and the pool outlives it.
#pragma once

#include <cstdint>
#include <vector>

#include "runtime/buffer_pool.hpp"
#include "storage/format/sealed_run.hpp"

namespace lance::storage {

class append_arena {
 public:
  /// A stretch is aligned from this length on, so gaps take less than a quarter of a buffer.
  static constexpr std::uint64_t aligned_from_bytes = 3 * block_bytes;

  explicit append_arena(runtime::buffer_pool& pool);

  /// Takes all buffers for the next `bytes` of a log's file, which begin at `position`. Returns
  /// false if the pool has too few. The arena holds no buffer then, and the pool's waker is called
  /// when one returns.
  [[nodiscard]] bool reserve(log_id log, std::uint64_t position, std::uint64_t bytes);
  /// Copies the next of the reserved bytes, and appends their place to `chunks`.
  void write(byte_view bytes, std::vector<image_chunk>& chunks);

  /// Stops filling the buffer, which returns to the pool with its last chunk. Returns false if
  /// there is none.
  bool release() noexcept;
  [[nodiscard]] bool holds_buffer() const noexcept { return static_cast<bool>(buffer_); }

 private:
  [[nodiscard]] bool take(std::uint64_t bytes);

  runtime::buffer_pool& pool_;
  runtime::buffer_ref buffer_;
  std::uint64_t used_ = 0; // The buffer is filled up to this byte.
  std::vector<runtime::buffer_ref> reserved_;
  // The newest stretch belongs to this log, ends at this file position, and has this length.
  log_id log_;
  std::uint64_t position_ = 0;
  std::uint64_t stretch_bytes_ = 0;
};

} // namespace lance::storage
