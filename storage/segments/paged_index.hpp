// All entries of an active segment's index. Those that active_index has dropped are read from the
// index file, one page at a time, and the page that was read last is kept. The file is open only
// during a read, because a node has descriptors for few files of each log.
//
// A page counts only if it matches the checksum that active_index has kept. Otherwise, and when the
// file cannot be opened or read, the page is rebuilt from the batch headers in the segment.
//
// One thread. entry() may block briefly.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>

#include "storage/disk/file.hpp"
#include "storage/format/index.hpp"

namespace lance::storage {

class paged_index final : public index_view {
 public:
  /// `held`, `door` and `data`, the segment's file, outlive the view. With `reports` the first page
  /// that has to be rebuilt is logged.
  paged_index(const active_index& held, disk& door, const std::string& directory,
              segment_id segment, file& data, bool reports);

  [[nodiscard]] std::size_t size() const noexcept override { return held_.size(); }
  [[nodiscard]] index_entry entry(std::size_t at) const noexcept override;
  /// After a failure no page is read until retry().
  [[nodiscard]] bool failed() const noexcept override { return failed_; }
  [[nodiscard]] std::size_t stride() const noexcept override { return active_index::page_entries; }

  void retry() noexcept { failed_ = false; }
  /// Frees the page that was read last.
  void release_memory() noexcept;

 private:
  using page_image = std::array<std::byte, active_index::page_bytes>;

  // Both functions return true if bytes_ holds the page.
  [[nodiscard]] bool load(std::size_t page) const;
  [[nodiscard]] bool rebuild(std::size_t page) const;
  /// Errors: io_failed; corrupt when the file has other bytes.
  [[nodiscard]] result<> read(std::size_t page) const;

  const active_index& held_;
  disk& door_;
  std::string path_;
  segment_id segment_;
  file& data_;
  mutable std::unique_ptr<page_image> bytes_;
  mutable std::optional<std::size_t> loaded_; // the page that bytes_ holds
  mutable bool failed_ = false;
  mutable bool reports_;
};

} // namespace lance::storage
