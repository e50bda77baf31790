#include "cluster/mirror/mirror_frames.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <limits>
#include <string>
#include <utility>

#include "cluster/replica/control_entry.hpp"
#include "runtime/plant.hpp"
#include "storage/log/appender.hpp"
#include "wire/kafka/codec.hpp"
#include "wire/kafka/marker_batch.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::cluster::mirror {

namespace {

/// A record batch counts its offsets in a signed number of 32 bits.
constexpr std::int64_t frame_offsets_max = std::numeric_limits<std::int32_t>::max();
/// Limit of the blank frames for one gap, and for all large gaps of one response.
constexpr std::int64_t frames_of_gap_max = 65'536;
/// Limit of copied offsets. It leaves room below 2^63 for the records after the fork.
constexpr std::int64_t frame_offset_limit = std::int64_t{1} << 62;
constexpr std::size_t frame_length_end = 12;
constexpr std::size_t frame_version_at = 16;

wire::mirror_error frame_error(wire::mirror_cause cause, std::int64_t offset,
                               std::string_view why) {
  return {cause, "the batch at offset " + std::to_string(offset) + " " + std::string{why}};
}

mirror_frame blank_frame_of(std::int64_t from, wire::kafka::batch_head head) {
  head.records = 0;
  head.control = false;
  head.compression = wire::kafka::codec::none;
  mirror_frame frame{.from = from,
                     .count = static_cast<std::uint32_t>(head.last_offset() + 1 - from),
                     .made = std::vector<std::byte>(wire::kafka::batch_head_bytes)};
  wire::kafka::seal_batch(frame.made, head);
  return frame;
}

bool frame_has_sequence(const wire::kafka::batch_head& head) noexcept {
  return head.producer >= 0 && head.producer_epoch >= 0 && head.first_sequence >= 0;
}

// Returns why a batch with this header is invalid, or an empty string.
std::string_view frame_head_fault(const wire::kafka::batch_head& head) noexcept {
  if (head.base_offset < 0 || head.base_offset >= frame_offset_limit ||
      head.last_offset_delta < 0 || head.last_offset_delta >= frame_offsets_max)
    return "has offsets that no log can have";
  if (head.records < 0 || head.records > head.last_offset_delta + 1)
    return "counts more records than it has offsets";
  if (head.is_blank() || head.control)
    return {};
  if (head.compression > wire::kafka::codec::zstd)
    return "is compressed by an unknown codec";
  if ((head.producer >= 0 || head.transactional) && !frame_has_sequence(head))
    return "lacks the id, the epoch or the sequence of its producer";
  return {};
}

// Returns the first batch, or an empty view if the response has only a part of it.
call_result<byte_view> frame_next_batch(byte_view batches, std::int64_t end) {
  using wire::mirror_cause;
  if (batches.size() <= frame_version_at)
    return byte_view{};
  const auto refuse = [end](mirror_cause cause, std::string_view why) {
    return tl::unexpected{frame_error(cause, end, why)};
  };
  const auto version = wire::kafka::load_be<std::int8_t>(batches.data() + frame_version_at);
  if (version == 0 || version == 1)
    return refuse(mirror_cause::old_format, "has a format of before Kafka 0.11");
  const auto length = wire::kafka::load_be<std::int32_t>(batches.data() + sizeof(std::int64_t));
  const auto bytes = static_cast<std::size_t>(std::max(length, 0)) + frame_length_end;
  if (version != wire::kafka::batch_version || bytes < wire::kafka::batch_head_bytes)
    return refuse(mirror_cause::corrupt_batch, "has an unknown version, or is too short");
  if (bytes > storage::max_payload_bytes)
    return refuse(mirror_cause::batch_too_large,
                  "has " + std::to_string(bytes) + " bytes, and a log takes at most 16 MiB");
  return bytes > batches.size() ? byte_view{} : batches.first(bytes);
}

// A marker takes one offset, and a transaction must not seem to begin in a gap. So the gap before a
// transactional batch gets a frame of its own.
call_result<> frame_one_batch(byte_view batch, const wire::kafka::batch_head& head,
                              framed_batches& to) {
  const bool has_gap = head.base_offset > to.end;
  if (has_gap &&
      (head.transactional || head.control || head.last_offset() + 1 - to.end > frame_offsets_max)) {
    auto blanks = blank_frames(to.end, head.base_offset);
    if (!blanks)
      return tl::unexpected{blanks.error()};
    std::ranges::move(*blanks, std::back_inserter(to.frames));
    to.end = head.base_offset;
  }
  const auto from = std::exchange(to.end, head.last_offset() + 1);
  // Backups and tees know only markers and uncompressed blank batches as batches without data.
  const bool remade = (head.control || head.is_blank()) && !wire::kafka::placeholder_head(batch);
  if (remade)
    to.frames.push_back(blank_frame_of(from, head));
  else
    to.frames.push_back(
        {.from = from, .count = static_cast<std::uint32_t>(to.end - from), .copied = batch});
  to.has_gap = to.has_gap || has_gap || head.has_gaps();
  // A LANCE source synthesizes a marker without a producer for the last offset of a gap. Its leader
  // epoch is not that of the offset, so the next epoch check would report a truncation.
  if (head.control && head.producer < 0 && !remade) {
    auto& made = to.frames.back().made;
    made.assign(batch.begin(), batch.end());
    wire::kafka::store_be(made.data() + frame_length_end, std::int32_t{-1});
  } else if (head.leader_epoch >= 0) {
    to.last_epoch = head.leader_epoch;
  }
  return {};
}

call_result<> frame_all_batches(byte_view batches, framed_batches& to) {
  using wire::mirror_cause;
  const auto first = to.end;
  for (;;) {
    const auto batch = frame_next_batch(batches, to.end);
    if (!batch)
      return tl::unexpected{batch.error()};
    if (batch->empty())
      return {};
    batches = batches.subspan(batch->size());
    const auto head = wire::kafka::read_batch_head(batch->data());
    const auto refuse = [&head](mirror_cause cause, std::string_view why) {
      return tl::unexpected{frame_error(cause, head.base_offset, why)};
    };
    if (wire::kafka::batch_checksum(*batch) != head.checksum)
      return refuse(mirror_cause::corrupt_batch, "does not match its checksum");
    if (const auto fault = frame_head_fault(head); !fault.empty())
      return refuse(mirror_cause::bad_answer, fault);
    if (head.base_offset < to.end && !to.frames.empty())
      return refuse(mirror_cause::bad_answer, "overlaps the previous batch of the answer");
    if (head.last_offset() < to.end)
      continue;
    if (head.base_offset < to.end)
      return refuse(mirror_cause::truncated,
                    "reaches over the end of the copy, which is " + std::to_string(to.end));
    // The next fetch continues here, so that a response's gaps take bounded memory.
    if (!to.frames.empty() && (head.base_offset - first) / frame_offsets_max >= frames_of_gap_max)
      return {};
    if (auto framed = frame_one_batch(*batch, head, to); !framed)
      return framed;
  }
}

// Verifies the batch's CRC. The frame's checksum is verified already. If it is a CRC-32C, combining
// the checksums avoids a second pass over the records.
bool frame_is_intact(const storage::append_request& request, byte_view front, std::size_t bytes,
                     std::uint32_t checksum) noexcept {
  constexpr auto castagnoli = wire::checksum_kind::castagnoli;
  auto unchecked = wire::kafka::checked_from_byte;
  if (request.payload_sum == castagnoli)
    return request.payload_crc == wire::combine(castagnoli,
                                                wire::castagnoli(front.first(unchecked)), checksum,
                                                bytes - unchecked);
  std::uint32_t sum = 0;
  for (const auto piece : request.payload) {
    const auto skipped = std::min(unchecked, piece.size());
    unchecked -= skipped;
    sum = wire::checksum_update(castagnoli, sum, piece.subspan(skipped));
  }
  return sum == checksum;
}

// Returns the number of the producer's open transaction, or else that of its next one.
std::uint32_t frame_transaction_number(const storage::producer_table& producers,
                                       std::uint64_t producer) {
  const auto row = producers.find(producer);
  if (row && row->open)
    return row->open->number;
  return row && row->marker ? row->marker->number + 1 : 1;
}

// Sets the producer of the header and the flags that belong to it.
void frame_stamp_producer(storage::append_request& request, const wire::kafka::batch_head& head,
                          bool commits, const storage::producer_table& producers) {
  namespace flag = storage::batch_flag;
  if ((head.control ? head.producer < 0 || head.producer_epoch < 0 : !frame_has_sequence(head)) ||
      (head.producer == 0 && runtime::planted(runtime::plant::mirror_producer_zero_lost)))
    return;
  request.producer_id = storage::stored_id_of(head.producer);
  request.producer_epoch = static_cast<std::uint32_t>(head.producer_epoch);
  if (head.control) {
    request.flags |= flag::transactional | flag::marker;
    request.producer_sequence = commits ? 1 : 0;
  } else {
    // The producer table counts the gap before the batch as records of the batch.
    const std::uint64_t gap =
        runtime::planted(runtime::plant::mirror_gap_in_sequence)
            ? 0
            : request.record_count - 1 - static_cast<std::uint32_t>(head.last_offset_delta);
    request.flags |= flag::counts_records;
    request.producer_sequence =
        (static_cast<std::uint64_t>(head.first_sequence) - gap) % storage::record_sequences;
    if (!head.transactional || head.is_blank())
      return;
    // A LANCE source sends a compacted batch without an epoch: it is committed, and has no marker.
    if (head.leader_epoch < 0) {
      request.flags |= flag::sparse;
      return;
    }
    request.flags |= flag::transactional;
  }
  request.producer_sequence = storage::sequence_in_transaction(
      frame_transaction_number(producers, request.producer_id), request.producer_sequence);
}

} // namespace

