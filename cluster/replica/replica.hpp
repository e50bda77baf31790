// One member of one log's group, on its disk: the raft core, the log it speaks of, and the deeds
// between the two in the order the core wants them (raft_output.hpp). What the core takes for done
// is done here before the core hears anything else; meanwhile messages wait, and beyond a bound are
// lost, as any message may be.
//
// While it follows, batches come from the leader and are appended here, byte for byte. While it
// leads, whoever gives batches their place (ingestion, on another thread perhaps) has the appender:
// lead() hands over what it begins with, follow() ends it, and the runs come back by submit(). When
// leadership is lost, the replica appends behind the last submitted batch, without waiting for
// ingestion or the disk. What was appended and never submitted is dropped: nobody was told of that,
// here or elsewhere. The log is reopened only to be cut, or when its state is unusual.
//
// What cannot be carried out (a disk that fails under a cut, a batch that does not fit) ends the
// core, not the process: a new one begins with what is on the disk, as after a crash.
//
// Owned by the shard's storage actor, on its thread, where the log's completions come, too. Time
// and chance are arguments. Destroy it only when idle(), or together with the disk's memory of it.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "cluster/replica/batch_copies.hpp"
#include "cluster/replica/open_replica.hpp"
#include "cluster/replica/replica_feed.hpp"
#include "cluster/replica/space_exception.hpp"
#include "runtime/received_bytes.hpp"
#include "storage/disk/ring.hpp"
#include "storage/log/appender.hpp"

namespace lance::cluster {

class replica;
struct replica_compaction;

/// Whoever carries a replica. Called from within the replica's calls and the log's completions;
/// must not call the replica back, but for persisted(). Where nothing is said about it the owner
/// looks at the replica after each of its calls: committed_end, acks.
class replica_owner {
 public:
  /// Sync the row in votes.log, then persisted(), at once or later.
  virtual void persist(replica& who, const vote_record& row) = 0;
  /// May be lost. `beside`: valid during the call.
  virtual void send(replica& who, const message& what, std::span<const byte_view> beside) = 0;
  /// Returns the size of the next read of a follower's backlog, which the owner may reduce.
  [[nodiscard]] virtual std::uint64_t fetch_bytes(const fetch_request& what) const {
    return what.bytes_max;
  }
  /// Permits the read of a follower's backlog. Without a permit the link is busy, and the owner
  /// calls resume_fetch() later.
  virtual std::optional<read_permit> permit_fetch(replica&, const fetch_request&) {
    return read_permit{};
  }
  /// That read has ended, and its batches are about to be sent.
  virtual void fetched(replica&, const fetched_range&) {}
  /// Append from here on, stamping the term; grants come by granted().
  virtual void lead(replica& who, const storage::append_start& start, term in_term) = 0;
  /// Append this control batch, between two others: its payload is encode(what), and the header
  /// says what it deletes.
  virtual void append_control(replica& who, const control_batch& what) = 0;
  virtual void granted(replica& who, const storage::append_grant& grant) = 0;
  /// What the log did since the last word; grants are told by themselves.
  virtual void progressed(replica& who, const storage::log_progress& what) = 0;
  /// No more appends; what comes after, of that leadership, is dropped.
  virtual void follow(replica& who) = 0;
  /// An output was carried out up to where it is told: roles, reads, events, ends. `out` is the
  /// core's.
  virtual void told(replica& who, const raft_output& out) = 0;
  /// The log is going to be closed and opened again: end what reads it. True once nothing does.
  virtual bool let_go(replica& who, storage::log& log) = 0;
  /// The log is another object now, or none.
  virtual void opened(replica& who) = 0;
  /// Call settle() soon.
  virtual void wake(replica& who) = 0;

