#include "cluster/replica/compaction_leader.hpp"

#include <algorithm>
#include <utility>

#include "runtime/plant.hpp"
#include "storage/compaction/compacted_list.hpp"

namespace lance::cluster {

namespace {

// Returns the beginning of the last segment that begins at or below `number`, or 0.
batch_number segment_floor(const storage::log& log, batch_number number) noexcept {
  std::size_t low = 0;
  for (auto high = log.segment_count(); low < high;) {
    const auto middle = low + (high - low) / 2;
    if (log.segment_at(middle).id.first <= number)
      low = middle + 1;
    else
      high = middle;
  }
  return low == 0 ? batch_number{} : log.segment_at(low - 1).id.first;
}

// Returns whether the segments from `end` on are cheaper to send than the compacted part.
bool lacks_less_than_snapshot(const storage::log& log, batch_number end) noexcept {
  const auto snapshot = log.compacted() != nullptr ? log.compacted()->bytes() : 0;
  std::uint64_t lacked = 0;
  for (auto at = log.segment_count(); at > 0 && lacked < snapshot; --at) {
    const auto& facts = log.segment_at(at - 1);
    if (facts.end_number() <= end)
      break;
    lacked += facts.file_bytes;
  }
  return lacked < snapshot;
}

} // namespace

batch_number settled_limit(const replica_log& known, const storage::log& log, bool unshared) {
  const auto settled = std::min(known.committed_end, known.durable_end);
  const auto stable = log.producers().stable_end({settled, {}, {}}).number;
  return std::min(stable, batch_number{settled.value - (unshared ? 0 : 1)});
}

batch_number safe_limit(const replica_log& known, const storage::log& log, bool unshared,
                        batch_number wanted) {
  const auto safe = settled_limit(known, log, unshared);
  return wanted <= safe ? wanted : segment_floor(log, safe);
}

bool compaction_leader::update_members() {
  const auto& views = core_.followers();
  if (std::ranges::equal(peers_, views, {}, &peer::node, &follower_view::node))
    return false;
  ++sequence_;
  peers_.clear();
  for (const auto& view : views)
    peers_.push_back({view.node, sequence_});
  return true;
}

void compaction_leader::update_limit(const storage::log& log, batch_number safe,
                                     bool ignore_replicas, std::uint64_t now_ns) {
  auto limit = safe;
  for (const auto& view : core_.followers()) {
    const auto end = end_of(view);
    // A follower below the start of the log needs the snapshot, whatever the limit is.
    if (ignore_replicas || end >= limit || end < log.start_number() ||
        (is_absent(view, now_ns) && !lacks_less_than_snapshot(log, end)))
      continue;
    limit = segment_floor(log, end);
  }
  if (std::exchange(limit_, limit) != limit)
    change_state();
}

void compaction_leader::update_horizon(record_number own, std::uint64_t now_ns) {
  bool changed = std::exchange(own_clean_end_, own) < own;
  auto least = own;
  horizon_holder_.reset();
  for (std::size_t at = 0; at < peers_.size(); ++at) {
    const auto& view = core_.followers()[at];
    // A snapshot replaces the follower's compacted part by one that may be less clean.
    if (view.how == feed::rebasing)
      peers_[at].aged_clean_end = {};
    const auto theirs = std::max(peers_[at].aged_clean_end, horizon_);
    if (!runtime::planted(runtime::plant::horizon_of_leader_alone))
      least = std::min(least, theirs);
    if (theirs < own && is_absent(view, now_ns))
      horizon_holder_ = peers_[at].node;
  }
  if (least > horizon_) {
    horizon_ = least;
    changed = true;
  }
  if (changed)
    change_state();
}

void compaction_leader::receive(node_id from, const compaction_reply& reply) noexcept {
  const auto found = std::ranges::find(peers_, from, &peer::node);
  if (found == peers_.end() || reply.sequence < std::max(found->first_sequence, found->answered))
    return;
  found->answered = std::min(reply.sequence, sequence_);
  found->aged_clean_end = reply.aged_clean_end;
}

void compaction_leader::forget(node_id follower) noexcept {
  if (const auto found = std::ranges::find(peers_, follower, &peer::node); found != peers_.end()) {
    change_state();
    *found = {follower, sequence_};
  }
}

std::vector<node_id> compaction_leader::take_recipients(std::uint64_t now_ns) {
  std::vector<node_id> recipients;
  for (std::size_t at = 0; at < peers_.size(); ++at) {
    auto& each = peers_[at];
    if (now_ns < due_ns(each))
      continue;
    const bool away = core_.followers()[at].away;
    const auto doubled = std::max(2 * each.pause_ns, chosen_.resend_ns);
    each.sent_ns = now_ns;
    each.pause_ns = away ? refresh_ns() : std::min(doubled, refresh_ns());
    if (!away)
      recipients.push_back(each.node);
  }
  return recipients;
}

std::uint64_t compaction_leader::due_ns() const noexcept {
  auto due = never_due_ns;
  for (const auto& each : peers_)
    due = std::min(due, due_ns(each));
  return due;
}

void compaction_leader::change_state() noexcept {
  ++sequence_;
  for (auto& each : peers_)
    each.pause_ns = 0;
}

// A follower keeps the state only in memory, so the leader also repeats an answered one. All logs
// do that at the same moment as their idle heartbeats, and their messages travel together.
std::uint64_t compaction_leader::due_ns(const peer& each) const noexcept {
  if (each.pause_ns == 0)
    return 0;
  const auto refresh_at_ns = (each.sent_ns / refresh_ns() + 1) * refresh_ns();
  const bool awaited =
      each.answered < sequence_ || std::max(each.aged_clean_end, horizon_) < own_clean_end_;
  return awaited ? std::min(each.sent_ns + each.pause_ns, refresh_at_ns) : refresh_at_ns;
}

std::uint64_t compaction_leader::refresh_ns() const noexcept {
  return std::max(chosen_.idle_heartbeat_ns, chosen_.election_ns);
}

// A damaged replica keeps its node's connections, and answers nothing.
bool compaction_leader::is_absent(const follower_view& view, std::uint64_t now_ns) const noexcept {
  return view.away || now_ns > view.heard_ns + 2 * refresh_ns();
}

// A follower that has not confirmed anything in this term, such as the previous leader, probably
// has the batches of the earlier terms.
batch_number compaction_leader::end_of(const follower_view& view) const noexcept {
  if (view.durable_end > batch_number{1} || view.round > 0)
    return view.durable_end;
  const auto& terms = core_.log().terms;
  return terms.base_term() == term_ ? batch_number{}
                                    : terms.last_place(terms.end(), term{term_.value - 1}).end;
}

} // namespace lance::cluster
