#include "actors/shard/compaction_outlook.hpp"

#include <algorithm>

#include "actors/shard/log_compaction.hpp"
#include "actors/shard/shard_context.hpp"

namespace lance::actors {

namespace {

using wire::compaction_state;

compaction_outlook plan_outlook(const shard_context& shard, shard_log& log) {
  auto& files = *log.files;
  const auto settings = log.config.policy.compaction.value_or(wire::compaction_settings{});
  const auto now = files.now();
  const auto segments = files.dirty_segments(now);
  auto closed = segments.size();
  while (closed > 0 && !files.is_closed_segment(segments[closed - 1].facts.id))
    --closed;
  compaction_outlook found;
  found.ages = storage::compaction_ages_of(segments, files.has_active(), settings, now);
  found.changes_in_ns = found.ages.changes_in_ns;
  // The leader's limit may be older than a raised min.compaction.lag.ms.
  found.bounds = {.limit = std::min(log.replica.compaction_limit(), found.ages.old_end),
                  .horizon = log.replica.compaction_horizon(),
                  .deleted_before = log.replica.visible().first,
                  .urgent = shard.disk_low};
  found.plan = storage::plan_compaction(files.compacted_or_empty(), segments, closed, found.bounds,
                                        settings, now);
  if (const auto wait_ns = found.plan.due_in_ns)
    found.changes_in_ns = std::min(*wait_ns, found.changes_in_ns.value_or(never_ns));
  return found;
}

std::optional<compaction_state> obstacle_to_pass(const shard_log& log) {
  switch (log.files->state()) {
  case storage::log_state::damaged:
    return compaction_state::corrupted;
  case storage::log_state::fenced:
    return compaction_state::failed;
  case storage::log_state::stalled:
    return compaction_state::disk_space;
  default:
    break;
  }
  const auto& failure = log.compaction->failure;
  if (failure && failure->state == compaction_state::corrupted && log.files->damage().size() > 0)
    return compaction_state::corrupted;
  if (log.replica.copies_compacted())
    return compaction_state::replica;
  return std::nullopt;
}

} // namespace

compaction_outlook compaction_outlook_of(const shard_context& shard, shard_log& log) {
  auto found = plan_outlook(shard, log);
  if (!log.config.policy.compaction)
    return found;
  const auto now_ns = shard.now_ns();
  found.state = found.plan.state;
  if (const auto until_ns = log.compaction->grace.until_ns();
      until_ns > now_ns && !shard.disk_full) {
    found.state = compaction_state::grace;
    found.ages = {};
    found.changes_in_ns = until_ns - now_ns;
    return found;
  }
  if (log.files->remote() != nullptr) { // A log has only one kind of front part at a time.
    found.state = compaction_state::remote_segments;
    return found;
  }
  const auto& unstable = log.replica.visible().unstable;
  if (found.state == compaction_state::replica && unstable && unstable->number < found.ages.old_end)
    found.state = compaction_state::transaction;
  const auto& failure = log.compaction->failure;
  if (shard.compaction->runs_on(log)) {
    found.state = failure ? failure->state : compaction_state::running;
    return found;
  }
  if (!found.plan.due())
    return found;
  if (const auto obstacle = obstacle_to_pass(log)) {
    found.state = *obstacle;
    return found;
  }
  if (failure)
    found.state = failure->state;
  if (failure && failure->retry_ns > now_ns)
    found.changes_in_ns =
        std::min(failure->retry_ns - now_ns, found.changes_in_ns.value_or(never_ns));
  else // Retention waits for a running pass, so it goes first between two passes.
    found.may_begin = !log.awaits_trim();
  return found;
}

std::optional<wire::compaction_status> compaction_status_of(const shard_context& shard,
                                                            shard_log& log) {
  if (!log.config.policy.compaction && log.files->compacted() == nullptr)
    return std::nullopt;
  const auto outlook = compaction_outlook_of(shard, log);
  const auto list = log.files->compacted_or_empty();
  wire::compaction_status status{.state = outlook.state,
                                 .clean_end = list.clean_end,
                                 .horizon = std::max(list.horizon, outlook.bounds.horizon),
                                 .dirty_bytes = outlook.plan.dirty_bytes,
                                 .keyless_records = list.keyless_records(),
                                 .passes = list.passes,
                                 .absent_replica = log.replica.horizon_holder()};
  for (const auto& each : list.files)
    status.compacted_bytes += each.covers.end_record <= list.clean_end ? each.stored.file_bytes : 0;
  const bool waits_for_time = outlook.state == compaction_state::grace ||
                              outlook.state == compaction_state::open_segment ||
                              outlook.state == compaction_state::min_lag;
  if (waits_for_time && outlook.changes_in_ns)
    status.due_in_secs = (*outlook.changes_in_ns + s_in_ns - 1) / s_in_ns;
  if (list.passes > 0) {
    status.last_pass = wire::compaction_pass{};
    if (log.compaction && log.compaction->last_pass)
      status.last_pass = log.compaction->last_pass;
    status.last_pass->ended_at = list.last_pass_wall_ns / s_in_ns;
  }
  return status;
}

} // namespace lance::actors
