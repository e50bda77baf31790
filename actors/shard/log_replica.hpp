// The replica of a log that this shard owns: carries out what its Raft group decides. Decisions are
// made by cluster::replica; here they become messages to ingestion, to other nodes, to the keeper
// of votes, and answers to clients.
//
// Part of a shard_log, on the storage actor's thread. Time comes by tick(), and settle() follows
// every change.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "actors/messages/cluster_messages.hpp"
#include "actors/messages/control_messages.hpp"
#include "actors/messages/event_limit.hpp"
#include "actors/messages/messages.hpp"
#include "actors/shard/fetcher.hpp"
#include "actors/shard/follower_readers.hpp"
#include "actors/shard/leader_handover.hpp"
#include "actors/shard/log_start.hpp"
#include "cluster/replica/removal_guard.hpp"
#include "cluster/replica/replica.hpp"
#include "runtime/log.hpp"
#include "storage/node/watermark.hpp"

namespace lance::cluster::remote {
struct tiering_state;
}
namespace lance::storage::remote {
struct chunk_request;
}

namespace lance::actors {

struct shard_context;
struct shard_log;

/// What a log has while this node leads it.
struct leadership {
  term in_term;
  std::uint64_t since_ns = 0;
  bool alone = false;           ///< ingestion knows it: no other replica could lead
  bool cut_off = false;         ///< ingestion rejects batches, because no other replica answers
  bool asking = false;          ///< the followers whether this node still leads
  std::uint64_t wanted_ns = 0;  ///< A round of heartbeats is wanted that begins after this time.
  std::uint64_t queried_ns = 0; ///< The log was last added to the term queries at this time.
  bool reported = false;        ///< metadata knows that it takes batches
  bool wished = false; ///< An operator has chosen another of the replicas as the preferred leader.
  bool paced = false;  ///< The pace or the throttle has refused a read, which check() repeats.
  std::optional<leader_handover> handover{};
  std::vector<node_id> reporters{}; ///< Each follower here has reported a read.
};

class log_replica final : private cluster::replica_owner {
 public:
  log_replica(shard_context& shard, shard_log& log) : shard_(shard), log_(log) {}
  ~log_replica();

  /// With what recovery found. Once, before everything else.
  void begin(const cluster::replica_identity& who, cluster::opened_replica found);

  // -- what comes in
  /// Heartbeats and elections.
  void tick(std::uint64_t now_ns);
  /// Goes on with whatever has completed. Then visible() and the metrics are up to date.
  void settle();
  void receive(peer_message& heard);
  void vote_is_saved(const vote_saved& what);
  void peer_changed(node_id peer, bool connected);
  /// The log's turn has come in the shard's election_queue. Returns whether its campaign runs.
  bool campaign();
  /// The log's policy or placement has changed: shard_log::config is `wanted` from now on.
  void configure(const open_log& wanted);
  /// Gives back the buffer that a follower keeps for its next batch.
  void make_room() { replica_->make_room(); }
  [[nodiscard]] bool holds_buffer() const noexcept { return replica_->holds_buffer(); }
  /// See storage::producer_table::forget_silent().
  void forget_silent_producers(std::uint64_t steady_ns, std::size_t& rows_left,
                               std::uint64_t expiration_ns) {
    replica_->forget_silent_producers(steady_ns, rows_left, expiration_ns);
  }
  /// The files are closed; with `deleted`, what is not written yet is dropped. Over when ended().
  void end(std::optional<storage::disposal> deleted);
  /// Leaves operations as they are that can never end, because their lane has ended.
  void abandon() noexcept { (void)replica_.release(); }

  // -- writes
  /// Returns whether a message of ingestion belongs to the current leadership.
  [[nodiscard]] bool leads_in(term in_term) const noexcept {
    return leads_ && leads_->in_term == in_term;
  }
  void submit(storage::sealed_run& run);
  /// Removes the segments below log_start::committed(), as far as it can now.
  void trim();
  /// So that the last segment can be removed: a batch follows it.
  void append_marker();
  /// Deletes the records before this one, which readers see, in a log that is open. Call it until
  /// visible() says that it is committed: the Raft group may be busy.
  void delete_records(record_number before, start_reason reason);
  /// Ingestion did not append the control batch: it may be asked for again.
  void control_was_refused(const control_refused& what);

  // -- compaction: cluster::replica describes these functions
  void set_compaction_wish(batch_number old_end, bool ignore_replicas);
  [[nodiscard]] result<> switch_compacted(const storage::compaction_switch& change);
  void discard_switch(const storage::compaction_switch& change);
  [[nodiscard]] std::optional<result<>> take_switch_outcome() {
    return replica_->take_switch_outcome();
  }
  [[nodiscard]] bool take_compaction_news() { return replica_->take_compaction_news(); }
  [[nodiscard]] batch_number compaction_limit() const { return replica_->compaction_limit(); }
  [[nodiscard]] record_number compaction_horizon() const { return replica_->compaction_horizon(); }
  [[nodiscard]] bool copies_compacted() const { return replica_->copies_compacted(); }
  [[nodiscard]] std::optional<node_id> horizon_holder() const { return replica_->horizon_holder(); }

