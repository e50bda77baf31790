// One member of one log's group: who leads, what its log must hold, what is committed. The entries
// are the batches of the log itself; there is no other log. Messages, time, what became durable and
// what ingestion appended come in; what to persist, write, send and acknowledge comes out
// (raft_output.hpp, whose order is the order of the deeds). Same inputs, same outputs, bit for bit:
// no clock, no thread, no file, no socket, and chance is an argument.
//
// What always holds (tests/sim checks it):
//   - a term and a vote are persisted before anybody hears of them;
//   - a position is told when it is durable, and counts when it is told; the leader's own, too;
//   - committed is what a majority of all configured voters has durable, up to a batch of the
//     leader's own term; it never goes back, and what is below never changes;
//   - who is evicted is counted like everybody else.
//
// Owned by the actor that carries the log's replication, on its thread. Every input clears `out`,
// which belongs to the owner, and fills it; the owner does all of it before the next input.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <vector>

#include "cluster/raft/follower.hpp"
#include "cluster/raft/node_links.hpp"
#include "cluster/raft/options.hpp"
#include "cluster/raft/raft_message.hpp"
#include "cluster/raft/raft_output.hpp"
#include "cluster/raft/replica_log.hpp"
#include "cluster/raft/replicator.hpp"
#include "runtime/result.hpp"

namespace lance::cluster {

/// When an input comes in: steady time, which may stand still but is taken as never going back, and
/// a fresh random number.
struct moment {
  std::uint64_t now_ns = 0;
  std::uint64_t random = 0;
};

/// What storage and votes.log know of a member when it starts.
struct raft_start {
  log_id log;
  node_id self;
  term current;                ///< of votes.log
  std::optional<node_id> vote; ///< of votes.log
  batch_number start{1};       ///< the first batch kept
  term base_term;              ///< of the batch before it; storage keeps it when it drops batches
  std::vector<term_run> runs;  ///< terms of the batches kept
  batch_number end{1};         ///< all recovered batches, and all of them durable
  membership_at first_members; ///< that held at the start of the log
  std::vector<membership_at> memberships; ///< in the batches kept
  batch_number committed_end; ///< of an earlier core of this process: what is committed stays so
  /// False for a log whose durable part is damaged or that takes no appends (fenced): it neither
  /// votes nor leads nor says that it has anything. The only member of a group leads all the same,
  /// if its past is known: what is intact stays readable.
  bool fit = true;
  /// Terms and members are what they were when the last process ended.
  bool past_known = true;
  /// No other node has, or can get, a replica while this process runs: the only member leads in the
  /// term that it has, and persists nothing.
  bool unshared = false;
  /// Of a log that was just made, for the member that is to lead it: it campaigns at once, and
  /// again every heartbeat or so until somebody leads.
  bool eager = false;
};

/// Batches a leader's ingestion appended: those of one turn, or one control batch by itself.
struct appended_run {
  batch_number from;
  batch_number end;
  term in_term;            ///< of the batches
  std::uint64_t bytes = 0; ///< as they stand in their file
  std::optional<control_batch> control;
};

/// The log is durable below `end`. `generation` is raft::generation() of when that was asked for.
struct durable_news {
  batch_number end;
  std::uint64_t generation = 0;
  std::uint64_t flush_ns = 0; ///< of the group, 0 if unknown
};

struct fetched_range {
  node_id to;
  batch_number from;
  batch_number end; ///< equal to `from`: there was nothing
  std::uint64_t bytes = 0;
  bool whole_file = false;
};

/// What a follower must have before leadership is handed to it: the whole log, or, where the
/// leader's disk takes no more, what that disk has and what is committed.
enum class successor_needs : std::uint8_t { everything, what_is_durable };

class raft {
 public:
  raft(const raft_options& chosen, const raft_start& found, moment at);

