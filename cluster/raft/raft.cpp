#include "cluster/raft/raft.hpp"

#include <algorithm>
#include <utility>

#include "runtime/check.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster {

using runtime::plant;
using runtime::planted;

namespace {

replica_log recovered(const raft_start& found) {
  replica_log log{log_terms{found.start, found.base_term}, membership_history{found.first_members},
                  found.end, std::clamp(found.committed_end, found.start, found.end), 0};
  log.terms.append(found.runs, found.start, found.end);
  for (const auto& each : found.memberships)
    log.members.append(each);
  return log;
}

} // namespace

raft::raft(const raft_options& chosen, const raft_start& found, moment at)
    : chosen_(chosen), links_(chosen.idle_heartbeat_ns != 0 ? chosen.links : nullptr),
      id_(found.log), self_(found.self), at_(at), term_(found.current), vote_(found.vote),
      log_(recovered(found)), fit_(found.fit), past_known_(found.past_known),
      unshared_(found.unshared), eager_(found.eager), is_new_(links_ != nullptr && !found.eager),
      replicator_(found.log, found.self, chosen_) {
  // Whoever wrote a batch of a term had persisted that term first.
  LANCE_CHECK(term_ >= log_.terms.last_term(), term_.value, log_.terms.last_term().value);
  wait_for_leader();
  if (eager_)
    deadline_ns_ = at_.now_ns;
}

// -- inputs --------------------------------------------------------------------------------------

void raft::begin_input(moment at, raft_output& out) {
  out.clear();
  at_ = {std::max(at.now_ns, at_.now_ns), at.random};
}

void raft::end_input(raft_output& out) {
  if (idle() && !replicator_.idle(log_))
    stir();
  if (!read_followers_.empty()) [[unlikely]]
    tell_commits(out);
  LANCE_CHECK(log_.committed_end <= log_.terms.end() || planted(plant::commit_beyond_matched) ||
                  planted(plant::tail_cut_by_old_append),
              log_.committed_end.value, log_.terms.end().value);
  out.committed_end = log_.committed_end;
  out.acks = acks();
}

std::optional<ack_points> raft::acks() const {
  const bool leads = role_ == role::leader && (!has_backlog() || heard_majority());
  if (!leads && !planted(plant::deposed_leader_acks))
    return std::nullopt;
  const bool holds_back = !may_acknowledge_uncommitted();
  return ack_points{holds_back ? log_.committed_end : log_.durable_end, log_.committed_end};
}

void raft::tick(moment at, raft_output& out) {
  const auto due = due_ns();
  begin_input(at, out);
  if (!std::exchange(is_new_, false))
    notice_stall(due);
  else if (!leader_)
    ask_who_leads(out);
  if (role_ == role::leader)
    lead_tick(out);
  else if (has_backlog() && !eager_)
    deadline_ns_ = std::max(deadline_ns_, stalled_ns_ + chosen_.heartbeat_ns);
  else if (at_.now_ns >= deadline_ns_ && !abstains() && may_lead() && may_campaign())
    begin_campaign(out);
  else if (at_.now_ns >= deadline_ns_) // A replica that cannot campaign must not stay due.
    deadline_ns_ = at_.now_ns + chosen_.election_ns / 4;
  end_input(out);
}

// Whether a tick comes late because this node stood still, as on an overloaded machine. The other
// members are then not silent: their messages wait to be received, which a heartbeat is enough for.
// Only once in an election timeout: a node that is always late notices missing members all the
// same.
void raft::notice_stall(std::uint64_t due_ns) noexcept {
  const bool late = at_.now_ns > due_ns && at_.now_ns - due_ns > chosen_.heartbeat_ns;
  if (late && (stalled_ns_ == 0 || at_.now_ns - stalled_ns_ >= chosen_.election_ns))
    stalled_ns_ = at_.now_ns;
}

bool raft::has_backlog() const noexcept {
  return stalled_ns_ != 0 && at_.now_ns - stalled_ns_ < chosen_.heartbeat_ns;
}

void raft::receive(moment at, const message& what, raft_output& out) {
  LANCE_CHECK(what.log == id_ && what.to == self_, what.log.value, what.to.value);
  begin_input(at, out);
  if (is_resignation(what))
    resigned(at, what.from, what.in_term);
  else if (!obsolete(what, out))
    std::visit([&](const auto& body) { on(what, body, out); }, what.body);
  end_input(out);
}

