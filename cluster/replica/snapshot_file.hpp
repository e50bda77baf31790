// A follower's copy of one compacted file of its leader. The copy verifies each batch as its bytes
// arrive, and derives the index from them.
//
// Every function blocks. The object has one owner on any thread, who removes an unfinished copy.
#pragma once

#include <memory>
#include <string>

#include "storage/compaction/compacted_list.hpp"
#include "storage/format/batch_checker.hpp"

namespace lance::cluster {

class snapshot_file {
 public:
  /// `directory` is that of the log. The first append() makes the files.
  snapshot_file(storage::disk& files, std::string directory, log_id log,
                const storage::compacted_facts& facts);

  /// Appends the next piece. The file, its index and their names are durable when the last piece
  /// has been appended. The errors are io_failed and corrupt, and each ends the copy.
  result<> append(byte_view piece);

  [[nodiscard]] std::uint64_t position() const noexcept { return checker_.position(); }
  [[nodiscard]] bool complete() const noexcept { return position() == facts_.stored.file_bytes; }

 private:
  result<> create();
  result<std::vector<std::byte>> index_bytes_of(byte_view piece);
  result<> sync();

  storage::disk& disk_;
  std::string directory_;
  storage::compacted_facts facts_;
  storage::batch_checker checker_;
  std::unique_ptr<storage::file> data_;
  std::unique_ptr<storage::file> index_;
  std::uint64_t index_bytes_ = 0;
  std::uint64_t synced_ = 0;
};

} // namespace lance::cluster