 protected:
  ~replica_owner() = default;
};

/// What the replicas of a shard share; outlives them.
struct replica_places {
  const storage::log_environment* environment = nullptr;
  runtime::buffer_pool* copies = nullptr; ///< of followers' appends; taken from on this thread
  storage::reader* reader = nullptr;
  raft_options chosen;
  node_id self;
  std::uint8_t actor = 0; ///< in sort keys
  /// Followers share these buffers of `copies`. Without them each follower fills its own.
  storage::append_arena* arena = nullptr;
};

/// Returns true if the owner must call make_room() of its replicas: more than half of the
/// followers' buffers are lent, or the remaining ones cannot take the largest batch.
[[nodiscard]] bool copies_are_scarce(const runtime::buffer_pool& copies,
                                     std::uint64_t payload_bytes_max) noexcept;

/// For the metrics; since the beginning. What was not done:
struct replica_counts {
  std::uint64_t messages_dropped = 0;   ///< while the replica was busy
  std::uint64_t messages_refused = 0;   ///< batches that do not verify or do not fit
  std::uint64_t messages_starved = 0;   ///< batches for which there is no room on the disk
  std::uint64_t started_over = 0;       ///< with a new core
  std::uint64_t elections_declined = 0; ///< See replica::set_losses().
  // And what was.
  std::uint64_t segments_dropped = 0;
  std::uint64_t bytes_dropped = 0;
  std::uint64_t segments_offloaded = 0;
  std::uint64_t bytes_offloaded = 0;
  std::uint64_t reopened = 0; ///< The log was closed and opened again under the same core.

  friend bool operator==(const replica_counts&, const replica_counts&) = default;
};

class replica final : private runtime::blocking_job {
 public:
  /// Messages that wait while a deed is under way: what a leader has in its window.
  static constexpr std::size_t waiting_max = 64;
  static constexpr std::uint64_t waiting_bytes_max = 16 * MiB;
  /// Between two tries to open a log that does not.
  static constexpr std::uint64_t retry_ns = 1 * s_in_ns;

  replica(const replica_places& shared, const storage::log_policy& policy, replica_identity who,
          opened_replica found, replica_owner& owner, moment at);
  ~replica();
  replica(const replica&) = delete;
  replica& operator=(const replica&) = delete;

  // -- what comes in ---------------------------------------------------------------------------
  void tick(moment at);
  /// Until then tick() has nothing to do, if nothing else comes in.
  [[nodiscard]] std::uint64_t due_ns() const noexcept;
  /// Nothing but heartbeats happens: to the log nothing at all.
  [[nodiscard]] bool rests() const noexcept;
  /// Of the log's group, for this node; `beside`: the batches of an append, what a rebase brings.
  void receive(moment at, message what, runtime::received_bytes beside);
  /// Gives back the buffer that a follower keeps for its next batch, if none came lately: there may
  /// be more logs than buffers, and one that gets none waits.
  void make_room();
  /// Returns true if the follower fills a buffer of its own, and not those of
  /// replica_places::arena.
  [[nodiscard]] bool holds_buffer() const noexcept { return copies_ && copies_->holds_buffer(); }
  /// See storage::producer_table::forget_silent().
  void forget_silent_producers(std::uint64_t steady_ns, std::size_t& rows_left,
                               std::uint64_t expiration_ns) {
    first_producers_.forget_silent(steady_ns, rows_left, expiration_ns);
    if (copies_ != nullptr)
      copies_->forget_silent_producers(steady_ns, rows_left, expiration_ns);
  }
  /// As raft::unlinked().
  void unlinked(moment at, node_id node);
  /// As raft::linked().
  void linked(moment at, node_id node);
  /// As raft::term_confirmed().
  void term_confirmed(node_id node, term in_term, std::uint64_t asked_ns) noexcept {
    core_->term_confirmed(node, in_term, asked_ns);
  }
  /// As raft::set_may_idle().
  void set_may_idle(bool may_idle);
  /// The owner repeats raft::set_has_readers() before each message, because a new core forgets it.
  void set_has_readers(bool has_readers) noexcept {
    if (core_)
      core_->set_has_readers(has_readers);
  }
  /// The Raft group continues without the lost nodes. `start` is the log's start in `__meta`: a new
  /// leader whose log ends in front of it first begins an empty log there.
  ///
  /// With `required_end` such a replica declines its election instead, so that the owner can treat
  /// the log as lost. So does one that ends before that record, and a new one that is still empty.
  void set_losses(const group_losses& what, batch_number start = {},
                  std::optional<record_number> required_end = {});
  /// What ingestion appended since lead() for that term.
  void submit(moment at, term in_term, storage::sealed_run& run);
  /// That row is synced, or never will be. Ignored if it is not the one of the last persist().
  void persisted(const vote_record& row, result<> outcome);
  /// Goes on with whatever completed. Call after wake(), and when log().due_ns() comes.
  void settle(moment at);
  /// Whole segments of committed batches below `end` go, beside the thread; of those, the last
  /// stays until a batch behind it is committed. One at a time. Compacted files and rows of a
  /// remote part below `end` are dropped too.
  void trim(moment at, batch_number end);
  /// From the next group on, and for what is opened anew.
  void set_policy(const storage::log_policy& policy);
  /// The end of it, at once: a leader resigns, and nothing else is taken, sent or told any more.
  /// What was told stands, what was appended is written, and the log is closed. Go on with settle()
  /// and tick() until ended().
  void end(moment at);
  /// The same for a replica that is to be deleted, also after end(): what was appended is dropped.
  void abandon(moment at, storage::disposal how = storage::disposal::deleted);

