// The record before each batch in a segment: what the batch is, and a checksum chained over the one
// before, so that leftovers of an earlier life of the file can never pass for the log.
//
//   byte  size  field
//      0     1  TLV type, 00
//      1     4  TLV length, 107
//      5     1  format version, 1
//      6     2  flags
//      8     4  header_crc: CRC-32C of (previous header_crc as 4 bytes, bytes 0..7, bytes 12..111)
//     12     4  log id
//     16     8  batch number
//     24     8  term
//     32     8  stream offset of the first payload byte
//     40     8  number of the first record
//     48     4  record count
//     52     4  payload length
//     56     4  payload checksum (the client's own; kind by flag)
//     60     4  producer epoch
//     64    16  sort key: timestamp, then node | actor | sequence
//     80     8  append time, ns since the Unix epoch, never decreasing in a log
//     88     8  producer id, 0 for none
//     96     8  producer sequence; of a control batch that deletes records, the first that stays.
//               The upper half has the number of a transaction
//    104     8  greatest time of a record batch's records, ms since the Unix epoch; 0 for none
//
// The chain starts anew in each segment: the first header takes as its predecessor the CRC-32C of
// (log id, batch number). A segment is so verified alone, and a stranger's file does not pass.
//
// Pure functions; any thread; no allocation.
#pragma once

#include <cstdint>
#include <optional>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "storage/disk/options.hpp"
#include "wire/checksum.hpp"
#include "wire/sort_key.hpp"

namespace lance::storage {

namespace batch_flag {
/// Written by the broker for itself (start of a term, membership): takes no stream offsets.
inline constexpr std::uint16_t control = 1;
/// The first batch of its segment.
inline constexpr std::uint16_t starts_segment = 2;
/// The client sent it compressed (it is stored plain).
inline constexpr std::uint16_t source_compressed = 4;
/// The payload checksum is CRC-32C; else CRC-32/ISO-HDLC.
inline constexpr std::uint16_t castagnoli = 8;
/// The payload was lost to damage: repair has put zeros in its place. Its offsets and record
/// numbers stay taken; readers get `corrupt` there and go on with the next batch.
inline constexpr std::uint16_t lost = 16;
/// The payload is a Kafka record batch (wire/kafka/record_batch.hpp), as the producer sent it.
/// Written from format level 3 on, as the next.
inline constexpr std::uint16_t record_batch = 32;
/// The producer's sequence counts records, not batches (producer_stamp::records).
inline constexpr std::uint16_t counts_records = 64;
/// The batch belongs to a transaction, and is a record batch. It needs format level 4.
inline constexpr std::uint16_t transactional = 128;
/// The transactional batch ends its transaction. It has one record, and no sequence.
inline constexpr std::uint16_t marker = 256;
/// The records of the record batch do not fill its record numbers. The flag needs format level 4.
inline constexpr std::uint16_t sparse = 512;
/// A mirror has copied the batch or the deletion from its source. The flag needs format level 5.
inline constexpr std::uint16_t copied = 1024;
inline constexpr std::uint16_t all = control | starts_segment | source_compressed | castagnoli |
                                     lost | record_batch | counts_records | transactional | marker |
                                     sparse | copied;
} // namespace batch_flag

/// A copied deletion has this producer epoch if the source's retention has overtaken the copy.
inline constexpr std::uint32_t overtaken_deletion = 1;

/// So that an index entry has room for it in seconds.
inline constexpr std::uint64_t record_time_ms_max = 0xffff'ffffULL * 1000;
/// Sequences that count records are below it: behind the last one comes 0.
inline constexpr std::uint64_t record_sequences = std::uint64_t{1} << 31;

/// Returns the producer sequence of a transactional batch. A marker has 1 for a commit and 0 for an
/// abort in the place of `sequence`.
[[nodiscard]] constexpr std::uint64_t sequence_in_transaction(std::uint32_t number,
                                                              std::uint64_t sequence) noexcept {
  return (std::uint64_t{number} << 32U) | sequence;
}

/// A batch of a compacted file has this mark and its original payload length in the low word of its
/// sort key. No appender makes such a key, which would take 10^12 batches with one timestamp.
inline constexpr std::uint64_t compacted_key_mark = 0xffff'ffff'0000'0000;

[[nodiscard]] constexpr bool is_compacted(const wire::sort_key& key) noexcept {
  return key.low >= compacted_key_mark;
}

struct batch_header {
  std::uint16_t flags = 0;
  std::uint32_t header_crc = 0; ///< filled by encode() and decode()
  log_id log;
  batch_number number;
  term in_term;
  byte_offset offset;
  record_number first_record;
  std::uint32_t record_count = 0;
  std::uint32_t payload_length = 0;
  std::uint32_t payload_crc = 0;
  std::uint32_t producer_epoch = 0;
  wire::sort_key key;
  std::uint64_t append_time_ns = 0;
  std::uint64_t producer_id = 0;
  std::uint64_t producer_sequence = 0;
  std::uint64_t record_time_ms = 0; ///< of a record batch only
  static constexpr void layout(auto& self, auto& io) {
    io.mark({"\0\x6b\0\0\0\1", 6});
    io.all(self.flags, self.header_crc, self.log, self.number, self.in_term, self.offset,
           self.first_record, self.record_count, self.payload_length, self.payload_crc,
           self.producer_epoch, self.key, self.append_time_ns, self.producer_id,
           self.producer_sequence, self.record_time_ms);
  }
  friend bool operator==(const batch_header&, const batch_header&) = default;

