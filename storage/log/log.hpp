// One log as the storage actor sees it: its segments, the active file, what is durable, and the way
// back for readers. Takes sealed runs in order, writes them in commit groups, one group under way
// at a time, and says what became durable.
//
// Plain core style: calls take the time and inputs; what happened is collected by take_progress().
// Between calls the log acts only in completions of its own files and jobs, on the same thread.
//
// Owned by the shard's storage actor, on its thread. Everything in log_environment outlives it.
// Destroy it only when idle() and leave_wal() (or, in a simulated crash, together with the disk's
// memory of it).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "runtime/blocking_thread.hpp"
#include "runtime/clock.hpp"
#include "runtime/formats_in_use.hpp"
#include "runtime/working_set.hpp"
#include "storage/disk/disk_pulse.hpp"
#include "storage/disk/file.hpp"
#include "storage/disk/options.hpp"
#include "storage/format/fence_note.hpp"
#include "storage/format/index.hpp"
#include "storage/format/sealed_run.hpp"
#include "storage/log/front_part.hpp"
#include "storage/segments/damage.hpp"
#include "storage/segments/log_policy.hpp"
#include "storage/segments/retention.hpp"
#include "storage/segments/segment.hpp"
#include "storage/segments/segment_removal.hpp"
#include "storage/segments/spare_shelf.hpp"
#include "storage/segments/tail_cache.hpp"

namespace lance::storage::remote {
struct object_source;
struct manifest_job;
struct segment_metadata;
} // namespace lance::storage::remote

namespace lance::storage {

struct compacted_job;
struct compacted_list;
struct compaction_switch;
struct pass_input;

/// What happened since the last take_progress().
struct log_progress {
  /// All batches below this number are durable (at this log's level), up to these ends.
  batch_number durable_next;
  byte_offset durable_end;
  record_number durable_records;
  std::uint64_t batches = 0; ///< that became durable since the last call

  log_state state = log_state::open;
  /// Set once, when the log is fenced: batches [durable_next, failed_end) are not acknowledged.
  bool failed = false;
  batch_number failed_end;
  error failure{};

  /// The grant differs from the one last taken: send it to the appender.
  bool grant_changed = false;
  append_grant grant;

  /// So many commit groups were written directly since the last call. Groups in the write-ahead log
  /// count in wal_progress, and set only flush_ns and logged_bytes here.
  std::uint64_t groups = 0;
  std::uint64_t group_bytes = 0;
  std::uint64_t write_ns = 0; ///< of the last group
  std::uint64_t flush_ns = 0;
  std::uint64_t took_ns = 0; ///< both, which may overlap
  /// So many bytes of batches went into the write-ahead log. Their deferred group does not count.
  std::uint64_t logged_bytes = 0;

  std::uint64_t closed_segments = 0; ///< since the last call: these retention may drop
};

/// The oldest records of a log, which retention deletes.
struct deleted_part {
  std::uint64_t records = 0;
  std::uint64_t bytes = 0; ///< of their payloads
  friend bool operator==(const deleted_part&, const deleted_part&) = default;
};

/// An abandoned log's directory has this fate.
enum class disposal : std::uint8_t { deleted, quarantined };

class log {
 public:
  /// Blocks: recovers what the directory holds. Without one the log is new, and nothing is made
  /// before its first batch. A damaged or fenced log opens, read-only, and its files are left as
  /// they are. Errors: io_failed, or bad_format for names that cannot be
  /// the directory's of this log. Nothing was deleted then. Starts nothing: any thread.
  static result<std::unique_ptr<log>> open(const log_environment& environment,
                                           const log_policy& policy);
  ~log();
  log(const log&) = delete;
  log& operator=(const log&) = delete;

  [[nodiscard]] const recovery_report& recovered() const noexcept;
  /// Of the newest batch that recovery found, or that the log kept the numbers of.
  [[nodiscard]] term recovered_term() const noexcept;
  /// What the appender of this log begins with. Call once, before the first submit().
  [[nodiscard]] append_start start();
  /// Returns what an appender begins with that replaces the present one: it continues behind the
  /// last submitted batch, durable or not. The owner must submit no further run of the previous
  /// appender. Returns nothing unless the log is open, nor if its last segment was ended.
  [[nodiscard]] std::optional<append_start> continuation() const;

