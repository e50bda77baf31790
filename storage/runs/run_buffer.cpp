#include "storage/runs/run_buffer.hpp"

#include <algorithm>
#include <array>

#include "runtime/check.hpp"
#include "runtime/copy_bytes.hpp"
#include "runtime/plant.hpp"
#include "storage/log/log.hpp"
#include "storage/segments/image_cache.hpp"
#include "wire/kafka/codec.hpp"
#include "wire/kafka/marker_batch.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::storage {

namespace {

/// A shorter part of a cached batch costs less to copy than to send from a place of its own.
constexpr std::size_t borrowed_bytes_min = 2 * KiB;

bool has_no_records(byte_view batch) noexcept {
  constexpr auto count_at = wire::kafka::batch_head_bytes - sizeof(std::int32_t);
  return wire::kafka::load_be<std::int32_t>(batch.data() + count_at) == 0;
}

// The disk has written past the processor's caches. The checksum of a short batch reads three
// places at once, which the processor does not predict.
void prefetch_after(byte_view all, std::size_t position, std::size_t& prefetched) noexcept {
  constexpr std::size_t line_bytes = 64;
  const auto end = std::min<std::size_t>(position + 4 * KiB, all.size());
  for (prefetched = std::max(prefetched, position); prefetched < end; prefetched += line_bytes)
    __builtin_prefetch(all.data() + prefetched, 0, 2);
}

bool copy_cached(log& from, segment_id segment, std::uint64_t position, byte_span to) noexcept {
  while (!to.empty()) {
    const auto found = from.in_memory(segment, position);
    if (found.empty())
      return false;
    const auto some = std::min(found.size(), to.size());
    std::copy_n(found.begin(), some, to.begin());
    position += some;
    to = to.subspan(some);
  }
  return true;
}

} // namespace

run_buffer::run_buffer(const batch_run& run, runtime::buffer_ref memory)
    : run_(run), segment_(run.in->facts().id), memory_(std::move(memory)) {
  LANCE_CHECK(blocks().size() <= memory_.size(), run.file_begin, run.file_end);
  run_.in.reset();
  slices_.reserve(run.end.value - run.first.value);
  starts_.reserve(slices_.capacity() + 1);
  clear();
}

void run_buffer::clear() {
  pins_.clear();
  slices_.clear();
  starts_.assign(1, {.record = run_.first_record});
  previous_crc_ = run_.previous_crc;
}

byte_span run_buffer::blocks() const noexcept {
  return {memory_.data(),
          align_up(run_.file_end, block_bytes) - align_down(run_.file_begin, block_bytes)};
}

// The index has no checksum, so the header must confirm what the plan has assumed.
result<batch_header> run_buffer::next_header(byte_view bytes, std::uint64_t position) {
  using namespace batch_flag;
  auto header = decode(bytes);
  if (!header || !chained(bytes, previous_crc_) || header->log != run_.log ||
      header->number.value != run_.first.value + starts_.size() - 1 ||
      header->first_record != starts_.back().record || header->in_term != run_.in_term ||
      (header->flags & (record_batch | control | sparse | lost)) != record_batch ||
      !wire::kafka::fits_padded_abort(header->payload_length) ||
      position + header->image_bytes() > run_.file_end)
    header = fail(errc::corrupt);
  return header;
}

void run_buffer::end_batch(const batch_header& header) {
  previous_crc_ = header.header_crc;
  const auto& previous = starts_.back();
  const bool is_data = header.has(batch_flag::transactional) && !header.has(batch_flag::marker);
  starts_.push_back({slices_.size(), header.end_record(),
                     previous.payload_bytes + header.payload_length,
                     previous.transactional + (is_data ? 1U : 0U)});
}

