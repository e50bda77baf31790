// Writes the index of the active segment behind its data: only entries of batches that are flushed,
// never synced, one write at a time. A failure only ends the writing: the index is derived, and the
// close writes it whole.
//
// Part of a log, on its thread.
#pragma once

#include <array>
#include <functional>
#include <memory>

#include "storage/disk/file.hpp"
#include "storage/format/index.hpp"

namespace lance::storage {

class index_writer final : private write_request {
 public:
  /// `done` is called after each write.
  explicit index_writer(std::function<void()> done) : done_(std::move(done)) {}

  /// A segment whose index file holds `entries` entries already. Nothing is written before open().
  void begin(log_id log, segment_id segment, std::size_t entries);
  /// The segment's index file. Null: it cannot be written now.
  void open(std::unique_ptr<file> target);
  /// Closes the file; open() continues it. Only when not busy().
  void close();
  /// Of earlier writes. Not from within `done`.
  void release_memory() {
    parts = {};
    scratch.reset();
  }
  /// Starts writing entries below `up_to`, if none is being written and there are any.
  void write(const active_index& entries, std::size_t up_to);

  [[nodiscard]] bool busy() const noexcept { return busy_; }
  /// write() has something to do.
  [[nodiscard]] bool lags(std::size_t up_to) const noexcept {
    return target_ != nullptr && written_ < up_to;
  }
  /// Leading entries that are in the file.
  [[nodiscard]] std::size_t written_entries() const noexcept { return written_; }

 private:
  void written(result<> outcome) override;

  std::function<void()> done_;
  std::unique_ptr<file> target_;
  log_id log_;
  segment_id segment_;
  std::array<std::byte, index_header_bytes> header_{};
  std::shared_ptr<const std::byte[]> memory_; // The write under way reads this memory.
  std::size_t written_ = 0;
  std::size_t writing_to_ = 0;
  bool busy_ = false;
};

} // namespace lance::storage
