// Answers one read request of a connection: looks the offsets up, reads through storage::reader
// into reply buffers, and says what came of it. A bounded number of them exist per shard; a request
// waits until one is free and enough reply buffers are to be had.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>

#include "actors/shard/blank_batches.hpp"
#include "actors/shard/visible_part.hpp"
#include "storage/log/reader.hpp"
#include "storage/runs/run_pool.hpp"

namespace lance::actors {

class fetcher;

/// Hears when a fetcher has its reply complete, or met damage on the way. On the actor's thread.
class fetch_owner {
 public:
  virtual void fetched(fetcher& by) = 0;

 protected:
  ~fetch_owner() = default;
};

/// Which of the free reply buffers a read may take.
struct buffer_claim {
  /// False while other reads wait for buffers: the read may only fill what its reply has already.
  bool takes = true;
  /// So many buffers must stay free, unless the read needs nearly the whole pool.
  std::uint32_t spare = 0;
};

class fetcher final : public storage::read_operation {
 public:
  fetcher(fetch_owner& owner, storage::reader& reader, runtime::buffer_pool& replies,
          storage::run_pool* runs = nullptr)
      : owner_(owner), reader_(reader), replies_(replies), runs_(runs) {}

  /// Where a record lies that readers may ask for: up to the committed end, at either level.
  /// Errors: offset_out_of_range; those of storage::log::find_record().
  [[nodiscard]] static result<byte_offset> offset_of(record_number record, storage::log& log,
                                                     const visible_part& visible);
  /// Sets `start` of a fetch by record to the offset of that record's batch; after an error one
  /// that the log does not have. After not_here it is the beginning of the record's segment.
  [[nodiscard]] static result<> find_start(data_fetch& wanted, storage::log& log,
                                           const visible_part& visible);
  /// Whether a reader who follows should wait for more.
  [[nodiscard]] static bool should_wait(const read_request& request, const storage::log& log,
                                        const visible_part& visible);

  /// Starts, from an offset that find_start() has found where the fetch is by record. `log` stays
  /// until fetched(). The reply fills at most `buffers`, more only for a single
  /// batch that is larger. What an earlier read has put into the reply stays in front. False: not
  /// enough reply buffers now; nothing was begun. Without `now` the fetcher reads the log's clock.
  bool begin(const read_request& request, runtime::message_ref<read_reply>& reply,
             storage::log& log, const visible_part& visible, std::uint32_t buffers,
             buffer_claim claim = {}, std::optional<storage::moment> now = {});

  [[nodiscard]] runtime::message_ref<read_reply>& reply() noexcept { return reply_; }
  [[nodiscard]] const read_request& request() const noexcept { return *request_; }
  /// The elapsed time at which the read began.
  [[nodiscard]] std::uint64_t began_ns() const noexcept { return now_.elapsed_ns; }
  /// Null while the fetcher is idle.
  [[nodiscard]] storage::log* log() const noexcept { return log_; }
  /// Where this read lies in the reply: the buffer, and the place in its data.
  [[nodiscard]] std::size_t first_buffer() const noexcept { return first_; }
  [[nodiscard]] std::uint32_t first_byte() const noexcept { return first_byte_; }
  /// The fetcher reports the range that it has read, and whether memory had all of it. The offsets
  /// of a compacted file are packed ones (storage::packed_offset).
  [[nodiscard]] byte_offset begin_offset() const noexcept { return begin_; }
  [[nodiscard]] byte_offset end_offset() const noexcept { return at_; }
  [[nodiscard]] bool from_memory() const noexcept { return from_memory_; }
  /// The fetcher has planned these last runs of the reply instead of reading batches.
  [[nodiscard]] std::uint32_t planned_runs() const noexcept { return planned_runs_; }
  [[nodiscard]] std::uint64_t streamed_bytes() const noexcept { return streamed_bytes_; }
  void release() noexcept {
    request_.reset();
    log_ = nullptr;
    compacted.reset();
    piece.reset();
  }

 private:
  /// The entries of so many batches stay within half a reply buffer.
  static constexpr std::size_t batches_max = 4096;

  struct plan {
    byte_offset begin;
    byte_offset end;
    std::uint32_t entry_bytes = 0; ///< of batch entries in front of the data
    bool blank = false; ///< Nothing is read. The only batch is blank, and counts in `entry_bytes`.
    [[nodiscard]] bool empty() const noexcept { return begin == end && !blank; }
    [[nodiscard]] std::uint64_t bytes() const noexcept {
      return entry_bytes + (end.value - begin.value);
    }
  };