bool run_buffer::verify(log* from) {
  const byte_view all =
      blocks().subspan(run_.file_begin % block_bytes, run_.file_end - run_.file_begin);
  std::size_t prefetched = 0;
  for (auto rest = all; !rest.empty();) {
    prefetch_after(all, all.size() - rest.size(), prefetched);
    const auto header = next_header(rest, run_.file_end - rest.size());
    if (!header)
      return false;
    const auto payload = rest.subspan(batch_header_bytes, header->payload_length);
    if (wire::checksum(header->payload_sum(), payload) != header->payload_crc &&
        !runtime::planted(runtime::plant::rot_unseen))
      return false;
    slices_.push_back(payload);
    end_batch(*header);
    rest = rest.subspan(header->image_bytes());
  }
  if (from != nullptr)
    from->images().put_streamed(segment_, run_.file_begin, all);
  set_base_offsets();
  return true;
}

bool run_buffer::borrow(log& from) {
  if (from.in_memory(segment_, run_.file_end - 1).empty())
    return false;
  auto room = blocks();
  for (auto position = run_.file_begin; position < run_.file_end;)
    if (!borrow_batch(from, position, room)) {
      clear();
      return false;
    }
  set_base_offsets();
  return true;
}

// Append buffers are copied, because a slow consumer must not keep them from producers.
bool run_buffer::borrow_batch(log& from, std::uint64_t& position, byte_span& room) {
  std::array<std::byte, batch_header_bytes + wire::kafka::batch_head_bytes> headers{};
  if (!copy_cached(from, segment_, position, headers))
    return false;
  const auto header = next_header(headers, position);
  if (!header)
    return false;
  bool extends_slice = false;
  const auto copy = [&](byte_view bytes) {
    if (!std::exchange(extends_slice, true))
      slices_.emplace_back(room.first(0));
    slices_.back() = {slices_.back().data(), slices_.back().size() + bytes.size()};
    runtime::copy_bytes(bytes, room.data());
    room = room.subspan(bytes.size());
  };
  copy(byte_view{headers}.subspan(batch_header_bytes));
  const bool is_rewritten = has_no_records(slices_.back());
  const auto end = position + header->image_bytes();
  for (position += headers.size(); position < end;) {
    auto bytes = from.in_memory(segment_, position);
    if (bytes.empty())
      return false;
    bytes = bytes.first(std::min<std::uint64_t>(bytes.size(), end - position));
    if (!is_rewritten && bytes.size() >= borrowed_bytes_min &&
        from.images().pin(segment_, position, bytes, pins_)) {
      slices_.push_back(bytes);
      extends_slice = false;
    } else {
      copy(bytes);
    }
    position += bytes.size();
  }
  end_batch(*header);
  return true;
}

byte_span run_buffer::front_of(const batch_start& batch) const noexcept {
  const auto bytes = slices_[batch.slice];
  return blocks().subspan(static_cast<std::size_t>(bytes.data() - memory_.data()), bytes.size());
}

void run_buffer::set_base_offsets() {
  for (const auto& each : std::span{starts_}.first(starts_.size() - 1)) {
    const auto batch = front_of(each);
    wire::kafka::store_be(batch.data(), each.record.value);
    if (has_no_records(batch)) // Some clients stop or loop at such a batch.
      wire::kafka::write_padded_abort(batch);
  }
}

void run_buffer::set_leader_epoch(std::int32_t epoch) noexcept {
  constexpr std::size_t epoch_at = 12;
  for (const auto& each : std::span{starts_}.first(starts_.size() - 1))
    wire::kafka::store_be(front_of(each).data() + epoch_at, epoch);
}

std::span<const byte_view> run_buffer::slices_of(const batch_run& wanted) const noexcept {
  if (wanted.first < run_.first || wanted.end.value - run_.first.value >= starts_.size())
    return {};
  const auto& first = starts_[wanted.first.value - run_.first.value];
  const auto& end = starts_[wanted.end.value - run_.first.value];
  if (first.record != wanted.first_record || end.record != wanted.end_record ||
      end.payload_bytes - first.payload_bytes != wanted.payload_bytes ||
      end.transactional - first.transactional != wanted.transactional)
    return {};
  return std::span{slices_}.subspan(first.slice, end.slice - first.slice);
}

} // namespace lance::storage
