#include "cluster/replica/impairment_judge.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "runtime/plant.hpp"

namespace lance::cluster {

using runtime::plant;
using runtime::planted;

namespace {

/// With fewer voters no majority exists without this node.
constexpr std::size_t voters_to_give_up = 3;
/// A connection that is silent from its beginning ends within so many election timeouts.
constexpr std::uint64_t short_link_units = 10;

slow_disk_watch::replica_ends replica_ends_of(log_id log, const raft& core) {
  const auto& own = core.log();
  return {.log = log,
          .in_term = core.current_term(),
          .leads = core.now() == role::leader,
          .end = own.terms.end(),
          .durable_end = own.durable_end,
          .committed_end = own.committed_end};
}

// A follower that copies a snapshot answers heartbeats, but no rebase and no probe.
bool owes_append_reply(const follower_view& view, const beat_reply& reply) noexcept {
  return view.how != feed::rebasing &&
         (view.asked || (!view.window.empty() && reply.received_end < view.window.front().end));
}

} // namespace

impairment_judge::impairment_judge(const raft_options& chosen) noexcept
    : unit_ns_(std::max<std::uint64_t>(chosen.election_ns, s_in_ns)),
      abstain_ns_(chosen.abstain_ns), disk_(unit_ns_), batches_(unit_ns_) {}

// -- evidence ------------------------------------------------------------------------------------

void impairment_judge::appended(log_id log, const raft& core, std::uint64_t now_ns) {
  if (!disk_.is_timing() && core.members().voters.size() >= voters_to_give_up)
    disk_.appended(replica_ends_of(log, core), now_ns);
}

// A node that has given up its logs keeps timing its disk as a follower, so that it gets none back
// while the disk is slow. A follower begins no verdict, because it may be writing a backlog.
void impairment_judge::observe(log_id log, const raft& core, std::uint64_t now_ns) {
  if (disk_.is_timing(log))
    disk_.advanced(replica_ends_of(log, core), now_ns);
  if (!impaired_since_ns_ || core.now() != role::follower || !core.leader())
    return;
  left_ns_.erase(log);
  if (verdict_ == wire::impairment::slow_disk && !planted(plant::slow_node_gets_logs_back))
    appended(log, core, now_ns);
}

void impairment_judge::sent(const message& what, std::uint64_t bytes) {
  if (std::holds_alternative<append>(what.body) || bytes > 0)
    batches_.sent(what.to, bytes);
}

void impairment_judge::sent(const message& what, std::span<const byte_view> beside) {
  std::uint64_t bytes = 0;
  for (const auto& piece : beside)
    bytes += piece.size();
  sent(what, bytes);
}

void impairment_judge::received(const message& what, const raft& core) {
  if (std::holds_alternative<append_reply>(what.body))
    return batches_.delivered(what.from);
  const auto* reply = std::get_if<beat_reply>(&what.body);
  if (reply == nullptr || core.now() != role::leader)
    return;
  // A full disk drops appends, and the probes that would show their arrival come seconds apart.
  if (const auto other = others_.find(what.from); other != others_.end() && other->second.disk_full)
    return;
  const auto view = std::ranges::find(core.followers(), what.from, &follower_view::node);
  if (view != core.followers().end() && owes_append_reply(*view, *reply))
    batches_.overtaken(what.from);
}

void impairment_judge::linked(node_id node) {
  if (std::exchange(others_[node].linked, true))
    return;
  others_[node].linked_ns = now_ns_;
  batches_.linked(node);
}

// The node may return with an older build, which does not replace what it has said.
void impairment_judge::unlinked(node_id node) {
  const auto before = std::exchange(others_[node], other_node{});
  if (!before.linked)
    return;
  batches_.unlinked(node);
  // A node that has resigned sends no batches. But its first long packet still stops a connection.
  if (verdict_ == wire::impairment::bad_links &&
      now_ns_ - before.linked_ns < short_link_units * unit_ns_)
    note(wire::impairment::bad_links);
}

// A bulk connection that is replaced while the control connection lasts has stalled again.
void impairment_judge::bulk_connected(node_id node) {
  const auto& other = others_[node];
  if (verdict_ == wire::impairment::bad_links && other.linked &&
      now_ns_ - other.linked_ns >= short_link_units * unit_ns_)
    note(wire::impairment::bad_links);
}

void impairment_judge::heard(node_id node, const wire::node_condition& condition) {
  using wire::unready_reason;
  auto& other = others_[node];
  other.impaired = condition.impaired.has_value();
  other.disk_full = condition.disk_full;
  other.can_lead = !condition.disk_full && condition.unready != unready_reason::starting &&
                   condition.unready != unready_reason::disk_hangs &&
                   condition.unready != unready_reason::stopping;
}

// -- the verdict ---------------------------------------------------------------------------------

void impairment_judge::tick(std::uint64_t now_ns) {
  now_ns = std::max(now_ns, now_ns_);
  const auto step_ns = std::min(now_ns - now_ns_, step_max_ns);
  now_ns_ = now_ns;
  disk_.tick(now_ns, step_ns);
  batches_.tick(step_ns);
  if (disk_.is_slow()) {
    note(wire::impairment::slow_disk);
  } else if (batches_.is_own_fault()) {
    note(wire::impairment::bad_links);
    batches_.restart();
  } else if (now_ns >= verdict_ends_ns_) {
    verdict_.reset();
  }
  if (!verdict_ && !node_impaired_) {
    impaired_since_ns_.reset();
    left_ns_.clear();
  } else if (!impaired_since_ns_) {
    impaired_since_ns_ = now_ns;
  }
}

void impairment_judge::note(wire::impairment found) {
  if (!verdict_) {
    const bool relapsed = pause_ns_ != 0 && now_ns_ < verdict_ends_ns_ + pause_max_ns;
    pause_ns_ = relapsed ? std::min(2 * pause_ns_, pause_max_ns) : first_pause_ns;
  }
  verdict_ = found;
  verdict_ends_ns_ =
      now_ns_ + (planted(plant::slow_node_gets_logs_back) ? 2 * unit_ns_ : pause_ns_);
}

// -- decisions -----------------------------------------------------------------------------------

bool impairment_judge::is_impaired(node_id node) const {
  const auto other = others_.find(node);
  return other != others_.end() && other->second.impaired;
}

bool impairment_judge::gives_up() const {
  if (!impaired_since_ns_ || now_ns_ < *impaired_since_ns_ + unit_ns_)
    return false;
  std::size_t linked_nodes = 1;
  std::size_t impaired_nodes = 1;
  for (const auto& [node, other] : others_) {
    linked_nodes += other.linked ? 1 : 0;
    impaired_nodes += other.linked && other.impaired ? 1 : 0;
  }
  return 2 * impaired_nodes <= linked_nodes || planted(plant::all_nodes_give_up);
}

bool impairment_judge::leaves_to_others(log_id log, const membership& members) {
  if (!gives_up())
    return false;
  const auto able = std::ranges::count_if(members.voters, [this](node_id node) {
    const auto other = others_.find(node);
    return other != others_.end() && other->second.linked && other->second.can_lead &&
           (!other->second.impaired || planted(plant::all_nodes_give_up));
  });
  if (static_cast<std::size_t>(able) >= members.majority())
    return true;
  left_ns_.erase(log); // The other voters get another chance when they have recovered.
  return false;
}

bool impairment_judge::should_resign(log_id log, const membership& members) {
  return leaves_to_others(log, members) && !left_ns_.contains(log);
}

bool impairment_judge::may_campaign(log_id log, const raft& core) {
  if (!leaves_to_others(log, core.members()))
    return true;
  const auto left_ns = left_ns_.try_emplace(log, now_ns_).first->second;
  return now_ns_ >= left_ns + abstain_ns_ || core.others_have_failed();
}

} // namespace lance::cluster
