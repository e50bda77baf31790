// Every message between the actors of the server, each with one sentence. On the record path they
// are pooled (runtime/owned_message.hpp) and carry buffers by handle; a batch of work per message,
// never a record. Control traffic is rare and uses plain values.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include <caf/actor.hpp>
#include <caf/allowed_unsafe_message_type.hpp>

#include "actors/messages/caller.hpp"
#include "actors/messages/limits.hpp"
#include "actors/messages/partition_facts.hpp"
#include "cluster/raft/membership.hpp"
#include "runtime/buffer_pool.hpp"
#include "runtime/bytes.hpp"
#include "runtime/owned_message.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "storage/log/log.hpp"
#include "storage/node/watermark.hpp"
#include "wire/batch_commands.hpp"
#include "wire/checksum.hpp"
#include "wire/control.hpp"
#include "wire/control_json.hpp"

namespace lance::actors {

/// Whom an answer goes to: a place in the reply order of one connection, or, with `network` set to
/// `internal`, an actor of ours that appended to a log itself.
struct reply_address {
  std::uint16_t network = 0;    ///< which network actor
  std::uint32_t session = 0;    ///< which of its connections
  std::uint32_t generation = 0; ///< its number is used again; answers to the old one are dropped
  std::uint64_t ticket = 0;

  static constexpr std::uint16_t internal = 0xffff;
  static constexpr std::uint16_t nobody = 0xfffe; ///< waits for no answer
  static constexpr std::uint16_t actor = 0xfffd;  ///< The forwarder answers a node_call.
};

// -- network to ingestion --------------------------------------------------------------------

/// A batch takes this part in a transaction. `verified` needs a partition that the client has
/// added, `joining` adds it, and the last two are markers.
enum class transaction_part : std::uint8_t { none, verified, joining, abort, commit };

/// One ingest frame, judged and checked. Its payload lies in `pieces` of the message around it.
struct incoming_batch {
  reply_address from;
  log_id log;
  std::uint32_t record_count = 0; ///< as the client says
  bool count_promised = false;    ///< the client relies on the numbers of its records
  std::uint32_t payload_bytes = 0;
  std::uint32_t payload_crc = 0;
  wire::checksum_kind kind = wire::checksum_kind::iso_hdlc;
  bool in_runs = false; ///< its sender takes one outcome for batches with consecutive tickets
  bool source_compressed = false;
  bool record_batch = false;        ///< the payload is a Kafka record batch, which was judged
  std::uint64_t record_time_ms = 0; ///< of such a batch: the greatest time of its records
  bool control = false;             ///< a record of an internal log: takes no stream offsets
  transaction_part transaction = transaction_part::none;
  bool sparse = false; ///< The record batch may have fewer records than `record_count`.
  /// A batch's key is the hash of its transactional id; a marker's is its transaction's number.
  std::uint64_t transaction_key = 0;
  storage::producer_stamp producer; ///< of nobody, or of an idempotent producer
  std::uint32_t first_piece = 0;
  std::uint32_t piece_count = 0;
};

inline constexpr std::size_t frames_batches_max = 512; ///< a receive buffer of small frames
inline constexpr std::size_t frames_buffers_max = 8;   ///< so that a message holds few buffers back

/// Batches for the logs of one shard, with the buffers their payloads lie in.
struct frames {
  std::vector<incoming_batch> batches;
  std::vector<byte_view> pieces;
  std::vector<runtime::buffer_ref> buffers;
  std::vector<std::vector<std::byte>> own;         ///< payloads in memory of the message's own
  std::atomic<std::uint64_t>* own_bytes = nullptr; ///< counts them while they live
  std::array<std::byte, small_frame_bytes> scratch;
  bool scratch_used = false;
  std::uint64_t received_ns = 0; ///< of its first batch; once sent, when it was handed on
  std::size_t taken = 0;         ///< ingestion's: so many batches are done

  frames() {
    batches.reserve(frames_batches_max);
    pieces.reserve(frames_batches_max * 2);
    buffers.reserve(frames_buffers_max * 2);
  }
  void recycle() noexcept {
    batches.clear();
    pieces.clear();
    buffers.clear();
    for (const auto& payload : own)
      own_bytes->fetch_sub(payload.size(), std::memory_order_relaxed);
    own.clear();
    scratch_used = false;
    taken = 0;
  }

