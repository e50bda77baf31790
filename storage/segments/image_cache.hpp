// Bytes of segment files in memory, for consumers that are behind: what was written lately and has
// left the tail cache, and what was read from disk and verified. They are what the file holds.
//
// What producers write is kept as soon as consumers with lag had 16 MiB read from disk: where they
// have none the cache takes neither memory nor time.
//
// The memory is the cache's own and never a producer's. It is taken a little ahead of what is
// needed, up to a bound that the owner may change at any time; what lies above the bound is given
// back to the system. Where the system is slow to give memory, as a virtual machine is that has to
// get it from its host, the cache grows slowly rather than take the CPU from producers. It grows
// beyond its first 64 MiB only for what is written, and on request for what is read from disk
// again: most consumers read a log once, and memory for that would cost them more time than the
// disk. Full, it drops what is oldest. Data that was read from disk only once takes no more than a
// quarter then, so that a reader of old data leaves the recent data where it is.
//
// The disk may read straight into a block, and replies may send from it. A pin keeps such a block
// unchanged, even when the cache drops it. At most half of the blocks are pinned: beyond that,
// readers copy.
//
// One per shard, on the storage actor's thread. A log has a line of it, which goes before the
// cache.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/huge_extent.hpp"
#include "runtime/memory_pin.hpp"
#include "runtime/types.hpp"
#include "storage/disk/cold_job.hpp"
#include "storage/format/segment_facts.hpp"
#include "storage/segments/cache_memory.hpp"

namespace lance::storage {

class image_line;

/// What has not been used for so long is given back: the memory is of more use to others.
inline constexpr std::uint64_t unused_cache_ns = 30 * s_in_ns;

enum class image_source : std::uint8_t { written, disk };

class image_cache {
 public:
  /// What is kept together. Small, as a log may have few records.
  static constexpr std::uint64_t block_bytes = 64 * KiB;
  /// What is taken from the system at a time: a huge page, whose first use costs a fiftieth.
  static constexpr std::uint64_t extent_bytes = runtime::huge_extent::bytes;

  /// Keeps nothing before it has a bound. `helper` takes memory from the system, which is slow
  /// where that has to get it from a host first; null: the cache does.
  explicit image_cache(runtime::job_runner* helper = nullptr);
  ~image_cache();
  image_cache(const image_cache&) = delete;
  image_cache& operator=(const image_cache&) = delete;

  /// Below an extent: nothing is kept. trim() carries out what a lower bound asks for.
  void set_bound(std::uint64_t bytes) noexcept { extents_max_ = bytes / extent_bytes; }
  /// Gives memory above the bound back, not more than takes a millisecond. True: call it again.
  bool trim();

  /// What is written is kept from now on, whatever was read before, while readers come.
  void keep_written() noexcept { read_bytes_ = read_bytes_to_keep; }

  /// Both, by what the caches of all shards may have now, and nothing when no reader has come for a
  /// while. From time to time.
  void share(cache_memory& with, std::uint64_t now_ns);

  [[nodiscard]] std::uint64_t bound_bytes() const noexcept { return extents_max_ * extent_bytes; }
  [[nodiscard]] std::uint64_t held_bytes() const noexcept { return extents_.size() * extent_bytes; }
  [[nodiscard]] std::uint64_t pinned_bytes() const noexcept {
    return pinned_blocks_->load(std::memory_order_relaxed) * block_bytes;
  }

 private:
  friend class image_line;
  struct extent;
  struct queue;
  /// Bytes [begin, end) of a block.
  struct range {
    std::uint32_t begin = 0;
    std::uint32_t end = 0;
    [[nodiscard]] std::uint32_t size() const noexcept { return end - begin; }
    [[nodiscard]] bool touches(const range& other) const noexcept {
      return size() > 0 && other.size() > 0 && begin <= other.end && other.begin <= end;
    }
    void join(const range& other) noexcept;
  };
  struct block {
    void add(range more, byte_view bytes) noexcept;
    runtime::pin_count count;
    extent* home = nullptr;
    std::byte* data = nullptr;
    image_line* line = nullptr; ///< whose it is; null: free
    batch_number segment;
    std::uint32_t index = 0; ///< in the segment
    /// What is known. Two, since what lies between two reads of the disk often comes last.
    std::array<range, 2> known;
    std::uint32_t passes = 0; ///< readers that came by its first byte
    queue* in = nullptr;      ///< The pointer is null once the extent has left the cache.
    block* older = nullptr;
    block* newer = nullptr;
  };
  /// In the order in which they came.
  struct queue {
    block* oldest = nullptr;
    block* newest = nullptr;
    std::size_t blocks = 0;
    void push(block& one) noexcept;
    void remove(block& one) noexcept;
  };

