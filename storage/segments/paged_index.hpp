// All entries of an active segment's index. Those that active_index has dropped are read from the
// index file. The file is open only during a read, because a node has descriptors for few files of
// each log. Without background_loads the page that was read last is kept.
//
// A page counts only if it matches the checksum that active_index has kept. Otherwise, and when the
// file cannot be opened or read, the page is rebuilt from the batch headers in the segment.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "storage/disk/file.hpp"
#include "storage/segments/loaded_index.hpp"

namespace lance::storage {

class paged_index final : public loaded_index {
 public:
  /// `held` outlives the view, and `door` its loads too. `data` is the segment's file. With
  /// `reports` the first page that has to be rebuilt is logged.
  paged_index(const active_index& held, disk& door, const std::string& directory,
              segment_id segment, std::shared_ptr<file> data, bool reports);

  [[nodiscard]] std::size_t size() const noexcept override { return held_.size(); }
  [[nodiscard]] index_entry entry(std::size_t at) const noexcept override;
  [[nodiscard]] std::size_t stride() const noexcept override { return page_entries; }

  /// Frees the page that was read last.
  void release_memory() noexcept { bytes_ = std::vector<std::byte>{}; }

 private:
  struct files;
  struct page_load;

  [[nodiscard]] page_load load_of(std::size_t page, std::size_t count) const;

  const active_index& held_;
  std::shared_ptr<files> files_;
  mutable std::vector<std::byte> bytes_;
  mutable std::size_t loaded_ = 0; // the page that bytes_ holds
};

} // namespace lance::storage