  // -- writing ---------------------------------------------------------------------------------
  /// Takes the contents of `run` (left cleared, memory kept for reuse). Runs come in the
  /// appender's order. Nothing is written before pump(). With durability::memory the batches
  /// count as durable at once. On a fenced log the run is dropped and reported as failed.
  void submit(sealed_run& run);
  /// Starts the next commit group if one is due and the device is free. Call after submits, and
  /// when due_ns() comes. Completions start further groups by themselves.
  void pump(std::uint64_t now_ns);
  /// Work that is due now and then: index entries written behind, zero-writing ahead, lazy
  /// flushes, another try on a full disk. While needs_ticks(), call every options::tick_ns or so,
  /// steady time.
  void tick(std::uint64_t now_ns);
  /// Steady time at which pump() is next due: a group has lingered, the log becomes quiescent, or
  /// segments that are not read any more are closed. ~0: never, if nothing comes.
  [[nodiscard]] std::uint64_t due_ns() const noexcept;
  /// Returns false if take_progress() would report nothing new.
  [[nodiscard]] bool has_progress() const noexcept;
  [[nodiscard]] log_progress take_progress();
  /// Returns true if the write-ahead log has batches that the segment lacks. The log_owner hears
  /// when their deferred group has ended.
  [[nodiscard]] bool has_deferred() const noexcept;
  /// Returns true if batches wait for a write of the write-ahead log, or are in one. The log_owner
  /// hears when that has ended, whatever the outcome is.
  [[nodiscard]] bool awaits_wal() const noexcept;
  /// Nothing under way and nothing pending. Deferred batches are not pending: see leave_wal().
  [[nodiscard]] bool idle() const noexcept;
  /// False: idle, flushed and indexed; no tick() is needed, only pump() when due_ns() comes. Ask
  /// for both again after submit(), after log_changed() and after reads: most logs of a large node
  /// are quiescent, and cost no time at all.
  [[nodiscard]] bool needs_ticks() const noexcept;
  /// Nothing is under way, though something may be pending: it may be destroyed, and loses that.
  [[nodiscard]] bool at_rest() const noexcept;
  /// A write or a flush of the log's own is under way. A group of deferred batches alone does not
  /// count, because no producer waits for it.
  [[nodiscard]] bool writing() const noexcept;
  /// The log writes its deferred batches, and uses the write-ahead log no more. Returns true when
  /// no replay will touch its files; until then the owner asks again after log_changed(). Only then
  /// may a log that is not closed() be destroyed, and its files be cut, moved or opened again.
  [[nodiscard]] bool leave_wal();
  /// Asks for an orderly end: pending batches are written, and the active segment is closed. That
  /// of a replicated log stays active, as its leader says where segments end; the next start goes
  /// on with it. Done when closed(); no submit() after. Keep ticking until then.
  void close();
  /// Ends a log that is to be deleted, also after close(): nothing further is written, what is
  /// pending is dropped. So it needs no room on the disk, unless its directory goes to the
  /// quarantine: that gets the deferred batches, in the file `deferred`. Done when closed().
  void abandon(disposal how = disposal::deleted);
  [[nodiscard]] bool closed() const noexcept;

