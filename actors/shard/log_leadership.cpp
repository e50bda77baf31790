// What a replica does while it leads, beside taking batches: hands over the leadership, and brings
// its Raft group to where the placement of the log has it.
#include <algorithm>
#include <span>
#include <utility>

#include "actors/messages/group_logs.hpp"
#include "actors/messages/impairment_messages.hpp"
#include "actors/shard/log_replica.hpp"
#include "actors/shard/log_tiering.hpp"
#include "actors/shard/replica_placement.hpp"
#include "actors/shard/shard_context.hpp"
#include "runtime/log.hpp"

namespace lance::actors {

namespace {

/// Interval of checks while replicas or votes are not as wanted.
constexpr std::uint64_t placement_check_ns = 100 * ms_in_ns;
/// A log checks at this interval whether a busy node has room for its new replica.
constexpr std::uint64_t turn_check_ns = 400 * ms_in_ns;
/// While only another node should lead, or a replica may have been away for too long.
constexpr std::uint64_t leader_check_ns = 1 * s_in_ns;

} // namespace

// -- handover: the stages are leader_handover's ----------------------------------------------

void log_replica::hand_over(node_id to) {
  if (!leads_ || leads_->handover)
    return;
  leads_->handover.emplace(to, shard_.now_ns() + 2 * shard_.options.groups.raft.election_ns);
  hold_producers(true);
}

void log_replica::producers_held(term in_term) {
  if (!leads_ || !leads_->handover || leads_->in_term != in_term)
    return;
  leads_->handover->producers_held();
  continue_handover(shard_.now_ns());
  shard_.changed(log_);
}

void log_replica::continue_handover(std::uint64_t now_ns) {
  using action = leader_handover::action;
  if (!leads_ || !leads_->handover)
    return;
  const auto next = leads_->handover->next(now_ns, core().hands_over());
  if (next == action::transfer) {
    const auto begun = replica_->transfer(shard_.now(), leads_->handover->successor());
    if (begun && leads_ && leads_->handover) // else the successor is elected already
      leads_->handover->transfer_begun();
  } else if (next == action::resume_producers) {
    leads_->handover.reset();
    shard_.handbacks.ended(log_.id, shard_.options.groups.self, now_ns);
    leads_->cut_off = false;
    hold_producers(false);
  }
}

void log_replica::hold_producers(bool held) {
  shard_.send(shard_.routes.ingestion, actors::hold_producers{log_.id, leads_->in_term, held});
}

// A batch of an L2 topic could not be acknowledged now. Producers retry, as they do without a
// leader; committed batches stay readable.
void log_replica::hold_if_cut_off() {
  if (!leads_ || leads_->handover)
    return;
  const bool now = log_.config.group.mode == ack_mode::l2 && core().cut_off();
  if (std::exchange(leads_->cut_off, now) != now)
    hold_producers(now);
}

bool log_replica::leave() {
  if (!leads_)
    return false;
  if (leads_->handover)
    return true;
  // The other node stops, too, and gave the log back: the two would exchange it until the end.
  if (left_in_ && leads_->in_term > *left_in_)
    return false;
  const auto to = most_complete(candidates());
  if (!to)
    return false;
  left_in_ = leads_->in_term;
  hand_over(*to);
  return true;
}

// A handover holds the producers, so one that fails is not repeated at once.
bool log_replica::hand_over_for_bucket(std::uint64_t now_ns) {
  constexpr std::uint64_t attempt_interval_ns = 10 * s_in_ns;
  if (!leads_ || leads_->handover || now_ns < leads_->since_ns + attempt_interval_ns)
    return false;
  auto able = candidates();
  std::erase_if(able, [&](const candidate& each) {
    return !shard_.tiering->failover().is_successor(each.node) ||
           shard_.pace.is_busy(each.node, now_ns);
  });
  const auto to = most_complete(able);
  if (!to)
    return false;
  leads_->since_ns = now_ns;
  hand_over(*to);
  shard_.changed(log_);
  return true;
}

std::vector<candidate> log_replica::candidates() const {
  std::vector<candidate> found;
  std::vector<candidate> last_resort;
  for (const auto& each : core().followers())
    if (core().members().votes(each.node) && shard_.peers.contains(each.node))
      (each.silent || shard_.impairment.judge().is_impaired(each.node) ||
               may_be_unreadable_on(each.node)
           ? last_resort
           : found)
          .push_back({each.node, each.durable_end});
  if (found.empty())
    found = std::move(last_resort);
  // most_complete() chooses the first of equally complete followers. In the order of the placement
  // that is the preferred leader, which saves a second handover. Without it the followers share the
  // logs.
  const auto& wanted = log_.config.group.wanted;
  std::ranges::stable_sort(found, {}, [&](const candidate& each) {
    return std::ranges::find(wanted, each.node) - wanted.begin();
  });
  const auto stays = [&](const candidate& each) {
    return std::ranges::contains(wanted, each.node);
  };
  const std::span staying{found.begin(), std::ranges::find_if_not(found, stays)};
  if (!staying.empty() && staying.front().node != wanted.front()) {
    const auto shift = cluster::successor_shift(log_.id, staying.size());
    std::rotate(staying.begin(), staying.subspan(shift).begin(), staying.end());
  }
  return found;
}

// True: the disk takes no batches, and nothing else is to be changed.
bool log_replica::hand_over_if_blocked(std::uint64_t now_ns) {
  using action = blocked_leader::decision::action;
  const auto* files = log_.files;
  // While the disk is too full, ingestion gets no space for this log either.
  if (!shard_.lacks_space(log_.id) &&
      (files == nullptr || files->state() == storage::log_state::open)) {
    blocked_.unblocked();
    return false;
  }
  const auto own_end = files == nullptr ? std::nullopt : std::optional{files->durable_next()};
  const auto next =
      blocked_.next(now_ns, shard_.options.groups.raft.election_ns, candidates(), own_end);
  if (next.what == action::step_down)
    replica_->step_down(shard_.now());
  else if (next.what == action::transfer && replica_->transfer(shard_.now(), next.to, next.needs))
    blocked_.offered(next.to);
  shard_.changed(log_);
  return true;
}

bool log_replica::has_damaged_batch() const {
  return log_.files != nullptr && log_.files->damage().size() > 0;
}

bool log_replica::may_be_unreadable_on(node_id node) const {
  return is_internal_log(log_.id) && shard_.pace.has_corrupted_internal_log(node);
}

void log_replica::report_corruption() {
  if (const bool now = has_damaged_batch(); std::exchange(reported_corrupted_, now) != now)
    shard_.send(shard_.routes.metadata, internal_log_checked{log_.id, now});
}

// A follower cannot pass a batch that the leader cannot read, and the leader's replica is not
// rebuilt before that follower is complete. A controller or coordinator cannot pass it either, so
// an internal log moves even if no follower waits. Such a replica still votes and campaigns,
// because it may be the only one with the newest batches. If a majority waits for a batch that no
// follower has, it was not committed, and the next leader drops it. True: the leadership moves.
bool log_replica::hand_over_if_damaged(std::uint64_t now_ns) {
  constexpr std::uint64_t attempt_interval_ns = 3 * s_in_ns;
  if (!has_damaged_batch() || leads_->handover || now_ns < leads_->since_ns + attempt_interval_ns)
    return false;
  const auto lacks_damaged = [this](batch_number end) {
    return log_.files->damage().has_any(end, log_.files->durable_next());
  };
  const bool is_awaited = std::ranges::any_of(core().followers(), [&](const auto& each) {
    return shard_.peers.contains(each.node) && lacks_damaged(each.durable_end);
  });
  auto able = candidates();
  std::erase_if(able, [&](const candidate& each) { return lacks_damaged(each.durable_end); });
  const auto to = most_complete(able);
  const auto stuck_voters = std::ranges::count_if(core().followers(), [&](const auto& each) {
    return core().members().votes(each.node) && shard_.peers.contains(each.node) &&
           each.how != cluster::feed::probing && lacks_damaged(each.durable_end);
  });
  if (!to && std::cmp_greater_equal(stuck_voters, core().members().majority())) {
    const bool resigned = replica_->resign(shard_.now()).has_value();
    shard_.changed(log_);
    return resigned;
  }
  if (!to || !(is_awaited || (is_internal_log(log_.id) && !may_be_unreadable_on(*to))))
    return false;
  leads_->since_ns = now_ns;
  hand_over(*to);
  return true;
}

// -- an impaired node: the decisions are cluster::impairment_judge's ---------------------------

// A full or failed disk is not slow. hand_over_if_blocked() deals with it.
void log_replica::watch_disk() {
  auto& judge = shard_.impairment.judge();
  if (log_.files != nullptr && log_.files->state() == storage::log_state::open && !log_.ends())
    judge.observe(log_.id, core(), shard_.recent_ns());
  else
    judge.forget(log_.id);
}

// A transfer would wait for this disk, or for batches that never arrive.
void log_replica::resign_if_impaired() {
  auto& judge = shard_.impairment.judge();
  if (!leads_ || !judge.should_resign(log_.id, core().members()))
    return;
  if (replica_->resign(shard_.now()))
    judge.resigned(log_.id);
  shard_.changed(log_);
}

// -- placement -------------------------------------------------------------------------------

std::optional<std::uint64_t> log_replica::check_interval() const {
  if (!leads_)
    return std::nullopt;
  if (leads_->paced)
    return placement_check_ns;
  const auto& placed = log_.config.group;
  // Thousands of logs may wait for their turn on a node that has lost its disk.
  const auto awaits_turn = [&](node_id node) {
    return !core().members().has(node) && shard_.pace.is_busy(node, shard_.recent_ns());
  };
  if (!placed_as_wanted(core().members(), placed.wanted, placed.mute))
    return !is_internal_log(log_.id) && std::ranges::any_of(placed.wanted, awaits_turn)
               ? turn_check_ns
               : placement_check_ns;
  const bool well_led = placed.wanted.front() == shard_.options.groups.self &&
                        !has_damaged_batch() &&
                        std::ranges::none_of(core().followers(),
                                             [](const auto& each) { return each.speed.evicted(); });
  return well_led ? std::nullopt : std::optional{leader_check_ns};
}

bool log_replica::moves_to(node_id node) const {
  const auto& members = core().members();
  if (!leads_ || !members.learns(node))
    return false;
  const auto healthy = std::ranges::count_if(members.voters, [this](node_id each) {
    return each == shard_.options.groups.self || shard_.peers.contains(each);
  });
  return static_cast<std::size_t>(healthy) >= log_.config.group.wanted.size();
}

// A learner may have become a voter since its read was refused, so every follower is resumed.
void log_replica::resume_paced_reads() {
  if (!leads_ || !std::exchange(leads_->paced, false))
    return;
  std::vector<node_id> followers;
  for (const auto& each : core().followers())
    followers.push_back(each.node);
  for (const auto node : followers)
    if (!resume_fetch(node) && leads_)
      leads_->paced = true;
}

void log_replica::check(std::uint64_t now_ns) {
  if (leads_ && !hand_over_if_blocked(now_ns) && !hand_over_if_damaged(now_ns))
    follow_placement(now_ns);
  resume_paced_reads();
}

bool log_replica::may_hand_back(node_id to, std::uint64_t now_ns) {
  for (const auto& each : core().followers())
    if (each.node == to && !each.window.empty())
      shard_.handbacks.append_waits(to, each.window.front().sent_ns, now_ns);
  return !leads_->handover && shard_.handbacks.take(log_.id, to, now_ns);
}

void log_replica::follow_placement(std::uint64_t now_ns) {
  if (!replica_->settled() || !core().settled())
    return;
  const auto& placed = log_.config.group;
  const bool internal = is_internal_log(log_.id);
  // Internal logs are not paced, because a node cannot open its partitions without them.
  const auto takes_replica = [&](node_id node) {
    return internal || shard_.pace.may_add(node, now_ns);
  };
  // A replica that is to be removed has to hand over even to a node without the bucket.
  const auto takes_lead = [&](node_id node) {
    const bool lacks_bucket = log_.needs_bucket() && shard_.tiering->failover().avoids(node) &&
                              std::ranges::contains(placed.wanted, shard_.options.groups.self);
    return !may_be_unreadable_on(node) &&
           (leads_->wished || (!lacks_bucket && !shard_.pace.is_busy(node, now_ns)));
  };
  const auto least_ns =
      least_term_ns(is_group_log(log_.id), shard_.options.groups.self, placed.wanted, placed.mute);
  const auto next = next_placement_step(
      {.members = core().members(),
       .followers = core().followers(),
       .wanted = placed.wanted,
       .mute = placed.mute,
       .self = shard_.options.groups.self,
       .internal_log = internal,
       .connected = [this](node_id node) { return shard_.peers.contains(node); },
       .caught_up = [this](node_id node) { return core().caught_up(node); },
       .long_away = core().demotion_due(shard_.now()),
       .may_hand_over = now_ns - leads_->since_ns > least_ns,
       .takes_replica = std::cref(takes_replica), // A copy would allocate at each check.
       .takes_lead = std::cref(takes_lead)});
  if (const auto* change = std::get_if<cluster::member_step>(&next)) {
    if (!replica_->change_members(shard_.now(), change->step, change->node))
      return;
    shard_.pace.stepped(log_.id, change->step, change->node, now_ns);
    runtime::log(runtime::log_level::info, "replicas_changed",
                 {{"log", log_.id.value},
                  {"step", static_cast<std::uint64_t>(change->step)},
                  {"node", change->node.value}});
  } else if (const auto* leader = std::get_if<node_id>(&next)) {
    if (!std::exchange(leads_->wished, false) && !may_hand_back(*leader, now_ns))
      return;
    leads_->since_ns = now_ns; // the next attempt, if this one fails
    hand_over(*leader);
  }
}

} // namespace lance::actors
