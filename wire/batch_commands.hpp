// Our own hot commands: OffsetLookup (34/35) and FetchBatches (36/37), as fixed layouts. They are
// in wire/protocol.md, "Extension". Pure functions, any thread; views point into the payload given.
// Short or contradictory payloads are errc::invalid_request.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/frame.hpp"
#include "wire/layout.hpp"

namespace lance::wire {

/// A reader names its place in a log by a byte offset or by the number of a record.
using read_position = std::variant<byte_offset, record_number>;

/// Returns the number that stands for a position in a frame, where a flag tells its kind.
[[nodiscard]] constexpr std::uint64_t encoded_position(const read_position& position) noexcept {
  if (const auto* record = std::get_if<record_number>(&position))
    return record->value;
  const auto* offset = std::get_if<byte_offset>(&position);
  return offset != nullptr ? offset->value : 0;
}

/// A committed reader sees a log up to its stable end, without the records of aborted transactions.
/// An uncommitted reader sees all batches that the Raft group has committed.
enum class isolation : std::uint8_t { committed, uncommitted };

/// Returns the level that a request's flag `uncommitted` asks for. Nodes and clients set that flag
/// only from format level 4 on: older nodes refuse or ignore it.
[[nodiscard]] constexpr isolation isolation_of(bool uncommitted) noexcept {
  return uncommitted ? isolation::uncommitted : isolation::committed;
}

/// A log ends at these records for the readers of the two levels.
struct log_ends {
  record_number committed{}; ///< Kafka calls this end the high watermark.
  record_number stable{};    ///< The oldest open transaction begins here, if there is one.
  static constexpr void layout(auto& self, auto& io) { io.all(self.committed, self.stable); }
  friend bool operator==(const log_ends&, const log_ends&) = default;
};
inline constexpr std::size_t log_ends_bytes = 16;

// --- OffsetLookup ------------------------------------------------------------------------------

enum class lookup_kind : std::uint8_t {
  earliest = 0,
  latest = 1,
  record = 2,  ///< `value` is a record number
  time_ns = 3, ///< `value` is ns since the Unix epoch: the first batch not older than that
  /// `value` is ms since the Unix epoch: the first batch that may have a record whose own time is
  /// not older. Batches without such times count by the time they were appended.
  record_time_ms = 4,
  /// `value` is a term: the first batch of a later one. Without such a batch, the end of the log.
  term_end = 5,
  /// The first of the batches that may have the record with the greatest time.
  newest_record = 6,
  /// `value` is a record number. The reply tells the end of the log, and how the records from this
  /// one on were deleted. Nodes know the kind from format level 5 on.
  deletions = 7,
  /// `value` is an index into what the leader has sent to its readers (sent_ranges.hpp). Nodes know
  /// the kind from format level 5 on.
  sent = 8,
  // The remaining kinds concern tiered storage, need format level 5, and never wait for the bucket.
  /// The first batch that this replica has on its disk.
  local_start = 9,
  /// The first batch behind the segments that the leader knows to be in the bucket. The reply is
  /// all zeros if the topic is not tiered, or has no record there.
  uploaded_end = 10,
  /// `value` is a byte offset: its batch, or in the remote part an earlier one of the same segment.
  near_offset = 11,
  /// The lookup is that of `near_offset`, by a record number.
  near_record = 12,
};

/// After lookup_kind::deletions, the reply's `offset` has these bits.
inline constexpr std::uint8_t deletion_passed = 1;    ///< A reader has asked for a deleted record.
inline constexpr std::uint8_t deletion_unwatched = 2; ///< A former leader may have had that reader.
inline constexpr std::uint8_t deletion_lost = 4;      ///< Files with deleted records are missing.

struct offset_lookup_request {
  log_id log{};
  lookup_kind kind = lookup_kind::earliest;
  std::uint64_t value = 0; ///< 0 where the kind needs none
  bool uncommitted = false;
  static constexpr void layout(auto& self, auto& io) {
    io(self.log);
    io(self.kind, up_to(lookup_kind::near_record));
    io.flags({.open = true}, self.uncommitted);
    io.gap(2, {.open = true});
    io(self.value);
  }
  friend bool operator==(const offset_lookup_request&, const offset_lookup_request&) = default;
};

/// Where the batch that was looked for begins; at the end of the log, where the next one will.
struct offset_lookup_reply {
  byte_offset offset{};
  record_number first_record{};
  /// The batch was appended at this time; 0 means that there is none. Other kinds of lookup put
  /// another number here, which the following functions return.
  std::uint64_t time_ns = 0;
  /// After lookup_kind::term_end, returns the term that ends at the offset.
  [[nodiscard]] constexpr term ended_term() const noexcept { return term{time_ns}; }
  /// After lookup_kind::newest_record, returns where the last of the batches ends.
  [[nodiscard]] constexpr byte_offset range_end() const noexcept { return byte_offset{time_ns}; }
  /// After lookup_kind::deletions, returns the record below which DeleteRecords has deleted all.
  [[nodiscard]] constexpr record_number deleted_end() const noexcept {
    return record_number{time_ns};
  }
  static constexpr void layout(auto& self, auto& io) {
    io.all(self.offset, self.first_record, self.time_ns);
  }
  friend bool operator==(const offset_lookup_reply&, const offset_lookup_reply&) = default;
};

[[nodiscard]] std::array<std::byte, 16> encode(const offset_lookup_request& request) noexcept;
[[nodiscard]] std::array<std::byte, 24> encode(const offset_lookup_reply& reply) noexcept;
[[nodiscard]] result<offset_lookup_request> decode_offset_lookup(byte_view payload) noexcept;
[[nodiscard]] result<offset_lookup_reply> decode_offset_reply(byte_view payload) noexcept;

// --- FetchBatches ------------------------------------------------------------------------------

/// The published client gives up on a silent read after 30 s; so does ours. Longer waits are
/// refused when decoded.
inline constexpr std::uint32_t fetch_wait_ms_max = 20'000;

struct fetch_batches_request {
  log_id log{};
  byte_offset start{}; ///< inside a batch: that whole batch is returned
  std::uint32_t max_bytes = 0;
  std::uint32_t max_wait_ms = 0; ///< how long the reply may be held for min_bytes
  std::uint32_t min_bytes = 0;
  bool formats = false; ///< batch_entry::record_batch is to be told; batches of one term only
  bool uncommitted = false;
  bool gaps = false; ///< The client reads compacted parts and sparse batches. It needs `formats`.
  static constexpr void layout(auto& self, auto& io) {
    io(self.log);
    io.flags({.width = 4}, self.formats, self.uncommitted, self.gaps);
    io(self.start);
    io(self.max_bytes);
    io(self.max_wait_ms, {.most = fetch_wait_ms_max});
    io(self.min_bytes);
    io.gap(4, {.open = true});
  }
  friend bool operator==(const fetch_batches_request&, const fetch_batches_request&) = default;
};

/// What precedes the batches. Without batches next is the request's start.
struct batches_head {
  byte_offset next{};
  record_number start_record{}; ///< of the first batch here
  byte_offset end{};            ///< of what readers may see of the log
  std::uint32_t batch_count = 0;
  /// Only in answers to requests by record: the term of the batches that were read or found;
  /// without any, of the leader that answers.
  std::uint32_t leader_epoch = 0;
  bool compacted = false; ///< A compaction_bounds follows the head.
  static constexpr void layout(auto& self, auto& io) {
    io.all(self.next, self.start_record, self.end);
    io.with_bits(self.batch_count, self.compacted);
    io(self.leader_epoch);
  }
  friend bool operator==(const batches_head&, const batches_head&) = default;
};
inline constexpr std::size_t batches_head_bytes = 32;

/// From format level 4 on, Hello names this feature: the server knows the fetch flag `gaps`, and
/// takes sparse batches.
inline constexpr std::string_view compaction_feature = "compaction";

/// A reply with batches tells these bounds if its log has a compacted part, and if the request has
/// the flag `gaps` and is not by record. The bounds and the batches are of the same moment.
struct compaction_bounds {
  /// The partition begins here. Only retention and DeleteRecords move its beginning.
  byte_offset first_offset{};
  record_number first_record{};
  record_number clean_end{}; ///< No record is left that a record below this one supersedes.
  record_number horizon{};   ///< All tombstones that were removed lay below this record.
  record_number border{};    ///< The compacted part ends here.
  static constexpr void layout(auto& self, auto& io) {
    io.all(self.first_offset, self.first_record, self.clean_end, self.horizon, self.border);
  }
  friend bool operator==(const compaction_bounds&, const compaction_bounds&) = default;
};
inline constexpr std::size_t compaction_bounds_bytes = 40;

/// The facts of one batch. All entries come first, then all payloads in the same order: so a server
/// reads payloads straight from its log into the reply.
struct batch_entry {
  byte_offset offset{};
  record_number first_record{};
  std::uint64_t time_ns = 0;
  std::uint32_t record_count = 0;
  std::uint32_t payload_length = 0;
  bool record_batch = false; ///< the payload is a Kafka record batch; told to those who ask for it
  /// The record batch may lack records, and its length says nothing about the offsets that it
  /// takes.
  bool sparse = false;
  /// Returns the base offset of a record batch whose head has this last offset delta. A sparse
  /// batch may take further record numbers in front.
  [[nodiscard]] constexpr std::int64_t base_offset(std::int32_t last_offset_delta) const noexcept {
    return static_cast<std::int64_t>(sparse ? first_record.value + record_count - 1 -
                                                  static_cast<std::uint64_t>(last_offset_delta)
                                            : first_record.value);
  }
  static constexpr void layout(auto& self, auto& io) {
    io.all(self.offset, self.first_record, self.time_ns, self.record_count);
    io.with_bits(self.payload_length, self.record_batch, self.sparse);
  }
  friend bool operator==(const batch_entry&, const batch_entry&) = default;
};
inline constexpr std::size_t batch_entry_bytes = 32;

/// A reply keeps within reply_payload_bytes_max unless its only batch is so long that it cannot: an
/// ingest payload of exactly payload_bytes_max must be readable too. Who sends FetchBatches accepts
/// replies of this length.
inline constexpr std::uint32_t batches_reply_bytes_max =
    payload_bytes_max + batches_head_bytes + compaction_bounds_bytes + batch_entry_bytes;

[[nodiscard]] std::array<std::byte, 32> encode(const fetch_batches_request& request) noexcept;
[[nodiscard]] std::array<std::byte, batches_head_bytes> encode(const batches_head& head) noexcept;
[[nodiscard]] std::array<std::byte, batch_entry_bytes> encode(const batch_entry& entry) noexcept;
[[nodiscard]] result<fetch_batches_request> decode_fetch_batches(byte_view payload) noexcept;

struct fetched_batch {
  batch_entry entry{};
  byte_view payload{};
};

/// A reply whose entries have all been checked to be there. Copies are cheap; the payload it was
/// made from outlives it.
class batches_view {
 public:
  [[nodiscard]] static result<batches_view> decode(byte_view payload) noexcept;

