// These messages carry produced batches from a connection to a log, and their outcomes back. They
// are pooled (runtime/owned_message.hpp) and hold buffers by handle. Each carries many batches.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <caf/allowed_unsafe_message_type.hpp>

#include "actors/messages/limits.hpp"
#include "actors/messages/reply_address.hpp"
#include "runtime/buffer_pool.hpp"
#include "runtime/bytes.hpp"
#include "runtime/owned_message.hpp"
#include "runtime/permit_pool.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "storage/format/producer_table.hpp"
#include "storage/format/sealed_run.hpp"
#include "wire/checksum.hpp"

namespace lance::actors {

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
  bool sparse = false;   ///< The record batch may have fewer records than `record_count`.
  bool mirrored = false; ///< A mirror has copied the record batch, which is not judged yet.
  /// A batch's key is the hash of its transactional id; a marker's is its transaction's number. The
  /// key of a mirrored batch is the record number at which the log has to end.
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
  std::vector<runtime::permit> permits;            ///< See payload_gatherer::permits().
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
    permits.clear();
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
  /// The same where some of them are receive buffers, whose permits are taken too.
  void add(const incoming_batch& batch, std::span<const byte_view> payload,
           std::vector<runtime::buffer_ref>& gathered, std::vector<runtime::permit>& borrowed) {
    add(batch, payload, gathered);
    for (auto& each : borrowed)
      permits.push_back(std::move(each));
    borrowed.clear();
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

/// A producer waits for these batches of a run to become durable. Acks keep the run's order.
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
    term in_term;            ///< Ingestion has taken the batches and the acks in this term.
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
  void add_run(term in_term) noexcept;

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
  /// The outcome covers so many consecutive batches; more than one only if they came `in_runs`.
  std::uint32_t batches = 1;
  std::uint32_t records_each = 0;
};

inline constexpr std::size_t outcomes_max = 1024;

/// Carries the outcomes of ingest frames to the network actor whose connections sent them.
struct outcomes {
  std::vector<ingest_outcome> list;
  std::uint64_t durable_ns = 0; ///< when the storage actor knew; 0: ingestion refused them

  outcomes() { list.reserve(outcomes_max); }
  void recycle() noexcept {
    list.clear();
    durable_ns = 0;
  }
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::runtime::message_ref<lance::actors::frames>)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::runtime::message_ref<lance::actors::sealed>)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::runtime::message_ref<lance::actors::outcomes>)
