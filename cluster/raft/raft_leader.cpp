// What a member does that leads: it begins its term in the log, keeps its followers, commits, and
// steps down when it has lost the majority.
#include <algorithm>

#include "cluster/raft/raft.hpp"
#include "runtime/check.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster {

using runtime::plant;
using runtime::planted;

void raft::lead(raft_output& out) {
  eager_ = false;
  role_ = role::leader;
  leader_ = self_;
  led_in_ = term_;
  stage_ = campaign_stage::none;
  late_campaigns_ = 0;
  refused_.clear();
  stepped_down_by_ = step_down_cause::unfit;
  uncommitted_ = {};
  if (links_ != nullptr)
    for (const auto* nodes : {&members().voters, &members().learners})
      for (const auto node : *nodes)
        replicator_.set_away(node, node != self_ && !links_->is_up(node));
  // Whatever is committed stands in the log of every elected leader: in an empty one nothing has to
  // show how far that goes, and a partition that is never written to takes no file.
  const bool empty = log_.terms.start() == log_.terms.end();
  auto left = heirs();
  begun_ = began_settled_ = alone() || (empty && may_idle_ && left.empty());
  appending_ = !begun_;
  beat_ns_ = stirred_ns_ = roused_ns_ = at_.now_ns;
  idle_beat_ns_ = 0;
  round_ = stirred_round_ = outdated_round_ = awaited_round_ = confirmed_ns_ = 0;
  transfer_.reset();
  replicator_.begin(term_, log_, at_.now_ns);
  replicator_.set_own_flush(flush_ns_);
  tell_role(out);
  if (alone()) { // no batch has to show what is committed: all of it is
    advance_committed(out);
    return;
  }
  if (appending_)
    out.append = control_batch{};
  if (!left.empty()) {
    auto learners = members().learners;
    std::erase_if(learners, [&](node_id node) {
      return std::ranges::count(left, node) > 0 || std::ranges::count(losses_.left, node) == 0;
    });
    out.append->members = membership{std::move(left), std::move(learners)};
  }
  send_beats(out);
}

bool raft::accepting() const noexcept {
  return role_ == role::leader && begun_ && !appending_ && !transfer_ && fit_;
}

bool raft::settled() const noexcept {
  return role_ == role::leader && (began_settled_ || has_own_term());
}

// -- time ----------------------------------------------------------------------------------------

void raft::lead_tick(raft_output& out) {
  if (!has_support() && !has_backlog() && !is_irreplaceable() &&
      !planted(plant::majority_not_missed))
    return step_down(step_down_cause::lost_majority, out);
  if (transfer_ && at_.now_ns >= transfer_->until_ns)
    transfer_.reset();
  hand_over(out);
  // A follower waits for it that does not know idle groups, or that does not hear of this one
  // because another one keeps it from being idle.
  const bool awaited =
      !may_idle_ || (!idle() && at_.now_ns - roused_ns_ >= 3 * chosen_.election_ns &&
                     (links_ == nullptr || majority_is_present()));
  if (awaited && !alone() && accepting() && log_.terms.last_term() != term_) {
    appending_ = true;
    out.append = control_batch{};
  }
  replicator_.tick(log_, at_.now_ns, out);
  if (at_.now_ns < next_beat_ns())
    return;
  find_silent_followers();
  if (paces_beats())
    send_due_beats(out);
  else if (idle() && at_.now_ns < idle_beat_ns_ && majority_is_present() &&
           replicator_.all_answered(outdated_round_ + 1))
    send_beats_to_silent(out);
  else if (skips_beat())
    beat_ns_ = at_.now_ns;
  else
    send_beats(out);
}

// A node with thousands of logs takes seconds to open or close them. If all their groups sent every
// heartbeat meanwhile, the healthy nodes would answer each other late, and lose their leaders.
void raft::find_silent_followers() noexcept {
  const bool paced = paces_beats();
  if ((idle() && !paced) || !has_sparse_heartbeats())
    return;
  for (const auto& view : followers()) {
    const bool counts_answers = paced && links_->is_up(view.node);
    if (counts_answers && view.beats.awaited_round == 0)
      continue; // The follower has not been asked.
    const auto asked_ns = counts_answers ? view.beats.awaited_ns : roused_ns_;
    if (at_.now_ns - std::max(view.heard_ns, asked_ns) >= chosen_.election_ns)
      replicator_.set_silent(view.node);
  }
}