  // -- what comes in ---------------------------------------------------------------------------
  /// Every tenth of a heartbeat or so, or when due_ns() comes.
  void tick(moment at, raft_output& out);
  /// Until then tick() has nothing to do, if nothing else comes in.
  [[nodiscard]] std::uint64_t due_ns() const noexcept;
  void receive(moment at, const message& what, raft_output& out);
  /// Instead of receive(): an append that cannot be written, because this log is empty and begins
  /// where no segment of the leader does. So a majority lost the batch that began one here: where
  /// the topic's durability allows that, the leader is asked for a start.
  void misplaced(moment at, const message& what, raft_output& out);
  /// Batches of this leader's term; or, right after it stopped leading, what ingestion had taken
  /// by then.
  void appended(moment at, const appended_run& what, raft_output& out);
  void durable(moment at, const durable_news& what, raft_output& out);
  void fetched(moment at, const fetched_range& what, raft_output& out);
  void fetch_failed(moment at, node_id to, raft_output& out);
  /// The fetch_request of the last output is not carried out yet, because other logs use the link
  /// to that follower. The group may become idle until fetch_resumed(), which requests it again.
  void fetch_deferred(node_id to) noexcept { replicator_.fetch_deferred(to); }
  void fetch_resumed(moment at, node_id to, raft_output& out);
  /// The log can be written and its durable part is whole, or not any more.
  void set_fit(moment at, bool fit, raft_output& out);
  /// The connections to this node broke, as they do when its process ends. If it leads it is
  /// waited for a few heartbeats only, in which one that lives is heard again.
  void unlinked(moment at, node_id node);
  /// There are connections to this node: if it follows, it is not kept waiting.
  void linked(moment at, node_id node);
  /// The node has stopped leading this term. receive() does the same for a resignation, but this
  /// function has no output, so the owner may call it while an earlier output is still under way.
  void resigned(moment at, node_id node, term in_term);
  /// The node has responded to a term query that left at `asked_ns`, and follows this term.
  void term_confirmed(node_id node, term in_term, std::uint64_t asked_ns) noexcept;
  /// The member's turn has come: it asks for votes if stage() is still `waiting`.
  void permit_campaign(moment at, raft_output& out);
  /// The owner cannot use the member's turn. The member soon asks for another one.
  void postpone_campaign(moment at) noexcept;
  /// The vote of the last output is durable. The wait for the election's outcome begins only now.
  void vote_saved(moment at) noexcept;
  /// All other members know idle groups: they read beat::silence_ns, and need no control batch in
  /// an empty log. Not so at first.
  void set_may_idle(bool may_idle) noexcept { may_idle_ = may_idle; }
  /// While consumers read from this follower, it asks its leader to tell each commit at once.
  void set_has_readers(bool has_readers) noexcept { has_readers_ = has_readers; }
  /// Where the lost leave no majority of the voters, a leader needs the vote of everybody who is
  /// left, and begins by going on without the lost: with the other voters, or else the learners.
  /// What only the lost had is gone.
  void set_losses(group_losses what) noexcept { losses_ = std::move(what); }
  /// The topic's durability lets members lose what they said to be there: what a majority lost goes
  /// here, too. Otherwise, as at first, no member is elected that lacks what is known to be
  /// committed: it has an older copy of its data.
  void set_may_lose(bool may_lose) noexcept { may_lose_ = may_lose; }
  /// Batches below `start`, all committed, are gone from the log.
  void trimmed(batch_number start);

  // -- what is asked for: of the leader. Errors of all: not_leader. ------------------------------
  /// One member at a time: throttled while a change is not committed, or the leader has not
  /// committed a batch of its own term, or hands over. invalid_request: see stepped(); and for a
  /// learner that is not close enough to vote.
  result<> change_members(moment at, membership_step step, node_id node, raft_output& out);
  /// A control batch without a membership, so that what stands before it can go. It may say which
  /// records are deleted: those before this one, which lie before the batch. throttled: as for a
  /// change of members.
  result<> append_marker(moment at, raft_output& out,
                         std::optional<record_number> deletes_before = {});
  /// The control batch that the leader asked for in this term will not be appended, as on a full
  /// disk. The leader accepts requests again; those who asked for the batch repeat theirs.
  void append_refused(term in_term) noexcept;
  /// Hands leadership over as soon as the follower has everything, and those who appended it here
  /// have their answers, unless the own disk keeps them waiting; gives up after an election time.
  /// Nothing is appended meanwhile. invalid_request: no other voter. throttled: is handing over.
  result<> transfer(moment at, node_id to, raft_output& out,
                    successor_needs what = successor_needs::everything);
  /// Stops leading at once, without a successor, and does not campaign for a while, unless the
  /// other voters cannot elect a leader. Batches that no other member has may be lost.
  result<> resign(moment at, raft_output& out);
  /// Answered in raft_output::reads, now or later, when a majority has confirmed that this is still
  /// the leader. throttled: reads_max wait.
  result<> read(moment at, std::uint64_t token, raft_output& out);

