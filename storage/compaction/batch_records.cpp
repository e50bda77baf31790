#include "storage/compaction/batch_records.hpp"

#include <algorithm>

#include "wire/kafka/lwp_records.hpp"

namespace lance::storage {

result<std::size_t> batch_records::open(const batch_image& batch) {
  const auto& header = batch.header;
  batch_ = batch;
  kafka_.reset();
  lwp_.reset();
  single_ = {record_number{header.first_record.value + std::max(header.record_count, 1U) - 1}};
  if (header.has(batch_flag::lost) || header.record_count == 0)
    return batch.payload.size();
  if (header.has(batch_flag::record_batch))
    return open_record_batch();
  if (wire::kafka::made_of_records(batch.payload, header.record_count))
    lwp_.emplace(batch.payload);
  return batch.payload.size();
}

result<std::size_t> batch_records::open_record_batch() {
  const auto& [header, payload] = batch_;
  if (payload.size() < wire::kafka::batch_head_bytes)
    return fail(errc::bad_format);
  head_ = wire::kafka::read_batch_head(payload.data());
  // A tee or a restore stores markers as plain batches, so the head decides, and not the flag.
  if (head_.control || head_.is_blank()) {
    single_->kind = record_kind::placeholder;
    return payload.size();
  }
  if (head_.compression > wire::kafka::codec::zstd || head_.last_offset_delta < 0 ||
      static_cast<std::uint32_t>(head_.last_offset_delta) >= header.record_count)
    return fail(errc::bad_format);
  // The offsets count from the first record number here. A copied batch may have a gap in front.
  head_.base_offset = std::int64_t{header.record_count} - 1 - head_.last_offset_delta;
  const auto expanded =
      expander_.expand(head_.compression, payload.subspan(wire::kafka::batch_head_bytes),
                       wire::kafka::expanded_bytes_max);
  if (!expanded)
    return tl::unexpected(expanded.error());
  expanded_ = *expanded;
  kafka_.emplace(head_, expanded_);
  return expanded_.size();
}

std::optional<hashed_record> batch_records::next_record() noexcept {
  const auto hashed = [this](std::uint64_t place, const std::optional<byte_view>& key,
                             record_kind kind) {
    const record_number number{batch_.header.first_record.value + place};
    return key ? hashed_record{number, kind, hash_key(secret_, *key)} : hashed_record{number};
  };
  if (kafka_) {
    const auto found = kafka_->next();
    if (!found)
      return std::nullopt;
    return hashed(static_cast<std::uint64_t>(found->offset), found->key,
                  found->value ? record_kind::value : record_kind::tombstone);
  }
  if (lwp_) {
    const auto found = lwp_->next();
    if (!found)
      return std::nullopt;
    return hashed(lwp_->records() - 1, wire::kafka::parts_of(*found)->key, record_kind::value);
  }
  return std::exchange(single_, std::nullopt);
}

std::span<const hashed_record> batch_records::next(const key_map& keys) noexcept {
  std::size_t count = 0;
  for (; count < some_.size(); ++count) {
    const auto found = next_record();
    if (!found)
      break;
    some_[count] = *found;
    keys.prefetch(found->key);
  }
  return {some_.data(), count};
}

// The batch keeps its base offset and its first timestamp, so its records are copied as bytes.
wire::kafka::batch_head batch_records::copy_kafka_records(const std::vector<bool>& kept) {
  auto head = head_;
  head.records = 0;
  head.max_timestamp = -1;
  wire::kafka::record_reader walk{head_, expanded_};
  for (const bool stays : kept) {
    const auto before = walk.rest();
    const auto found = *walk.next();
    if (!stays)
      continue;
    plain_.insert(plain_.end(), before.begin(), before.end() - std::ssize(walk.rest()));
    head.last_offset_delta = static_cast<std::int32_t>(found.offset - head.base_offset);
    head.max_timestamp = std::max(head.max_timestamp, found.timestamp);
    ++head.records;
  }
  return head;
}

// LWP's records have no numbers of their own, so only a record batch can hold them with gaps.
wire::kafka::batch_head batch_records::convert_lwp_records(const std::vector<bool>& kept) {
  const auto time = static_cast<std::int64_t>(batch_.header.append_time_ns / ms_in_ns);
  wire::kafka::batch_head head{.append_time = true, .first_timestamp = time, .max_timestamp = time};
  wire::tlv_reader walk{batch_.payload};
  for (const bool stays : kept) {
    const auto found = *walk.next();
    if (!stays)
      continue;
    const auto parts = *wire::kafka::parts_of(found);
    head.last_offset_delta = static_cast<std::int32_t>(walk.records() - 1);
    wire::kafka::append_plain_record(plain_, head.last_offset_delta, parts.key, parts.value);
    ++head.records;
  }
  return head;
}

result<byte_view> batch_records::pack(wire::kafka::batch_head head) {
  byte_span batch{plain_};
  if (head.compression != wire::kafka::codec::none) {
    const auto packed =
        wire::kafka::compress(head.compression, batch.subspan(wire::kafka::batch_head_bytes));
    if (!packed)
      return tl::unexpected(packed.error());
    packed_.resize(wire::kafka::batch_head_bytes);
    packed_.insert(packed_.end(), packed->begin(), packed->end());
    batch = packed_;
  }
  wire::kafka::seal_batch(batch, head);
  return batch;
}

result<batch_image> batch_records::rewrite(const std::vector<bool>& kept, std::size_t bytes_max) {
  plain_.resize(wire::kafka::batch_head_bytes);
  auto head = kafka_ ? copy_kafka_records(kept) : convert_lwp_records(kept);
  auto payload = pack(head);
  if (payload &&
      payload->size() > bytes_max) { // No reply could carry the batch with its own codec.
    head.compression = wire::kafka::codec::zstd;
    payload = pack(head);
  }
  if (!payload)
    return tl::unexpected(payload.error());
  if (payload->size() > bytes_max)
    return fail(errc::too_large);

  auto header = batch_.header;
  mark_compacted(header, header.original_length());
  header.flags |= batch_flag::record_batch | batch_flag::sparse | batch_flag::castagnoli;
  header.record_count = static_cast<std::uint32_t>(head.last_offset() + 1);
  header.payload_length = static_cast<std::uint32_t>(payload->size());
  header.payload_crc = wire::castagnoli(*payload);
  header.record_time_ms =
      std::min(header.record_time_ms,
               static_cast<std::uint64_t>(std::max<std::int64_t>(head.max_timestamp, 0)));
  return batch_image{header, *payload};
}

} // namespace lance::storage