  /// Another batch of so many pieces fits; `copied`: one for add_copy().
  [[nodiscard]] bool takes(std::size_t more_pieces, bool copied) const noexcept {
    return batches.size() < frames_batches_max && buffers.size() < frames_buffers_max &&
           pieces.size() + more_pieces <= pieces.capacity() && !(copied && scratch_used);
  }
  /// Its payload lies in this received buffer, as that of the batch before may do.
  void add(const incoming_batch& batch, byte_view payload, const runtime::buffer_ref& received) {
    if (buffers.empty() || buffers.back().data() != received.data())
      buffers.push_back(received.share());
    add(batch, {&payload, 1});
  }
  /// The pieces lie in these buffers, which are taken.
  void add(const incoming_batch& batch, std::span<const byte_view> payload,
           std::vector<runtime::buffer_ref>& gathered) {
    add(batch, payload);
    for (auto& buffer : gathered)
      buffers.push_back(std::move(buffer));
    gathered.clear();
  }
  /// The payload lies in this memory.
  void add(const incoming_batch& batch, byte_view payload, std::vector<std::byte> memory) {
    own_bytes->fetch_add(memory.size(), std::memory_order_relaxed);
    own.push_back(std::move(memory));
    add(batch, {&payload, 1});
  }
  /// The payload, of up to small_frame_bytes, lies where it will not stay.
  void add_copy(const incoming_batch& batch, byte_view payload) {
    std::memcpy(scratch.data(), payload.data(), payload.size());
    scratch_used = true;
    const auto copied = byte_view{scratch}.first(payload.size());
    add(batch, {&copied, 1});
  }

 private:
  void add(const incoming_batch& batch, std::span<const byte_view> payload) {
    auto& added = batches.emplace_back(batch);
    added.first_piece = static_cast<std::uint32_t>(pieces.size());
    added.piece_count = static_cast<std::uint32_t>(payload.size());
    pieces.insert(pieces.end(), payload.begin(), payload.end());
  }
};

// -- ingestion to storage --------------------------------------------------------------------

/// Who waits for batches of a run to become durable. In the run's order.
struct pending_ack {
  reply_address to;
  batch_number batch;
  std::uint64_t since_ns = 0; ///< steady; set where it waits for a majority
  /// Where its records begin. None: a repeated batch whose place is not known any more.
  std::optional<record_number> first_record{};
  /// So many batches with consecutive numbers and tickets, of which all but the last have
  /// `records_each`.
  std::uint32_t batches = 1;
  std::uint32_t records_each = 0;
  bool needs_commit = false; ///< A part of a transaction waits for a majority in mode L1, too.
};

/// Carries the runs that a turn of ingestion has sealed, and the producers that wait for them. The
/// runs of one log are in order.
class sealed {
 public:
  /// The cost of a message is negligible when it is shared by so many runs.
  static constexpr std::size_t parts_max = 256;
  /// A recycled message keeps at most so much memory for its runs, and as much for its acks.
  static constexpr std::size_t kept_bytes_max = 256 * KiB;

  struct part {
    storage::sealed_run run; ///< The run is empty if the acks are for batches of earlier runs.
    std::size_t first_ack = 0;
    std::size_t ack_count = 0;
    std::size_t kept_bytes = 0; ///< The run had so much memory when it was last recycled.
  };

  [[nodiscard]] bool full() const noexcept { return used_ == parts_max; }
  /// Returns the run to be filled next, in a message that is not full.
  [[nodiscard]] storage::sealed_run& next_run();
  /// Adds a producer that waits for next_run().
  void add_ack(const pending_ack& ack) { acks_.push_back(ack); }
  /// Makes next_run() and its acks a part of the message.
  void add_run() noexcept;

  [[nodiscard]] std::span<part> parts() noexcept { return {parts_.data(), used_}; }
  [[nodiscard]] std::span<pending_ack> acks_of(const part& which) noexcept {
    return {acks_.data() + which.first_ack, which.ack_count};
  }
  void recycle() noexcept;

  std::uint64_t sealed_ns = 0;

 private:
  std::vector<part> parts_; // The parts from used_ on are empty, and keep memory for reuse.
  std::size_t used_ = 0;
  std::size_t kept_bytes_ = 0; // The parts keep so much together.
  std::vector<pending_ack> acks_;
};

// -- ingestion and storage to network --------------------------------------------------------

struct ingest_outcome {
  std::uint32_t session = 0;
  std::uint32_t generation = 0;
  std::uint64_t ticket = 0;
  bool done = true; ///< the batch is as durable as its topic promises
  errc refusal{};   ///< why not, when not done
  log_id log{};     ///< the partition it was for
  /// When done, the number of its first record there; none as in pending_ack.
  std::optional<record_number> first_record{};
  /// As in pending_ack; more than one only for batches that were sent `in_runs`.
  std::uint32_t batches = 1;
  std::uint32_t records_each = 0;
};

inline constexpr std::size_t outcomes_max = 1024;

/// What became of ingest frames of one network actor's connections.
struct outcomes {
  std::vector<ingest_outcome> list;
  std::uint64_t durable_ns = 0; ///< when the storage actor knew; 0: ingestion refused them