  // -- what is here ----------------------------------------------------------------------------
  [[nodiscard]] log_id id() const noexcept;
  [[nodiscard]] const std::string& directory() const noexcept;
  [[nodiscard]] durability level() const noexcept;
  void set_level(durability level, std::uint64_t linger_ns); ///< from the next group on
  void set_retention(const retention_policy& policy);
  void set_compaction(const std::optional<wire::compaction_settings>& settings);
  void set_remote(const std::optional<wire::remote_settings>& settings);
  void set_replicated(bool replicated); ///< as log_policy::replicated
  [[nodiscard]] log_state state() const noexcept;
  /// The segments, and so the Raft log, start here.
  [[nodiscard]] batch_number start_number() const noexcept;
  [[nodiscard]] byte_offset start_offset() const noexcept;
  [[nodiscard]] record_number start_record() const noexcept;
  /// Readers start here: at the front part, if there is one. Compaction never moves this place.
  [[nodiscard]] batch_number first_number() const noexcept;
  [[nodiscard]] byte_offset first_offset() const noexcept;
  [[nodiscard]] record_number first_record() const noexcept;
  /// The first place from this one on that the log has, or will have: readers pass over what
  /// retention has removed, and over gaps (recovery_report::missing).
  [[nodiscard]] byte_offset readable_from(byte_offset offset) const noexcept;
  [[nodiscard]] record_number readable_from(record_number record) const noexcept;
  /// Where the durable batches that follow each other from a readable place on end.
  [[nodiscard]] byte_offset readable_to(byte_offset from) const noexcept;
  [[nodiscard]] batch_number durable_next() const noexcept;
  [[nodiscard]] byte_offset durable_end() const noexcept;
  [[nodiscard]] record_number durable_records() const noexcept;
  [[nodiscard]] std::uint64_t disk_bytes() const noexcept; ///< Compacted files count, too.
  /// Returns disk_bytes() and the size of the segments that are only in the bucket.
  [[nodiscard]] std::uint64_t total_bytes() const noexcept;
  [[nodiscard]] std::size_t segment_count() const noexcept;
  /// `at` < segment_count(); ascending; the last may be active.
  [[nodiscard]] const segment_facts& segment_at(std::size_t at) const noexcept;
  [[nodiscard]] bool has_active() const noexcept;

  // -- finding: durable batches only -----------------------------------------------------------
  /// Errors of all: offset_out_of_range (below the start or not durable), io_failed; corrupt when
  /// the index of a segment is no index (the segment is doubted then); loading, after which the
  /// caller repeats the lookup (background_loads.hpp).
  ///
  /// find_number() and segment_of() know only segments. Below the border the other lookups return
  /// the first batch at or after the place, which may be the first one behind the border. A batch
  /// of a compacted file has a number of that file's own, and is_compacted(entry.key) holds. A
  /// lookup in a remote part may fail with not_here (remote_part.hpp).
  [[nodiscard]] result<located_batch> find_number(batch_number number);
  [[nodiscard]] result<located_batch> find_offset(byte_offset offset);
  /// Does the same for the first visible offset. Monitors poll it, so the log remembers the batch.
  [[nodiscard]] result<located_batch> find_start(byte_offset offset);
  [[nodiscard]] result<located_batch> find_record(record_number record);
  /// The first batch appended at or after the wall time (storage/format/times.hpp, first_since).
  [[nodiscard]] result<located_batch> find_time(std::uint64_t time_ns);
  /// The first batch that may have a record at or after this time, by the records' own times (in
  /// the index they are whole seconds, rounded up), or by the append time where there are none.
  /// The first such lookup reads the indexes up to that batch, 64 bytes for each batch, a part with
  /// each call. A further error: incomplete (call again, when others have had their turn).
  [[nodiscard]] result<located_batch> find_record_time(std::uint64_t time_ms);
  /// Returns the first and the last batch in [from, end) whose newest record lies in the
  /// latest second. If no record has a time, both are the first batch. Errors as above.
  [[nodiscard]] result<std::pair<located_batch, located_batch>>
  find_newest_records(batch_number from, batch_number end);

  /// Of the clock that batches' times are compared with.
  [[nodiscard]] moment now() const noexcept;

  // -- transactions ----------------------------------------------------------------------------
  /// Returns where committed readers stop, between the log's start and `committed`. The owner calls
  /// this whenever the committed end has moved, because the log then frees ended transactions.
  [[nodiscard]] log_place stable_end(const log_place& committed);
  /// Returns whether the transaction of a batch below the stable end has aborted. The first call
  /// for a closed segment loads small files. The errors are those of finding,
  /// log_opening (a file is being rebuilt, and the reader retries), and corrupt (a marker is lost).
  [[nodiscard]] result<bool> is_aborted(const located_batch& batch);

  // -- the part in front of the segments -------------------------------------------------------
  /// Returns null while no part covers batches. The next finished job ends the pointer's life.
  [[nodiscard]] front_part* front() const noexcept { return front_; }
  /// Returns the first batch behind the front part. The owner trims the segments in front of it.
  [[nodiscard]] batch_number border() const noexcept;