// The newest round is repeated, so the other followers owe no answer.
void raft::send_beats_to_silent(raft_output& out) {
  beat_ns_ = at_.now_ns;
  for (const auto& view : followers())
    if (view.silent)
      send_beat(view.node, out);
}

// An idle group stays idle until the follower answers, unless the majority depends on it.
void raft::link_changed(node_id follower) {
  replicator_.restart_beats(follower);
  if (!has_sparse_heartbeats())
    return stir();
  replicator_.set_silent(follower);
  if (idle() && majority_is_present())
    stirred_ns_ = at_.now_ns;
  else
    stir();
}

// A heartbeat waits a while for the answers to the previous one. On a busy node late answers keep
// a thousand groups from being idle, and their heartbeats would make the answers later still.
bool raft::skips_beat() const {
  const auto owes_answer = [this](const auto& view) { return !view.away && view.round < round_; };
  return has_sparse_heartbeats() && !idle() && round_ > stirred_round_ &&
         at_.now_ns - round_ns_ < chosen_.election_ns / 4 &&
         std::ranges::any_of(followers(), owes_answer) && !may_be_idle(false);
}

// Heartbeats leave at the multiples of the interval, so that those of all groups travel together.
// A follower that has missed the heartbeat with which the group became idle does not know the last
// commit, and would campaign: it gets another one before that.
std::uint64_t raft::next_beat_ns() const noexcept {
  const auto multiple_after = [this](std::uint64_t ns) {
    return (ns / chosen_.heartbeat_ns + 1) * chosen_.heartbeat_ns;
  };
  if (paces_beats()) {
    const auto next_ns = multiple_after(beats_wait_until_ns());
    return idle() ? std::min(idle_beat_ns_, next_ns) : next_ns;
  }
  if (!idle() || (!losses_.lost.empty() && !majority_is_present()))
    return multiple_after(beat_ns_);
  if (!replicator_.all_answered(outdated_round_ + 1))
    return std::min(idle_beat_ns_, multiple_after(beat_ns_ + chosen_.election_ns / 4));
  if (std::ranges::none_of(followers(), &follower_view::silent))
    return idle_beat_ns_;
  // The pause for a silent follower doubles, but stays below its election timeout.
  const auto pause_ns = std::min(beat_ns_ - std::min(beat_ns_, stirred_ns_),
                                 chosen_.election_ns - 3 * chosen_.heartbeat_ns);
  return std::min(idle_beat_ns_, multiple_after(std::max(beat_ns_, stirred_ns_) + pause_ns));
}

// Sparse heartbeats leave gaps of two intervals, which must be well below the election timeout.
bool raft::has_sparse_heartbeats() const noexcept {
  return chosen_.sparse_heartbeats && may_idle_ && 4 * chosen_.heartbeat_ns <= chosen_.election_ns;
}

// The next heartbeat can wait, because no follower has been without contact since `contact_ns`.
// Reads need a round of heartbeats, which appends do not replace.
void raft::postpone_beat(std::uint64_t contact_ns) noexcept {
  if (contact_ns != 0 && has_sparse_heartbeats() && reads_.empty())
    beat_ns_ = std::max(beat_ns_, contact_ns + chosen_.heartbeat_ns);
}

// Appends that are under way need no timer. Their answers show which ones were late, and the next
// heartbeat, which only answers postpone, finds those that were lost.
std::uint64_t raft::due_ns() const noexcept {
  if (role_ != role::leader)
    return is_new_ ? std::min(deadline_ns_, at_.now_ns) : deadline_ns_;
  if (transfer_ || replicator_.has_unsent(log_))
    return at_.now_ns;
  if (followers().empty())
    return ~std::uint64_t{0}; // there is nobody to hear a beat
  // The tick that ends the wait after a stall stays due when another input comes before it.
  const bool stalled = stalled_ns_ != 0 && at_.now_ns - stalled_ns_ < chosen_.election_ns;
  const bool undecided = stalled && (has_backlog() || (!has_support() && !is_irreplaceable()));
  return undecided ? std::min(next_beat_ns(), stalled_ns_ + chosen_.heartbeat_ns) : next_beat_ns();
}

bool raft::has_answered(const follower_view& view) const noexcept {
  const auto patience = chosen_.election_ns + (idle() ? chosen_.idle_heartbeat_ns : 0);
  // The idle time excuses an absent follower only until it has missed an idle heartbeat.
  const auto asked_ns =
      view.absent() ? std::min(roused_ns_, view.heard_ns + chosen_.idle_heartbeat_ns) : roused_ns_;
  return at_.now_ns - std::max(view.heard_ns, asked_ns) < patience;
}

