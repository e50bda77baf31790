// How a member becomes the leader. First it asks whether it would be elected (pre-vote), so that
// one who merely cannot hear does not raise everybody's term; then it is elected.
#include <algorithm>
#include <utility>

#include "cluster/raft/raft.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster {

using runtime::plant;
using runtime::planted;

namespace {

// A lost majority may have had terms that no remaining replica knows. Kafka's clients ignore a
// leader with a lower epoch, and detect the truncation of the log only by a higher one.
term next_term(term current, const term_position& last, bool has_lost_majority) {
  constexpr std::uint64_t unknown_terms_max = 4096;
  return term{
      std::max(current.value + 1, has_lost_majority ? last.in_term.value + unknown_terms_max : 0)};
}

} // namespace

// The member gives its leader up. A campaign that cannot be won does not begin, because it would
// take the turn of one that can.
void raft::begin_campaign(raft_output& out) {
  if (links_ == nullptr || alone())
    return campaign(true, false, out);
  constexpr std::uint8_t doublings_max = 2;
  if (stage_ == campaign_stage::running && late_campaigns_ < doublings_max)
    ++late_campaigns_;
  wait_for_leader();
  leader_.reset();
  granted_.clear();
  stage_ = campaign_stage::none;
  if (std::exchange(role_, role::pre_candidate) != role::pre_candidate)
    tell_role(out);
  if (!electors_are_linked())
    return;
  if (!chosen_.elections_take_turns)
    return campaign(true, false, out);
  stage_ = campaign_stage::waiting;
  deadline_ns_ = at_.now_ns + chosen_.idle_heartbeat_ns;
}

void raft::permit_campaign(moment at, raft_output& out) {
  begin_input(at, out);
  if (stage_ == campaign_stage::waiting && !abstains() && may_lead() && may_campaign() &&
      electors_are_linked())
    campaign(true, false, out);
  else
    postpone_campaign(at);
  end_input(out);
}

void raft::postpone_campaign(moment at) noexcept {
  if (stage_ != campaign_stage::waiting)
    return;
  stage_ = campaign_stage::none;
  deadline_ns_ = std::max(at.now_ns, at_.now_ns) + chosen_.heartbeat_ns;
}

bool raft::electors_are_linked() const {
  const auto all = electors();
  if (all.empty() || planted(plant::lost_gets_no_permit))
    return majority_is_linked() || planted(plant::hopeless_holds_permit);
  return std::ranges::all_of(all,
                             [this](node_id node) { return node == self_ || links_->is_up(node); });
}

void raft::campaign(bool pre, bool forced, raft_output& out) {
  const bool is_known = links_ != nullptr && pre && role_ == role::pre_candidate;
  wait_for_leader();
  leader_.reset();
  granted_.clear();
  unanswered_.clear();
  forced_ = forced;
  role_ = pre ? role::pre_candidate : role::candidate;
  // No other node has a batch of an unshared log that a crash could take from this one: the same
  // term goes on.
  if (!pre && !(unshared_ && alone()))
    enter_term(next_term(term_, log_.terms.last(), !heirs().empty()), self_, out);
  if (!is_known)
    tell_role(out);
  const auto asked = pre ? term{term_.value + 1} : term_;
  const auto left = electors();
  for (const auto node : left.empty() ? members().voters : left)
    if (node != self_) {
      out.send.push_back({id_, self_, node, asked, vote_request{pre, forced, log_.terms.last()}});
      // The owner drops the answer of a lost node that is connected again.
      if (links_ != nullptr && std::ranges::count(losses_.lost, node) == 0 &&
          (links_->is_up(node) || planted(plant::hopeless_holds_permit)))
        unanswered_.push_back(node);
    }
  if (links_ != nullptr) {
    stage_ = campaign_stage::running;
    has_yielded_ = false;
    await_votes();
  }
  count_vote(self_, out);
}

