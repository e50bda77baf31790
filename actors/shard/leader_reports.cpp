#include "actors/shard/leader_reports.hpp"

#include <algorithm>
#include <utility>

#include "actors/shard/shard_context.hpp"
#include "runtime/released_formats.hpp"

namespace lance::actors {

namespace {

// Nothing but heartbeats happens, and all replicas are healthy.
bool is_idle(const shard_log& log) {
  return log.replica.idle() && !log.is_damaged() &&
         std::ranges::none_of(log.replica.core().followers(), [](const auto& each) {
           return each.absent() || each.waits_for_link;
         });
}

// What an unsettled leader knows of its replicas may not be committed.
bool is_settled_leader(const shard_log& log) {
  return log.replica.leads() && log.replica.core().settled();
}

// Limits a proposed log start to whole committed segments.
batch_number committed_start(const storage::log& files, batch_number wanted,
                             batch_number committed_end) {
  if (wanted <= committed_end)
    return wanted;
  for (auto at = files.segment_count(); at > 0; --at)
    if (const auto first = files.segment_at(at - 1).id.first; first <= committed_end)
      return first;
  return {};
}

bool knows_modes(const shard_context& shard) {
  return shard.home.formats().level() >= runtime::acknowledging_level;
}

} // namespace

void leader_reports::opened(const shard_log& log) {
  rounds_.set_active(log.id);
}

void leader_reports::forget(const shard_log& log) {
  rounds_.forget(log.id);
}

void leader_reports::set_idle(shard_log& log, bool idle) {
  if (std::exchange(log.reported_idle, idle) == idle)
    return;
  if (idle)
    rounds_.set_idle(log.id);
  else
    rounds_.set_active(log.id);
}

void leader_reports::settled(shard_log& log) {
  set_idle(log, log.reported_idle && is_idle(log));
  const auto& leads = log.replica.leads();
  if (log.files == nullptr || !leads || leads->reported || !log.replica.core().settled() ||
      shard_.options.groups.alone)
    return;
  rounds_.has_new(shard_.now_ns());
  shard_.wake_at(rounds_.new_due_ns());
}

void leader_reports::peer_changed(node_id peer, bool connected) {
  if (connected)
    linked_ns_[peer] = shard_.now_ns();
  else
    linked_ns_.erase(peer);
  rounds_.has_new(shard_.now_ns());
  shard_.wake_at(rounds_.new_due_ns());
}

void leader_reports::tick(std::uint64_t now_ns) {
  if (now_ns >= rounds_.new_due_ns())
    report_new();
  if (rounds_.due(now_ns))
    report_round();
}

void leader_reports::report_new() {
  rounds_.told_new();
  if (shard_.options.groups.alone)
    return; // there is nothing that this node does not know
  leader_report found;
  leaders_reported states{shard_.options.groups.self};
  for (auto& [id, log] : shard_.logs) {
    if (!is_settled_leader(log))
      continue;
    const bool known = log.replica.leads()->reported;
    if (!log.reported_idle || !known)
      check_in_sync(log, states.logs);
    log.replica.mark_reported();
    if (!known)
      found.logs.push_back(describe(log));
  }
  send(std::move(found), std::move(states));
}

void leader_reports::report_round() {
  rounds_.begin(shard_.now_ns(), !knows_modes(shard_));
  if (shard_.options.groups.alone)
    return;
  leader_report found;
  leaders_reported states{shard_.options.groups.self};
  lag most;
  for (const auto id : rounds_.named()) {
    auto& log = shard_.logs.at(id.value);
    if (!log.is<shard_log::deleting>() && log.is_damaged() &&
        found.damaged.size() < wire::reported_logs_max)
      found.damaged.push_back(id);
    set_idle(log, is_idle(log));
    if (!is_settled_leader(log))
      continue;
    check_in_sync(log, states.logs);
    log.replica.mark_reported();
    found.logs.push_back(describe(log));
    add_lag(log, most);
  }
  shard_.metrics.set(runtime::gauge::replication_lag_bytes, static_cast<double>(most.bytes));
  shard_.metrics.set(runtime::gauge::replication_lag_age,
                     static_cast<double>(most.time_ns) / static_cast<double>(s_in_ns));
  send(std::move(found), std::move(states));
}

void leader_reports::send(leader_report found, leaders_reported states) {
  // The states go first: CreateTopic is answered after the report, and clients then ask any node.
  if (!states.logs.empty())
    shard_.send(shard_.routes.metadata, std::move(states));
  shard_.send(shard_.routes.metadata, std::move(found));
}

void leader_reports::check_in_sync(shard_log& log, std::vector<wire::led_log>& changed) {
  constexpr std::uint64_t look_again_ns = 100 * ms_in_ns;
  const auto& core = log.replica.core();
  const auto& entries = core.log();
  auto eligible = entries.members.before(entries.committed_end).members.voters;
  eligible.insert(eligible.end(), log.config.group.mute.begin(), log.config.group.mute.end());
  const auto now_ns = shard_.now_ns();
  if (log.in_sync.update({.self = shard_.options.groups.self,
                          .in_term = core.current_term(),
                          .committed_end = entries.committed_end,
                          .followers = core.followers(),
                          .eligible = eligible,
                          .linked_ns = linked_ns_,
                          .opened_ns = log.opened_ns,
                          .idle = core.idle()},
                         now_ns))
    changed.push_back({log.id, core.current_term(), log.in_sync.list()});
  if (log.in_sync.expects_more())
    rounds_.has_new(now_ns + look_again_ns);
}

wire::log_report leader_reports::describe(shard_log& log) const {
  const auto& core = log.replica.core();
  const auto& entries = core.log();
  wire::log_report report;
  report.log = log.id;
  report.current_term = core.current_term();
  report.end = log.replica.visible().end;
  if (knows_modes(shard_))
    report.mode = log.config.group.mode;
  const auto wanted = log.start.proposed();
  if (log.files != nullptr && wanted > log.files->first_number())
    report.drop_before = committed_start(*log.files, wanted, entries.committed_end);
  const auto& members = entries.members.before(entries.committed_end).members;
  report.voters = members.voters;
  report.learners = members.learners;
  const auto end_of_log = entries.terms.end();
  const auto end = end_of_log.value;
  for (const auto& each : core.followers())
    report.lag.push_back(
        {each.node, end - std::min(end, each.durable_end.value),
         each.speed.evicted() || (each.recovering && each.durable_end < end_of_log)});
  return report;
}

// Of the follower that is furthest behind.
void leader_reports::add_lag(shard_log& log, lag& most) const {
  if (log.files == nullptr)
    return;
  auto& files = *log.files;
  const auto present = storage::now_of(shard_.clock);
  for (const auto& each : log.replica.core().followers()) {
    if (each.durable_end >= files.durable_next())
      continue;
    const auto first = files.find_number(std::max(each.durable_end, files.start_number()));
    if (!first)
      continue;
    most.bytes = std::max(most.bytes, files.durable_end().value - first->entry.offset.value);
    most.time_ns =
        std::max(most.time_ns, storage::age_ns(first->entry.appended(), present).value_or(0));
  }
}

} // namespace lance::actors