bool raft::heard_majority() const {
  std::size_t heard = members().votes(self_) ? 1 : 0;
  for (const auto& view : followers())
    if (members().votes(view.node) && has_answered(view))
      ++heard;
  return heard >= members().majority();
}

bool raft::has_support() const {
  if (links_ != nullptr && planted(plant::short_break_deposes) && !majority_is_linked())
    return false;
  std::size_t count = members().votes(self_) ? 1 : 0;
  for (const auto& view : followers())
    if (members().votes(view.node) && (has_answered(view) || link_supports(view)))
      ++count;
  return count >= members().majority();
}

// Of two voters neither is elected without the other one's vote, so a leader that hears nothing is
// still the only one: what is committed stays readable. As long as a change of the members is open,
// others may count differently, and an operator may have given this one up.
bool raft::is_irreplaceable() const noexcept {
  return role_ == role::leader && members().voters.size() == 2 && members().votes(self_) &&
         log_.members.latest().at < log_.committed_end && losses_.lost.empty();
}

bool raft::cut_off() const {
  return is_irreplaceable() && !has_support() && !has_backlog();
}

bool raft::majority_is_present() const {
  const auto present = std::ranges::count_if(followers(), [&](const auto& view) {
    return members().votes(view.node) && !view.absent() &&
           std::ranges::count(losses_.lost, view.node) == 0;
  });
  return static_cast<std::size_t>(present) + (members().votes(self_) ? 1 : 0) >=
         members().majority();
}

// A group may be idle when its log is committed, and every present follower has the log or waits
// for the link. On a congested link answers lag behind the beats, so any recent round since the
// last stir() counts. Otherwise the beats of many groups would keep up the congestion that keeps
// them from being idle.
bool raft::may_be_idle(bool was_idle) const {
  const auto round =
      was_idle ? round_ : std::min(round_, std::max(stirred_round_ + 1, recent_round()));
  if (!majority_is_present())
    return false;
  const bool read_waits = !reads_.empty() && !(was_idle && reads_.front().round > round_);
  return may_idle_ && chosen_.idle_heartbeat_ns != 0 && !transfer_ && !appending_ && !read_waits &&
         log_.committed_end == log_.terms.end() && settled() &&
         (at_.now_ns - stirred_ns_ >= chosen_.election_ns ||
          (has_sparse_heartbeats() && round_ > stirred_round_) ||
          log_.terms.start() == log_.terms.end()) &&
         replicator_.all_confirmed(log_, round);
}

std::uint64_t raft::recent_round() const noexcept {
  return round_ - std::min(round_, chosen_.election_ns / chosen_.heartbeat_ns);
}

// After an election, a changed connection or a new membership the followers get every heartbeat
// for an election timeout. With sparse heartbeats, one round that they all answer is enough.
void raft::stir() noexcept {
  stirred_ns_ = at_.now_ns;
  stirred_round_ = round_;
  beat_ns_ = std::min(beat_ns_, at_.now_ns);
  leave_idle();
}

// The leader has appended or committed batches.
void raft::log_advanced() noexcept {
  if (!has_sparse_heartbeats())
    return stir();
  if (idle())
    postpone_beat(at_.now_ns);
  leave_idle();
}

void raft::leave_idle() noexcept {
  outdated_round_ = round_;
  if (idle_beat_ns_ != 0)
    roused_ns_ = at_.now_ns;
  idle_beat_ns_ = 0;
}

void raft::send_beats(raft_output& out) {
  const bool was_idle = idle();
  idle_beat_ns_ = 0;
  if (may_be_idle(
          was_idle)) { // each at its own time: many together would delay the others' records
    const auto interval = chosen_.idle_heartbeat_ns;
    const auto own_ns = id_.value * chosen_.heartbeat_ns % interval;
    idle_beat_ns_ = (at_.now_ns + interval - own_ns) / interval * interval + own_ns;
  } else if (was_idle) {
    stirred_round_ = round_;
    roused_ns_ = at_.now_ns;
  }
  begin_round();
  for (const auto& view : followers())
    if (links_ == nullptr || links_->is_up(view.node))
      send_beat(view.node, out);
  look_at_round();
}

void raft::begin_round() noexcept {
  announced_idle_ = idle();
  beat_ns_ = round_ns_ = at_.now_ns;
  replicator_.begin_round(++round_);
  if (awaited_round_ == 0) {
    awaited_round_ = round_;
    awaited_ns_ = at_.now_ns;
  }
}