  // -- what is asked for; errors as of raft, and throttled while busy ----------------------------
  result<> change_members(moment at, membership_step step, node_id node);
  result<> append_marker(moment at, std::optional<record_number> deletes_before = {});
  /// The owner could not append the control batch that it was asked for in this term.
  void append_refused(term in_term) noexcept;
  result<> transfer(moment at, node_id to, successor_needs what = successor_needs::everything);
  /// Leads no more, for others to elect whom they like: what is not on their disks is lost to its
  /// producers, who are told that its fate is unknown.
  void step_down(moment at);
  /// As raft::resign().
  result<> resign(moment at);
  /// As raft::permit_campaign(). A replica that is busy or out of disk space asks again later.
  void permit_campaign(moment at);
  /// As raft::postpone_campaign().
  void postpone_campaign(moment at) noexcept { core_->postpone_campaign(at); }
  result<> read(moment at, std::uint64_t token);
  /// As raft::fetch_resumed().
  result<> resume_fetch(moment at, node_id to);

  // -- compaction by key: the owner runs the passes --------------------------------------------
  /// Sets how far the age of the leader's segments lets passes go. The replica lowers the limit to
  /// its committed and stable ends and, unless `ignore_replicas`, to what its followers have. The
  /// wish ends with the leadership.
  void set_compaction_wish(moment at, batch_number old_end, bool ignore_replicas);
  /// Returns how far a pass on this replica may go now, or 0.
  [[nodiscard]] batch_number compaction_limit() const noexcept;
  [[nodiscard]] record_number compaction_horizon() const noexcept;
  /// A leader returns an absent follower that holds the horizon back.
  [[nodiscard]] std::optional<node_id> horizon_holder() const noexcept;
  /// Returns whether the replica sends or receives a front part. Switches wait meanwhile, which
  /// may take minutes, so the owner cancels its pass and begins no other.
  [[nodiscard]] bool copies_compacted() const noexcept;
  /// Returns true once after one of the four values above has changed. The owner is woken then.
  [[nodiscard]] bool take_compaction_news() noexcept;
  /// Begins a switch of a pass. After the error throttled the owner retries behind a later
  /// settle(). Any other error ends the pass, and the switch's file is deleted.
  result<> switch_compacted(moment at, const storage::compaction_switch& change);
  /// Returns the result once, when the list is durable and the replaced files are deleted.
  [[nodiscard]] std::optional<result<>> take_switch_outcome();
  /// Deletes the file of a switch that the replica has not accepted.
  void discard_switch(const storage::compaction_switch& change);
  /// Returns whether the follower has not written the last piece of a compacted file yet. The owner
  /// hears of a piece through fetched(), with a range that ends at 0.
  [[nodiscard]] bool piece_in_flight(node_id to) const noexcept;

