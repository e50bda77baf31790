#include "wire/batch_commands.hpp"

#include "wire/byte_layout.hpp"

namespace lance::wire {

std::array<std::byte, 16> encode(const offset_lookup_request& request) noexcept {
  return to_array(request);
}

std::array<std::byte, 24> encode(const offset_lookup_reply& reply) noexcept {
  return to_array(reply);
}

result<offset_lookup_request> decode_offset_lookup(byte_view payload) noexcept {
  return from_fixed<offset_lookup_request>(payload);
}

result<offset_lookup_reply> decode_offset_reply(byte_view payload) noexcept {
  return from_fixed<offset_lookup_reply>(payload);
}

std::array<std::byte, 32> encode(const fetch_batches_request& request) noexcept {
  return to_array(request);
}

std::array<std::byte, batches_head_bytes> encode(const batches_head& head) noexcept {
  return to_array(head);
}

std::array<std::byte, batch_entry_bytes> encode(const batch_entry& entry) noexcept {
  return to_array(entry);
}

result<fetch_batches_request> decode_fetch_batches(byte_view payload) noexcept {
  return from_fixed<fetch_batches_request>(payload);
}

result<batches_view> batches_view::decode(byte_view payload) noexcept {
  const auto head = from_fixed<batches_head>(payload);
  if (!head)
    return tl::unexpected{head.error()};
  const auto front = batches_head_bytes + (head->compacted ? compaction_bounds_bytes : 0);
  if (payload.size() < front)
    return fail(errc::invalid_request);
  const auto rest = payload.subspan(front);
  const auto entry_bytes = std::uint64_t{head->batch_count} * batch_entry_bytes;
  if (rest.size() < entry_bytes)
    return fail(errc::invalid_request);
  const auto entries = rest.first(entry_bytes);
  const auto data = rest.subspan(entry_bytes);
  std::uint64_t used = 0;
  for (std::size_t at = 0; at < entries.size(); at += batch_entry_bytes)
    used += from_fixed<batch_entry>(entries.subspan(at))->payload_length;
  if (data.size() < used)
    return fail(errc::invalid_request);
  return batches_view{*head, payload.data() + batches_head_bytes, entries, data.first(used)};
}

std::optional<compaction_bounds> batches_view::compaction() const noexcept {
  if (!head_.compacted)
    return std::nullopt;
  return *from_fixed<compaction_bounds>({bounds_, compaction_bounds_bytes});
}

byte_offset batches_view::next_offset() const noexcept {
  return entries_.empty() ? head_.next : from_fixed<batch_entry>(entries_)->offset;
}

std::optional<fetched_batch> batches_view::next() noexcept {
  if (entries_.empty())
    return std::nullopt;
  const auto entry = *from_fixed<batch_entry>(entries_);
  const auto payload = data_.first(entry.payload_length);
  entries_ = entries_.subspan(batch_entry_bytes);
  data_ = data_.subspan(entry.payload_length);
  return fetched_batch{entry, payload};
}

// --- producers ---------------------------------------------------------------------------------

std::array<std::byte, 16> encode(const producer_identity& who) noexcept {
  return to_array(who);
}

result<producer_identity> decode_producer(byte_view payload) noexcept {
  const auto who = from_fixed<producer_identity>(payload);
  if (who && !who->possible())
    return fail(errc::invalid_request);
  return who;
}

} // namespace lance::wire
