#include "storage/segments/paged_index.hpp"

#include <utility>

#include "runtime/log.hpp"
#include "storage/disk/options.hpp"
#include "storage/format/layout.hpp"

namespace lance::storage {

namespace {

// The segment's file may be direct, so it is read in aligned blocks. A header lies in one or two.
struct alignas(block_bytes) header_blocks {
  std::array<std::byte, 2 * block_bytes> bytes;
};

} // namespace

paged_index::paged_index(const active_index& held, disk& door, const std::string& directory,
                         segment_id segment, file& data, bool reports)
    : held_(held), door_(door), path_(layout::join(directory, layout::index_name(segment))),
      segment_(segment), data_(data), reports_(reports) {}

index_entry paged_index::entry(std::size_t at) const noexcept {
  if (held_.holds(at))
    return held_.entry(at);
  const auto page = at / active_index::page_entries;
  if (loaded_ != page) {
    failed_ = failed_ || !load(page);
    if (failed_)
      return {};
  }
  return decode_entry(bytes_->data() + at % active_index::page_entries * index_entry_bytes);
}

void paged_index::release_memory() noexcept {
  bytes_.reset();
  loaded_.reset();
}

bool paged_index::load(std::size_t page) const {
  loaded_.reset();
  if (bytes_ == nullptr)
    bytes_ = std::make_unique<page_image>();
  if (const auto done = read(page); !done) {
    if (!rebuild(page))
      return false;
    if (std::exchange(reports_, false))
      runtime::log(runtime::log_level::warning, "index_page_rebuilt",
                   {{"path", path_}, {"errno", done.error().system}});
  }
  loaded_ = page;
  return true;
}

result<> paged_index::read(std::size_t page) const {
  const auto index = door_.open(path_, {.read_only = true});
  if (!index)
    return tl::unexpected(index.error());
  const auto got =
      (*index)->read_now(index_header_bytes + page * active_index::page_bytes, *bytes_);
  if (!got)
    return tl::unexpected(got.error());
  return held_.is_page(page, byte_view{*bytes_}.first(*got)) ? result<>{} : fail(errc::corrupt);
}

bool paged_index::rebuild(std::size_t page) const {
  const auto blocks = std::make_unique<header_blocks>();
  std::uint64_t begin = 0; // the blocks hold [begin, end) of the file
  std::uint64_t end = 0;
  std::uint64_t position =
      page == 0 ? 0 : held_.entry(page * active_index::page_entries - 1).file_end();
  for (std::size_t i = 0; i < active_index::page_entries; ++i) {
    if (position + batch_header_bytes > end) {
      begin = align_down(position, block_bytes);
      const auto wanted = align_up(position + batch_header_bytes, block_bytes) - begin;
      const auto got = data_.read_now(begin, byte_span{blocks->bytes}.first(wanted));
      if (!got || position + batch_header_bytes > begin + *got)
        return false;
      end = begin + *got;
    }
    const auto header =
        decode(byte_view{blocks->bytes}.subspan(position - begin, batch_header_bytes));
    if (!header)
      return false;
    const sealed_batch batch{*header, segment_, position};
    encode(entry_of(batch), bytes_->data() + i * index_entry_bytes);
    position = batch.file_end();
  }
  return held_.is_page(page, *bytes_);
}

} // namespace lance::storage