  [[nodiscard]] bool has(std::uint16_t flag) const noexcept { return (flags & flag) != 0; }
  /// Returns the producer sequence without the number of a transaction.
  [[nodiscard]] std::uint64_t sequence() const noexcept {
    return has(batch_flag::transactional) ? producer_sequence & 0xffff'ffffU : producer_sequence;
  }
  /// Returns the number of a transactional batch's transaction.
  [[nodiscard]] std::uint32_t transaction() const noexcept {
    return static_cast<std::uint32_t>(producer_sequence >> 32U);
  }
  [[nodiscard]] bool commits() const noexcept { return has(batch_flag::marker) && sequence() == 1; }
  /// Bytes this batch takes in the stream of offsets.
  [[nodiscard]] std::uint32_t stream_bytes() const noexcept {
    return has(batch_flag::control) ? 0 : payload_length;
  }
  /// Returns the number of offsets that the batch takes, also in a compacted file.
  [[nodiscard]] std::uint32_t original_length() const noexcept {
    return is_compacted(key) ? static_cast<std::uint32_t>(key.low) : stream_bytes();
  }
  [[nodiscard]] byte_offset original_end() const noexcept {
    return byte_offset{offset.value + original_length()};
  }
  /// Bytes it takes in its file.
  [[nodiscard]] std::uint64_t image_bytes() const noexcept {
    return batch_header_bytes + payload_length;
  }
  [[nodiscard]] byte_offset end_offset() const noexcept {
    return byte_offset{offset.value + stream_bytes()};
  }
  [[nodiscard]] record_number end_record() const noexcept {
    return record_number{first_record.value + record_count};
  }
  /// Of a control batch that deletes records: the first one that stays.
  [[nodiscard]] std::optional<record_number> deletes_before() const noexcept {
    return has(batch_flag::control) && producer_sequence != 0
               ? std::optional{record_number{producer_sequence}}
               : std::nullopt;
  }
  /// The header has something that is needed when its segment is gone (producer_table).
  [[nodiscard]] bool is_stamped() const noexcept {
    return producer_id != 0 || deletes_before().has_value();
  }
  [[nodiscard]] wire::checksum_kind payload_sum() const noexcept {
    return has(batch_flag::castagnoli) ? wire::checksum_kind::castagnoli
                                       : wire::checksum_kind::iso_hdlc;
  }
};

/// Makes the header one of a compacted file, where gaps lie between batches.
inline void mark_compacted(batch_header& header, std::uint32_t original_length) noexcept {
  header.key.low = compacted_key_mark | original_length;
}

/// Returns whether the other fields fit a header with the flag `transactional` or `marker`.
[[nodiscard]] bool is_valid_in_transaction(const batch_header& header) noexcept;

/// What the first header of a segment chains over.
[[nodiscard]] std::uint32_t chain_seed(log_id log, batch_number first) noexcept;

/// Writes batch_header_bytes to `to` and sets header.header_crc, chained over `previous_crc`.
void encode(batch_header& header, std::uint32_t previous_crc, std::byte* to) noexcept;

/// Reads a header and judges what can be judged without its predecessor: sizes, version, unknown
/// flags, reserved bytes, ranges. Errors: incomplete (fewer than batch_header_bytes), bad_format.
/// The payload length in a returned header is at most max_payload_bytes.
[[nodiscard]] result<batch_header> decode(byte_view from) noexcept;

/// True if the encoded header at `from` (already decoded) was chained over `previous_crc`.
[[nodiscard]] bool chained(byte_view from, std::uint32_t previous_crc) noexcept;

} // namespace lance::storage
