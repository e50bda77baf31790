#include "actors/net/record_batch_judge.hpp"

#include <algorithm>
#include <utility>

#include "runtime/types.hpp"
#include "wire/checksum.hpp"
#include "wire/kafka/scattered_records.hpp"

namespace lance::actors {

using wire::kafka::error_code;
using wire::kafka::refusal;

namespace {

/// Memory for batches up to this size is kept.
constexpr std::size_t usual_batch_bytes = 4 * MiB;

tl::unexpected<refusal> refuse(error_code code, std::string_view why) {
  return tl::unexpected{refusal{code, why}};
}

// What lies before the bytes that the batch's own sum covers is added to it.
std::uint32_t sum_of_payload(byte_view front, std::uint32_t batch_sum, std::size_t bytes) noexcept {
  constexpr auto before = wire::kafka::checked_from_byte;
  return wire::combine(wire::checksum_kind::castagnoli, wire::castagnoli(front.first(before)),
                       batch_sum, bytes - before);
}

// Accepts an ordinary batch where it lies. Any other one is joined, and gets its error there.
std::optional<record_batch_judge::judged_batch>
validate_in_place(std::span<const byte_view> buffers, std::uint64_t wall_ns,
                  bool count_compressed) {
  std::size_t bytes = 0;
  for (const auto each : buffers)
    bytes += each.size();
  const auto head = wire::kafka::judge_batch_head(buffers.front(), bytes);
  if (!head || (head->compression != wire::kafka::codec::none && count_compressed))
    return std::nullopt;
  auto sum = wire::kafka::batch_checksum(buffers.front());
  for (const auto each : buffers.subspan(1))
    sum = wire::checksum_update(wire::checksum_kind::castagnoli, sum, each);
  if (sum != head->checksum)
    return std::nullopt;
  record_batch_judge::judged_batch batch{.head = *head,
                                         .payload_crc = sum_of_payload(buffers.front(), sum, bytes),
                                         .oldest_ms = head->first_timestamp,
                                         .now_ms = static_cast<std::int64_t>(wall_ns / ms_in_ns)};
  if (head->compression != wire::kafka::codec::none)
    return batch;
  const auto facts = wire::kafka::validate_scattered_records(*head, buffers);
  if (!facts)
    return std::nullopt;
  batch.head.max_timestamp = std::max(head->max_timestamp, facts->max_timestamp);
  batch.keyless = facts->keyless;
  batch.oldest_ms = facts->min_timestamp;
  batch.scattered = buffers;
  return batch;
}

} // namespace

byte_view record_batch_judge::judged_batch::join_records(std::vector<std::byte>& memory) const {
  for (const auto each : scattered)
    memory.insert(memory.end(), each.begin(), each.end());
  return scattered.empty() ? records : byte_view{memory}.subspan(wire::kafka::batch_head_bytes);
}

wire::kafka::judged<record_batch_judge::judged_batch>
record_batch_judge::judge(std::span<const byte_view> pieces, std::uint64_t wall_ns,
                          bool count_compressed) {
  byte_view payload = pieces.empty() ? byte_view{} : pieces.front();
  if (pieces.size() > 1) {
    if (const auto accepted = validate_in_place(pieces, wall_ns, count_compressed))
      return *accepted;
    joined_.clear();
    for (const auto piece : pieces)
      joined_.insert(joined_.end(), piece.begin(), piece.end());
    payload = joined_;
  }
  auto head = wire::kafka::judge_batch_head(payload, payload.size());
  if (!head) {
    const auto placeholder = wire::kafka::placeholder_head(payload);
    head = placeholder ? *placeholder : wire::kafka::judge_sparse_head(payload);
    if (!head)
      return tl::unexpected{head.error()};
  }
  const auto sum = wire::kafka::batch_checksum(payload);
  if (sum != head->checksum)
    return refuse(error_code::corrupt_message,
                  "the checksum of the record batch does not match its records");
  bool keyless = false;
  bool concatenated = false;
  byte_view records;
  auto oldest_ms = head->first_timestamp;
  if (!head->is_blank() && (head->compression == wire::kafka::codec::none || count_compressed)) {
    const auto facts = judge_records(*head, payload, *expander_);
    expanded_much_ = expanded_much_ || !facts || facts->records.size() > usual_batch_bytes;
    if (!facts)
      return tl::unexpected{facts.error()};
    head->max_timestamp = std::max(head->max_timestamp, facts->max_timestamp);
    keyless = facts->keyless;
    concatenated = facts->concatenated;
    records = facts->records;
    oldest_ms = facts->min_timestamp;
  }
  return judged_batch{
      *head,     sum_of_payload(payload, sum, payload.size()),  keyless,     records,
      oldest_ms, static_cast<std::int64_t>(wall_ns / ms_in_ns), concatenated};
}

void record_batch_judge::release_memory() {
  if (std::exchange(expanded_much_, false))
    expander_.emplace();
  if (joined_.capacity() > usual_batch_bytes)
    joined_ = std::vector<std::byte>{};
}

} // namespace lance::actors
