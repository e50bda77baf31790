#include "storage/segments/paged_index.hpp"

#include <array>
#include <atomic>
#include <utility>

#include "runtime/log.hpp"
#include "storage/disk/options.hpp"
#include "storage/format/layout.hpp"
#include "wire/checksum.hpp"

namespace lance::storage {

namespace {

// The segment's file may be direct, so it is read in aligned blocks. A header lies in one or two.
struct alignas(block_bytes) header_blocks {
  std::array<std::byte, 2 * block_bytes> bytes;
};

} // namespace

struct paged_index::files {
  disk* door = nullptr;
  std::string index_path;
  segment_id segment;
  std::shared_ptr<file> data;
  std::atomic<bool> reports{false};
};

/// The load blocks, and may run on any thread.
struct paged_index::page_load {
  /// Returns the first page, and as many of the next ones as are intact.
  background_loads::loaded_bytes operator()() const {
    auto found = read();
    if (found)
      return found;
    auto rebuilt = rebuild();
    if (intact_bytes(rebuilt) == 0)
      return fail(errc::io_failed, EIO);
    if (from->reports.exchange(false))
      runtime::log(runtime::log_level::warning, "index_page_rebuilt",
                   {{"path", from->index_path}, {"errno", found.error().system}});
    return rebuilt;
  }
  [[nodiscard]] std::size_t intact_bytes(byte_view bytes) const noexcept;
  [[nodiscard]] background_loads::loaded_bytes read() const;
  /// Returns no bytes if a header cannot be read.
  [[nodiscard]] std::vector<std::byte> rebuild() const;

  std::shared_ptr<files> from;
  std::size_t page = 0;
  std::uint64_t first_position = 0; ///< The first batch of the page begins here.
  std::vector<std::uint32_t> checksums{};
};

paged_index::paged_index(const active_index& held, disk& door, const std::string& directory,
                         segment_id segment, std::shared_ptr<file> data, bool reports)
    : held_(held), files_(new files{&door, layout::join(directory, layout::index_name(segment)),
                                    segment, std::move(data), reports}) {}

index_entry paged_index::entry(std::size_t at) const noexcept {
  if (held_.holds(at))
    return held_.entry(at);
  if (failure_)
    return {};
  const auto page = at / page_entries;
  if (has_loads()) {
    if (const auto* found = cached(page, at))
      return decode_entry(found);
    failure_ = loads_->load({source_, page}, load_of(page, pages_to_load(page)));
    return {};
  }
  if (bytes_.empty() || loaded_ != page) {
    auto read = load_of(page, 1)();
    if (!read) {
      failure_ = read.error();
      return {};
    }
    bytes_ = std::move(*read);
    loaded_ = page;
  }
  return decode_entry(bytes_.data() + at % page_entries * index_entry_bytes);
}

paged_index::page_load paged_index::load_of(std::size_t page, std::size_t count) const {
  page_load load{files_, page, page == 0 ? 0 : held_.entry(page * page_entries - 1).file_end()};
  for (auto at = page; at < page + count && at < held_.dropped() / page_entries; ++at)
    load.checksums.push_back(held_.checksum_of(at));
  return load;
}

std::size_t paged_index::page_load::intact_bytes(byte_view bytes) const noexcept {
  std::size_t end = 0;
  for (const auto checksum : checksums) {
    if (end + active_index::page_bytes > bytes.size() ||
        wire::castagnoli(bytes.subspan(end, active_index::page_bytes)) != checksum)
      break;
    end += active_index::page_bytes;
  }
  return end;
}

background_loads::loaded_bytes paged_index::page_load::read() const {
  const auto index = from->door->open(from->index_path, {.read_only = true});
  if (!index)
    return tl::unexpected(index.error());
  std::vector<std::byte> bytes(checksums.size() * active_index::page_bytes);
  const auto got = (*index)->read_now(index_header_bytes + page * active_index::page_bytes, bytes);
  if (!got)
    return tl::unexpected(got.error());
  bytes.resize(intact_bytes(byte_view{bytes}.first(*got)));
  if (bytes.empty())
    return fail(errc::corrupt);
  return bytes;
}

std::vector<std::byte> paged_index::page_load::rebuild() const {
  std::vector<std::byte> bytes(active_index::page_bytes);
  const auto blocks = std::make_unique<header_blocks>();
  std::uint64_t begin = 0; // the blocks hold [begin, end) of the file
  std::uint64_t end = 0;
  auto position = first_position;
  for (std::size_t i = 0; i < active_index::page_entries; ++i) {
    if (position + batch_header_bytes > end) {
      begin = align_down(position, block_bytes);
      const auto wanted = align_up(position + batch_header_bytes, block_bytes) - begin;
      const auto got = from->data->read_now(begin, byte_span{blocks->bytes}.first(wanted));
      if (!got || position + batch_header_bytes > begin + *got)
        return {};
      end = begin + *got;
    }
    const auto header =
        decode(byte_view{blocks->bytes}.subspan(position - begin, batch_header_bytes));
    if (!header)
      return {};
    const sealed_batch batch{*header, from->segment, position};
    encode(entry_of(batch), bytes.data() + i * index_entry_bytes);
    position = batch.file_end();
  }
  return bytes;
}

} // namespace lance::storage
