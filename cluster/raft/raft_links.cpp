// What a member concludes from the links between nodes (raft_options::links): a follower waits for
// a leader whose node is up, a leader repeats no heartbeat for being late, and a leader that stops
// leading says so. All of this changes only when a member campaigns or steps down. Votes, matching
// and commits do not depend on it.
#include <algorithm>

#include "cluster/raft/raft.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster {

using runtime::plant;
using runtime::planted;

bool raft::vouched_for(node_id node) const noexcept {
  if (links_ == nullptr)
    return false;
  return planted(plant::old_leader_trusted) ? links_->is_up(node) : links_->vouches(node);
}

// -- a follower and its leader -------------------------------------------------------------------

// The heirs begin one after the other, because two that ask for votes at once may both get too few.
// Their order depends on the log, so that the remaining nodes share the logs of the lost one.
void raft::give_up(node_id node, std::uint64_t random) noexcept {
  const auto is_heir = [&](node_id each) {
    return each != node && (links_ == nullptr || each == self_ || links_->is_up(each));
  };
  const auto& voters = members().voters;
  const auto before =
      std::ranges::count_if(voters, [&](node_id each) { return is_heir(each) && each < self_; });
  const auto heirs = links_ == nullptr
                         ? std::max<std::size_t>(voters.size(), 2) - 1
                         : std::max<std::size_t>(
                               static_cast<std::size_t>(std::ranges::count_if(voters, is_heir)), 1);
  const auto rank = (static_cast<std::size_t>(before) + successor_shift(id_, heirs)) % heirs;
  const auto beat = chosen_.heartbeat_ns;
  const auto patience = 2 * beat * (planted(plant::heirs_start_together) ? 1 : 1 + rank);
  deadline_ns_ = std::min(deadline_ns_, at_.now_ns + patience + random % (beat / 2 + 1));
  // Another member that has lost the leader gets this member's vote.
  heard_ns_ = std::min(heard_ns_, at_.now_ns - std::min(at_.now_ns, chosen_.election_ns));
  silence_ns_ = 0;
  trusts_link_ = false;
}

void raft::resigned(moment at, node_id node, term in_term) {
  at_.now_ns = std::max(at.now_ns, at_.now_ns);
  if (in_term < term_ || resigned_in_ >= in_term)
    return;
  resigned_in_ = in_term;
  if (role_ == role::follower && (leader_ == node || in_term > term_))
    give_up(leader_.value_or(node), at.random);
}

void raft::add_resignations(std::vector<message>& into) const {
  if (!led_in_ || links_ == nullptr)
    return;
  const auto tell = [&](node_id node) {
    if (node != self_ && links_->vouches(node))
      into.push_back({id_, self_, node, *led_in_, beat{.committed_end = {}, .resigns = true}});
  };
  std::ranges::for_each(members().voters, tell);
  std::ranges::for_each(members().learners, tell);
}

result<> raft::resign(moment at, raft_output& out) {
  begin_input(at, out);
  const bool led = role_ == role::leader;
  if (led) {
    step_down(step_down_cause::resigned, out);
    if (!planted(plant::resigner_wins_back))
      abstains_until_ns_ = planted(plant::resigner_never_campaigns)
                               ? ~std::uint64_t{0}
                               : at_.now_ns + chosen_.abstain_ns;
  }
  end_input(out);
  if (!led)
    return fail(errc::not_leader);
  return {};
}

// The other voters have precedence only while they can elect one of themselves without this member.
// A suspect node counts, because the connections of a node with bad links end again and again.
bool raft::abstains() const {
  if (at_.now_ns >= abstains_until_ns_)
    return false;
  if (links_ == nullptr || planted(plant::resigner_never_campaigns))
    return true;
  const auto others = std::ranges::count_if(members().voters, [this](node_id node) {
    return node != self_ && !std::ranges::contains(losses_.lost, node) &&
           links_->state(node, at_.now_ns, chosen_.election_ns) != liveness::down;
  });
  return static_cast<std::size_t>(others) >= members().majority() && !others_have_failed();
}

bool raft::others_have_failed() const noexcept {
  return !refused_.empty() && std::ranges::count(refused_, refused_.back()) >= futile_campaigns;
}

// A leader sends no heartbeat while the last one is unanswered, and that one was dropped if this
// replica was not open yet. A pre-vote for term 0 is never granted, and only asks who leads.
void raft::ask_who_leads(raft_output& out) {
  for (const auto node : members().voters)
    if (node != self_ && links_->vouches(node))
      out.send.push_back({id_, self_, node, term{}, vote_request{true, false, log_.terms.last()}});
}

void raft::replica_appeared(node_id node) {
  if (role_ == role::leader) {
    replicator_.restart_beats(node);
    stir();
  } else if (eager_) {
    failed_campaigns_ = 0;
    if (stage_ == campaign_stage::none)
      deadline_ns_ = std::min(deadline_ns_, at_.now_ns);
  }
}

// -- a leader and its followers ------------------------------------------------------------------