framed_batches frame_batches(byte_view batches, std::int64_t end) {
  framed_batches framed{.end = end};
  if (const auto all = frame_all_batches(batches, framed); !all)
    framed.error = all.error();
  return framed;
}

call_result<std::vector<mirror_frame>> blank_frames(std::int64_t from, std::int64_t to) {
  if (from < 0 || (to > from && to - from > frames_of_gap_max * frame_offsets_max))
    return tl::unexpected{wire::mirror_error{
        wire::mirror_cause::bad_answer, "the gap from offset " + std::to_string(from) + " to " +
                                            std::to_string(to) + " is too large to be stored"}};
  std::vector<mirror_frame> frames;
  while (from < to) {
    const auto count = std::min(to - from, frame_offsets_max);
    frames.push_back(blank_frame_of(
        from, {.base_offset = from, .last_offset_delta = static_cast<std::int32_t>(count - 1)}));
    from += count;
  }
  return frames;
}

result<storage::sealed_batch> append_mirrored(storage::appender& log,
                                              storage::append_request request, std::int64_t from) {
  namespace flag = storage::batch_flag;
  if (std::cmp_not_equal(from, log.end_record().value) &&
      !runtime::planted(runtime::plant::mirror_end_unchecked))
    return fail(errc::out_of_sequence);
  std::array<std::byte, wire::kafka::marker_batch_bytes_max> memory{};
  std::size_t bytes = 0;
  for (const auto piece : request.payload) {
    if (bytes < memory.size())
      std::ranges::copy(piece.first(std::min(piece.size(), memory.size() - bytes)),
                        memory.data() + bytes);
    bytes += piece.size();
  }
  const auto front = byte_view{memory}.first(std::min(bytes, memory.size()));
  if (bytes < wire::kafka::batch_head_bytes ||
      wire::kafka::load_be<std::int8_t>(front.data() + frame_version_at) !=
          wire::kafka::batch_version)
    return fail(errc::invalid_request);
  const auto head = wire::kafka::read_batch_head(front.data());
  if (std::cmp_not_equal(head.length, bytes - frame_length_end) ||
      !frame_is_intact(request, front, bytes, head.checksum))
    return fail(errc::corrupt);
  if (!frame_head_fault(head).empty() || from < 0 || head.base_offset < from ||
      head.last_offset() + 1 - from != request.record_count ||
      request.record_count > frame_offsets_max)
    return fail(errc::invalid_request);
  const auto commits =
      head.control && front.size() == bytes ? wire::kafka::marker_commits(front) : std::nullopt;
  if (head.control && (!commits || request.record_count != 1))
    return fail(errc::invalid_request);

  request.flags = flag::record_batch | flag::copied;
  if (std::cmp_less(head.records, request.record_count))
    request.flags |= flag::sparse;
  request.record_time_ms = static_cast<std::uint64_t>(
      std::clamp<std::int64_t>(head.max_timestamp, 0, storage::record_time_ms_max));
  request.producer_id = request.producer_sequence = 0;
  request.producer_epoch = 0;
  frame_stamp_producer(request, head, commits.value_or(false), log.producers());
  return log.append(request);
}

result<storage::sealed_batch> trim_mirrored(storage::appender& log, storage::append_request request,
                                            std::int64_t before, bool overtaken) {
  if (before <= 0)
    return fail(errc::invalid_request);
  // The newest deletion decides where the log begins, so it must not name an earlier record.
  record_number first{static_cast<std::uint64_t>(before)};
  if (const auto earlier = log.producers().deleted().last(); !earlier.empty())
    first = std::max(first, earlier.front().before);
  const auto payload = encode(control_batch{.deletes_before = first});
  const byte_view piece{payload};
  request.payload = {&piece, 1};
  request.payload_crc = wire::checksum(request.payload_sum, payload);
  request.record_count = 0;
  request.flags = storage::batch_flag::control | storage::batch_flag::copied;
  request.producer_epoch = overtaken ? storage::overtaken_deletion : 0;
  request.producer_sequence = first.value;
  request.urgent = true;
  return log.append(request);
}

} // namespace lance::cluster::mirror