// Each node that is up will answer, however late. An older version may not, and a node that has
// just been connected may not know this one yet. The wait grows, or a node whose answers take
// longer would never be elected.
void raft::await_votes() {
  const auto will_answer = [this](node_id node) {
    return planted(plant::hopeless_holds_permit) ||
           (links_->vouches(node) &&
            links_->find(node)->since_ns + chosen_.election_ns <= at_.now_ns);
  };
  const bool all_answer = !unanswered_.empty() && std::ranges::all_of(unanswered_, will_answer);
  const auto patience = all_answer ? chosen_.late_ns() << late_campaigns_
                        : eager_   ? 0
                                   : chosen_.election_ns;
  deadline_ns_ = std::max(deadline_ns_, at_.now_ns + patience);
}

void raft::vote_saved(moment at) noexcept {
  at_.now_ns = std::max(at.now_ns, at_.now_ns);
  if (stage_ == campaign_stage::running)
    await_votes();
  else if (backed_)
    back(*backed_);
}

// The campaign has failed when the last node has answered or is gone. A member that is refused
// again and again asks less often: its link to a living leader may be cut.
void raft::note_answer(node_id from) {
  if (std::erase(unanswered_, from) == 0 || !unanswered_.empty())
    return;
  constexpr std::uint8_t failures_max = 6;
  stage_ = campaign_stage::none;
  wait_for_leader();
  if (eager_)
    deadline_ns_ += std::min(failed_campaigns_ * chosen_.heartbeat_ns, chosen_.election_ns / 2);
  else if (failed_campaigns_ > 2)
    deadline_ns_ += (failed_campaigns_ - 2U) * chosen_.election_ns;
  if (failed_campaigns_ < failures_max)
    ++failed_campaigns_;
}

void raft::back(node_id candidate) noexcept {
  if (links_ == nullptr || !links_->vouches(candidate))
    return;
  backed_ = candidate;
  deadline_ns_ = at_.now_ns + chosen_.late_ns() + at_.random % chosen_.election_ns;
}

// A member that grants a pre-vote leaves the election to its sender, so that the votes do not
// split. If two pre-votes cross, the log's id decides who yields. A member yields only once between
// two campaigns of its own, because the other one may be unable to win.
void raft::yield_to(node_id candidate) noexcept {
  if (links_ == nullptr || !links_->vouches(candidate) || has_yielded_ ||
      planted(plant::heirs_start_together))
    return;
  const bool precedes = (candidate < self_) == (successor_shift(id_, 2) == 0);
  if (stage_ == campaign_stage::running && (role_ == role::candidate || !precedes))
    return;
  stage_ = campaign_stage::none;
  has_yielded_ = true;
  back(candidate);
}

void raft::count_vote(node_id from, raft_output& out) {
  if (std::ranges::find(granted_, from) == granted_.end())
    granted_.push_back(from);
  const auto votes = static_cast<std::size_t>(std::ranges::count_if(granted_, [&](node_id node) {
    return members().votes(node) || (planted(plant::learner_counted) && members().learns(node));
  }));
  const auto left = electors();
  const bool all_left = std::ranges::all_of(
      left, [&](node_id node) { return std::ranges::find(granted_, node) != granted_.end(); });
  if (left.empty() ? votes < members().majority() : !all_left)
    return;
  if (role_ == role::pre_candidate)
    campaign(false, forced_, out);
  else
    lead(out);
}

// Who goes on where the lost leave no majority; else nobody, and all is as always.
std::vector<node_id> raft::heirs() const {
  if (losses_.lost.empty())
    return {};
  // Not all others but the lost: this member may have missed that some left the group.
  const auto left_of = [&](std::vector<node_id> nodes) {
    std::erase_if(nodes, [&](node_id node) { return std::ranges::count(losses_.left, node) == 0; });
    return nodes;
  };
  auto left = left_of(members().voters);
  if (left.size() >= members().majority())
    return {};
  if (left.empty())
    left = left_of(members().learners);
  return left.empty() ? losses_.left : left; // those begin anew
}

