// The batch index of a segment: one fixed entry per batch, derived from the segment and rebuilt
// from it to the same bytes.
//
// File: a header of 64 bytes, then entries of 64 bytes.
//
//   header: byte  0  magic "LNCIDX\0\1" (8; the last byte is the format version)
//                 8  entry size u32 = 64
//                12  log id u32
//                16  first batch number u64
//                24  first stream offset u64
//                32  first record number u64
//                40  first append time u64
//                48  header_crc of the first batch u32
//                52  zero (8)
//                60  CRC-32C of bytes 0..59
//   entry:  byte  0  sort key (16)
//                16  stream offset u64
//                24  file position of the batch header u32
//                28  payload length u32; bit 31: a control batch, which takes no offsets;
//                    bit 30: its header has the stamp of an idempotent producer, or
//                    deletes records;
//                    bit 29: a Kafka record batch; bit 28: transactional; bit 27: a marker;
//                    bit 26: sparse
//                32  first record u64
//                40  record count u32
//                44  header_crc u32
//                48  term u32
//                52  greatest time of a record batch's records u32, s since the Unix epoch, rounded
//                    up; 0: its records count by the append time
//                56  append time u64
//
// All of it follows from the segment's batches. An entry reaches the file only after its batch is
// durable; so the entries that are there vouch for their batches, and what does not verify below
// them is damage, not a torn tail.
//
// Pure functions and plain containers; any thread, no locks.
#pragma once

#include <array>
#include <cerrno>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/working_set.hpp"
#include "storage/format/sealed_run.hpp"
#include "storage/format/times.hpp"

namespace lance::storage {

inline constexpr std::size_t index_header_bytes = 64;
inline constexpr std::size_t index_entry_bytes = 64;

/// One batch, as the index knows it.
struct index_entry {
  wire::sort_key key;
  byte_offset offset;
  std::uint32_t position = 0;
  std::uint32_t payload_length = 0;
  bool control = false;
  bool stamped = false; ///< batch_header::is_stamped()
  bool record_batch = false;
  bool transactional = false; ///< A marker is transactional, too.
  bool marker = false;
  bool sparse = false;
  record_number first_record;
  std::uint32_t record_count = 0;
  std::uint32_t header_crc = 0;
  term in_term;
  std::uint32_t record_time_s = 0; ///< of a record batch; no record of it is younger
  std::uint64_t append_time_ns = 0;
  static constexpr void layout(auto& self, auto& io) {
    io.all(self.key, self.offset, self.position);
    io.with_bits(self.payload_length, self.control, self.stamped, self.record_batch,
                 self.transactional, self.marker, self.sparse);
    io.all(self.first_record, self.record_count, self.header_crc);
    io.halves(self.in_term, self.record_time_s);
    io(self.append_time_ns);
  }
  friend bool operator==(const index_entry&, const index_entry&) = default;

  [[nodiscard]] std::uint64_t payload_position() const noexcept {
    return position + batch_header_bytes;
  }
  [[nodiscard]] std::uint64_t file_end() const noexcept {
    return payload_position() + payload_length;
  }
  [[nodiscard]] std::uint32_t stream_bytes() const noexcept { return control ? 0 : payload_length; }
  [[nodiscard]] byte_offset end_offset() const noexcept {
    return byte_offset{offset.value + stream_bytes()};
  }
  /// Returns where the batch's offsets end, also in a compacted file.
  [[nodiscard]] byte_offset original_end() const noexcept {
    return is_compacted(key) ? byte_offset{offset.value + static_cast<std::uint32_t>(key.low)}
                             : end_offset();
  }
  [[nodiscard]] record_number end_record() const noexcept {
    return record_number{first_record.value + record_count};
  }
  [[nodiscard]] moment appended() const noexcept { return {append_time_ns, key.timestamp_ns()}; }
};

/// Returns whether `next` may be the batch behind `previous`; each is a header or an index entry.
/// Only a compacted file has gaps.
[[nodiscard]] bool may_follow(const auto& previous, const auto& next) noexcept {
  if (is_compacted(previous.key))
    return is_compacted(next.key) && next.offset >= previous.original_end() &&
           next.first_record >= previous.end_record() &&
           next.key.timestamp_ns() >= previous.key.timestamp_ns();
  return next.offset == previous.end_offset() && next.first_record == previous.end_record() &&
         next.key > previous.key;
}

[[nodiscard]] index_entry entry_of(const sealed_batch& batch) noexcept;
void encode(const index_entry& entry, std::byte* to) noexcept;
[[nodiscard]] index_entry decode_entry(const std::byte* from) noexcept;

/// The facts of a segment's first batch, which the index header repeats.
struct index_header {
  log_id log;
  batch_number first_number;
  byte_offset first_offset;
  record_number first_record;
  std::uint64_t first_time_ns = 0;
  std::uint32_t first_crc = 0;
  static constexpr void layout(auto& self, auto& io) {
    io.mark({"LNCIDX\0\1\x40\0\0\0", 12});
    io.all(self.log, self.first_number, self.first_offset, self.first_record, self.first_time_ns,
           self.first_crc);
    io.gap(8, {.open = true});
  }
  friend bool operator==(const index_header&, const index_header&) = default;
};
[[nodiscard]] index_header header_of(const sealed_batch& first) noexcept;
void encode(const index_header& header, std::byte* to) noexcept;
/// Errors: incomplete, bad_format.
[[nodiscard]] result<index_header> decode_index_header(byte_view from) noexcept;

/// How many leading entries of `file` (a whole .idx, header included, already decoded) follow from
/// one another: positions without gaps, offsets and records adding up, keys rising.
[[nodiscard]] std::size_t coherent_entries(byte_view file, const index_header& header) noexcept;

/// Entries in order of batch number, in memory or in a mapped file.
class index_view {
 public:
  virtual ~index_view() = default;
  [[nodiscard]] virtual std::size_t size() const noexcept = 0;
  /// `at` < size().
  [[nodiscard]] virtual index_entry entry(std::size_t at) const noexcept = 0;
  /// True if an entry could not be read. entry() has returned zeros in its place.
  [[nodiscard]] virtual bool failed() const noexcept { return false; }
  /// Returns the reason for failed().
  [[nodiscard]] virtual error failure() const noexcept { return {errc::io_failed, EIO}; }
  /// Precedes a lookup, which then tries again to read such entries.
  virtual void retry() const noexcept {}
  /// A scan of about this many entries follows, so a load brings them together. retry() ends that.
  virtual void expect_scan(std::size_t /*entries*/) const noexcept {}
  /// The last entry of each group of this size is cheap to get, so searches look there first.
  [[nodiscard]] virtual std::size_t stride() const noexcept { return 1; }