  /// One that is in no queue; null: there is no memory. `may_grow`: what comes is worth more of it.
  block* take(bool may_grow);
  /// Frees some of the dropped blocks whose pins are gone.
  void reclaim() noexcept;
  [[nodiscard]] bool may_pin() const noexcept;
  [[nodiscard]] runtime::memory_pin pin(block& one) const noexcept;
  bool grow();
  void grow_ahead();
  void add(runtime::huge_extent taken);
  /// Its line knows it no more.
  void drop(block& one);
  void free(block& one) noexcept;
  void release(extent& one);
  block& next_to_drop() noexcept;

  runtime::job_runner* helper_;
  cold_job growth_;
  std::chrono::steady_clock::time_point next_growth_; // not before
  static constexpr std::uint64_t read_bytes_to_keep = 16 * MiB;

  std::uint64_t read_bytes_ = 0; ///< from disk, for consumers
  bool keeps_replays_ = true;    ///< See cache_memory::keeps_replays().
  bool found_reader_ = false;    ///< since share()
  std::uint64_t reader_ns_ = 0;  ///< when the last one was noticed
  // Since memory was taken last:
  bool read_ = false;                            ///< a reader wanted what the tail cache had not
  bool written_ = false;                         ///< producers brought more
  std::vector<std::shared_ptr<extent>> extents_; // Pins share the ownership.
  std::shared_ptr<std::atomic<std::uint32_t>> pinned_blocks_;
  std::size_t extents_max_ = 0;
  std::uint64_t shown_bytes_ = 0; ///< held, as the other shards know
  queue free_;
  queue lasting_; // written, or read from disk again and again
  queue passing_; // read from disk
  queue pinned_;  // The blocks belong to no line, and become free when their pins are gone.
};

/// One log's part of the cache.
class image_line {
 public:
  /// `home` may be null: nothing is kept.
  explicit image_line(image_cache* home) noexcept : home_(home) {}
  ~image_line() { clear(); }
  image_line(const image_line&) = delete;
  image_line& operator=(const image_line&) = delete;

  [[nodiscard]] bool keeps() const noexcept { return home_ != nullptr && home_->extents_max_ > 0; }
  [[nodiscard]] std::uint64_t bound_bytes() const noexcept {
    return home_ == nullptr ? 0 : home_->bound_bytes();
  }
  /// Bytes of the segment's file from `position` on. They are intact.
  void put(segment_id segment, std::uint64_t position, byte_view bytes, image_source from);
  /// Works like put() for bytes that were streamed from disk, but only counts them unless the cache
  /// keeps replays.
  void put_streamed(segment_id segment, std::uint64_t position, byte_view bytes);
  /// What is known from `position` on, up to the end of its block at most; empty when nothing is.
  /// The view holds until the next put() of any line, or trim().
  [[nodiscard]] byte_view find(segment_id segment, std::uint64_t position) noexcept;
  /// Pins the block of `bytes`, which the log has in memory at `position`, unless the last of
  /// `pins` does so already. Returns false if the bytes lie elsewhere, or if too many blocks are
  /// pinned.
  [[nodiscard]] bool pin(segment_id segment, std::uint64_t position, byte_view bytes,
                         std::vector<runtime::memory_pin>& pins);

  /// The disk reads into a spare block, which no reader can find yet.
  struct spare_block {
    byte_span memory;
    image_cache::block* block = nullptr;
    runtime::memory_pin pin;
  };
  /// Returns a block for the bytes from `position` on, or nothing if the cache has none.
  [[nodiscard]] std::optional<spare_block> take_spare(segment_id segment, std::uint64_t position);
  /// Works like put() for bytes from disk that lie in `spare`, at their place within the block. The
  /// bytes are copied only if the line has a block for this place already.
  void adopt(const spare_block& spare, segment_id segment, std::uint64_t position, byte_view bytes);

  /// The segment, the log's first, has left it. What comes of it later is not kept.
  void drop(segment_id gone);
  void clear();

 private:
  friend class image_cache;
  struct segment_blocks {
    std::vector<image_cache::block*> at;
    std::size_t count = 0;
  };
  [[nodiscard]] image_cache::block* block_at(segment_id segment, std::uint64_t index) noexcept;
  void attach(image_cache::block& one, segment_id segment, std::uint64_t index, image_source from);
  void free(const segment_blocks& blocks) noexcept;
  void forget(const image_cache::block& one);
  /// Notes that the disk is read from `position` on, and returns whether the block has been read
  /// before. Only its first byte counts, because two reads of one consumer share a block.
  bool read_again(segment_id segment, std::uint64_t position);

  image_cache* home_;
  std::map<batch_number, segment_blocks> segments_; // by their first batch
  std::map<batch_number, segment_blocks>::iterator recent_ = segments_.end();
  std::map<batch_number, std::vector<bool>> read_; // blocks that came from disk, kept or not
  batch_number dropped_;                           ///< the newest segment that was
};

} // namespace lance::storage
