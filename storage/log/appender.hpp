// The ingestion side of one log: gives each batch its place and writes its bytes, once, into the
// image of the active segment. Decides rolling. Touches no disk and no clock.
//
// One per log, owned by the shard's ingestion actor, on its thread. The other side is storage::log,
// on the storage actor's; they meet only in sealed_run and append_grant. The pool outlives it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "runtime/buffer_pool.hpp"
#include "runtime/format_range.hpp"
#include "storage/disk/options.hpp"
#include "storage/format/sealed_run.hpp"
#include "storage/log/append_arena.hpp"

namespace lance::storage {

/// A batch as it came. The pieces together are the payload, already verified against payload_crc.
struct append_request {
  std::span<const byte_view> payload;
  std::uint32_t payload_crc = 0;
  wire::checksum_kind payload_sum = wire::checksum_kind::iso_hdlc;
  std::uint32_t record_count = 0;
  std::uint16_t flags = 0;          ///< all but starts_segment, castagnoli and lost
  std::uint64_t record_time_ms = 0; ///< of a record batch: the greatest time of its records
  std::uint32_t producer_epoch = 0;
  std::uint64_t producer_id = 0;
  std::uint64_t producer_sequence = 0; ///< of a control batch: batch_header::deletes_before()
  std::uint64_t wall_ns = 0;           ///< now, as it is
  std::uint64_t elapsed_ns = 0;        ///< now
  /// What may be written: below level 2 append times never go back, below kafka_level there are no
  /// record batches and no deletions of records. Transactions need transactions_level.
  std::uint32_t formats = runtime::newest_formats;
  bool urgent = false; ///< The batch needs no granted space. A marker is always urgent.
};

/// Who stamps: the node and actor parts of sort keys.
struct stamp_identity {
  node_id node;
  std::uint8_t actor = 0; ///< the shard
};

class appender {
 public:
  /// `shared` takes its buffers from `pool` and outlives the appender. Without it the appender
  /// fills buffers of its own.
  appender(const append_start& start, const options& chosen, runtime::buffer_pool& pool,
           stamp_identity identity, append_arena* shared = nullptr);

  /// Appends a batch in memory; nothing is durable. Errors, with nothing changed: too_large,
  /// invalid_request (no payload and not a control batch, flags that do not fit the rest, or
  /// records deleted that are not in the log), unsupported (not in these formats), exhausted (the
  /// pool is dry, the last runs are not collected, or a grant is under way: try again), read_only
  /// (disk full, fenced, damaged or closed).
  [[nodiscard]] result<sealed_batch> append(const append_request& request);

  /// Appends a batch exactly as another node's log has it, header bytes included. Segments begin
  /// where they begin there, however long they get: when the grant does not reach so far
  /// (exhausted), ask the log with want_space() or want_segment(). Errors as append(), and
  /// bad_format when the header does not follow: number, offset, record, chain, log, time or
  /// segment rule.
  [[nodiscard]] result<sealed_batch>
  append_copy(byte_view header, std::span<const byte_view> payload, bool urgent = false);

  /// Moves what was appended since the last call, of one segment, into `into` (whose memory is
  /// taken in exchange). False and `into` cleared when there is nothing. After a roll there are two
  /// runs: call until false.
  [[nodiscard]] bool collect(sealed_run& into);

  /// What a batch of an idempotent producer is to this log. `fresh`: append it; also where the log
  /// takes nothing, as append() says then, since what stands here may not have reached the disk.
  /// Forgets producers that have been silent for long when there is no room for another.
  [[nodiscard]] producer_judgement judge(const producer_stamp& stamp, std::uint64_t elapsed_ns,
                                         std::uint32_t formats = runtime::newest_formats);

