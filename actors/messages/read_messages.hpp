// These messages carry a read from a connection to a log, and the data back. Requests and replies
// are pooled (runtime/owned_message.hpp), and replies hold their buffers by handle.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include <caf/allowed_unsafe_message_type.hpp>

#include "actors/messages/reply_address.hpp"
#include "runtime/buffer_pool.hpp"
#include "runtime/owned_message.hpp"
#include "runtime/permit_pool.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "storage/runs/batch_run.hpp"
#include "wire/batch_commands.hpp"
#include "wire/checksum.hpp"

namespace lance::actors {

/// A reply has one of these forms.
enum class read_kind : std::uint8_t {
  bytes,      ///< LWP v1's Fetch: payload bytes from any offset
  batches,    ///< FetchBatches: whole batches with their facts
  lookup,     ///< OffsetLookup
  end_only,   ///< the visible end, for Subscribe at the end
  partitions, ///< of a reply: what read_logs asked for (fetch_messages.hpp)
};

/// A reader asks for the data of a log.
struct data_fetch {
  byte_offset start{};
  /// A reader that counts in records starts with this one. The storage actor then finds `start`.
  std::optional<record_number> record{};
  std::uint32_t max_bytes = 0;
  std::uint32_t min_bytes = 0;
  std::uint16_t front_bytes = 0;    ///< The reply leaves so much room in front of the batches.
  bool batches = true;              ///< LWP v1's Fetch takes bytes instead of whole batches.
  bool whole_first = true;          ///< The first batch is read even above max_bytes.
  bool formats = false;             ///< Batch entries say which payloads are record batches.
  bool gaps = false;                ///< The client reads compacted parts and sparse batches.
  std::uint8_t runs_ahead = 0;      ///< The shard loads so many runs before they are asked for.
  std::uint32_t streamed_bytes = 0; ///< The limit if the reply has runs; 0 allows none.
  std::uint64_t reader = 0;         ///< The wire::reader_tag names the client of a fetch by record.

  void start_at(const wire::read_position& position) noexcept {
    if (const auto* number = std::get_if<record_number>(&position))
      record = *number;
    else if (const auto* offset = std::get_if<byte_offset>(&position))
      start = *offset;
  }
};

/// A fetch of few logs has a short plan, so the shard also loads the runs of the next response.
[[nodiscard]] constexpr std::uint8_t runs_ahead_for(std::size_t logs) noexcept {
  return logs == 1 ? 4 : logs <= 4 ? 2 : 0;
}

/// A reader asks where a batch begins, or where the log ends.
struct position_lookup {
  wire::lookup_kind kind = wire::lookup_kind::earliest;
  std::uint64_t value = 0;    ///< The kind says what this number means.
  bool as_fetch = false;      ///< LWP v1 asks for the end with a Fetch, and gets such a reply.
  std::uint8_t deletions = 0; ///< The storage actor notes the bits of lookup_kind::deletions here.
  batch_number term_end{};    ///< The storage actor notes here what lookup_kind::term_end finds.
};

/// A client deletes records. The reply is that of a lookup, and says where the log begins then.
struct record_deletion {
  std::optional<record_number> before{}; ///< Without a number, all records are deleted.
};

/// Carries a fetch, a lookup or a deletion to a log, where all three may have to wait.
struct read_request {
  reply_address from;
  log_id log;
  std::uint32_t max_wait_ms = 0; ///< A fetch waits so long for its min_bytes.
  std::variant<data_fetch, position_lookup, record_deletion> what{data_fetch{}};
  std::uint64_t received_ns = 0;
  wire::isolation isolation = wire::isolation::committed;
  /// False if the client holds reply buffers or has hung up: where the read would have to wait for
  /// buffers, it is refused as throttled.
  bool waits_for_buffers = true;
  /// False if the client takes the end of the log as far as the leader knows it, without a round of
  /// heartbeats. Such a client counts in records, or only waits for records.
  bool confirms_end = true;
  /// A follower may answer this fetch by record. Its consumer is in the rack of this node.
  bool from_follower = false;

  // The storage actor sets the remaining members.
  /// The request is for this log of a fetch of many partitions, and adds to that fetch's reply.
  std::optional<std::uint32_t> part{};
  /// The batches below this one were acknowledged when the request came, so it waits for them.
  std::optional<batch_number> acknowledged{};
  /// A consumer that catches up beside producers has its turn at this time; 0 means none yet.
  std::uint64_t turn_ns = 0;
  /// The request waits until this time for a piece of a remote part.
  std::uint64_t chunk_until_ns = 0;
  /// The client takes an answer without batches for the end of its wait, and not for that of the
  /// log. Any other request is refused when its piece has not come.
  bool may_be_empty = false;
  bool answers_empty = false; ///< The piece has not come, and nothing is read.

