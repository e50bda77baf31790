#include "actors/shard/segment_ends.hpp"

#include <algorithm>

#include "actors/shard/shard_context.hpp"

namespace lance::actors {

namespace {

using segment_step_kind = storage::segment_end_step::kind;

/// Two logs keep the thread for files busy, and a producer's log waits for no more than these.
constexpr std::size_t segment_turns_max = 2;
/// A step that was refused, or whose disk hangs, keeps its turn for so long. The log then queues
/// behind the others.
constexpr std::uint64_t segment_turn_ns = 2 * s_in_ns;

// Returns whether the log still closes an ended segment, or makes the file of the next one.
bool changes_segment(const shard_log& log) {
  const auto& files = *log.files;
  return files.ending() ||
         (!files.has_active() && log.replica.core().log().terms.end() > files.durable_next());
}

} // namespace

// A log that cannot take a step now is settled again when its state or its role changes.
storage::segment_end_step segment_ends::next_step(shard_log& log) const {
  if (!log.config.policy.uploads() || log.files == nullptr || !log.is<shard_log::serving>() ||
      shard_.closing || !log.replica.leads())
    return {};
  const auto state = log.files->state();
  const auto step =
      storage::plan_segment_end(*log.files, *log.config.policy.remote,
                                log.replica.core().log().terms.end(), shard_.options.groups.alone);
  // The end of a segment needs no space, and the upload may be what frees a full disk.
  const bool is_possible =
      state == storage::log_state::open ||
      (state == storage::log_state::no_space && step.what != segment_step_kind::append_marker);
  return is_possible ? step : storage::segment_end_step{};
}

void segment_ends::settled(shard_log& log) {
  if (const auto running = std::ranges::find(turns_, log.id, &turn::log); running != turns_.end()) {
    if (continue_turn(log, *running))
      return;
    turns_.erase(running);
    return begin_turns(shard_.recent_ns());
  }
  if (!log.replica.leads())
    return check_at(log, never_ns);
  if (log.segment_end_ns != never_ns)
    return;
  if (const auto step = next_step(log); step.what != segment_step_kind::none)
    check_at(log, shard_.recent_ns() + step.wait_ns);
}

void segment_ends::forget(shard_log& log) {
  check_at(log, never_ns);
  std::erase_if(turns_, [&](const turn& each) { return each.log == log.id; });
}

void segment_ends::tick(std::uint64_t now_ns) {
  while (!turns_.empty() && turns_.front().until_ns <= now_ns) {
    check_at(shard_.logs.at(turns_.front().log.value), now_ns);
    turns_.erase(turns_.begin());
  }
  begin_turns(now_ns);
}

void segment_ends::check_at(shard_log& log, std::uint64_t due_ns) {
  if (const auto known_ns = std::exchange(log.segment_end_ns, due_ns); known_ns != never_ns)
    due_.erase({known_ns, log.id});
  if (due_ns != never_ns)
    due_.emplace(due_ns, log.id);
}

void segment_ends::begin_turns(std::uint64_t now_ns) {
  while (turns_.size() < segment_turns_max && !due_.empty() && due_.begin()->first <= now_ns) {
    auto& log = shard_.logs.at(due_.begin()->second.value);
    check_at(log, never_ns);
    if (turn begun{.log = log.id, .until_ns = now_ns + segment_turn_ns}; continue_turn(log, begun))
      turns_.push_back(begun);
  }
}

bool segment_ends::continue_turn(shard_log& log, turn& running) {
  const bool has_asked = running.asked != segment_step_kind::none;
  if (has_asked && log.files != nullptr && log.replica.leads() && changes_segment(log))
    return true;
  const auto step = next_step(log);
  if (step.what == segment_step_kind::wait)
    check_at(log, shard_.now_ns() + step.wait_ns);
  if (step.what == segment_step_kind::wait || step.what == segment_step_kind::none)
    return false;
  const auto segment = log.files->segment_at(log.files->segment_count() - 1).id.first;
  if (step.what == running.asked && segment == running.segment)
    return true;
  // A log whose next segment is due already lets the others go first. A Raft group that takes no
  // marker now, as during a handover, must not hold the turn.
  const auto& group = log.replica.core();
  const bool ends = step.what == segment_step_kind::end_segment;
  if (ends ? has_asked : !group.accepting() || !group.settled()) {
    check_at(log, shard_.now_ns() + 100 * ms_in_ns);
    return false;
  }
  running.asked = step.what;
  running.segment = segment;
  if (ends)
    shard_.send(shard_.routes.ingestion, end_segment{log.id});
  else
    log.replica.append_marker();
  return true;
}

} // namespace lance::actors
