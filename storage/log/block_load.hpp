// Reads a stretch of a segment's file straight into blocks of the image cache, so that no byte is
// copied on its way there. The blocks belong to no log until the owner has verified their bytes. So
// the disk never writes into memory that a reader may be sending.
//
// The object is part of a read operation, on its thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <vector>

#include "storage/disk/file.hpp"
#include "storage/segments/image_cache.hpp"

namespace lance::storage {

class block_load {
 public:
  /// read_done() of `owner` ends each read(), and tells no size.
  explicit block_load(read_request& owner);
  ~block_load();
  block_load(const block_load&) = delete;
  block_load& operator=(const block_load&) = delete;

  /// Takes blocks for the bytes [begin, end) of the file. Returns false if the cache has too few.
  [[nodiscard]] bool start(image_line& cache, segment_id segment, std::uint64_t begin,
                           std::uint64_t end);
  /// Reads the next bytes, at most `most_bytes`, which is a multiple of block_bytes. Returns how
  /// many bytes it asked for. The read may end before this returns.
  std::uint64_t read(file& from, std::uint64_t most_bytes);
  /// Gives the bytes from the load's beginning up to `verified_end` to the cache, and ends the
  /// load.
  void finish(image_line& cache, std::uint64_t verified_end);

  [[nodiscard]] bool is_active() const noexcept { return !blocks_.empty(); }
  [[nodiscard]] std::uint64_t unread_bytes() const noexcept { return end_ - std::min(end_, next_); }
  /// When all is read, the blocks hold the file up to here. The file may have ended early.
  [[nodiscard]] std::uint64_t end() const noexcept { return end_; }

  /// Passes the bytes [begin, end) of the file to `each`, in pieces.
  template <class Each>
  void visit(std::uint64_t begin, std::uint64_t end, Each each) const {
    while (begin < end) {
      const auto some = memory_at(begin, end);
      each(some);
      begin += some.size();
    }
  }

 private:
  struct part;
  /// Returns the memory for [begin, end) of the file, as far as it lies in one block.
  [[nodiscard]] byte_span memory_at(std::uint64_t begin, std::uint64_t end) const noexcept {
    constexpr auto each = image_cache::block_bytes;
    const auto rest = blocks_[begin / each - begin_ / each].memory.subspan(begin % each);
    return rest.first(std::min<std::uint64_t>(rest.size(), end - begin));
  }
  void part_ended();

  read_request& owner_;
  segment_id segment_;
  std::uint64_t begin_ = 0;
  std::uint64_t next_ = 0; // The next read begins here, at a multiple of block_bytes.
  std::uint64_t end_ = 0;
  std::vector<image_line::spare_block> blocks_;
  std::vector<std::unique_ptr<part>> parts_; // Each reads into blocks that are adjacent in memory.
  std::size_t under_way_ = 0;
  result<std::size_t> outcome_;
};

} // namespace lance::storage
