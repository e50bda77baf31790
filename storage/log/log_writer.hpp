// The writing half of a log: takes accepted batches, cuts them into commit groups, says what counts
// as durable, and moves from segment to segment. What each step needs has a type of its own; this
// one says in which order they go.
//
//   commit_queue      accepted batches that are not on disk yet
//   deferred_batches  those that only the write-ahead log has
//   commit_write      the group that is under way
//   active_segment    the file that takes it: name, index, zeros ahead
//   log_space         space ahead of the batches
//   segment_closer    segments that the log has left, and what is known of producers
//   log_fence         a write or flush has failed
//
// Part of a log, on the storage actor's thread. Jobs run on the helper's and touch only what they
// were given.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "storage/disk/repeated_step.hpp"
#include "storage/log/active_segment.hpp"
#include "storage/log/commit_queue.hpp"
#include "storage/log/commit_write.hpp"
#include "storage/log/deferred_batches.hpp"
#include "storage/log/group_linger.hpp"
#include "storage/log/log.hpp"
#include "storage/log/log_fence.hpp"
#include "storage/log/log_space.hpp"
#include "storage/log/outcome_finder.hpp"
#include "storage/log/segment_closer.hpp"
#include "storage/recovery/open_log.hpp"
#include "storage/segments/segment_list.hpp"

namespace lance::storage {

class log_writer final : private writer_host, private deferral_host {
 public:
  /// `environment` outlives it. `segments` is the log's list: the writer appends to it and grows
  /// its last. `changed` is called whenever there is progress
  /// to take, once until it is taken.
  log_writer(const log_environment& environment, const log_policy& policy, opened_log& opened,
             segment_list& segments, std::function<void()> changed);
  log_writer(const log_writer&) = delete;
  log_writer& operator=(const log_writer&) = delete;

  /// Begins to promise space.
  void begin() { keep_space(); }
  void submit(sealed_run& run);
  /// See log::continuation().
  [[nodiscard]] std::optional<append_start> continuation() const;
  void pump(std::uint64_t now_ns);
  void tick(std::uint64_t now_ns);
  void close();
  void abandon(disposal how);
  [[nodiscard]] bool leave_wal();
  void set_level(durability level, std::uint64_t linger_ns);
  void set_retention(const retention_policy& policy);
  void set_compaction(const std::optional<wire::compaction_settings>& settings);
  void set_remote(const std::optional<wire::remote_settings>& settings);
  void set_replicated(bool replicated) noexcept { policy_.replicated = replicated; }
  void end_segment(segment_id which);
  void want_segment(std::uint64_t bytes);
  void want_space(std::uint64_t bytes);
  void hold_space(bool held);
  /// The grant can change without a call of `changed`, for example within submit().
  [[nodiscard]] bool has_progress() const noexcept { return noted_ || grant() != granted_; }
  [[nodiscard]] log_progress take_progress();
  [[nodiscard]] bool has_deferred() const noexcept { return !deferred_.empty(); }
  /// See log::awaits_wal().
  [[nodiscard]] bool awaits_wal() const noexcept;
  /// The grant as of now; counts as taken.
  [[nodiscard]] append_grant take_grant();

  [[nodiscard]] std::uint64_t due_ns() const noexcept;
  [[nodiscard]] bool idle() const noexcept;
  [[nodiscard]] bool needs_ticks() const noexcept;
  [[nodiscard]] bool at_rest() const noexcept;
  [[nodiscard]] bool closed() const noexcept { return closed_; }
  [[nodiscard]] bool writing() const noexcept {
    return write_.in_flight() && !writes_only_deferred();
  }
  [[nodiscard]] bool ending() const noexcept { return ending_.has_value() || !closer_.empty(); }
  [[nodiscard]] log_state state() const noexcept;
  [[nodiscard]] bool has_active() const noexcept { return active_.exists(); }
  /// It has a flushed batch, and its name is durable too.
  [[nodiscard]] bool active_outlives_crash() const noexcept {
    return active_.exists() && active_.flushed_batches() > 0;
  }
  [[nodiscard]] batch_number durable_next() const noexcept { return durable_.next; }
  [[nodiscard]] byte_offset durable_end() const noexcept { return durable_.offset; }
  [[nodiscard]] record_number durable_records() const noexcept { return durable_.record; }
  [[nodiscard]] const producer_table& producers() const noexcept { return closer_.producers(); }
  void settle(batch_number committed_next) { closer_.settle(committed_next); }
  /// See outcome_finder::find().
  [[nodiscard]] result<batch_outcome> find_outcome(const std::shared_ptr<segment>& in,
                                                   batch_number batch, damage_list& damage);
  void forget_silent_producers(std::uint64_t steady_ns, std::size_t& rows_left,
                               std::uint64_t expiration_ns) {
    closer_.forget_silent_producers(steady_ns, rows_left, expiration_ns);
  }
  /// The file `producers` does not hold for all closed segments: none may be dropped.
  [[nodiscard]] bool producers_owed() const noexcept { return closer_.owes_producers(); }
  [[nodiscard]] spare_shelf& shelf() noexcept { return space_.shelf(); }
  [[nodiscard]] const log_policy& policy() const noexcept { return policy_; }
  [[nodiscard]] byte_view in_memory(segment_id segment, std::uint64_t position) noexcept;
  [[nodiscard]] std::uint64_t written_end(const segment& in) const noexcept {
    return active_.is(in.facts().id) ? active_.written_end() : in.facts().file_bytes;
  }
  [[nodiscard]] image_line& images() noexcept { return line_.images(); }
  void set_backlog(bool in_backlog) noexcept {
    line_.set_bypassed(in_backlog);
    space_.set_backlog(in_backlog);
  }
  /// Adds the memory outside the writer that submit() touches.
  void list_memory(runtime::working_set& into) const noexcept {
    queue_.list_memory(into);
    into.add(active_.get().get());
  }