  // -- compaction ------------------------------------------------------------------------------
  /// Returns the list of the compacted part, or null without one. The next finished job ends the
  /// pointer's life.
  [[nodiscard]] const compacted_list* compacted() const noexcept {
    return front_ != nullptr ? front_->compacted() : nullptr;
  }
  /// Returns a copy of that list, or an empty list at the start of the segments.
  [[nodiscard]] compacted_list compacted_or_empty() const;
  /// Returns the open compacted file of a batch that a lookup has just found. The file stays
  /// readable while the caller holds it, also behind a switch. The errors are those of finding.
  [[nodiscard]] result<std::shared_ptr<segment>> compacted_file_of(const located_batch& batch);
  /// Returns the segments from the border on.
  [[nodiscard]] std::vector<aging_segment> dirty_segments(const moment& now);
  /// Returns what the log knows of a pass: directory, list, segments and the bounds of a file.
  [[nodiscard]] pass_input input_of_pass() const;

  /// Returns the job that makes a switch durable. The error is invalid_request if the log cannot
  /// take the switch any more: the pass must end then, and the next job deletes its file.
  [[nodiscard]] result<compacted_job> begin_switch(const compaction_switch& change);
  /// Returns whether a job is due: replaced files are to be deleted, a failed write has left the
  /// list in doubt, or files lie below `start`, which retention or DeleteRecords has decided.
  [[nodiscard]] bool has_compacted_job(batch_number start) const noexcept;
  [[nodiscard]] compacted_job take_compacted_job(batch_number start);
  /// Takes a job back after its run(), also a failed one. Readers use a written list from now on.
  void finish_compacted_job(compacted_job& job);

  // -- the bucket ------------------------------------------------------------------------------
  /// Returns null without a remote part. The next finished job ends the pointer's life.
  [[nodiscard]] remote_part* remote() const noexcept {
    return front_ != nullptr ? front_->remote() : nullptr;
  }
  /// Returns what segment_object needs for the closed segment that begins with this batch. The
  /// errors are those of finding.
  [[nodiscard]] result<remote::object_source> source_of_object(batch_number first);
  /// Returns where the closed segments end that the disk does not keep by the `local` policy. The
  /// result is border() if there are none, or if the log cannot have a remote part now.
  [[nodiscard]] batch_number plan_offload(const moment& now, const retention_policy& local);
  /// Returns the job that adds the rows to the remote part. The caller has seen their objects in
  /// the bucket. The error is invalid_request unless they are the rows of the first closed segments
  /// from the border on, and the log can have a remote part.
  [[nodiscard]] result<remote::manifest_job>
  begin_offload(std::vector<remote::segment_metadata> rows);
  /// Returns whether a job is due: a failed write has left the list in doubt, or rows lie below
  /// `start`, which retention or DeleteRecords has decided.
  [[nodiscard]] bool has_remote_job(batch_number start) const noexcept;
  [[nodiscard]] remote::manifest_job take_remote_job(batch_number start);
  /// Takes a job back after its run(), also a failed one. Readers use a written list from now on.
  void finish_remote_job(remote::manifest_job& job);

  // -- retention -------------------------------------------------------------------------------
  /// Retention sees the front part as the oldest segments, and then the segments from the border
  /// on. retention_plan::drop counts these.
  [[nodiscard]] std::size_t retained_count() const noexcept;
  /// Returns the first one instead of one that cannot be read, so that no caller deletes too much.
  [[nodiscard]] segment_facts retained_at(std::size_t at) const;
  /// Returns how many of the first `count` pass the test, which holds for a prefix. The search
  /// looks at O(log n) of them, and one that cannot be read fails the test.
  [[nodiscard]] std::size_t
  retained_prefix(std::size_t count, const std::function<bool(const segment_facts&)>& holds) const;
  /// Returns the size of those in [from, to), or less if a row cannot be read.
  [[nodiscard]] std::uint64_t retained_bytes(std::size_t from, std::size_t to) const;
  /// What the log's policy asks for now.
  [[nodiscard]] retention_plan plan_retention(const moment& now);
  /// What another policy would ask for.
  [[nodiscard]] retention_plan plan_retention(const moment& now, const retention_policy& policy);
  /// What a policy will have deleted at a moment to come, of the records that are here now.
  [[nodiscard]] deleted_part deleted_by(const moment& then, const retention_policy& policy);
  /// Takes the leading closed segments all of whose batches are below `number` out of the log, to
  /// be removed with run(); one removal at a time. When nothing would stay that outlives a crash,
  /// the removal keeps the numbers, so that they never start again. It is empty while the last
  /// batch is being looked up for that. While the log has a front part, only segments below the
  /// border go.
  [[nodiscard]] segment_removal take_before(batch_number number);
  /// After run(), always: what could not be removed becomes the front of the log again, and files
  /// that were kept its next segments.
  void put_back(segment_removal& removal);
  /// All three in one; blocks. Returns how many went.
  result<std::size_t> drop_segments_before(batch_number number);