// Brings the own term up to that of the message. True when the message is not for this term.
bool raft::obsolete(const message& what, raft_output& out) {
  const auto* asked = std::get_if<vote_request>(&what.body);
  const auto* answered = std::get_if<vote_reply>(&what.body);
  const bool leads = std::holds_alternative<append>(what.body) ||
                     std::holds_alternative<beat>(what.body) ||
                     std::holds_alternative<rebase>(what.body);
  if (asked != nullptr && asked->pre)
    return false; // nobody enters a term that was only talked about
  if (what.in_term > term_) {
    if (asked != nullptr && !asked->forced && leader_alive() && leader_ != what.from)
      return true; // who cannot hear the leader must not depose it
    // A late successor campaigns when the leader has already given the transfer up.
    const bool was_chosen = transfer_ || (asked != nullptr && asked->forced);
    if (role_ == role::leader)
      stepped_down_by_ = was_chosen ? step_down_cause::handed_over : step_down_cause::newer_term;
    become_follower(what.in_term, leads ? std::optional{what.from} : std::nullopt, out);
  }
  if (what.in_term == term_ || (answered != nullptr && answered->pre))
    return false;
  if (planted(plant::stale_term_accepted) && leads && role_ != role::leader)
    return false;
  // Somebody leads or asks in a term that is over: it learns of ours and steps down.
  if (leads)
    say(what.from, out, append_reply{});
  if (asked != nullptr)
    say(what.from, out, vote_reply{false, false, what.in_term});
  return true;
}

void raft::appended(moment at, const appended_run& what, raft_output& out) {
  begin_input(at, out);
  LANCE_CHECK(what.from == log_.terms.end() && what.end > what.from, what.from.value,
              log_.terms.end().value);
  const bool ours = role_ == role::leader && what.in_term == term_;
  LANCE_CHECK(ours || what.in_term == log_.terms.last_term(), what.in_term.value, term_.value);
  log_.terms.append(what.end, what.in_term);
  if (what.control && what.control->members)
    log_.members.append({what.from, *what.control->members});
  if (ours) {
    log_advanced();
    mark_uncommitted();
    if (what.control) {
      stir();
      begun_ = true;
      appending_ = false;
    }
    if (what.control && what.control->members)
      replicator_.set_members(log_, at_.now_ns);
    replicator_.appended(what.from, what.end, what.bytes);
    replicator_.pump(log_, at_.now_ns, out);
    advance_committed(out);
  }
  end_input(out);
}

void raft::durable(moment at, const durable_news& what, raft_output& out) {
  begin_input(at, out);
  if (what.generation == log_.generation || planted(plant::stale_durability)) {
    const auto end = std::min(what.end, log_.terms.end());
    const bool more = end > log_.durable_end;
    log_.durable_end = std::max(log_.durable_end, end);
    if (what.flush_ns != 0)
      flush_ns_ = what.flush_ns;
    replicator_.set_own_flush(flush_ns_);
    if (role_ == role::leader) {
      advance_committed(out);
      replicator_.pump(log_, at_.now_ns, out);
      if (role_ == role::leader)
        hand_over(out);
    } else if (more && leader_) {
      reply(*leader_, out);
    }
  }
  end_input(out);
}

void raft::fetched(moment at, const fetched_range& what, raft_output& out) {
  begin_input(at, out);
  if (role_ == role::leader)
    replicator_.fetched(what.to, what.from, what.end, what.bytes, what.whole_file, log_, at_.now_ns,
                        out);
  end_input(out);
}

void raft::fetch_failed(moment at, node_id to, raft_output& out) {
  begin_input(at, out);
  replicator_.fetch_failed(to); // the next tick asks again
  end_input(out);
}

void raft::fetch_resumed(moment at, node_id to, raft_output& out) {
  begin_input(at, out);
  if (role_ == role::leader)
    replicator_.fetch_resumed(to, log_, at_.now_ns, out);
  end_input(out);
}

void raft::set_fit(moment at, bool fit, raft_output& out) {
  begin_input(at, out);
  fit_ = fit && !apart_;
  if (!may_lead() && role_ != role::follower)
    step_down(step_down_cause::unfit, out);
  end_input(out);
}

void raft::trimmed(batch_number start) {
  LANCE_CHECK(start <= log_.committed_end && start <= log_.durable_end, start.value,
              log_.committed_end.value);
  log_.terms.drop_before(start);
  log_.members.drop_before(start);
}

// -- roles ---------------------------------------------------------------------------------------

void raft::enter_term(term now, std::optional<node_id> vote, raft_output& out) {
  LANCE_CHECK(now >= term_, now.value, term_.value);
  if (now == term_ && vote == vote_)
    return;
  if (now != term_)
    follower_.begin();
  term_ = now;
  vote_ = vote;
  out.persist = vote_record{id_, term_, vote_};
  if (planted(plant::vote_not_persisted))
    out.persist->vote.reset();
}

