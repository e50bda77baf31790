// The scanner reads all batches of a closed segment or a compacted file in their order, and
// verifies each one. It needs no index. It reads nothing ahead, so the caller decides how much the
// device does at a time.
//
// The scanner blocks, and has one owner on any thread. Its memory holds one read and one batch.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "storage/compaction/batch_image.hpp"
#include "storage/compaction/block_buffer.hpp"
#include "storage/compaction/compacted_list.hpp"
#include "storage/format/batch_checker.hpp"

namespace lance::storage {

class batch_scanner {
 public:
  /// `directory` is that of the log. Reads are direct and take no page cache, unless `buffered`.
  batch_scanner(disk& files, std::string directory, log_id log, bool buffered = false)
      : disk_(files), directory_(std::move(directory)), log_(log), buffered_(buffered) {}

  /// Both functions begin with another file. The error is io_failed.
  result<> open(const segment_facts& closed);
  result<> open(const compacted_facts& compacted);
  /// Closes the file, whose space would otherwise outlast its deletion.
  void close() noexcept { data_.reset(); }

  /// Reads about so many further bytes, which ends the views of earlier batches. The errors are
  /// io_failed, and corrupt if the file is too short.
  result<std::size_t> read(std::size_t bytes);
  /// Returns the next batch, or nothing if its bytes have not been read. The error is corrupt.
  [[nodiscard]] result<std::optional<batch_image>> next();

  [[nodiscard]] bool at_end() const noexcept { return position_ == facts_.file_bytes; }

 private:
  result<> open_path(const std::string& path, const segment_facts& facts);
  [[nodiscard]] byte_view bytes_from(std::uint64_t position) const noexcept;

  disk& disk_;
  std::string directory_;
  log_id log_;
  bool buffered_;

  std::unique_ptr<file> data_;
  segment_facts facts_;
  std::optional<batch_checker> checker_;
  std::uint64_t position_ = 0; // The next batch begins here.
  std::uint64_t batches_ = 0;

  block_buffer buffer_; // The buffer has the file's bytes in [buffer_begin_, buffer_end_).
  std::uint64_t buffer_begin_ = 0;
  std::uint64_t buffer_end_ = 0;
};

} // namespace lance::storage
