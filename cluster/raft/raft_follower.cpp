// What a member does that follows: it makes its log the leader's, and says what it has.
#include <algorithm>
#include <utility>

#include "cluster/raft/raft.hpp"
#include "runtime/check.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster {

using runtime::plant;
using runtime::planted;

// False: it is not followed. Two lead in one term when a node gave its vote twice, as one does that
// got an older copy of its data. Whoever was heard first counts; and a replica that led this term
// itself has batches with the same numbers and terms as others of that leader.
bool raft::follow(node_id leader, raft_output& out, std::uint64_t silence_ns) {
  if (role_ == role::leader || (leader_ && *leader_ != leader))
    return false;
  if (led_in_ == term_)
    stand_apart();
  // A resignation overtakes appends. They are still taken, but they postpone no election.
  if (resigned_in_ >= term_ && !planted(plant::late_append_undoes_resignation)) {
    if (leader_)
      give_up(leader, at_.random);
    return leader_.has_value() && fit_;
  }
  if (role_ != role::follower || !leader_)
    become_follower(term_, leader, out);
  wait_for_leader(silence_ns);
  trusts_link_ = vouched_for(leader) && !(silence_ns == 0 && planted(plant::append_ends_patience));
  if (trusts_link_)
    deadline_ns_ += chosen_.idle_heartbeat_ns;
  has_yielded_ = false;
  failed_campaigns_ = late_campaigns_ = 0;
  abstains_until_ns_ = relinked_ns_ = 0;
  refused_.clear();
  is_new_ = false;
  return fit_;
}

// What is committed here is not what the others have. Nothing is cut off: this may be the only copy
// of what was acknowledged.
void raft::stand_apart() noexcept {
  apart_ = true;
  fit_ = false;
}

void raft::on(const message& what, const append& body, raft_output& out) {
  if (!follow(what.from, out))
    return;
  const auto verdict = judge(log_, body);
  if (verdict.lacks_committed && !may_lose_)
    return stand_apart();
  if (follower_.awaits_start())
    return say(what.from, out, follower_.refusal(log_, body, {}));
  if (!verdict.fits)
    return say(what.from, out, follower_.refusal(log_, body, verdict.hint));
  if (verdict.truncate_to) {
    log_.truncate(*verdict.truncate_to);
    out.truncate_to = verdict.truncate_to;
  }
  if (verdict.write_from < body.end) {
    out.write = write_range{verdict.write_from, body.end};
    const auto from = log_.terms.end();
    if (from < body.end)
      log_.terms.append(body.runs, from, body.end);
    for (const auto& each : body.memberships)
      if (each.at >= verdict.write_from)
        log_.members.append(each);
  }
  const bool awaited = follower_.matched(verdict.matched_end, body.sequence);
  learn_committed(body.committed_end);
  // Else new batches are answered when they are durable: a word more on the way there wakes two
  // nodes for each batch. That they came is told by the next beat's answer.
  if (awaited || !out.write)
    reply(what.from, out);
}

void raft::misplaced(moment at, const message& what, raft_output& out) {
  begin_input(at, out);
  if (!obsolete(what, out) && follow(what.from, out) && may_lose_)
    say(what.from, out, follower_.refusal(log_, std::get<append>(what.body), {}));
  end_input(out);
}

void raft::on(const message& what, const beat& body, raft_output& out) {
  if (!follow(what.from, out, body.silence_ns))
    return;
  learn_committed(body.committed_end);
  if (body.only_commit)
    return;
  // A group is also idle while this follower waits for its backlog.
  if (body.silence_ns != 0 && follower_.matched_end() >= body.committed_end)
    whole_in_ = term_;
  say(what.from, out, beat_reply{body.round, follower_.safe_end(log_), follower_.matched_end()});
}

bool raft::needs_start(const rebase& body) const noexcept {
  // Below durability::fsync a majority may have lost what this follower knows as committed.
  const bool may_differ =
      log_.committed_end < body.start ||
      (may_lose_ && log_.terms.start() < body.start && follower_.matched_end() < body.start);
  return follower_.begins_anew(body) || log_.terms.end() < body.start ||
         (may_differ && log_.terms.before(body.start) != body.base_term);
}

void raft::on(const message& what, const rebase& body, raft_output& out) {
  if (!follow(what.from, out))
    return;
  if (needs_start(body)) {
    log_.begin_at(body.start, body.base_term, body.members);
    out.begin_at = body;
    follower_.begin();
  }
  follower_.matched(body.start, body.sequence);
  reply(what.from, out);
}

void raft::learn_committed(batch_number of_leader) {
  // A new leader has all that is committed, whatever was said before it.
  const bool same = std::exchange(committed_in_, term_) == term_;
  committed_elsewhere_ = same ? std::max(committed_elsewhere_, of_leader) : of_leader;
  log_.committed_end = std::max(log_.committed_end, follower_.committed_end(of_leader));
}

void raft::reply(node_id to, raft_output& out) {
  if (!fit_)
    return;
  auto answer = follower_.reply(log_, flush_ns_);
  answer.has_readers = has_readers_ && links_ != nullptr && links_->vouches(to);
  say(to, out, answer);
}

} // namespace lance::cluster