  // -- tiered storage: the owner talks to the bucket -------------------------------------------
  /// Closed segments that end at or below the result may be uploaded: they are committed, and lie
  /// below the stable end. Returns 0 while the replica changes its log.
  [[nodiscard]] batch_number upload_limit() const noexcept;
  /// Returns how far this replica should offload. Unless `ignore_replicas`, a leader keeps the
  /// segments that a follower which answers still lacks.
  [[nodiscard]] batch_number offload_limit(bool ignore_replicas) const noexcept;
  /// Begins to add the rows to the remote part, and trims their segments when that is durable. The
  /// owner has seen each object itself. The rows are those of consecutive segments from
  /// log::border() on; earlier ones are ignored. The owner is woken when the border has moved, or
  /// the write has failed. The errors are throttled and log_opening, after which the owner retries;
  /// unsupported below format level 5; and those of log::begin_offload().
  result<> offload(moment at, std::vector<storage::remote::segment_metadata> rows);

  // -- what is known ---------------------------------------------------------------------------
  [[nodiscard]] const raft& core() const noexcept { return *core_; }
  /// Null while it is opened anew.
  [[nodiscard]] storage::log* log() noexcept { return log_.get(); }
  /// No deed of an output is open: core and log agree.
  [[nodiscard]] bool settled() const noexcept { return at_step_ == step::none && !broken_; }
  /// Nothing is under way: it may be destroyed.
  [[nodiscard]] bool idle() const noexcept;
  [[nodiscard]] bool ended() const noexcept;
  [[nodiscard]] const replica_counts& counts() const noexcept { return counts_; }
  /// Adds the memory that a batch touches.
  void list_memory(runtime::working_set& into) const noexcept;

 private:
  // In the order of raft_output.
  enum class step : std::uint8_t { none, persist, reopen, write, tell, send, append, lead };
  struct waiting_message {
    message what;
    runtime::received_bytes beside;
  };
  enum class deed : std::uint8_t { none, reopen, start_over, trim, compact, remote };

  // replica.cpp: one thing after the other
  void go_on();
  [[nodiscard]] bool next_input();
  void begin_output() noexcept;
  [[nodiscard]] bool take_progress();
  [[nodiscard]] bool take_read();
  [[nodiscard]] bool take_message();
  void look_at_committed();
  [[nodiscard]] bool usable();
  [[nodiscard]] bool has_space_for(const append& sent);
  [[nodiscard]] bool leads_without_space() const noexcept;
  [[nodiscard]] bool may_tick() const noexcept;
  bool begin_retention(batch_number end);
  bool begin_trim(batch_number end);
  [[nodiscard]] bool misplaced() const;
  [[nodiscard]] bool usable_rebase(const rebase& body);
  [[nodiscard]] bool take_copied_rebase();
  storage::log_progress look_at_progress();
  void tell_appended(const storage::sealed_run& run);
  template <class Ask>
  result<> ask(moment at, Ask what);
  // replica_output.cpp: the deeds of an output
  [[nodiscard]] bool perform();
  [[nodiscard]] bool do_persist();
  void take_appender_back();
  [[nodiscard]] bool do_reopen();
  [[nodiscard]] bool do_write();
  void do_send();
  [[nodiscard]] bool do_append();
  void do_lead();
  void send_append(const message& what);
  void send_rebase(const message& what);
  [[nodiscard]] bool append_here(const control_batch& what);
  void submit_copies();
  void make_way();
  // replica_jobs.cpp: the log is closed and opened, some of it beside the thread
  [[nodiscard]] bool let_log_go();
  [[nodiscard]] bool log_rests() const noexcept;
  [[nodiscard]] bool log_needs_tick() const noexcept;
  void use_log(std::unique_ptr<storage::log> opened);
  void apply_policy();
  void begin_appending(const storage::append_start& start);
  void start_over(std::string_view why);
  [[nodiscard]] bool declines_election();
  [[nodiscard]] bool skips_to_start();
  void stop_leading();
  void send_resignations(std::vector<message>& messages);
  void announce_end();
  void submit_job(deed what);
  void finish_job();
  void tell_dropped();
  void finish_trim();
  // replica_compaction.cpp has the limit and the horizon.
  replica_compaction& compaction();
  void set_compaction(const std::optional<wire::compaction_settings>& settings);
  void say(node_id to, decltype(message::body) body);
  void take_compaction_message();
  void report_clean_end();
  [[nodiscard]] bool tend_compaction();
  void update_compaction_view();
  void lead_compaction();
  void age_clean_end();
  void forget_clean_end(node_id node);
  [[nodiscard]] std::uint64_t compaction_due_ns() const noexcept;
  void stop_leading_compaction();
  void close_compaction();
  // replica_switch.cpp has the jobs that change the compacted part.
  void submit_compacted_job();
  void keep_up_compacted();
  [[nodiscard]] bool begin_upkeep_job();
  result<> run_compacted_job();
  void finish_compacted_job();
  void note_upkeep_result(bool of_remote_part);