  // -- tiered storage
  [[nodiscard]] cluster::remote::tiering_state tiering_state(storage::disk_level disk) const;
  /// Returns whether cluster::replica::offload() has taken the rows.
  [[nodiscard]] bool offload(std::vector<storage::remote::segment_metadata> rows);
  /// Returns true while visible().begin is only the beginning of a segment in the remote part.
  [[nodiscard]] bool has_rough_begin() const noexcept { return rough_begin_ns_.has_value(); }
  /// Makes that offset exact, or else returns the piece that is needed.
  [[nodiscard]] std::optional<storage::remote::chunk_request> refine_begin();
  /// Returns the time of the first call since the beginning became rough.
  [[nodiscard]] std::uint64_t begin_asked_ns(std::uint64_t now_ns) noexcept {
    return *(rough_begin_ns_ = std::min(rough_begin_ns_.value_or(0), now_ns));
  }

  // -- followers that catch up: these two are called by the shard's catch_up_window
  [[nodiscard]] bool in_flight(node_id to, batch_number end) const;
  [[nodiscard]] bool resume_fetch(node_id to);

  // -- reads
  /// What readers see of the log: what is committed and durable here, and not deleted.
  [[nodiscard]] const visible_part& visible() const noexcept { return visible_; }
  /// Returns true while visible() is out of date, because its lookup waits for a load.
  [[nodiscard]] bool visible_is_loading() const noexcept { return visible_is_loading_; }
  /// Whether a client's read is answered now; false: it waits. Only the leader knows what is
  /// committed, and it does once a batch of its own term is. Errors: not_leader, log_opening.
  ///
  /// An L1 topic acknowledges batches before they are committed, and an L2 topic batches that may
  /// not be durable here yet, since followers may be faster. So a read that comes after such an
  /// acknowledgement waits for the batch, for a moment.
  ///
  /// A follower serves a fetch with read_request::from_follower while it keeps up with its leader.
  [[nodiscard]] result<bool> may_read(read_request& asked, bool may_wait, std::uint64_t now_ns);
  /// Whether its answer would be that there is no more: only the leader may say that.
  [[nodiscard]] bool tells_the_end(const read_request& asked) const noexcept;
  /// Where the batches up to this term end, and the last term among them.
  [[nodiscard]] cluster::term_position end_of(term wanted) const noexcept;

  // -- confirmations of the leadership (leader_confirmation.cpp)
  /// Whether this node certainly led at this time or later. If not, the followers are asked, and
  /// waiting reads are woken when they have answered.
  [[nodiscard]] bool led_at(std::uint64_t ns);
  /// Takes this log's entry of the response to a term query.
  void term_confirmed(node_id from, term in_term, std::uint64_t asked_ns);
  /// Sends leadership_confirmed to the user of this internal log, when led_at() now is decided.
  void confirm_leadership(std::uint64_t cookie);

  // -- reads from followers (follower_reads.cpp)
  /// This follower tells its leader that the reader gets the records [first, end).
  void report_read(std::uint64_t reader, record_number first, record_number end);
  /// Returns whether this leader has the reports of all reads that its followers served before
  /// this time. Otherwise it asks the followers for a heartbeat, whose answer follows the reports.
  [[nodiscard]] bool has_reports_until(std::uint64_t ns);

  // -- leadership (log_leadership.cpp)
  [[nodiscard]] const std::optional<leadership>& leads() const noexcept { return leads_; }
  /// The node stops: begins to hand over. False: this node does not lead the log, or no other one
  /// can.
  bool leave();
  /// Returns true if a handover has begun, to a node that reads the bucket.
  bool hand_over_for_bucket(std::uint64_t now_ns);
  /// Resigns the log if this node is too impaired to lead it, and other nodes can.
  void resign_if_impaired();
  /// Ingestion takes no more batches of this term, and has handed on all that it took.
  void producers_held(term in_term);
  [[nodiscard]] bool hands_over() const noexcept { return leads_ && leads_->handover; }
  /// The next action of the handover, if one is under way.
  void continue_handover(std::uint64_t now_ns);
  /// Brings replicas, voters and leader to where the placement has them, a step at a time.
  void check(std::uint64_t now_ns);
  /// How soon check() may have something to do; nothing: not before something changes.
  [[nodiscard]] std::optional<std::uint64_t> check_interval() const;
  void mark_reported() noexcept { leads_->reported = true; }

  // -- what is known
  [[nodiscard]] const cluster::raft& core() const noexcept { return replica_->core(); }
  [[nodiscard]] std::uint64_t due_ns() const noexcept { return replica_->due_ns(); }
  [[nodiscard]] bool ended() const noexcept { return replica_->ended(); }
  /// No operation is under way.
  [[nodiscard]] bool at_rest() const noexcept { return replica_->idle(); }
  /// Its files were damaged when it began, or before they were opened again.
  [[nodiscard]] bool was_damaged() const noexcept { return damaged_; }
  /// What differs when more happened than a heartbeat; nothing while the Raft group is busy.
  struct idle_state {
    term in_term;
    batch_number end;
    batch_number committed_end;
    friend bool operator==(const idle_state&, const idle_state&) = default;
  };
  [[nodiscard]] std::optional<idle_state> idle() const noexcept;
  void list_memory(runtime::working_set& into) const noexcept { replica_->list_memory(into); }

