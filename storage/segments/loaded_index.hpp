// The base class of indexes whose entries come from a file, page by page. With background_loads an
// entry never waits for the disk: the index fails with errc::loading until the page is cached.
//
// One thread. Without background_loads, entry() blocks.
#pragma once

#include <algorithm>
#include <optional>

#include "storage/disk/background_loads.hpp"
#include "storage/format/index.hpp"

namespace lance::storage {

class loaded_index : public index_view {
 public:
  /// After a failure no page is read until retry().
  [[nodiscard]] bool failed() const noexcept override { return failure_.has_value(); }
  [[nodiscard]] error failure() const noexcept override {
    return failure_.value_or(index_view::failure());
  }
  void retry() const noexcept override {
    failure_.reset();
    scan_pages_ = 0;
  }
  void expect_scan(std::size_t entries) const noexcept override {
    scan_pages_ = std::min(entries / page_entries + 2, background_loads::load_pages_max);
  }

  /// From now on `loads` brings the pages, and caches them under `source`.
  void use(background_loads& loads, std::uint64_t source) noexcept {
    loads_ = &loads;
    source_ = source;
  }
  [[nodiscard]] bool has_loads() const noexcept { return loads_ != nullptr; }

 protected:
  static constexpr std::size_t page_entries = active_index::page_entries;
  static_assert(active_index::page_bytes == background_loads::page_bytes);

  /// Returns the encoded entry at `at` of the page, or null if the page is not cached.
  [[nodiscard]] const std::byte* cached(std::uint64_t page, std::size_t at) const noexcept {
    if (recent_ == nullptr || page != recent_page_ || loads_->version() != recent_version_) {
      recent_ = loads_->find({source_, page}).data();
      recent_page_ = page;
      recent_version_ = loads_->version();
    }
    return recent_ != nullptr ? recent_ + at % page_entries * index_entry_bytes : nullptr;
  }
  /// Returns how many pages a load from this one on takes: as many as are cached in front of it. So
  /// a scan gets longer and longer loads, and a search gets single pages.
  [[nodiscard]] std::size_t pages_to_load(std::uint64_t page) const noexcept {
    std::size_t count = 1;
    while (count < background_loads::load_pages_max && count <= page &&
           !loads_->find({source_, page - count}).empty())
      count *= 2;
    return std::max(count, scan_pages_);
  }

  background_loads* loads_ = nullptr;
  std::uint64_t source_ = 0;
  mutable std::optional<error> failure_;

 private:
  mutable std::size_t scan_pages_ = 0;
  mutable const std::byte* recent_ = nullptr;
  mutable std::uint64_t recent_page_ = 0;
  mutable std::uint64_t recent_version_ = 0;
};

} // namespace lance::storage