  outcomes() { list.reserve(outcomes_max); }
  void recycle() noexcept {
    list.clear();
    durable_ns = 0;
  }
};

// -- network to storage and back -------------------------------------------------------------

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
  std::uint16_t front_bytes = 0; ///< The reply leaves so much room in front of the batches.
  bool batches = true;           ///< LWP v1's Fetch takes bytes instead of whole batches.
  bool whole_first = true;       ///< The first batch is read even above max_bytes.
  bool formats = false;          ///< Batch entries say which payloads are record batches.
  bool gaps = false;             ///< The client reads compacted parts and sparse batches.

  void start_at(const wire::read_position& position) noexcept {
    if (const auto* number = std::get_if<record_number>(&position))
      record = *number;
    else if (const auto* offset = std::get_if<byte_offset>(&position))
      start = *offset;
  }
};

/// A reader asks where a batch begins, or where the log ends.
struct position_lookup {
  wire::lookup_kind kind = wire::lookup_kind::earliest;
  std::uint64_t value = 0; ///< The kind says what this number means.
  bool as_fetch = false;   ///< LWP v1 asks for the end with a Fetch, and gets such a reply.
  batch_number term_end{}; ///< The storage actor notes here what lookup_kind::term_end finds.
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

  // The storage actor sets the remaining members.
  /// The request is for this log of a fetch of many partitions, and adds to that fetch's reply.
  std::optional<std::uint32_t> part{};
  /// The batches below this one were acknowledged when the request came, so it waits for them.
  std::optional<batch_number> acknowledged{};
  /// A consumer that catches up beside producers has its turn at this time; 0 means none yet.
  std::uint64_t turn_ns = 0;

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

/// What became of one log of a fetch of many partitions.
struct read_part {
  enum class outcome : std::uint8_t { nothing, read, refused };
  std::uint32_t at = 0; ///< in the list of watch_logs
  outcome became = outcome::nothing;
  errc refusal{};
  bool compacted = false; ///< The flag means the same as in read_reply.
  byte_offset next;
  byte_offset end;
  record_number start_record;
  std::uint32_t batch_count = 0;
  // Where the batches lie, with the room in front of them; no bytes: there are none.
  std::uint32_t buffer = 0; ///< of the reply
  std::uint32_t begin = 0;  ///< of its data
  std::uint64_t bytes = 0;
  byte_offset damaged; ///< as in read_reply
  byte_offset damaged_end;
  record_places records; ///< with outcome `read`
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
  bool scarce = false;      ///< the shard has few free reply buffers
  /// Refused as corrupt: the damaged batch is [damaged, damaged_end); equal when none is known.
  byte_offset damaged;
  byte_offset damaged_end;
  std::vector<runtime::buffer_ref>
      buffers; ///< data from `reply_headroom` in the first, from 0 in the others
  std::vector<std::uint32_t> sizes; ///< bytes of data in each
  std::vector<summed_stretch> sums; ///< in order; places in the data of all buffers together
  std::vector<read_part> parts;     ///< of kind `partitions`
  std::uint16_t shard = 0;          ///< the same
  std::uint64_t received_ns = 0;

