#include "storage/format/batch_walk.hpp"

#include <algorithm>

#include "runtime/plant.hpp"

namespace lance::storage {

namespace {

constexpr std::uint64_t no_bound = ~std::uint64_t{0}; // reading finds where the file ends
constexpr std::size_t first_read_bytes = 16 * KiB;

} // namespace

// Payloads are read in pieces for which a byte costs least; headers alone by a few pages.
batch_walk::batch_walk(file& data, log_id log, segment_id segment, bool verify_payloads)
    : data_(data),
      checker_(log, segment, no_bound, {},
               verify_payloads && !runtime::planted(runtime::plant::checksum_unchecked)),
      buffer_capacity_(verify_payloads ? 256 * KiB : 16 * KiB) {
  buffer_ = std::make_unique_for_overwrite<std::byte[]>(buffer_capacity_);
}

void batch_walk::skip_to_after(std::size_t number, const index_entry& known) noexcept {
  checker_.skip_to_after(number, known);
  end_ = known.file_end();
}

result<std::optional<sealed_batch>> batch_walk::next() {
  while (!ended_) {
    auto bytes = read(checker_.position());
    if (!bytes)
      return tl::unexpected(bytes.error());
    ended_ = bytes->empty();
    const auto found = checker_.take(*bytes);
    ended_ = ended_ || checker_.is_lost() || (found && !found->intact());
    if (!found || ended_)
      continue;
    // A payload that was not read may reach behind the end of the file.
    if (const auto end = found->batch.file_end(); end > buffer_begin_ + buffer_size_) {
      const auto size = data_.size();
      if (!size)
        return tl::unexpected(size.error());
      ended_ = end > *size;
      if (ended_)
        break;
    }
    end_ = found->batch.file_end();
    return found->batch;
  }
  return std::nullopt;
}

// Some bytes from `position` on; none where the file ends.
result<byte_view> batch_walk::read(std::uint64_t position) {
  if (position < buffer_begin_ || position >= buffer_begin_ + buffer_size_) {
    // The reads begin small and double, because the walk at an opening mostly finds nothing.
    const auto wanted = std::clamp(2 * buffer_size_, first_read_bytes, buffer_capacity_);
    const auto got = data_.read_now(position, {buffer_.get(), wanted});
    if (!got)
      return tl::unexpected(got.error());
    buffer_begin_ = position;
    buffer_size_ = *got;
  }
  const auto skip = position - buffer_begin_;
  return byte_view{buffer_.get() + skip, buffer_size_ - skip};
}

} // namespace lance::storage