void raft::step_down(step_down_cause why, raft_output& out) {
  if (role_ == role::leader)
    stepped_down_by_ = why;
  become_follower(term_, std::nullopt, out);
}

void raft::become_follower(term now, std::optional<node_id> leader, raft_output& out) {
  if (role_ == role::leader) {
    lose_reads(out);
    read_followers_.clear();
    if (!planted(plant::resignation_not_sent) || stepped_down_by_ != step_down_cause::resigned)
      add_resignations(out.resignations);
  }
  // A follower of an older version knows no resignation, and would wait long for an idle leader.
  if (std::exchange(announced_idle_, false))
    for (const auto& view : followers())
      if (links_ == nullptr || !links_->vouches(view.node))
        say(view.node, out, beat{log_.committed_end, ++round_});
  const bool same = role_ == role::follower && now == term_ && leader == leader_;
  enter_term(now, now == term_ ? vote_ : std::nullopt, out);
  role_ = role::follower;
  leader_ = leader;
  begun_ = began_settled_ = appending_ = false;
  transfer_.reset();
  granted_.clear();
  stage_ = campaign_stage::none;
  wait_for_leader();
  if (!same)
    tell_role(out);
}

void raft::tell_role(raft_output& out) {
  out.append.reset(); // what an earlier role of the same input wanted
  out.changed = role_change{role_, term_, leader_};
}

void raft::wait_for_leader(std::uint64_t silence_ns) noexcept {
  heard_ns_ = at_.now_ns;
  silence_ns_ = silence_ns;
  trusts_link_ = false;
  backed_.reset();
  eager_ = eager_ && !leader_ && role_ != role::leader;
  const auto patience = eager_ ? chosen_.heartbeat_ns / 2 : chosen_.election_ns;
  deadline_ns_ = at_.now_ns;
  if (leader_ || !alone()) // else there is no leader to wait for
    deadline_ns_ += silence_ns + patience + at_.random % patience;
}

bool raft::alone() const noexcept {
  const auto& now = members();
  return now.voters.size() == 1 && now.voters.front() == self_ && now.learners.empty() &&
         losses_.lost.empty();
}

void raft::unlinked(moment at, node_id node) {
  replicator_.set_away(node, true);
  if (role_ == role::leader) {
    at_.now_ns = std::max(at.now_ns, at_.now_ns);
    return link_changed(node);
  }
  if (stage_ == campaign_stage::running) {
    at_ = {std::max(at.now_ns, at_.now_ns), at.random};
    return note_answer(node);
  }
  const bool is_leader = role_ == role::follower && leader_ == node;
  if ((!is_leader && backed_ != node) ||
      (trusts_link_ && planted(plant::patience_survives_connection)))
    return;
  at_.now_ns = std::max(at.now_ns, at_.now_ns);
  give_up(node, at.random);
}

void raft::linked(moment at, node_id node) {
  replicator_.set_away(node, false);
  at_ = {std::max(at.now_ns, at_.now_ns), at.random};
  if (role_ == role::leader && replicator_.find(node) != nullptr) {
    replicator_.linked(node, at_.now_ns);
    link_changed(node);
  }
  failed_campaigns_ = 0;
  if (role_ != role::follower || leader_ != node || resigned_in_ >= term_ ||
      (trusts_link_ && planted(plant::patience_survives_connection)))
    return;
  // The connection may lead to another process, which does not lead. New connections postpone the
  // campaign only for a while, because a link that flaps may never carry a message.
  if (relinked_ns_ == 0)
    relinked_ns_ = at_.now_ns;
  if (at_.now_ns < relinked_ns_ + chosen_.late_ns())
    wait_for_leader();
  else
    give_up(node, at.random);
}

bool raft::leader_alive() const noexcept {
  const auto patience =
      chosen_.election_ns + silence_ns_ + (trusts_link_ ? chosen_.idle_heartbeat_ns : 0);
  return role_ == role::leader || (leader_ && at_.now_ns - heard_ns_ < patience);
}

bool raft::knows_earlier_terms() const noexcept {
  if (role_ == role::leader)
    return settled();
  return whole_in_ == term_ || (log_.committed_end > log_.terms.start() && has_own_term());
}

bool raft::current() const noexcept {
  if (role_ == role::leader)
    return settled();
  return fit_ && leader_ && committed_in_ == term_ && log_.committed_end >= committed_elsewhere_ &&
         log_.durable_end >= log_.committed_end && (whole_in_ == term_ || has_own_term());
}

bool raft::has_own_term() const noexcept {
  return log_.terms.before(log_.committed_end) == term_;
}

void raft::say(node_id to, raft_output& out, decltype(message::body) body) const {
  out.send.push_back({id_, self_, to, term_, std::move(body)});
}

} // namespace lance::cluster