  // -- what is known ---------------------------------------------------------------------------
  [[nodiscard]] role now() const noexcept { return role_; }
  [[nodiscard]] term current_term() const noexcept { return term_; }
  [[nodiscard]] std::optional<node_id> vote() const noexcept { return vote_; }
  [[nodiscard]] std::optional<node_id> leader() const noexcept { return leader_; }
  [[nodiscard]] const replica_log& log() const noexcept { return log_; }
  [[nodiscard]] const membership& members() const noexcept { return log_.members.latest().members; }
  /// The group has no other member: what is durable here is committed.
  [[nodiscard]] bool alone() const noexcept;
  /// And this one leads.
  [[nodiscard]] bool leads_alone() const noexcept { return role_ == role::leader && alone(); }
  /// What may be acknowledged now. Nothing by a follower, nor after a stall of this node before a
  /// majority has answered: another member may lead.
  [[nodiscard]] std::optional<ack_points> acks() const;
  [[nodiscard]] std::uint64_t generation() const noexcept { return log_.generation; }
  /// Leads, its term has begun in the log, and it does not hand over: batches may be appended.
  [[nodiscard]] bool accepting() const noexcept;
  /// Of a leader: all is committed and everywhere, and followers wait longer for the next beat.
  [[nodiscard]] bool idle() const noexcept { return role_ == role::leader && idle_beat_ns_ != 0; }
  /// Of a follower: its leader has said so.
  [[nodiscard]] bool follows_idle() const noexcept { return leader_ && silence_ns_ != 0; }
  [[nodiscard]] campaign_stage stage() const noexcept { return stage_; }
  /// Returns whether a voter with a shorter log has campaigned again and again since the last
  /// leader. Another voter may be fenced or cut off from it, and then only this member can win.
  [[nodiscard]] bool others_have_failed() const noexcept;
  /// Returns why this member last stopped leading.
  [[nodiscard]] step_down_cause stepped_down_by() const noexcept { return stepped_down_by_; }
  /// Adds the messages that end the last term that this member led. An owner sends them when it
  /// ends the core of a leader.
  void add_resignations(std::vector<message>& into) const;
  /// A transfer is under way.
  [[nodiscard]] bool hands_over() const noexcept { return transfer_.has_value(); }
  /// When a leader led for certain: a majority has answered beats that were begun at this time.
  [[nodiscard]] std::uint64_t confirmed_ns() const noexcept { return confirmed_ns_; }
  /// Returns whether this member leads, and no successor had been elected at this time: a majority
  /// has responded to messages that left then or later, or no election can do without this member.
  [[nodiscard]] bool led_at(std::uint64_t ns) const noexcept;
  /// Returns whether this follower would respond to a heartbeat of that leader.
  [[nodiscard]] bool follows(node_id node, term in_term) const noexcept;
  /// Of a leader: all that is committed anywhere is known, because a batch of the own term is
  /// committed, or because there was no other member when the term began, or no batch.
  [[nodiscard]] bool settled() const noexcept;
  /// Leader or follower: all that earlier terms committed lies below the committed end.
  [[nodiscard]] bool knows_earlier_terms() const noexcept;
  /// Leader or follower: this log has all that the leader of this term has told to be committed, a
  /// batch of that term among it. So nothing is missing that was committed before it led.
  [[nodiscard]] bool current() const noexcept;
  /// Readers may get the batches below this end, as far as they are durable here.
  [[nodiscard]] batch_number readable_end() const noexcept;
  /// Returns whether this follower takes part in the group, and is connected to a leader that
  /// would tell it of commits and of its resignation.
  [[nodiscard]] bool may_serve_readers() const noexcept;
  /// Returns the committed end that the leader has told, which this follower may not have reached.
  [[nodiscard]] batch_number announced_end() const noexcept { return committed_elsewhere_; }
  /// The leader's log lacks batches that are committed here, and the topic's durability does not
  /// allow that: a majority lost them, or has older copies of its data. This member takes no part
  /// any more, and keeps its log.
  [[nodiscard]] bool stands_apart() const noexcept { return apart_; }
  /// Returns whether this rebase of the current term would replace the log.
  [[nodiscard]] bool needs_start(const rebase& body) const noexcept;
  /// Of a leader.
  [[nodiscard]] const std::vector<follower_view>& followers() const noexcept {
    return replicator_.followers();
  }
  /// Of a leader: this follower has nearly everything, and may get a vote.
  [[nodiscard]] bool caught_up(node_id follower) const;
  /// Of a leader of two voters: the other one does not answer. What is committed stays readable,
  /// and nothing more can be committed.
  [[nodiscard]] bool cut_off() const;
  /// A voter that has been away so long that it may become a learner: only where fewer make a
  /// majority without those that are away, and two are left.
  [[nodiscard]] std::optional<node_id> demotion_due(moment at) const;

