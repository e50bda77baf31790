// Sealed batches of one log that are not on disk yet, and the commit groups cut from them. Decides
// what one group is; does no I/O.
//
// Part of a log, on its thread. Bounded by what ingestion was granted: the append pool.
#pragma once

#include <algorithm>
#include <cstdint>

#include "storage/disk/ring.hpp"
#include "storage/format/sealed_run.hpp"
#include "storage/segments/chunk_row.hpp"

namespace lance::storage {

/// The longest front of the queue that is written at once. Never more than one segment's.
struct commit_group {
  segment_id segment;
  bool starts_segment = false;
  std::size_t batches = 0;
  std::uint64_t begin = 0; ///< file position of the first batch
  std::uint64_t end = 0;   ///< behind the last

  /// What is written: whole blocks. The first is written again with more in it than before; only
  /// one group is under way at a time, so no older content can come after.
  [[nodiscard]] std::uint64_t write_end() const noexcept { return align_up(end, block_bytes); }
};

class commit_queue {
 public:
  /// Takes over the run's batches and chunks; the run is left cleared.
  void push(sealed_run& run);
  [[nodiscard]] bool empty() const noexcept { return batches_.empty(); }
  [[nodiscard]] std::size_t size() const noexcept { return batches_.size(); }
  [[nodiscard]] std::uint64_t bytes() const noexcept { return bytes_; } ///< of all batches
  [[nodiscard]] const sealed_batch& batch(std::size_t at) const noexcept { return batches_[at]; }

  /// The next group: at most `group_bytes`, at least one batch. Not when empty().
  [[nodiscard]] commit_group next(std::uint64_t group_bytes) const noexcept;
  [[nodiscard]] bool holds_control_batch(const commit_group& group) const noexcept;
  /// Calls `each(bytes, pool)` with the bytes of the group, in order.
  template <class Each>
  void visit(const commit_group& group, Each each) const;
  /// The group is on disk: forgets its batches, and hands its chunks to `seen(chunk)`.
  template <class Seen>
  void pop(const commit_group& group, Seen seen);
  void clear();
  void list_memory(runtime::working_set& into) const noexcept {
    batches_.list_front(into);
    chunks_.list_front(into);
  }

  /// Bytes of the segment's file from `position` on, in a chunk here; empty when there are none.
  [[nodiscard]] byte_view find(segment_id segment, std::uint64_t position) const noexcept {
    return find_bytes(chunks_, segment, position);
  }

 private:
  ring<sealed_batch> batches_;
  chunk_row chunks_;
  std::uint64_t bytes_ = 0;
};

template <class Each>
void commit_queue::visit(const commit_group& group, Each each) const {
  auto at = group.begin;
  for (std::size_t i = 0; at < group.end; ++i) {
    const auto& chunk = chunks_[i].chunk;
    const auto end = std::min(chunk.file_end(), group.end);
    each(chunk.bytes().first(end - at), chunk.buffer.home());
    at = end;
  }
}

template <class Seen>
void commit_queue::pop(const commit_group& group, Seen seen) {
  bytes_ -= group.end - group.begin;
  batches_.drop(group.batches);
  for (auto at = group.begin; at < group.end;) {
    auto& front = chunks_.front().chunk;
    at = front.file_end();
    seen(at > group.end ? front.take_front(group.end) : chunks_.pop().chunk);
  }
}

} // namespace lance::storage
