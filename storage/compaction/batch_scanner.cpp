#include "storage/compaction/batch_scanner.hpp"

#include <algorithm>
#include <cstring>

#include "storage/format/layout.hpp"

namespace lance::storage {

result<> batch_scanner::open(const segment_facts& closed) {
  return open_path(layout::join(directory_, layout::closed_name(closed.id, closed.last_ns)),
                   closed);
}

result<> batch_scanner::open(const compacted_facts& compacted) {
  return open_path(compacted_path(directory_, compacted), compacted.stored);
}

result<> batch_scanner::open_path(const std::string& path, const segment_facts& facts) {
  facts_ = facts;
  checker_.emplace(log_, facts.id, facts.file_bytes);
  position_ = batches_ = buffer_begin_ = buffer_end_ = 0;
  auto opened = disk_.open(path, {.direct = !buffered_, .read_only = true});
  if (!opened)
    return tl::unexpected(opened.error());
  data_ = std::move(*opened);
  if (buffered_)
    data_->set_read_ahead(false);
  return {};
}

result<std::size_t> batch_scanner::read(std::size_t bytes) {
  const auto wanted = std::min(align_up(bytes, block_bytes), facts_.file_bytes - buffer_end_);
  if (wanted == 0)
    return 0;
  // The blocks of an incomplete batch move to the front, so that each batch lies in one piece.
  const auto begin = align_down(position_, block_bytes);
  const auto kept = bytes_from(begin);
  if (begin > buffer_begin_)
    std::memmove(buffer_.data(), kept.data(), kept.size());
  buffer_begin_ = begin;
  buffer_.reserve(kept.size() + wanted, kept.size());
  const auto got =
      data_->read_now(buffer_end_, {buffer_.data() + kept.size(), align_up(wanted, block_bytes)});
  if (!got)
    return got;
  if (*got < wanted)
    return fail(errc::corrupt);
  buffer_end_ += wanted;
  // An open descriptor would keep the space of a file that the next switch deletes.
  if (buffer_end_ == facts_.file_bytes)
    data_.reset();
  return wanted;
}

byte_view batch_scanner::bytes_from(std::uint64_t position) const noexcept {
  return {buffer_.data() + (position - buffer_begin_), buffer_end_ - position};
}

result<std::optional<batch_image>> batch_scanner::next() {
  auto unchecked = bytes_from(checker_->position());
  if (unchecked.empty())
    return std::nullopt;
  const auto found = checker_->take(unchecked);
  if (!found && !checker_->is_lost() && buffer_end_ < facts_.file_bytes)
    return std::nullopt;
  if (!found || !found->intact())
    return fail(errc::corrupt);
  const auto& header = found->batch.header;
  const bool is_last = found->batch.file_end() == facts_.file_bytes;
  if (is_last != (batches_ + 1 == facts_.batches) || header.first_record < facts_.first_record ||
      header.end_record() > facts_.end_record)
    return fail(errc::corrupt);
  const auto payload = bytes_from(position_ + batch_header_bytes).first(header.payload_length);
  position_ = found->batch.file_end();
  ++batches_;
  return batch_image{header, payload};
}

} // namespace lance::storage