  /// The batch that holds the byte at `offset`, control batches aside. None at or past the end.
  [[nodiscard]] std::optional<std::size_t> find_offset(byte_offset offset) const noexcept;
  /// The batch that holds the record.
  [[nodiscard]] std::optional<std::size_t> find_record(record_number record) const noexcept;
  /// Returns the first batch that ends behind the place, or size(). The index may have gaps.
  [[nodiscard]] std::size_t first_from(byte_offset offset) const noexcept;
  [[nodiscard]] std::size_t first_from(record_number record) const noexcept;
  /// The first batch appended at or after the time (storage/format/times.hpp, first_since).
  [[nodiscard]] std::optional<std::size_t> find_time(std::uint64_t time_ns,
                                                     const moment& now) const;
};

/// The index of the active segment, as far as it is in memory: the newest entries, encoded, in a
/// ring that is used again for the next segment. Older entries are dropped in pages when the index
/// file has them, and paged_index reads them from there. The checksum and the last entry of each
/// dropped page stay in memory: 68 of its 4,096 bytes.
class active_index final : public index_view {
 public:
  static constexpr std::size_t page_entries = 64;
  static constexpr std::size_t page_bytes = page_entries * index_entry_bytes;
  /// Consumers and followers read the newest batches. So a page stays in memory until the segment
  /// has a batch that is this much younger, or this many batches behind the page (512 KiB).
  static constexpr std::uint64_t recent_ns = 10 * s_in_ns;
  static constexpr std::size_t recent_entries = 8192;

  void clear() noexcept;
  void add(const index_entry& entry);
  /// Adds the place of the next entry.
  void list_memory(runtime::working_set& into) const noexcept {
    into.add(this);
    if (room_ > 0)
      into.add(place_of(size_), index_entry_bytes);
  }
  /// Drops the pages that lie within the first `written` entries. With `keep_recent` the pages of
  /// recent batches stay.
  void drop(std::size_t written, bool keep_recent);

  [[nodiscard]] std::size_t size() const noexcept override { return size_; }
  /// The number of leading entries that were dropped.
  [[nodiscard]] std::size_t dropped() const noexcept { return dropped_; }
  [[nodiscard]] bool holds(std::size_t at) const noexcept {
    return at >= dropped_ || at % page_entries == page_entries - 1;
  }
  /// The entry must be in memory: see holds().
  [[nodiscard]] index_entry entry(std::size_t at) const noexcept override;
  /// Returns the CRC-32C of a dropped page.
  [[nodiscard]] std::uint32_t checksum_of(std::size_t page) const { return pages_.at(page).crc; }

  /// Encoded entries from `from` on, as many as lie together, at most up to `to`. None of them was
  /// dropped. The bytes stay valid while the caller holds memory() and does not drop them.
  [[nodiscard]] byte_view encoded(std::size_t from, std::size_t to) const noexcept;
  [[nodiscard]] std::shared_ptr<const std::byte[]> memory() const noexcept { return ring_; }
  [[nodiscard]] std::size_t memory_bytes() const noexcept {
    return room_ * index_entry_bytes + pages_.capacity() * sizeof(dropped_page);
  }

 private:
  static constexpr std::size_t first_room = 16; // most logs have few batches

  struct dropped_page {
    std::array<std::byte, index_entry_bytes> last{};
    std::uint32_t crc = 0;
  };
  [[nodiscard]] std::byte* place_of(std::size_t at) const noexcept {
    return ring_.get() + (at & (room_ - 1)) * index_entry_bytes;
  }
  [[nodiscard]] bool is_recent(std::size_t at) const noexcept;
  void resize(std::size_t room);

  std::shared_ptr<std::byte[]> ring_;
  std::size_t room_ = 0; // entries that the ring takes: a power of two, or none
  std::size_t size_ = 0;
  std::size_t dropped_ = 0;
  std::vector<dropped_page> pages_;
};

/// A view over encoded entries somebody else keeps.
class encoded_index final : public index_view {
 public:
  encoded_index() = default;
  /// `entries`: a multiple of index_entry_bytes.
  explicit encoded_index(byte_view entries) noexcept : entries_(entries) {}
  [[nodiscard]] std::size_t size() const noexcept override {
    return entries_.size() / index_entry_bytes;
  }
  [[nodiscard]] index_entry entry(std::size_t at) const noexcept override {
    return decode_entry(entries_.data() + at * index_entry_bytes);
  }

 private:
  byte_view entries_;
};

} // namespace lance::storage