  /// The appender takes nothing more for this segment (appender::end_segment()), and all its runs
  /// were submitted: it is closed as soon as they are durable, though none follows.
  void end_segment(segment_id which);
  /// The appender copies a log whose segments are shorter or longer than options::segment_bytes,
  /// and its next batch takes `bytes`. want_segment(): the batch begins a segment, however little
  /// is in this one. want_space(): the batch belongs into this one, however much is in it already.
  /// The grant tells when there is space.
  void want_segment(std::uint64_t bytes);
  void want_space(std::uint64_t bytes);
  /// An ended segment is not closed yet.
  [[nodiscard]] bool ending() const noexcept;
  /// What the durable batches say of idempotent producers.
  [[nodiscard]] const producer_table& producers() const noexcept;
  /// See producer_table::forget_silent().
  void forget_silent_producers(std::uint64_t steady_ns, std::size_t& rows_left,
                               std::uint64_t expiration_ns);
  /// Nothing can be dropped: what it holds of producers could not be written yet for want of room.
  [[nodiscard]] bool producers_owed() const noexcept;
  /// While held, no further space is allocated but for batches that were accepted: the disk is
  /// needed for others. The log takes what fits into the space that it has; state() is no_space
  /// when that may be too little for a batch.
  void hold_space(bool held);

  // -- bit rot ---------------------------------------------------------------------------------
  /// What is known to be damaged, and what is doubted. Reads add to it; whoever looks through whole
  /// segments adds and takes off.
  [[nodiscard]] damage_list& damage() noexcept;
  /// Returns whether the log has this closed segment, or the compacted file with this id.
  [[nodiscard]] bool
  is_closed_segment(segment_id segment,
                    std::optional<std::uint64_t> compacted_id = {}) const noexcept;
  /// The index of a closed segment was written anew (and renamed over the old): reads go on with
  /// it. Nothing happens when there is no such segment.
  void reload_index(segment_id segment, std::optional<std::uint64_t> compacted_id = {});

  // -- for storage::reader ---------------------------------------------------------------------
  /// The segment that holds the batch, open, or an error as above.
  [[nodiscard]] result<std::shared_ptr<segment>> segment_of(batch_number number);
  /// Does what find_offset() does, but also in the segments that wait for their trim.
  [[nodiscard]] result<located_batch> find_in_segments(byte_offset offset);
  /// Bytes of the segment's file from `position` on that are in memory: not written yet, or in a
  /// cache. Empty when not. Holds until the next call that is not const.
  [[nodiscard]] byte_view in_memory(segment_id segment, std::uint64_t position) noexcept;
  /// Returns where the batches end that the segment's file has. Later ones are only in memory.
  [[nodiscard]] std::uint64_t written_end(const segment& in) const noexcept;
  /// Takes what was read and verified.
  [[nodiscard]] image_line& images() noexcept;
  /// A backlog bypasses the cache, and no zeros are preallocated for its batches.
  void bypass_cache(bool bypassed) noexcept;

  /// Adds the memory that a batch touches.
  void list_memory(runtime::working_set& into) const noexcept;

 private:
  struct core;
  explicit log(std::unique_ptr<core> made);
  std::unique_ptr<core> core_;
  front_part* front_ = nullptr; // The core owns the part.
};

/// Returns how many records lie in a gap of the remote part, or in files that other programs have
/// deleted, as far as recovery noticed.
[[nodiscard]] std::uint64_t missing_records(const log& of) noexcept;

} // namespace lance::storage