// A node that the cluster has given up may be connected again, with an empty disk. Only the first
// connection since the follower's last answer renews the patience, or a link that flaps would
// support the leader for ever.
bool raft::link_supports(const follower_view& view) const {
  const auto* link = links_ != nullptr ? links_->find(view.node) : nullptr;
  if (link == nullptr || !link->resigns || std::ranges::contains(losses_.lost, view.node))
    return false;
  if (links_->state(view.node, at_.now_ns, chosen_.election_ns) == liveness::down)
    return false;
  const auto linked_ns = planted(plant::flapping_link_supports) ? link->since_ns : view.linked_ns;
  const auto patience = chosen_.election_ns + (idle() ? 2 : 1) * chosen_.idle_heartbeat_ns;
  return at_.now_ns < std::max({view.heard_ns, roused_ns_, linked_ns}) + patience;
}

bool raft::majority_is_linked() const {
  const auto linked = std::ranges::count_if(members().voters, [this](node_id node) {
    return node == self_ || (links_->is_up(node) && !std::ranges::contains(losses_.lost, node));
  });
  return static_cast<std::size_t>(linked) >= members().majority();
}

// A follower of an older version times out by itself, and needs every heartbeat. The link to a node
// that the cluster has given up says nothing of its replica.
bool raft::paces_beats() const noexcept {
  return links_ != nullptr && may_idle_ &&
         std::ranges::all_of(followers(), [this](const follower_view& view) {
           return !links_->is_up(view.node) ||
                  (links_->vouches(view.node) && !std::ranges::contains(losses_.lost, view.node));
         });
}

// Returns the time from which the follower should get another heartbeat.
std::uint64_t raft::beat_due_ns(const follower_view& view) const noexcept {
  constexpr auto never = ~std::uint64_t{0};
  const auto& last = view.beats;
  if (!links_->is_up(view.node))
    return never;
  if (last.sent_ns == 0)
    return 0;
  // A new replica may open after its first heartbeat, and does not know whom to tell.
  if (view.round == 0 && members().learns(view.node))
    return last.sent_ns + std::min(chosen_.heartbeat_ns << last.repeats, 2 * chosen_.late_ns());
  // Repetitions that come sooner than the answers would keep a late node late.
  if (view.round < last.round || view.silent)
    return last.sent_ns + (last.repeats == 0 ? 1 : 2) * chosen_.late_ns();
  if (idle())
    return never;
  const bool read_waits = !reads_.empty() && view.round < reads_.back().round;
  // An evicted follower returns by answering heartbeats.
  if (read_waits || !has_sparse_heartbeats() || view.speed.evicted())
    return 0;
  // The answer shows whether the appends were lost. A follower that was late is asked later, or
  // each batch would cost a second heartbeat just when the CPU is short.
  if (view.asked || !view.window.empty())
    return view.moved_ns +
           std::max(replicator_.resend_ns(), std::min(2 * last.took_ns, chosen_.late_ns()));
  const bool has_news = last.committed_end < log_.committed_end || last.round <= stirred_round_ ||
                        view.round < recent_round();
  if (has_news)
    return 0;
  // L1 needs recent answers only while batches are uncommitted. A follower with a slow disk keeps
  // thousands of committed logs from being idle, and their heartbeats would delay the elections
  // that take its logs over.
  const bool is_committed = log_.committed_end == log_.terms.end() && settled();
  const auto quiet_ns = is_committed ? std::min(quiet_heartbeat_ns, chosen_.idle_heartbeat_ns) : 0;
  return last.sent_ns + std::max(chosen_.election_ns / 2, quiet_ns);
}

// Returns the time after which the next multiple of the interval has something to do.
std::uint64_t raft::beats_wait_until_ns() const noexcept {
  if (!idle() && (!majority_is_linked() || may_be_idle(false)))
    return beat_ns_;
  auto due_ns = beat_ns_ + chosen_.idle_heartbeat_ns;
  for (const auto& view : followers()) {
    due_ns = std::min(due_ns, beat_due_ns(view));
    // A follower that is found silent no longer keeps the group from being idle.
    if (has_sparse_heartbeats() && !view.absent() && view.beats.awaited_round != 0 &&
        links_->is_up(view.node))
      due_ns =
          std::min(due_ns, std::max(view.heard_ns, view.beats.awaited_ns) + chosen_.election_ns);
  }
  return std::max(due_ns, beat_ns_ + 1) - 1;
}

void raft::send_due_beats(raft_output& out) {
  const auto is_due = [this](const follower_view& view) { return beat_due_ns(view) <= at_.now_ns; };
  if (idle() ? at_.now_ns >= idle_beat_ns_ : may_be_idle(false))
    return send_beats(out);
  beat_ns_ = at_.now_ns;
  if (std::ranges::none_of(followers(), is_due))
    return;
  // An idle group repeats its round, so the other followers owe no answer.
  if (!idle())
    begin_round();
  for (const auto& view : followers())
    if (is_due(view))
      send_beat(view.node, out);
  look_at_round();
}

} // namespace lance::cluster