  void finished(result<storage::read_outcome> outcome) override;
  /// Only a fetch may call this function.
  [[nodiscard]] const data_fetch& fetch() const { return std::get<data_fetch>(request_->what); }
  void look_up(const position_lookup& wanted);
  void look_up_front_start();
  void look_up_local_start();
  /// Answers a lookup whose piece is missing with the first batch of that segment.
  void look_up_row(const position_lookup& wanted);
  void look_up_term_end(batch_number term_end);
  void look_up_newest_record(record_number from);
  result<plan> plan_bytes();
  result<plan> plan_batches();
  result<plan> plan_segments(byte_offset from);
  /// Returns false if the batches have to be read now.
  result<bool> plan_runs(const storage::located_batch& first);
  result<> hold_piece(const storage::located_batch& first);
  /// `in` keeps the segment between the calls of one plan.
  [[nodiscard]] result<storage::located_batch> next_batch(batch_number previous,
                                                          std::shared_ptr<storage::segment>& in);
  /// Returns whether the reply takes the batch behind so many bytes of entries and payloads.
  [[nodiscard]] bool has_room(std::uint64_t bytes, const storage::index_entry& batch) const {
    return (entries_.empty() && fetch().whole_first) ||
           bytes + wire::batch_entry_bytes + batch.payload_length <=
               std::min<std::uint64_t>(fetch().max_bytes, most_);
  }
  [[nodiscard]] wire::batch_entry entry_for(const storage::index_entry& batch) const {
    return {batch.offset,       batch.first_record,   storage::told_ns(batch.appended(), now_),
            batch.record_count, batch.payload_length, fetch().formats && batch.record_batch,
            batch.sparse};
  }
  result<> admit(const storage::located_batch& batch, byte_offset begin);
  result<plan> plan_no_batches(byte_offset from);
  bool reserve(const plan& planned, buffer_claim claim);
  void fill(const plan& planned);
  void begin_filling();
  void go_on_after_retention();
  void read_on();
  void end_before_damage();
  void end_before_record_batch(byte_offset begin);
  void note_sums();
  void note_records();
  void end(bool done, errc refusal = {});

  // The following functions are in compacted_reads.cpp.
  [[nodiscard]] static result<byte_offset> offset_below_border(record_number record,
                                                               storage::log& log);
  [[nodiscard]] bool reads_gaps() const { return fetch().gaps && fetch().formats; }
  tl::unexpected<error> refuse_gaps();
  void note_no_marker() noexcept;
  result<plan> plan_compacted_log(byte_offset from);
  result<plan> plan_below_border(byte_offset from);
  result<plan> plan_compacted_file(const storage::located_batch& first);
  plan plan_final_gap(byte_offset from);
  void end_with_blank_batch(std::byte* to);

  fetch_owner& owner_;
  storage::reader& reader_;
  runtime::buffer_pool& replies_;
  storage::run_pool* runs_;
  std::uint32_t planned_runs_ = 0;
  std::uint64_t streamed_bytes_ = 0;
  std::optional<read_request> request_; ///< while it reads
  runtime::message_ref<read_reply> reply_;
  storage::log* log_ = nullptr;
  visible_part visible_;               ///< The reader saw this part of the log when the read began.
  storage::log_place committed_;       ///< The log ended here then, which may be behind that part.
  storage::moment now_;                ///< The read began at this time.
  std::vector<payload_place> aborted_; ///< Aborted batches are blanked after the read.
  std::vector<wire::batch_entry> entries_;
  wire::compaction_bounds bounds_; ///< The bounds precede the entries if the reply is `compacted`.
  std::uint64_t most_ = 0;         ///< bytes of this reply
  byte_offset begin_;              ///< of the data of this reply
  byte_offset at_;
  byte_offset end_;
  bool from_memory_ = true;
  std::size_t held_ = 0;         ///< buffers that earlier reads have filled
  std::uint32_t held_bytes_ = 0; ///< of the last of them
  std::size_t first_ = 0;        ///< buffer in which this read begins
  std::uint32_t first_byte_ = 0; ///< and where in its data
  std::size_t filling_ = 0;      ///< reply buffer being filled
  std::uint32_t filled_ = 0;     ///< of it, from its data's beginning
  std::uint64_t data_at_ = 0;    ///< where the reply's data begins with `begin_`
  std::vector<storage::payload_sum> sums_known_;
};

} // namespace lance::actors