void raft::send_beat(node_id to, raft_output& out) {
  replicator_.beat_sent(to, log_.committed_end, at_.now_ns);
  say(to, out, beat{log_.committed_end, round_, idle() ? chosen_.idle_heartbeat_ns : 0});
}

// -- what followers say --------------------------------------------------------------------------

void raft::on(const message& what, const append_reply& body, raft_output& out) {
  if (role_ != role::leader)
    return;
  if (idle()) // A late append has overtaken the heartbeat: the follower expects the next one soon.
    stir();
  replicator_.received(what.from, body, log_, at_.now_ns, out);
  if (body.has_readers || !read_followers_.empty()) [[unlikely]]
    note_readers(what.from, body.has_readers);
  postpone_beat(replicator_.oldest_contact_ns());
  advance_committed(out);
  if (role_ == role::leader)
    hand_over(out);
}

void raft::on(const message& what, const beat_reply& body, raft_output& out) {
  if (role_ != role::leader)
    return;
  // A silent follower may lack batches, or may have restarted. If it has answered on the same
  // connection before, it was only late, and more heartbeats would make it later still.
  const auto* view = replicator_.find(what.from);
  const bool was_silent = view != nullptr && view->silent;
  const bool was_late = was_silent && links_ != nullptr && links_->vouches(what.from) &&
                        view->heard_ns > links_->find(what.from)->since_ns;
  if (was_silent && !was_late)
    stir();
  replicator_.received(what.from, body, log_, at_.now_ns, out);
  if (was_late && idle() && !replicator_.all_confirmed(log_, 0))
    stir();
  advance_committed(out);
  if (role_ == role::leader) {
    look_at_round();
    answer_reads(out);
    hand_over(out);
  }
}

void raft::advance_committed(raft_output& out) {
  const auto safe = replicator_.majority_durable(log_);
  if (safe <= log_.committed_end)
    return;
  // A majority may have a batch of an earlier term and it may still be replaced; what stands before
  // a batch of this term may not.
  if (!alone() && log_.terms.before(safe) != term_ && !planted(plant::old_term_committed))
    return;
  const bool changes = log_.members.latest().at >= log_.committed_end;
  log_.committed_end = safe;
  log_advanced();
  mark_uncommitted();
  answer_reads(out);
  if (changes && log_.members.latest().at < safe && !members().votes(self_)) {
    send_beats(out); // the others learn that this was decided
    step_down(step_down_cause::removed, out);
  }
}

// -- what is asked for ---------------------------------------------------------------------------

result<> raft::change_members(moment at, membership_step step, node_id node, raft_output& out) {
  begin_input(at, out);
  end_input(out);
  if (role_ != role::leader)
    return fail(errc::not_leader);
  // A crash would let batches of this term be replaced by others of the same term.
  if (unshared_ && !planted(plant::learner_in_kept_term))
    return fail(errc::unsupported);
  const bool open =
      log_.members.latest().at >= log_.committed_end && !planted(plant::two_changes_at_once);
  if (!accepting() || !settled() || open)
    return fail(errc::throttled);
  auto next = stepped(members(), step, node);
  if (!next)
    return tl::unexpected{next.error()};
  if (step == membership_step::promote && !caught_up(node))
    return fail(errc::invalid_request);
  // Else two leaders in a row could each begin a change that the other does not know.
  if (!alone() && !has_own_term()) {
    appending_ = true;
    out.append = control_batch{};
    return fail(errc::throttled);
  }
  LANCE_CHECK(well_formed(*next) && one_step_apart(members(), *next));
  appending_ = true;
  out.append = control_batch{.members = std::move(*next)};
  return {};
}

result<> raft::append_marker(moment at, raft_output& out,
                             std::optional<record_number> deletes_before) {
  begin_input(at, out);
  end_input(out);
  if (role_ != role::leader)
    return fail(errc::not_leader);
  if (!accepting() || !settled())
    return fail(errc::throttled);
  appending_ = true;
  out.append = control_batch{.deletes_before = deletes_before};
  return {};
}

void raft::append_refused(term in_term) noexcept {
  if (role_ == role::leader && term_ == in_term && begun_)
    appending_ = false;
}

