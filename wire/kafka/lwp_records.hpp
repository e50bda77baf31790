// The functions show the records of LWP's producers as Kafka's consumers read them. They are pure.
#pragma once

#include <optional>
#include <vector>

#include "runtime/bytes.hpp"
#include "wire/batch_commands.hpp"
#include "wire/tlv.hpp"

namespace lance::wire::kafka {

struct key_and_value {
  std::optional<byte_view> key;
  byte_view value;
};
/// Returns nothing if the TLV is neither a plain record nor a well-formed one with a key.
[[nodiscard]] std::optional<key_and_value> parts_of(const tlv_record& found) noexcept;
/// Returns whether the payload consists of exactly `count` such records.
[[nodiscard]] bool made_of_records(byte_view payload, std::uint32_t count) noexcept;

/// Appends a record batch with the batch's records: keys and values as they are, no headers, and
/// all with the time at which the batch was appended. A payload that is not made of records becomes
/// one record, which takes all of the batch's numbers.
void append_record_batch(std::vector<std::byte>& to, const batch_entry& entry, byte_view payload);

/// Returns how many records of such a payload end within its first so many bytes, at most `count`.
[[nodiscard]] std::uint64_t records_before(byte_view payload, std::uint64_t bytes,
                                           std::uint32_t count) noexcept;

} // namespace lance::wire::kafka