  read_reply() {
    buffers.reserve(80);
    sizes.reserve(80);
  }
  void recycle() noexcept {
    buffers.clear();
    sizes.clear();
    sums.clear();
    parts.clear();
    batch_count = 0;
    catching_up = scarce = compacted = false;
    done = true;
  }
};

/// Storage to network, repeated while it is so: readers wait for the buffers that the replies of
/// others lie in.
struct readers_wait {};
inline constexpr std::uint64_t readers_wait_ns = 2 * s_in_ns; ///< how long one of them is true

// -- control ---------------------------------------------------------------------------------

/// A control command that the metadata actor answers. The gate has let it through.
struct control_request {
  reply_address from;
  wire::command code{};
  std::vector<std::byte> payload;
  std::shared_ptr<const caller> who; ///< null: everybody may see everything
  /// The client's request was whole at this steady time of this node. The greatest value: unknown.
  std::uint64_t since_ns = ~std::uint64_t{0};
};

/// Its answer: the payload of a control frame with this code, or an Ack frame with this batch id.
struct control_reply {
  reply_address to;
  wire::command code{};
  bool ack_frame = false;
  std::uint64_t ack_id = 0;
  std::vector<std::byte> payload;
};

/// An actor of ours appends a record to an internal log; `appended` answers it.
struct append_entry {
  log_id log;
  std::uint64_t cookie = 0;
  std::vector<std::byte> payload; ///< at most 1 MiB
};

/// An entry of ours is durable, or why not.
struct appended {
  log_id log;
  std::uint64_t cookie = 0;
  batch_number batch; ///< when done
  bool done = true;
  errc refusal{};
};

/// What a log is as a replica of its Raft group.
struct group_policy {
  cluster::membership created;  ///< who the log was made for: holds before its first batch
  std::vector<node_id> wanted;  ///< its replicas as placed, the preferred leader first
  std::vector<node_id> mute;    ///< those of them that are not to vote
  ack_mode mode = ack_mode::l2; ///< when clients are told
  cluster::group_losses losses{};
  batch_number start{1}; ///< what lies before was deleted
};

/// Of an internal log: other nodes have, or had, replicas.
[[nodiscard]] inline bool has_others(const group_policy& group) noexcept {
  return group.created.voters.size() > 1 || group.wanted.size() > 1;
}

/// To storage: a log is to be opened, or the policy of an open one changed. `requester` hears
/// `log_opened` once ingestion takes appends for it.
struct open_log {
  storage::log_policy policy;
  caf::actor requester;
  std::uint64_t cookie = 0;
  group_policy group{};
};
/// To ingestion: the log exists but is not open, and this is what its writers are told until it is:
/// log_opening (it is being recovered) or io_failed (it could not be opened).
struct log_absent {
  log_id log;
  errc why = errc::log_opening;
};
/// Ingestion to storage: a client waits for a log that is being opened.
struct log_wanted {
  log_id log;
};
/// To storage, on an operator's command: a fenced log, or one that did not open, is recovered
/// from the device and accepts writes again. `requester` hears `log_opened`. Refusals:
/// invalid_request (it is not fenced), corrupt (it is damaged), log_opening (that is under way),
/// topic_not_found, io_failed.
struct unfence_log {
  log_id log;
  caf::actor requester;
  std::uint64_t cookie = 0;
};
/// Storage to metadata: the journal takes entries now, or does not any more.
struct journal_state {
  bool writable = true;
};
/// Storage to metadata, on a node that runs alone: the state of a log as DescribeTopic names it,
/// when the log is opened and when it changes. A literal.
struct log_condition {
  log_id log;
  std::string_view state;
};
/// Storage to ingestion: how far appends may go from now on.
struct log_grant {
  log_id log;
  storage::append_grant grant;
};
struct log_opened {
  log_id log;
  std::uint64_t cookie = 0;
  bool done = true;
  errc refusal{};
};

/// To ingestion, which takes no more for the log and passes it on to the storage actor: the log
/// goes away with all its data; `requester` hears `log_deleted` when it is gone from the disk.
struct delete_log {
  log_id log;
  caf::actor requester;
  std::uint64_t cookie = 0;
  /// The log lives on elsewhere. A copy that is not whole goes into the quarantine.
  bool moved = false;
  /// This copy was taken for lost. It may have what the others lack: into the quarantine with it.
  bool given_up = false;
};
struct log_deleted {
  log_id log;
  std::uint64_t cookie = 0;
  bool done = true; ///< false: the files could not be removed; they are out of use all the same
};

/// What a log looks like now, for DescribeTopic.
struct describe_log {
  log_id log;
  caf::actor requester;
  std::uint64_t cookie = 0;
};
struct log_described {
  log_id log;
  std::uint64_t cookie = 0;
  bool done = true; ///< false: there is no such log here
  wire::partition_info facts;
};

/// To metadata, from outside of the actors: what DescribeTopic says, of every partition that is
/// here.
struct describe_partitions {
  std::function<void(std::vector<partition_facts>)> then; ///< called once, or not when all ends
};

/// To storage: whole segments of an internal log below `batch` have been summed up after it.
/// `reported`: of a group, whose leader tells so, and which drops them once that is decided.
struct drop_before {
  log_id log;
  batch_number batch;
  bool reported = false;
};

// -- upkeep ----------------------------------------------------------------------------------

/// Storage to ingestion and upkeep: no log was written or read for a while, so none needs memory.
struct shard_idle {};
/// Upkeep to storage: each log gives up what its policy says.
struct enforce_retention {};
/// Storage to ingestion: nothing more goes into the log's active segment, whether or not a batch
/// follows; `segment_ended` answers behind all runs of it.
struct end_segment {
  log_id log;
};
struct segment_ended {
  log_id log;
  storage::segment_id segment;
};
/// Upkeep to storage, ingestion and metadata: how full the disk is, when that changes. At
/// stop_writes clients' batches and new topics are refused, and only internal logs allocate.
struct disk_changed {
  storage::disk_level level = storage::disk_level::ok;
  bool groups_have_room = true; ///< as watermark::groups_have_room()
};
/// Storage to upkeep: a log met a full disk, or has room again.
struct log_space {
  log_id log;
  storage::log_state state = storage::log_state::open;
};
/// Metadata to upkeep: the journal did not take an entry.
struct journal_refused {};
/// Upkeep's timer.
struct upkeep_tick {};
/// Upkeep's first message.
struct upkeep_routes {
  std::vector<caf::actor> ingestion;
  std::vector<caf::actor> storage;
  caf::actor metadata;
};

/// The metadata actor's first message: which logs to open, and who hears `node_ready` then.
struct metadata_routes {
  std::vector<caf::actor> ingestion; ///< by shard
  std::vector<caf::actor> storage;   ///< by shard
  std::vector<caf::actor> networks;
  caf::actor upkeep;
  caf::actor supervisor;
  caf::actor peers{};  ///< the directory of peers, of a node in a cluster
  caf::actor tees{};   ///< none: this node runs none
  caf::actor groups{}; ///< the coordinator of consumer groups
};
/// Metadata to its supervisor: whoever opens a log has been told, and whoever writes to one;
/// clients may come.
struct opening_begun {};
/// Metadata to its supervisor: so many logs have been opened (or could not be) so far.
struct opening_progress {
  std::uint64_t logs = 0;
};
/// Every log is open, or why the node cannot serve.
struct node_ready {
  bool done = true;
  std::uint64_t logs = 0;
  std::uint64_t failed = 0; ///< logs that could not be opened
};

/// Where a network actor's messages go; its first message.
struct network_routes {
  std::vector<caf::actor> ingestion; ///< by shard
  std::vector<caf::actor> storage;   ///< by shard
  caf::actor metadata;
  caf::actor forwarder{}; ///< of a node in a cluster; none: everything is served here
  caf::actor groups{};
  caf::actor reports{}; ///< The forwarder gathers reports, also on a node that runs alone.
};

/// Metadata to network, before the client that created or deleted a topic gets its answer: the name
/// by which the gate knows the topic. Empty: it is deleted.
struct topic_named {
  topic_id id;
  std::string name;
};

/// The same of a log that is not a topic's partition 0. No topic: it is gone.
struct partition_named {
  log_id log;
  std::optional<topic_id> topic;
};

/// Drain: stop accepting, answer what was received, then say `drained`.
struct stop_serving {
  caf::actor requester;
};
struct drained {
  std::uint16_t network = 0;
};

/// To storage, ahead of a drain: readers that wait for more get what there is, and no reader waits
/// from now on.
struct stop_waiting {};

/// Metadata to storage: another node is in charge, and knows of no log yet.
struct reports_wanted {};

/// Every log of a shard is to be closed in order; `logs_closed` answers.
struct close_logs {
  caf::actor requester;
};
struct logs_closed {
  std::uint16_t shard = 0;
};

/// Handles of the neighbours; a shard actor's first message.
struct shard_routes {
  caf::actor ingestion;
  caf::actor storage;
  std::vector<caf::actor> networks;
  caf::actor metadata;
  caf::actor upkeep;
  caf::actor groups{};
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::runtime::message_ref<lance::actors::frames>)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::runtime::message_ref<lance::actors::sealed>)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::runtime::message_ref<lance::actors::outcomes>)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::runtime::message_ref<lance::actors::read_request>)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::runtime::message_ref<lance::actors::read_reply>)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::control_request)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::control_reply)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::append_entry)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::appended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::open_log)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_opened)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_absent)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::unfence_log)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::journal_state)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_condition)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::opening_begun)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::opening_progress)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::delete_log)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_deleted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::describe_log)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_described)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::describe_partitions)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::network_routes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::stop_serving)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::drained)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::topic_named)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::partition_named)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_wanted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_grant)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::stop_waiting)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::reports_wanted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::readers_wait)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::close_logs)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::logs_closed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::shard_routes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::drop_before)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::metadata_routes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::node_ready)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::shard_idle)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::enforce_retention)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::end_segment)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::segment_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::disk_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_space)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::journal_refused)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::upkeep_tick)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::upkeep_routes)
