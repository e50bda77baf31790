#include "storage/segments/mapped_index.hpp"

#include <algorithm>
#include <cerrno>

namespace lance::storage {

namespace {

/// The numbers of summary pages begin here.
constexpr std::uint64_t first_summary_page = std::uint64_t{1} << 32U;

// Returns the last entries of the complete pages in [from, from + count).
std::vector<std::byte> last_entries(const index_view& index, std::size_t from, std::size_t count) {
  constexpr auto entries = active_index::page_entries;
  count = std::min(count, index.size() / entries - from);
  std::vector<std::byte> bytes(count * index_entry_bytes);
  for (std::size_t i = 0; i < count; ++i)
    encode(index.entry((from + i + 1) * entries - 1), bytes.data() + i * index_entry_bytes);
  return bytes;
}

background_loads::loaded_bytes unless_failed(const mapping& file, std::vector<std::byte> copy) {
  if (file.failed())
    return fail(errc::io_failed, EIO);
  return copy;
}

} // namespace

index_entry mapped_index::entry(std::size_t at) const noexcept {
  if (!has_loads())
    return decode_entry(entries_.data() + at * index_entry_bytes);
  if (failure_)
    return {};
  const auto page = at / page_entries;
  const bool is_last = at % page_entries == page_entries - 1;
  const auto* found = cached(page, at);
  if (found == nullptr && is_last)
    found = cached(first_summary_page + page / page_entries, page);
  if (found != nullptr)
    return decode_entry(found);
  is_last ? load_summary(page / page_entries) : load_pages(page);
  if (failure().code != errc::loading)
    failed_tick_ = loads_->ticks();
  return {};
}

void mapped_index::load_pages(std::size_t page) const {
  auto wanted = entries_.subspan(page * active_index::page_bytes);
  wanted = wanted.first(std::min(wanted.size(), pages_to_load(page) * active_index::page_bytes));
  failure_ = loads_->load({source_, page}, [file = file_, wanted] {
    return unless_failed(*file, {wanted.begin(), wanted.end()});
  });
}

void mapped_index::load_summary(std::size_t summary) const {
  const auto read = [file = file_, all = encoded_index{entries_}, summary] {
    return unless_failed(*file, last_entries(all, summary * page_entries, page_entries));
  };
  failure_ = loads_->load({source_, first_summary_page + summary}, read);
}

// A page lies in one stretch of the ring, whose size is a power of two.
void mapped_index::take_pages(const active_index& held) {
  loads_->put({source_, first_summary_page}, last_entries(held, 0, held.size()));
  for (auto at = held.dropped(); at < held.size(); at += page_entries)
    loads_->put({source_, at / page_entries},
                held.encoded(at, std::min(at + page_entries, held.size())));
}

} // namespace lance::storage