  // replica_offload.cpp has the jobs that change the remote part.
  void submit_remote_job(storage::remote::manifest_job job);
  void finish_remote_job();
  // blocking_job
  void run() override;
  void finish() override;
  result<> run_reopen();
  result<> run_skip();

  replica_places shared_;
  storage::log_policy policy_;
  replica_identity who_;
  replica_owner& owner_;
  std::unique_ptr<raft> core_;
  std::unique_ptr<storage::log> log_;
  std::unique_ptr<storage::appender> copies_;      ///< null while somebody else appends
  std::unique_ptr<replica_compaction> compaction_; ///< Most logs have none.
  replica_feed feed_;
  storage::sealed_run run_;
  group_losses losses_;
  batch_number start_at_loss_;
  std::optional<record_number> required_end_;
  bool may_idle_ = false;
  moment at_;
  std::uint64_t ticked_ns_ = 0;
  batch_number ticked_end_; ///< durable at its last tick
  batch_number told_durable_;
  batch_number told_committed_; ///< nothing below is cut off, unless a majority lost it
  bool may_be_fit_;             ///< what recovery said
  bool told_fit_;
  bool told_writing_ = false; ///< The log was writing at the owner's last progressed().
  std::uint64_t flush_ns_ = 0;
  space_exception exception_;

  // the output under way
  raft_output out_;
  step at_step_ = step::none;
  std::vector<batch_copy> batches_;
  waiting_message incoming_;
  std::size_t written_ = 0;
  bool asked_ = false;
  bool urgent_ = false;            ///< `exception_` has admitted the batches.
  std::optional<result<>> answer_; ///< of persist
  storage::log_start new_start_;   ///< that a rebase brought
  std::vector<std::byte> new_producers_;
  std::vector<byte_view> pieces_;

  std::vector<waiting_message> waiting_;
  std::uint64_t waiting_bytes_ = 0;
  storage::ring<appended_run> appended_; ///< submitted, and not told to the core yet

  // the deed beside the thread
  deed job_ = deed::none;
  bool job_done_ = false;
  result<> job_result_;
  std::unique_ptr<storage::log> job_log_;
  std::optional<opened_replica> job_opened_;
  /// Copy with which the helper thread opens the log, while set_policy() may change `policy_`.
  std::unique_ptr<const storage::log_policy> job_policy_;
  storage::segment_removal removal_;
  batch_number settled_end_;                // when it was taken
  storage::producer_table first_producers_; // known at the log's start: for who begins there
  std::optional<storage::producer_table> job_producers_;
  std::optional<replica_state> job_state_;
  batch_number job_end_; ///< where the log is to end then
  batch_number began_;   ///< where it began
  batch_number ended_;   ///< and ended when it was closed
  bool broken_ = false;  ///< there is no core that may go on
  bool ending_ = false;
  /// The log begins at `new_start_` with this state, before the next core opens it.
  std::unique_ptr<replica_state> skipped_state_;
  std::optional<storage::disposal> abandoned_;
  std::uint64_t retry_at_ns_ = 0;
  replica_counts counts_;
};

} // namespace lance::cluster