 private:
  // -- cluster::replica_owner
  void persist(cluster::replica& who, const cluster::vote_record& row) override;
  void send(cluster::replica& who, const cluster::message& what,
            std::span<const byte_view> beside) override;
  [[nodiscard]] std::uint64_t fetch_bytes(const cluster::fetch_request& what) const override;
  std::optional<cluster::read_permit> permit_fetch(cluster::replica& who,
                                                   const cluster::fetch_request& what) override;
  void fetched(cluster::replica& who, const cluster::fetched_range& what) override;
  void lead(cluster::replica& who, const storage::append_start& start, term in_term) override;
  void append_control(cluster::replica& who, const cluster::control_batch& what) override;
  void granted(cluster::replica& who, const storage::append_grant& grant) override;
  void progressed(cluster::replica& who, const storage::log_progress& what) override;
  void follow(cluster::replica& who) override;
  void told(cluster::replica& who, const cluster::raft_output& out) override;
  bool let_go(cluster::replica& who, storage::log& files) override;
  void opened(cluster::replica& who) override;
  void wake(cluster::replica& who) override;

  /// Returns whether the node gets a replica although the log has enough healthy ones.
  [[nodiscard]] bool moves_to(node_id node) const;
  /// Returns the throttle that holds for the copy to this node, or null.
  [[nodiscard]] move_throttle* throttle_of(node_id node) const;
  void resume_paced_reads();
  [[nodiscard]] bool has_caught_up() const;
  [[nodiscard]] bool admits(const cluster::message& what);
  void apply_losses();
  void find_begin(storage::log& files);
  void find_stable_end(storage::log& files);
  void report_leader(const log_led& what);
  void report_settled();
  void report_campaign();
  void report_start(record_number first);
  void report_counts();
  void report_follower(const cluster::follower_event& what);
  [[nodiscard]] runtime::log_level event_level() const noexcept;

  // leader_confirmation.cpp
  [[nodiscard]] bool may_query_terms() const;
  /// As led_at(), but asks with a round of heartbeats.
  bool confirm_by_heartbeats(std::uint64_t ns);
  void report_confirmation();

  // follower_reads.cpp
  [[nodiscard]] bool serves_as_follower(std::uint64_t now_ns);
  [[nodiscard]] bool has_follower_readers() const noexcept;
  void tend_follower_readers();
  [[nodiscard]] bool send_report(const cluster::read_report& what);
  void take_report(node_id from, const cluster::read_report& what);
  void doubt_reports(node_id peer);

  // log_leadership.cpp
  void hand_over(node_id to);
  void hold_producers(bool held);
  void hold_if_cut_off();
  void watch_disk();
  bool hand_over_if_blocked(std::uint64_t now_ns);
  [[nodiscard]] bool has_damaged_batch() const;
  [[nodiscard]] bool may_be_unreadable_on(node_id node) const;
  void report_corruption();
  bool hand_over_if_damaged(std::uint64_t now_ns);
  [[nodiscard]] bool may_hand_back(node_id to, std::uint64_t now_ns);
  void follow_placement(std::uint64_t now_ns);
  [[nodiscard]] std::vector<candidate> candidates() const;

  shard_context& shard_;
  shard_log& log_;
  std::unique_ptr<cluster::replica> replica_;
  visible_part visible_;
  bool visible_is_loading_ = false;
  std::optional<std::uint64_t> rough_begin_ns_; // The value is ~0 until a client asks.
  std::optional<leadership> leads_;
  follower_readers follower_readers_;
  struct confirmation {
    std::uint64_t cookie = 0;
    std::uint64_t asked_ns = 0;
  };
  std::optional<confirmation> confirmation_; // asked for, and not answered yet
  blocked_leader blocked_;
  cluster::removal_guard removal_;
  std::optional<term> left_in_;    // the node stops, and began to hand over in this term
  std::optional<term> settled_in_; // the reader of an internal log knows all earlier terms' end
  bool settling_ = false;          // The call of cluster::replica::settle() is under way.
  bool damaged_ = false;
  bool reported_corrupted_ = false; // The metadata actor was last told this of an internal log.
  cluster::campaign_stage stage_ = cluster::campaign_stage::none; // The election_queue knows this.
  std::uint64_t grew_ns_ = 0; // Readers last got more records at this time.
  bool has_losses_ = false;   // the Raft group is to continue without lost nodes
  bool current_ = false;      // metadata knows that it has caught up since it was opened
  bool answered_ = false;     // the followers have, whether this node leads
  event_limit follower_events_;
  cluster::replica_counts counted_; // in the metrics
};

} // namespace lance::actors