 private:
  // raft.cpp
  void begin_input(moment at, raft_output& out);
  void end_input(raft_output& out);
  void become_follower(term now, std::optional<node_id> leader, raft_output& out);
  void step_down(step_down_cause why, raft_output& out);
  void enter_term(term now, std::optional<node_id> vote, raft_output& out);
  void tell_role(raft_output& out);
  void wait_for_leader(std::uint64_t silence_ns = 0) noexcept;
  void say(node_id to, raft_output& out, decltype(message::body) body) const;
  [[nodiscard]] bool leader_alive() const noexcept;
  [[nodiscard]] bool obsolete(const message& what, raft_output& out);
  // The messages of compaction and reports of reads mean nothing to the core.
  static void on(const message&, const auto&, raft_output&) {}
  // raft_election.cpp
  void begin_campaign(raft_output& out);
  void campaign(bool pre, bool forced, raft_output& out);
  void await_votes();
  void note_answer(node_id from);
  void back(node_id candidate) noexcept;
  void yield_to(node_id candidate) noexcept;
  [[nodiscard]] bool electors_are_linked() const;
  [[nodiscard]] bool may_campaign() const;
  [[nodiscard]] bool may_lead() const noexcept { return fit_ || (alone() && past_known_); }
  [[nodiscard]] bool has_committed(const term_position& last) const;
  [[nodiscard]] std::vector<node_id> heirs() const;
  [[nodiscard]] std::vector<node_id> electors() const;
  void count_vote(node_id from, raft_output& out);
  void on(const message& what, const vote_request& body, raft_output& out);
  void on(const message& what, const vote_reply& body, raft_output& out);
  void on(const message& what, const timeout_now& body, raft_output& out);
  // raft_follower.cpp
  [[nodiscard]] bool follow(node_id leader, raft_output& out, std::uint64_t silence_ns = 0);
  void stand_apart() noexcept;
  void on(const message& what, const append& body, raft_output& out);
  void on(const message& what, const beat& body, raft_output& out);
  void on(const message& what, const rebase& body, raft_output& out);
  void learn_committed(batch_number of_leader);
  void reply(node_id to, raft_output& out);
  // raft_leader.cpp
  void lead(raft_output& out);
  void on(const message& what, const append_reply& body, raft_output& out);
  void on(const message& what, const beat_reply& body, raft_output& out);
  void lead_tick(raft_output& out);
  void notice_stall(std::uint64_t due_ns) noexcept;
  /// After a stall of this node: what the others sent meanwhile may not have been received yet.
  [[nodiscard]] bool has_backlog() const noexcept;
  void begin_round() noexcept;
  void send_beat(node_id to, raft_output& out);
  void send_beats(raft_output& out);
  [[nodiscard]] std::uint64_t recent_round() const noexcept;
  [[nodiscard]] std::uint64_t next_beat_ns() const noexcept;
  [[nodiscard]] bool skips_beat() const;
  [[nodiscard]] bool has_sparse_heartbeats() const noexcept;
  void postpone_beat(std::uint64_t contact_ns) noexcept;
  void advance_committed(raft_output& out);
  void hand_over(raft_output& out);
  void answer_reads(raft_output& out);
  void look_at_round();
  void lose_reads(raft_output& out);
  [[nodiscard]] bool has_answered(const follower_view& view) const noexcept;
  [[nodiscard]] bool heard_majority() const;
  /// Returns whether a majority has answered lately, or is only late.
  [[nodiscard]] bool has_support() const;
  [[nodiscard]] bool is_irreplaceable() const noexcept;
  [[nodiscard]] bool may_be_idle(bool was_idle) const;
  [[nodiscard]] bool has_own_term() const noexcept;
  void link_changed(node_id follower);
  void find_silent_followers() noexcept;
  void send_beats_to_silent(raft_output& out);
  [[nodiscard]] bool majority_is_present() const;
  void stir() noexcept;
  void log_advanced() noexcept;
  void leave_idle() noexcept;
  [[nodiscard]] bool confirmed(std::uint64_t round) const;
  // raft_links.cpp
  [[nodiscard]] bool vouched_for(node_id node) const noexcept;
  void give_up(node_id node, std::uint64_t random) noexcept;
  [[nodiscard]] bool abstains() const;
  void ask_who_leads(raft_output& out);
  void replica_appeared(node_id node);
  [[nodiscard]] bool link_supports(const follower_view& view) const;
  [[nodiscard]] bool majority_is_linked() const;
  [[nodiscard]] bool paces_beats() const noexcept;
  [[nodiscard]] std::uint64_t beat_due_ns(const follower_view& view) const noexcept;
  [[nodiscard]] std::uint64_t beats_wait_until_ns() const noexcept;
  void send_due_beats(raft_output& out);
  // raft_evidence.cpp
  [[nodiscard]] bool may_acknowledge_uncommitted() const;
  void mark_uncommitted() noexcept;
  // raft_readers.cpp
  void note_readers(node_id follower, bool has_readers);
  void tell_commits(raft_output& out);

