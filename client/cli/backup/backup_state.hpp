// What a backup directory knows of a broker at one time: topics with the files that hold their
// records, committed offsets, rules, and the names of tokens and tees. Each run of `lnc backup`
// adds one, as a text file that never changes; docs/tools.md has its layout. The members of each
// line are listed once, in a function `layout` (wire/layout.hpp), in the order in which they are
// written.
//
// Plain values; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/cli/output/passed_over.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/access_commands.hpp"
#include "wire/batch_commands.hpp"
#include "wire/control_json.hpp"
#include "wire/group_config.hpp"
#include "wire/tee_commands.hpp"

namespace lance::client::cli {

/// A batch as a server has it, and the checksum of its payload: by the last one of a file the next
/// run knows whether the broker still has the same records.
struct saved_batch {
  wire::batch_entry entry{};
  std::uint32_t sum = 0;
  friend bool operator==(const saved_batch&, const saved_batch&) = default;
};

/// Returns the place behind a batch. The length of a sparse batch says nothing about its offsets,
/// so the offset is only a lower bound then.
[[nodiscard]] constexpr wire::log_begin end_of(const wire::batch_entry& batch) noexcept {
  return {byte_offset{batch.offset.value + (batch.sparse ? 1 : batch.payload_length)},
          record_number{batch.first_record.value + batch.record_count}};
}

/// A file with the batches [start, end) of a partition, in the format of `lnc export`.
struct saved_slice {
  wire::log_begin start{};
  wire::log_begin end{};
  std::uint64_t file_bytes = 0;
  std::uint32_t sum = 0; ///< of the whole file
  saved_batch last{};
  std::uint32_t longest = 0;   ///< payload of its longest batch; 0: an older `lnc` wrote the state
  bool record_batches = false; ///< it has some of Kafka's, which not every server takes
  /// Markers, aborted records and the gaps of compaction take so many of its record numbers.
  std::uint64_t placeholders = 0;
  bool transactions = false; ///< Some of its batches were written in transactions.
  /// Only a file with gaps or sparse batches has this sum of its payloads, which its offsets do not
  /// tell.
  std::optional<std::uint64_t> compacted_bytes{};
  /// The file lies behind the stable end, and has blank batches for transactions that were open.
  /// An open transaction may commit later, so the next backup reads the file's offsets again.
  bool provisional = false;
  static void layout(auto& self, auto& io) {
    auto& entry = self.last.entry;
    io("start", self.start);
    io("end", self.end);
    io("bytes", self.file_bytes);
    io("crc32c", self.sum);
    io.row("last", entry.offset, entry.first_record, entry.time_ns, entry.record_count,
           entry.payload_length, self.last.sum);
    io("longest", self.longest, {.sparse = true});
    io("record_batches", self.record_batches, {.sparse = true});
    io("placeholders", self.placeholders, {.sparse = true});
    io("last_is_record_batch", entry.record_batch, {.sparse = true});
    io("last_is_sparse", entry.sparse, {.sparse = true});
    io("transactions", self.transactions, {.sparse = true});
    io("compacted_bytes", self.compacted_bytes, {.sparse = true});
    io("provisional", self.provisional, {.sparse = true});
  }
  friend bool operator==(const saved_slice&, const saved_slice&) = default;
};

/// The first slice may begin before the partition's start, and the last one ends at its end.
struct saved_partition {
  wire::log_begin start{};
  wire::log_begin end{};
  std::vector<saved_slice> slices{};
  /// Retention removed the records from here to the start before any run had saved them.
  std::optional<wire::log_begin> missed_from{};
  /// DeleteRecords has deleted the records of the first batch that lie before this one.
  std::optional<record_number> deleted_before{};
  /// The files leave out an open transaction of each of these producer ids, and the backup could
  /// not rule out that it was committed already.
  std::vector<std::uint64_t> in_doubt{};
  static void layout(auto& self, auto& io) {
    io("start", self.start);
    io("end", self.end);
    io("missed_from", self.missed_from, {.sparse = true});
    io("deleted_before", self.deleted_before, {.sparse = true});
    io("in_doubt", self.in_doubt, {.sparse = true});
    io("files", self.slices, {.sparse = true});
  }
  friend bool operator==(const saved_partition&, const saved_partition&) = default;
};

struct saved_topic {
  topic_id id{};
  std::string name{};
  std::uint64_t created_at = 0; ///< s
  wire::topic_policy policy{};
  std::vector<saved_partition> partitions{};
  static void layout(auto& self, auto& io) {
    io("topic", self.name);
    io("id", self.id);
    io("created_at", self.created_at);
    io("policy", self.policy);
    io("partitions", self.partitions);
  }
  friend bool operator==(const saved_topic&, const saved_topic&) = default;
};

struct saved_position {
  std::string topic{};
  std::uint32_t partition = 0;
  byte_offset offset{};
  std::optional<record_number> record{};
  std::string metadata{}; ///< any bytes
  static void layout(auto& self, auto& io) {
    io("topic", self.topic);
    io("partition", self.partition);
    io("offset", self.offset);
    io("record", self.record, {.sparse = true});
    io.bytes("metadata_base64", self.metadata);
  }
  friend bool operator==(const saved_position&, const saved_position&) = default;
};

struct saved_group {
  std::string name{};
  std::vector<saved_position> positions{}; ///< in topics of the same state
  wire::group_config config{};
  static void layout(auto& self, auto& io) {
    io("group", self.name);
    io("positions", self.positions);
    io("consumer_session_timeout_ms", self.config.session_timeout_ms, {.sparse = true});
    io("consumer_heartbeat_interval_ms", self.config.heartbeat_interval_ms, {.sparse = true});
  }
  friend bool operator==(const saved_group&, const saved_group&) = default;
};

struct backup_state {
  std::uint64_t time_s = 0; ///< by the clock of the machine, which may have been wrong
  std::uint64_t run = 0;    ///< grows with each state; 0: an older `lnc` wrote it
  std::string cluster{};    ///< uuid, as Hello tells it
  std::vector<saved_topic> topics{};
  std::vector<saved_group> groups{};
  wire::access_description access{}; ///< tokens without their secrets
  std::vector<wire::tee_info> tees{};
  friend bool operator==(const backup_state&, const backup_state&) = default;
};

[[nodiscard]] std::string encode(const backup_state& state);
/// The number of the run in the first line of a state; 0: it has none.
[[nodiscard]] std::uint64_t run_in(std::string_view first_line);

struct parse_problem {
  bool newer = false; ///< a newer `lnc` wrote it
  std::string what;
};
/// Everything in a returned state is within its bounds: the slices of a partition follow each other
/// and cover it, and positions lie in its topics.
[[nodiscard]] tl::expected<backup_state, parse_problem> parse_backup_state(std::string_view text);

/// Tells whether compaction had removed some of the saved range. A restore then keeps the record
/// numbers, but not the byte offsets.
[[nodiscard]] bool has_gaps(const saved_partition& partition) noexcept;
/// Returns the sum of the file's payloads.
[[nodiscard]] std::uint64_t bytes_of(const saved_slice& slice) noexcept;
/// Bytes and records of a state, as its broker had them.
[[nodiscard]] std::uint64_t bytes_of(const saved_partition& partition) noexcept;
[[nodiscard]] std::uint64_t records_of(const saved_partition& partition) noexcept;
/// What no run could save, of all partitions.
[[nodiscard]] std::vector<passed_over> passed_over_in(const backup_state& state);

/// A state may lack so many committed transactions. The complaint is empty if there are none.
struct transaction_doubts {
  std::size_t count = 0;
  std::string complaint{};
};
[[nodiscard]] transaction_doubts doubts_in(const backup_state& state);

} // namespace lance::client::cli