// Each of them has to agree. This member may have missed the newest change of members, and what was
// acknowledged since: whoever else has a copy would know.
std::vector<node_id> raft::electors() const {
  auto all = heirs();
  if (all.empty())
    return all;
  for (const auto node : losses_.left)
    if (std::ranges::find(all, node) == all.end())
      all.push_back(node);
  return all;
}

// Voters do, also those that are none any more in a change not known to be committed: it may stand
// in nobody else's log, who then wait for a vote that only this member's log would deserve. Its own
// vote does not count.
bool raft::may_campaign() const {
  if (!has_committed(log_.terms.last()))
    return false;
  // A learner may have more than the voters that are left, who then wait for its vote in vain.
  if (std::ranges::count(electors(), self_) > 0)
    return true;
  if (members().votes(self_))
    return true;
  const auto& known = log_.members.before(log_.committed_end);
  if (known.members.votes(self_))
    return true;
  const auto open = log_.members.within(log_.committed_end, log_.terms.end());
  return std::ranges::any_of(open, [&](const auto& each) { return each.members.votes(self_); });
}

// What is committed is durable on a majority, so that a majority without it means that a member has
// an older copy of its data, as a restored snapshot is. Then it is better to wait for those who
// have the rest. An operator who gives those up says so.
bool raft::has_committed(const term_position& last) const {
  return may_lose_ || !losses_.lost.empty() || last.end >= committed_elsewhere_;
}

// A member votes whether or not it knows itself as a voter: who asks may know better.
void raft::on(const message& what, const vote_request& body, raft_output& out) {
  if (body.pre && what.in_term == term{})
    return replica_appeared(what.from);
  // The sender does not hear this leader.
  if (role_ == role::leader && vouched_for(what.from) && replicator_.find(what.from) != nullptr)
    say(what.from, out, beat{log_.committed_end, round_, idle() ? chosen_.idle_heartbeat_ns : 0});
  else if (role_ == role::leader)
    stir();
  else if (body.pre && led_in_ == term_) // Another voter may have missed the resignation.
    add_resignations(out.resignations);
  else if (links_ != nullptr && body.pre && leader_ == what.from && what.in_term > term_)
    resigned(at_, what.from, term_);
  const bool fresh =
      body.last.up_to_date_with(log_.terms.last()) || planted(plant::vote_without_log_check);
  bool granted = fresh && fit_ && has_committed(body.last);
  if (body.pre) {
    granted = granted && what.in_term > term_ && (!leader_alive() || leader_ == what.from);
    // The sender may have refused this member's pre-vote while it still waited for an idle leader.
    // Now it has given that leader up, and only the longer log here can win.
    if (!fresh && role_ == role::pre_candidate && stage_ == campaign_stage::none)
      deadline_ns_ = std::min(deadline_ns_, at_.now_ns + chosen_.heartbeat_ns);
    if (!fresh && !leader_ && what.in_term > term_ && !others_have_failed())
      refused_.push_back(what.from);
    if (granted)
      yield_to(what.from);
  } else {
    granted = granted && (!vote_ || *vote_ == what.from) && !leader_;
    if (granted) {
      enter_term(term_, what.from, out);
      stage_ = campaign_stage::none;
      wait_for_leader();
      back(what.from);
    }
  }
  say(what.from, out, vote_reply{body.pre, granted, what.in_term});
}

void raft::on(const message& what, const vote_reply& body, raft_output& out) {
  const auto wanted = body.pre ? role::pre_candidate : role::candidate;
  const auto asked = body.pre ? term{term_.value + 1} : term_;
  if (role_ != wanted || body.asked != asked ||
      (links_ != nullptr && stage_ != campaign_stage::running))
    return;
  if (body.granted)
    count_vote(what.from, out);
  if (role_ == wanted)
    note_answer(what.from);
}

void raft::on(const message& what, const timeout_now& body, raft_output& out) {
  const bool has_all = log_.terms.end() >= body.end || planted(plant::transfer_without_catch_up);
  if (role_ == role::follower && leader_ == what.from && members().votes(self_) && fit_ && has_all)
    campaign(false, true, out);
}

} // namespace lance::cluster