result<> raft::transfer(moment at, node_id to, raft_output& out, successor_needs what) {
  begin_input(at, out);
  end_input(out);
  if (role_ != role::leader)
    return fail(errc::not_leader);
  if (to == self_ || !members().votes(to))
    return fail(errc::invalid_request);
  if (transfer_)
    return fail(errc::throttled);
  stir();
  transfer_ = handing_over{to, at_.now_ns + chosen_.election_ns, what, false};
  hand_over(out);
  return {};
}

// Tells the successor once it has everything; if that is lost, leadership stays where it is. What
// is not acknowledged here when another leads is of unknown outcome to its producers, and the
// successor's disk may be faster than this one: it is waited for, though not until the end.
void raft::hand_over(raft_output& out) {
  if (!transfer_ || transfer_->told || appending_)
    return;
  const auto* view = replicator_.find(transfer_->to);
  if (view == nullptr)
    return transfer_.reset();
  const auto end = transfer_->what == successor_needs::everything
                       ? log_.terms.end()
                       : std::max(log_.committed_end, log_.durable_end);
  if (view->durable_end < end && !planted(plant::transfer_without_catch_up))
    return;
  // Every follower has all of an empty log, also one that is too busy to campaign in time.
  if (end == batch_number{1} && view->round == 0)
    return;
  const bool acknowledged = std::min(log_.committed_end, log_.durable_end) == log_.terms.end();
  if (!acknowledged && at_.now_ns + chosen_.election_ns / 2 < transfer_->until_ns)
    return;
  transfer_->told = true;
  say(transfer_->to, out, timeout_now{end});
}

result<> raft::read(moment at, std::uint64_t token, raft_output& out) {
  begin_input(at, out);
  end_input(out);
  if (role_ != role::leader)
    return fail(errc::not_leader);
  if (reads_.size() >= chosen_.reads_max)
    return fail(errc::throttled);
  // An idle group stays idle if its followers answer soon, because an exporter of lag asks for the
  // ends of all logs.
  const auto answered_round = round_;
  const auto previous_beat_ns = idle() ? at_.now_ns : beat_ns_;
  reads_.push_back({token, round_ + 1, at_.now_ns});
  send_beats(out);
  if (idle())
    outdated_round_ = answered_round;
  else // A tick that is overdue stays due, because only ticks notice a lost majority.
    beat_ns_ = std::min(beat_ns_, previous_beat_ns);
  answer_reads(out);
  return {};
}

bool raft::confirmed(std::uint64_t round) const {
  if (planted(plant::read_unconfirmed) || is_irreplaceable())
    return true;
  std::size_t count = members().votes(self_) ? 1 : 0;
  for (const auto& view : followers())
    if (members().votes(view.node) && view.round >= round)
      ++count;
  return count >= members().majority();
}

// One after the other: later rounds may begin before anybody has answered, and would never end.
void raft::look_at_round() {
  if (awaited_round_ == 0 || !confirmed(awaited_round_))
    return;
  confirmed_ns_ = std::max(confirmed_ns_, awaited_ns_);
  awaited_round_ = 0;
}

// Until a batch of its own term is committed a leader does not know all that is.
void raft::answer_reads(raft_output& out) {
  while (!reads_.empty() && settled() && confirmed(reads_.front().round)) {
    out.reads.push_back({reads_.front().token, false, log_.committed_end});
    confirmed_ns_ = std::max(confirmed_ns_, reads_.front().asked_ns);
    reads_.pop_front();
  }
}

void raft::lose_reads(raft_output& out) {
  for (const auto& each : reads_)
    out.reads.push_back({each.token, true, {}});
  reads_.clear();
}

bool raft::caught_up(node_id follower) const {
  const auto* view = replicator_.find(follower);
  return view != nullptr && view->durable_end >= view->added_at &&
         view->durable_end.value + chosen_.promote_batches >= log_.terms.end().value;
}

// Of three voters one that is away keeps its vote: two are needed either way, and when it is back
// it may be the one that elects a leader after another loss. Of two it keeps it, too: what is
// acknowledged is on two disks at least.
std::optional<node_id> raft::demotion_due(moment at) const {
  if (role_ != role::leader || members().voters.size() < 3)
    return std::nullopt;
  std::optional<node_id> found;
  auto left = members();
  for (const auto& view : followers())
    if (left.voters.size() > 2 && members().votes(view.node) && view.speed.evicted() &&
        at.now_ns >= view.evicted_ns + chosen_.demote_after_ns) {
      found = found.value_or(view.node);
      std::erase(left.voters, view.node);
    }
  return left.majority() < members().majority() ? found : std::nullopt;
}

} // namespace lance::cluster
