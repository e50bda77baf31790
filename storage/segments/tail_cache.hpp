// The newest bytes of the logs of a shard, still in the append buffers they were written from, for
// consumers without lag. Holds counted handles; when the budget is met the oldest goes first, and
// its bytes are copied into the image cache.
//
// One per shard, on the storage actor's thread. Logs register a line each and outlive nothing: a
// line takes its chunks out when it is destroyed.
#pragma once

#include <cstdint>
#include <vector>

#include "storage/disk/ring.hpp"
#include "storage/format/sealed_run.hpp"
#include "storage/segments/chunk_row.hpp"
#include "storage/segments/image_cache.hpp"

namespace lance::storage {

class tail_cache;

/// One log's part of both caches.
class tail_line {
 public:
  explicit tail_line(tail_cache& home) noexcept;
  ~tail_line();
  tail_line(const tail_line&) = delete;
  tail_line& operator=(const tail_line&) = delete;

  /// The chunk lies behind all that were added before.
  void add(segment_id segment, image_chunk chunk);
  /// While the line is bypassed, add() keeps nothing.
  void set_bypassed(bool bypassed) noexcept { bypassed_ = bypassed; }
  /// The longest run of bytes of the segment's file known from `position` on; empty when none. The
  /// view holds until the next add() or drop on this cache.
  [[nodiscard]] byte_view find(segment_id segment, std::uint64_t position) noexcept;
  /// What is older, and what was read from disk.
  [[nodiscard]] image_line& images() noexcept { return images_; }
  void clear();

 private:
  friend class tail_cache;
  void drop_oldest();
  void hand_over(segment_id segment, const image_chunk& chunk);

  tail_cache& home_;
  image_line images_;
  chunk_row entries_;
  bool bypassed_ = false;
};

class tail_cache {
 public:
  /// `budget_bytes` counts whole buffers, as that is what they take from the pool, and each once.
  /// `images` may be null, and outlives the cache.
  explicit tail_cache(std::uint64_t budget_bytes, image_cache* images = nullptr) noexcept
      : budget_bytes_(budget_bytes), images_(images) {}
  tail_cache(const tail_cache&) = delete;
  tail_cache& operator=(const tail_cache&) = delete;

  /// Gives buffers back, oldest first, until at most `bytes` are held. For a dry pool.
  void shrink_to(std::uint64_t bytes);
  /// Gives all of them back when none has been used for a while. From time to time, with the steady
  /// time. True: it has just done so.
  bool release_unused(std::uint64_t now_ns);
  [[nodiscard]] std::uint64_t held_bytes() const noexcept { return held_bytes_; }
  [[nodiscard]] std::uint64_t budget_bytes() const noexcept { return budget_bytes_; }

 private:
  friend class tail_line;
  struct pool_use {
    const runtime::buffer_pool* pool = nullptr;
    std::vector<std::uint32_t> chunks; ///< The cache has so many chunks in each buffer.
  };
  [[nodiscard]] std::uint32_t& chunks_in(const runtime::buffer_ref& buffer);
  void hold(const runtime::buffer_ref& buffer);
  void let_go(const runtime::buffer_ref& buffer);
  void drop_oldest();

  std::vector<pool_use> pools_;
  std::uint64_t budget_bytes_;
  image_cache* images_;
  std::uint64_t held_bytes_ = 0;
  bool used_ = false;         ///< since release_unused()
  std::uint64_t used_ns_ = 0; ///< when that was noticed last
  ring<tail_line*> order_; // one element per entry of any line, oldest first; null: its line went
};

} // namespace lance::storage