 private:
  struct log_end {
    batch_number next;
    byte_offset offset;
    record_number record;
  };
  /// Behind the last batch submitted.
  struct accepted_end {
    batch_number next;
    segment_id segment;         ///< of the batch
    std::uint64_t position = 0; ///< in the segment's file
    std::uint64_t previous = 0; ///< the same in the segment before
  };
  /// The next header depends on these fields of the last submitted batch.
  struct last_header {
    term in_term;
    wire::sort_key key;
    std::uint64_t time_ns = 0;
    std::uint32_t crc = 0;
  };

  // writer_host
  void go_on() override;
  void named() override;
  void note_change() override;
  [[nodiscard]] bool waits_out(const error& why) override;
  void note_descriptor_had() override;
  void fence(const error& why, std::string_view reason) override;

  // log_writer_wal.cpp: small groups go into the write-ahead log
  [[nodiscard]] bool may_defer() const noexcept override;
  [[nodiscard]] bool enters_wal(const commit_group& group, std::uint64_t now_ns) override;
  void left_wal_write(const commit_group& group, bool done) override;
  void list_wal_memory(runtime::working_set& into) const noexcept override;
  [[nodiscard]] bool offer_to_wal(std::uint64_t now_ns);
  [[nodiscard]] bool deferred_group_is_due() const noexcept;
  void save_deferred();
  [[nodiscard]] bool writes_only_deferred() const noexcept {
    return busy_ && !write_.only_flushes() && write_.group().batches == 0;
  }

  // log_writer.cpp: groups, and what they make durable
  void enqueue(sealed_run& run, std::uint64_t now_ns);
  void start_next(std::uint64_t now_ns);
  void start_one(std::uint64_t now_ns);
  [[nodiscard]] bool lingers(std::uint64_t now_ns) noexcept;
  void start_direct(std::uint64_t now_ns);
  void start_group(const commit_group& group, std::uint64_t now_ns);
  [[nodiscard]] bool needs_flush(const commit_group& group) const noexcept;
  [[nodiscard]] bool is_lost(std::uint64_t now_ns);
  [[nodiscard]] bool has_lost_file() noexcept override;
  void expose(const commit_group& group);
  [[nodiscard]] bool flush_is_due(std::uint64_t now_ns) const noexcept;
  void start_flush();
  void answered(const result<>& outcome);
  void flush_ended(const result<>& outcome);
  void conclude_group();
  void expose_what_may();
  void expose_next();
  void lose_file() override;
  void drop_pending();
  [[nodiscard]] bool has_own_operation() const noexcept;
  [[nodiscard]] append_grant grant() const noexcept;
  [[nodiscard]] std::uint64_t now() const noexcept { return environment_.clock->steady_ns(); }

  // log_writer_segments.cpp: segments and space, and the end
  [[nodiscard]] bool enter_segment(segment_id id);
  void leave_segment();
  void try_end_segment();
  void close_next(bool again = false);
  void try_finish_close();
  [[nodiscard]] bool save_active();
  void keep_space();
  [[nodiscard]] space_needs needs() const noexcept;
  void end_descriptor_wait();
  [[nodiscard]] std::uint64_t zeros_wanted(bool going_on) const noexcept;
  [[nodiscard]] bool may_quiesce() const noexcept;
  void quiesce();
  [[nodiscard]] bool writable() const noexcept {
    return !fence_.is_raised() && !damaged_ && !closed_;
  }

  const log_environment& environment_;
  log_policy policy_;
  segment_list& segments_;
  std::function<void()> changed_;
  tail_line line_;

  commit_queue queue_;
  deferred_batches deferred_;
  bool skips_zeros_ = false;              // The last group was deferred, or met a busy disk.
  std::optional<std::uint64_t> burst_ns_; // The queue was last long at this time.
  std::size_t exposed_ = 0; // leading batches of the queue that count as durable already
  accepted_end accepted_;
  last_header last_;
  log_end durable_;
  log_progress progress_;
  append_grant granted_;
  bool noted_ = false;

  active_segment active_;
  std::uint64_t ordinal_ = 0; // segments begun since opening
  commit_write write_;
  group_linger linger_;
  bool busy_ = false; // a group or a flush is under way, or waits for the names of its file
  repeated_step starting_;
  std::uint64_t last_flush_ns_ = 0;

  log_space space_;
  segment_closer closer_;
  std::unique_ptr<outcome_finder> outcomes_; // The first reader of a transaction makes it.
  log_fence fence_;

  std::optional<segment_id> ending_; // takes no more batches, though none follows
  bool descriptors_short_ = false;   // or memory: what failed for them is tried again
  bool stalled_ = false;             // the disk had no space for a group
  bool lost_ = false;                // The segment's file was deleted or moved.
  bool damaged_ = false;
  bool closing_ = false;
  std::optional<disposal> abandoned_;
  bool closed_ = false;
};

} // namespace lance::storage