  /// Returns null unless the request is a fetch.
  [[nodiscard]] data_fetch* fetch() noexcept { return std::get_if<data_fetch>(&what); }
  [[nodiscard]] const data_fetch* fetch() const noexcept { return std::get_if<data_fetch>(&what); }
  [[nodiscard]] read_kind reply_kind() const noexcept {
    if (const auto* data = fetch())
      return data->batches ? read_kind::batches : read_kind::bytes;
    const auto* lookup = std::get_if<position_lookup>(&what);
    return lookup != nullptr && lookup->as_fetch ? read_kind::end_only : read_kind::lookup;
  }
  void recycle() noexcept { *this = read_request{}; }
};

/// Where a log that was read stands, in record numbers. For clients that know no others. `next` is
/// not told of kind `bytes`.
struct record_places {
  record_number begin; ///< the first that the log has
  record_number next;  ///< after the returned batches; without any, the next one to read
  record_number end;   ///< readers see the log up to here
  term in_term;        ///< of the first batch read or found; without one, the leader's
  wire::log_ends ends{};
};

/// A reply buffer keeps this much free in front, for the frame header and what precedes the data.
inline constexpr std::size_t reply_headroom = 128;

/// A fetch of many partitions has one such result for each log.
struct read_part {
  enum class outcome : std::uint8_t { nothing, read, refused };
  std::uint32_t at = 0; ///< in the list of watch_logs
  outcome became = outcome::nothing;
  errc refusal{};
  bool compacted = false;  ///< The flag has the meaning that it has in read_reply.
  bool beyond_end = false; ///< The record is out of range, but not below the log's start.
  byte_offset next;
  byte_offset end;
  record_number start_record;
  std::uint32_t batch_count = 0;
  // Where the batches lie, with the room in front of them; no bytes: there are none.
  std::uint32_t buffer = 0; ///< of the reply
  std::uint32_t begin = 0;  ///< of its data
  std::uint64_t bytes = 0;
  std::uint32_t first_run = 0; ///< With runs, `bytes` counts these, and no buffer has batches.
  std::uint32_t runs = 0;
  byte_offset damaged; ///< as in read_reply
  byte_offset damaged_end;
  record_places records; ///< with outcome `read`

  /// Takes streamed bytes from the `extra_bytes` of a fetch, and returns those that count against
  /// its `max_bytes`. These include the partition's header in the response.
  [[nodiscard]] std::uint64_t charge(std::uint32_t& extra_bytes) const noexcept {
    constexpr std::uint64_t header_bytes = 64;
    if (runs == 0)
      return bytes;
    const auto extra = bytes < extra_bytes ? static_cast<std::uint32_t>(bytes) : extra_bytes;
    extra_bytes -= extra;
    return bytes - extra + header_bytes;
  }
};

/// A stretch of a reply's data whose checksum is known, so that it is not computed again.
struct summed_stretch {
  std::uint64_t begin = 0;
  std::uint32_t bytes = 0;
  wire::checksum_kind kind = wire::checksum_kind::castagnoli;
  std::uint32_t value = 0;
};

/// Bytes of a log for a connection, or why there are none.
struct read_reply {
  reply_address to;
  log_id log;
  read_kind kind = read_kind::bytes;
  bool done = true;
  errc refusal{};
  /// The data begin with a wire::compaction_bounds, or compaction is the cause of the refusal.
  bool compacted = false;
  byte_offset start; ///< the offset that was asked for
  byte_offset next;
  byte_offset end; ///< readers see the log up to here
  record_number start_record;
  record_places records;      ///< when done
  wire::lookup_kind lookup{}; ///< The reply answers a lookup of this kind.
  std::uint64_t time_ns = 0;  ///< The batch that a lookup has found was appended then.
  byte_offset range_end;      ///< The batches that lookup_kind::newest_record has found end here.
  std::uint32_t batch_count = 0;
  bool catching_up = false; ///< asked for what lies beyond the end
  /// Refused as corrupt: the damaged batch is [damaged, damaged_end); equal when none is known.
  byte_offset damaged;
  byte_offset damaged_end;
  std::vector<runtime::buffer_ref>
      buffers; ///< data from `reply_headroom` in the first, from 0 in the others
  std::vector<std::uint32_t> sizes;     ///< bytes of data in each
  std::vector<summed_stretch> sums;     ///< in order; places in the data of all buffers together
  std::vector<storage::batch_run> runs; ///< These batches are read while the response is sent.
  runtime::permit run_permit;           ///< See storage::run_pool.
  std::vector<read_part> parts;         ///< of kind `partitions`
  std::uint16_t shard = 0;              ///< the same
  std::uint64_t received_ns = 0;

  read_reply() {
    buffers.reserve(80);
    sizes.reserve(80);
  }
  void recycle() noexcept {
    buffers.clear();
    sizes.clear();
    sums.clear();
    if (run_permit != nullptr) {
      runs = std::vector<storage::batch_run>{};
      run_permit.reset();
    }
    parts.clear();
    batch_count = 0;
    catching_up = compacted = false;
    done = true;
  }
};

/// Storage to network, repeated while it is so: readers wait for the buffers that the replies of
/// others lie in.
struct readers_wait {};
inline constexpr std::uint64_t readers_wait_ns = 2 * s_in_ns; ///< how long one of them is true

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::runtime::message_ref<lance::actors::read_request>)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::runtime::message_ref<lance::actors::read_reply>)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::readers_wait)
