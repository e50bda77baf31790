#include "storage/format/batch_checker.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

namespace lance::storage {

batch_header header_of(const index_entry& entry, log_id log, batch_number number) noexcept {
  batch_header header;
  header.flags = static_cast<std::uint16_t>((entry.control ? batch_flag::control : 0) |
                                            (entry.record_batch ? batch_flag::record_batch : 0));
  if (entry.transactional && entry.record_batch && !entry.control)
    header.flags |=
        entry.marker ? batch_flag::transactional | batch_flag::marker : batch_flag::transactional;
  if (entry.sparse)
    header.flags |= batch_flag::sparse;
  header.header_crc = entry.header_crc;
  header.log = log;
  header.number = number;
  header.in_term = entry.in_term;
  header.offset = entry.offset;
  header.first_record = entry.first_record;
  header.record_count = entry.record_count;
  header.payload_length = entry.payload_length;
  header.key = entry.key;
  header.append_time_ns = entry.append_time_ns;
  if (entry.record_batch)
    header.record_time_ms = std::uint64_t{entry.record_time_s} * 1000;
  return header;
}

batch_checker::batch_checker(log_id log, segment_id segment, std::uint64_t file_bytes,
                             encoded_index index, bool payloads) noexcept
    : log_(log), segment_(segment), file_bytes_(file_bytes), index_(std::move(index)),
      payloads_(payloads), number_(segment.first) {
  previous_.header_crc = chain_seed(log, segment.first);
}

void batch_checker::skip_to_after(std::size_t number, const index_entry& known) noexcept {
  position_ = known.file_end();
  number_ = batch_number{segment_.first.value + number + 1};
  previous_ = header_of(known, log_, batch_number{number_.value - 1});
}

std::optional<checked_batch> batch_checker::take(byte_view& bytes) noexcept {
  if (!lost_ && head_size_ < head_.size()) {
    const auto some = std::min(bytes.size(), head_.size() - head_size_);
    std::memcpy(head_.data() + head_size_, bytes.data(), some);
    head_size_ += some;
    position_ += some;
    bytes = bytes.subspan(some);
    if (head_size_ < head_.size())
      return std::nullopt;
    take_header();
  }
  if (lost_) {
    position_ += bytes.size();
    bytes = {};
    return std::nullopt;
  }
  const auto end = current_.batch.file_end();
  if (!payloads_) {
    position_ = end;
    return end_batch();
  }
  const auto some = bytes.first(std::min<std::uint64_t>(bytes.size(), end - position_));
  if (current_.intact())
    sum_ = wire::checksum_update(current_.batch.header.payload_sum(), sum_, some);
  position_ += some.size();
  bytes = bytes.subspan(some.size());
  if (position_ < end)
    return std::nullopt;
  if (current_.intact() && sum_ != current_.batch.header.payload_crc)
    current_.fault = batch_fault::payload;
  return end_batch();
}

void batch_checker::take_header() noexcept {
  const auto header = decode(head_);
  sum_ = 0;
  current_.fault = header ? judge(*header) : batch_fault::header;
  current_.batch = {{}, segment_, position_ - batch_header_bytes};
  if (current_.intact())
    current_.batch.header = *header;
  else if (const auto entry = indexed())
    current_.batch.header = header_of(*entry, log_, number_);
  else
    lost_ = true;
}

// Whether the header belongs to the batch that comes next: the one place that says what may follow
// what in a segment.
batch_fault batch_checker::judge(const batch_header& header) const noexcept {
  if (!chained(head_, previous_.header_crc))
    return batch_fault::header;
  const bool in_place = header.log == log_ && header.number == number_ &&
                        header.has(batch_flag::starts_segment) == is_first() &&
                        position_ + header.payload_length <= file_bytes_;
  const bool in_order = is_first()
                            ? header.append_time_ns == segment_.first_ns
                            : may_follow(previous_, header) && header.in_term >= previous_.in_term;
  return in_place && in_order ? batch_fault::none : batch_fault::chain;
}

// The entry of the batch that comes next, if the entries around it and the file bear it out.
std::optional<index_entry> batch_checker::indexed() const noexcept {
  const auto at = number_.value - segment_.first.value;
  if (at >= index_.size())
    return std::nullopt;
  const auto entry = index_.entry(at);
  if (entry.position != position_ - batch_header_bytes || entry.file_end() > file_bytes_)
    return std::nullopt;
  if (!is_first() && !may_follow(previous_, entry))
    return std::nullopt;
  if (at + 1 == index_.size())
    return entry.file_end() == file_bytes_ ? std::optional{entry} : std::nullopt;
  const auto next = index_.entry(at + 1);
  const bool leads_on = next.position == entry.file_end() && may_follow(entry, next);
  return leads_on ? std::optional{entry} : std::nullopt;
}

checked_batch batch_checker::end_batch() noexcept {
  previous_ = current_.batch.header;
  number_ = batch_number{number_.value + 1};
  head_size_ = 0;
  return current_;
}

result<std::vector<std::byte>> derive_index(batch_checker& checker, byte_view bytes,
                                            std::uint64_t base) {
  std::vector<std::byte> index;
  const auto add = [&index](const auto& what, std::size_t size) {
    index.resize(index.size() + size);
    encode(what, index.data() + index.size() - size);
  };
  while (!bytes.empty()) {
    auto checked = checker.take(bytes);
    if (checker.is_lost() || (checked && !checked->intact()))
      return fail(errc::corrupt);
    if (!checked)
      continue;
    checked->batch.position -= base;
    if (checked->batch.position == 0)
      add(header_of(checked->batch), index_header_bytes);
    add(entry_of(checked->batch), index_entry_bytes);
  }
  return index;
}

} // namespace lance::storage