  /// Does the same for a transactional batch: see producer_table::judge_transactional().
  [[nodiscard]] transaction_judgement judge_transactional(const producer_stamp& stamp,
                                                          std::optional<std::uint32_t> joined,
                                                          bool from_zero, std::uint64_t elapsed_ns);
  /// Does the same for a marker. append() takes a marker also beyond the granted space.
  [[nodiscard]] producer_judgement judge_marker(std::uint64_t producer,
                                                std::uint32_t number) const noexcept {
    return takes_batches() ? producers_.judge_marker(producer, number) : producer_judgement{};
  }
  /// Returns what all appended batches say of their producers and transactions.
  [[nodiscard]] const producer_table& producers() const noexcept { return producers_; }

  /// See producer_table::forget_silent().
  void forget_silent_producers(std::uint64_t steady_ns, std::size_t& rows_left,
                               std::uint64_t expiration_ns) {
    producers_.forget_silent(steady_ns, rows_left, expiration_ns);
  }

  void set_grant(const append_grant& grant) noexcept;
  /// The segment takes no more batches: the next one begins another. Returns which segment that is,
  /// for storage::log::end_segment() once all runs were collected; nothing when there is none.
  std::optional<segment_id> end_segment() noexcept;
  /// The term stamped on the following batches. Never goes back.
  void set_term(term now);

  /// What another appender goes on with, here or on another thread: leadership changes who appends.
  /// All runs were collected; this one takes nothing more.
  [[nodiscard]] append_start hand_over();

  /// Stops filling the appender's own buffer, for idle logs when the pool is short. Returns false
  /// if there is none.
  bool release_idle() noexcept { return own_.release(); }
  [[nodiscard]] bool holds_buffer() const noexcept { return own_.holds_buffer(); }

  [[nodiscard]] log_id log() const noexcept { return at_.log; }
  [[nodiscard]] batch_number next_number() const noexcept { return at_.next_number; }
  /// What the next header's sum begins with, unless that batch starts a segment.
  [[nodiscard]] std::uint32_t last_header_crc() const noexcept { return at_.previous_crc; }
  [[nodiscard]] byte_offset end_offset() const noexcept { return at_.next_offset; }
  [[nodiscard]] record_number end_record() const noexcept { return at_.next_record; }
  [[nodiscard]] log_state state() const noexcept { return grant_.state; }
  [[nodiscard]] std::uint64_t last_time_ns() const noexcept { return at_.last_time_ns; }
  /// Adds the memory outside the appender that a batch touches.
  void list_memory(runtime::working_set& into) const noexcept {
    into.add(filling_.batches);
    into.add(filling_.chunks);
    producers_.list_memory(into);
  }

 private:
  [[nodiscard]] bool takes_batches() const noexcept {
    return grant_.state == log_state::open || grant_.state == log_state::no_space ||
           grant_.state == log_state::stalled;
  }
  struct place;                                                 // where the next batch would go
  enum class rolling : std::uint8_t { never, when_ready, now }; // before the segment is full
  [[nodiscard]] result<place> find_place(std::uint64_t image_bytes, rolling wish,
                                         bool urgent) const;
  [[nodiscard]] bool reserve(const place& where, std::uint64_t image_bytes);
  void begin_segment(segment_id segment);
  void stamp(batch_header& header, const append_request& request);
  result<sealed_batch> seal(const place& where, batch_header& header, const std::byte* encoded,
                            std::span<const byte_view> payload);
  [[nodiscard]] append_arena& arena() noexcept {
    return shared_ != nullptr && !grant_.own_buffers ? *shared_ : own_;
  }

  /// An appender copies only the options that it needs, because each batch loads all its members.
  struct limits {
    std::uint64_t payload_bytes_max = 0;
    std::uint64_t producer_bytes_max = 0;
    std::uint64_t segment_bytes = 0;
  };

  append_start at_;
  limits limits_;
  stamp_identity identity_;
  wire::sort_key_source keys_;
  term term_;
  append_grant grant_;
  append_arena own_;
  append_arena* shared_;
  producer_table producers_;
  sealed_run filling_;
  sealed_run finished_; // of the segment before, when a roll came before collect()
};

} // namespace lance::storage
