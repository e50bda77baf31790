#include "wire/kafka/lwp_records.hpp"

#include <algorithm>
#include <optional>

#include "runtime/types.hpp"
#include "wire/kafka/record_batch.hpp"
#include "wire/tlv.hpp"

namespace lance::wire::kafka {

namespace {

/// A record of this type has its key's length, its key and its value (wire/protocol.md, "Records").
constexpr std::uint8_t keyed = 0x10;
constexpr std::size_t key_length_bytes = 2;

} // namespace

std::optional<key_and_value> parts_of(const tlv_record& found) noexcept {
  if (found.header.type == tlv_type::data)
    return key_and_value{std::nullopt, found.value};
  if (found.header.type != keyed || found.value.size() < key_length_bytes)
    return std::nullopt;
  const auto rest = found.value.subspan(key_length_bytes);
  const std::size_t length = load_le<std::uint16_t>(found.value.data());
  if (length > rest.size())
    return std::nullopt;
  return key_and_value{rest.first(length), rest.subspan(length)};
}

bool made_of_records(byte_view payload, std::uint32_t count) noexcept {
  tlv_reader reader{payload};
  while (const auto found = reader.next())
    if (!parts_of(*found))
      return false;
  return reader.state() == tlv_state::done && reader.records() == count;
}

std::uint64_t records_before(byte_view payload, std::uint64_t bytes, std::uint32_t count) noexcept {
  if (!made_of_records(payload, count))
    return 0;
  tlv_reader reader{payload.first(std::min<std::uint64_t>(bytes, payload.size()))};
  while (reader.next()) {
  }
  return reader.records();
}

void append_record_batch(std::vector<std::byte>& to, const batch_entry& entry, byte_view payload) {
  const auto time = static_cast<std::int64_t>(entry.time_ns / ms_in_ns);
  const auto begin = to.size();
  batch_builder batch{to,
                      batch_head{.base_offset = static_cast<std::int64_t>(entry.first_record.value),
                                 .append_time = true,
                                 .first_timestamp = time,
                                 .max_timestamp = time}};
  if (made_of_records(payload, entry.record_count)) {
    tlv_reader reader{payload};
    while (const auto found = reader.next()) {
      const auto parts = *parts_of(*found);
      batch.add(time, parts.key, parts.value);
    }
    (void)batch.finish();
    return;
  }
  batch.add(time, std::nullopt, payload);
  auto head = batch.finish(); // without a codec nothing can fail
  head->last_offset_delta = static_cast<std::int32_t>(entry.record_count) - 1;
  seal_batch(byte_span{to}.subspan(begin), *head);
}

} // namespace lance::wire::kafka