  struct waiting_read {
    std::uint64_t token;
    std::uint64_t round;
    std::uint64_t asked_ns;
  };
  struct handing_over {
    node_id to;
    std::uint64_t until_ns;
    successor_needs what;
    bool told = false;
  };

  /// A follower with readers has been told that it may show them the batches below `told_end`.
  struct read_follower {
    node_id node;
    batch_number told_end;
  };

  /// The log has had this end since this time.
  struct end_since {
    batch_number end;
    std::uint64_t since_ns = 0;
  };

  const raft_options chosen_;
  const node_links* const links_;
  const log_id id_;
  const node_id self_;
  moment at_; ///< of the input under way
  term term_;
  std::optional<node_id> vote_;
  role role_ = role::follower;
  std::optional<node_id> leader_;
  replica_log log_;
  bool fit_;
  bool apart_ = false;
  const bool past_known_;
  const bool unshared_;
  std::uint64_t flush_ns_ = 0;   ///< the last one of the own log
  std::uint64_t stalled_ns_ = 0; ///< when this node last noticed a stall of its own; 0: never
  // while it follows
  follower follower_;
  std::uint64_t heard_ns_ = 0;   ///< from the leader
  std::uint64_t silence_ns_ = 0; ///< so much longer it may take until it is heard again
  /// The first connection to the leader since its last message began at this time. 0: none has.
  std::uint64_t relinked_ns_ = 0;
  std::uint64_t deadline_ns_ = 0;
  bool eager_; ///< nobody has led yet, and this member should
  bool may_lose_ = false;
  bool has_readers_ = false;
  bool trusts_link_ = false; ///< The link to the leader's node vouches for the leader.
  bool is_new_;              ///< The other members do not know yet that this replica is open.
  std::optional<term> resigned_in_; ///< The leader of this term has said that it leads no more.
  std::uint64_t abstains_until_ns_ = 0;
  /// Each pre-vote that was refused for a shorter log adds its sender to this list. The list stops
  /// growing when one node has `futile_campaigns` entries.
  std::vector<node_id> refused_;
  std::optional<term> led_in_; ///< the last term in which it appended
  /// As the leader of that term said, which may be more than this log has yet.
  batch_number committed_elsewhere_{1};
  term committed_in_;
  std::optional<term> whole_in_; ///< the leader of that term said that this log has everything
  group_losses losses_;
  // while it asks for votes
  std::vector<node_id> granted_;
  std::vector<node_id> unanswered_; ///< These nodes are up, and have not answered the request yet.
  std::optional<node_id> backed_;   ///< This member waits for the campaign of that one.
  campaign_stage stage_ = campaign_stage::none;
  std::uint8_t failed_campaigns_ = 0;
  std::uint8_t late_campaigns_ = 0; ///< So many campaigns in a row have ended without all answers.
  bool has_yielded_ = false; ///< Another member has had precedence since the last own campaign.
  bool forced_ = false;
  // while it leads
  replicator replicator_;
  bool begun_ = false; ///< the control batch of the term is in the log, or none is needed
  bool began_settled_ = false;
  bool appending_ = false;    ///< a control batch is asked for and not told yet
  std::uint64_t beat_ns_ = 0; ///< The next heartbeat leaves at the first multiple after this time.
  bool announced_idle_ = false;      ///< The last heartbeat told the followers to wait longer.
  std::uint64_t outdated_round_ = 0; ///< Rounds up to this one did not tell the present state.
  bool may_idle_ = false;
  std::uint64_t idle_beat_ns_ = 0;  ///< when the next beat of an idle group leaves; 0: it is not
  std::uint64_t stirred_ns_ = 0;    ///< the last event that followers have to hear of soon
  std::uint64_t stirred_round_ = 0; ///< the last round of beats that began before that event
  std::uint64_t roused_ns_ = 0;     ///< it was idle, or did not lead, until then
  std::uint64_t round_ = 0;
  std::uint64_t round_ns_ = 0;      ///< The newest round began at this time.
  std::uint64_t awaited_round_ = 0; ///< 0: none
  std::uint64_t awaited_ns_ = 0;    ///< when that was begun
  std::uint64_t confirmed_ns_ = 0;
  end_since uncommitted_;
  step_down_cause stepped_down_by_ = step_down_cause::unfit;
  std::deque<waiting_read> reads_;
  std::vector<read_follower> read_followers_;
  std::optional<handing_over> transfer_;
};

} // namespace lance::cluster
