// The writer makes one compacted file and its index. Its writes are direct, so the final sync has
// no backlog that would delay the flushes of producers.
//
// The writer blocks, and has one owner on any thread. Each error is io_failed unless a function
// says more. After an error the writer may only be destroyed, which deletes the unfinished files.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "storage/compaction/batch_image.hpp"
#include "storage/compaction/block_buffer.hpp"
#include "storage/compaction/compacted_list.hpp"

namespace lance::storage {

class compacted_writer {
 public:
  /// `directory` is that of the log. `facts` have the id and the beginning of `covers`. The first
  /// write makes the files. Successive writers share the buffer, because freed aligned memory
  /// fragments the heap.
  compacted_writer(disk& files, std::string directory, log_id log, const compacted_facts& facts,
                   block_buffer& buffer);
  ~compacted_writer();
  compacted_writer(const compacted_writer&) = delete;
  compacted_writer& operator=(const compacted_writer&) = delete;

  /// Copies a batch into memory. Its header has the length and the checksum of its payload. The
  /// errors are too_large if the file would pass 4 GiB, and bad_format if the batch cannot follow
  /// the previous one.
  result<> add(const batch_image& batch);
  [[nodiscard]] std::size_t buffered_bytes() const noexcept {
    return facts_.stored.file_bytes - written_;
  }
  /// Writes the complete blocks among the first `bytes` that are buffered, and returns their size.
  result<std::size_t> write(std::size_t bytes);
  /// Writes the rest. Both files and their names are durable on return, and belong to the caller.
  result<> finish();

  /// The caller keeps `covers` and the counts of records up to date.
  [[nodiscard]] compacted_facts& facts() noexcept { return facts_; }

 private:
  result<> create();
  result<> write_blocks(std::size_t bytes);

  disk& disk_;
  std::string directory_;
  log_id log_;
  compacted_facts facts_;
  batch_header previous_;
  std::unique_ptr<file> data_;
  std::unique_ptr<file> index_;
  block_buffer& buffer_; // The buffer has the file's bytes from buffer_begin_ on.
  std::uint64_t buffer_begin_ = 0;
  std::uint64_t written_ = 0;
  std::vector<std::byte> entries_; // The index file lacks these bytes.
  std::uint64_t index_written_ = 0;
};

} // namespace lance::storage
