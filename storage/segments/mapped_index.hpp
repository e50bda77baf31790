// The index of a closed segment, a compacted file or a remote piece. The file is mapped, so it
// takes no descriptor, and stays readable after its deletion. With background_loads only the
// loading thread touches the mapping.
//
// A search first looks at the last entries of pages. These are cached in summary pages of their
// own, so that a search of 8,000 batches needs at most three loads.
#pragma once

#include <memory>
#include <utility>

#include "storage/disk/file.hpp"
#include "storage/segments/loaded_index.hpp"

namespace lance::storage {

class mapped_index final : public loaded_index {
 public:
  /// The file is a header and whole entries.
  explicit mapped_index(std::shared_ptr<const mapping> file) noexcept
      : file_(std::move(file)), entries_(file_->bytes().subspan(index_header_bytes)) {}

  [[nodiscard]] std::size_t size() const noexcept override {
    return entries_.size() / index_entry_bytes;
  }
  [[nodiscard]] index_entry entry(std::size_t at) const noexcept override;
  [[nodiscard]] bool failed() const noexcept override {
    return has_loads() ? loaded_index::failed() : file_->failed();
  }
  [[nodiscard]] std::size_t stride() const noexcept override {
    return has_loads() ? page_entries : 1;
  }

  /// Returns true if a lookup has met an unreadable page. A new mapping may get it from the device.
  [[nodiscard]] bool needs_new_mapping() const noexcept {
    return has_loads() ? failed_tick_ < loads_->ticks() : file_->failed();
  }
  /// Caches the pages that `held` has in memory, so that the close of a segment delays no reader.
  void take_pages(const active_index& held);

 private:
  void load_pages(std::size_t page) const;
  void load_summary(std::size_t summary) const;

  std::shared_ptr<const mapping> file_;
  byte_view entries_;
  mutable std::uint64_t failed_tick_ = ~std::uint64_t{0};
};

} // namespace lance::storage