  [[nodiscard]] const batches_head& head() const noexcept { return head_; }
  [[nodiscard]] std::optional<compaction_bounds> compaction() const noexcept;
  /// Returns the offset from which a fetch gets the batches that next() has not returned yet.
  [[nodiscard]] byte_offset next_offset() const noexcept;

  /// The next batch, nothing after the last.
  [[nodiscard]] std::optional<fetched_batch> next() noexcept;

 private:
  batches_view(const batches_head& head, const std::byte* bounds, byte_view entries,
               byte_view data) noexcept
      : head_(head), bounds_(bounds), entries_(entries), data_(data) {}

  batches_head head_;
  const std::byte* bounds_; ///< The compaction_bounds lie here if the head announces them.
  byte_view entries_;       ///< of the batches not yet taken
  byte_view data_;          ///< their payloads
};

// --- 38 RegisterProducer, 39 ProducerRegistered ------------------------------------------------

/// Both ways the same: who the batches of a connection are from. In a request, producer 0 asks for
/// a new one, of epoch 0.
struct producer_identity {
  std::uint64_t producer = 0;
  std::uint32_t epoch = 0;
  [[nodiscard]] constexpr bool possible() const noexcept { return producer != 0 || epoch == 0; }
  static constexpr void layout(auto& self, auto& io) {
    io.all(self.producer, self.epoch);
    io.gap(4, {.open = true});
  }
  friend bool operator==(const producer_identity&, const producer_identity&) = default;
};
[[nodiscard]] std::array<std::byte, 16> encode(const producer_identity& who) noexcept;
/// Errors: invalid_request (too short, an epoch of nobody).
[[nodiscard]] result<producer_identity> decode_producer(byte_view payload) noexcept;

} // namespace lance::wire
