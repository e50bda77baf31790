#include "actors/shard/log_compaction.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "actors/messages/compaction_messages.hpp"
#include "actors/shard/compaction_outlook.hpp"
#include "actors/shard/running_pass.hpp"
#include "actors/shard/shard_context.hpp"
#include "runtime/log.hpp"

namespace lance::actors {

namespace {

using wire::compaction_state;

// Returns the last segment if it has records. A segment of control batches alone needs neither an
// end nor a marker, or an idle log would alternate between the two for ever.
const storage::segment_facts* last_segment_with_records(const storage::log& files) noexcept {
  if (files.segment_count() == 0)
    return nullptr;
  const auto& last = files.segment_at(files.segment_count() - 1);
  return last.end_record > last.first_record ? &last : nullptr;
}

std::string_view remedy_of_failed_pass(compaction_state state) noexcept {
  if (state == compaction_state::disk_space)
    return "free some space: a pass needs room for one file of at most io.segment_bytes";
  if (state == compaction_state::corrupted)
    return "a replica is rebuilt from the others; on a single node, stop the server and run lnc "
           "segment repair";
  return "remove the cause of the error; the pass is retried automatically";
}

} // namespace

log_compaction::log_compaction(shard_context& shard) : shard_(shard) {}

log_compaction::~log_compaction() = default;

void log_compaction::start(std::function<void()> waker) {
  thread_ = shard_.host.join_compaction(std::move(waker));
}

// -- changes ---------------------------------------------------------------------------------

void log_compaction::configure(shard_log& log) {
  const auto& settings = log.config.policy.compaction;
  if (settings == (log.compaction ? log.compaction->grace.settings() : std::nullopt))
    return;
  cancel(log);
  if (!settings)
    return forget(log);
  if (!log.compaction)
    log.compaction = std::make_unique<compacted_log>();
  const bool empty =
      log.files != nullptr && log.files->durable_records() == log.files->first_record();
  log.compaction->grace.set(settings,
                            empty ? 0 : shard_.now_ns() + shard_.options.retention_grace_ns);
  check_at(log, 0);
}

void log_compaction::settled(shard_log& log) {
  if (runs_on(log) && pass_->needs_log())
    shard_.turn_again();
  const bool has_changed = log.replica.take_compaction_news() || log.retention.is_due;
  // The delays differ, so that no tick has to check all logs.
  const auto delay_ns = (5 + log.id.value % 11) * 100 * ms_in_ns;
  check_at(log, log.compaction->only_grows && !has_changed ? shard_.recent_ns() + delay_ns : 0);
}

void log_compaction::forget(shard_log& log) {
  if (!log.compaction)
    return;
  report_state(log, compaction_state::off, 0, 0);
  if (log.compaction->queued)
    std::erase(queue_, log.id);
  report_queue();
  due_.erase({log.compaction->due_ns, log.id});
  log.compaction.reset();
}

void log_compaction::disk_changed() {
  for (auto& [id, log] : shard_.logs)
    if (log.compaction)
      check_at(log, 0);
}

// -- checks ----------------------------------------------------------------------------------

bool log_compaction::is_compactable(const shard_log& log) const noexcept {
  return log.files != nullptr && log.is<shard_log::serving>() && !shard_.closing;
}

void log_compaction::check_at(shard_log& log, std::uint64_t due_ns) {
  auto& known_ns = log.compaction->due_ns;
  if (due_ns >= known_ns)
    return;
  due_.erase({known_ns, log.id});
  known_ns = due_ns;
  due_.emplace(due_ns, log.id);
}

void log_compaction::tick(std::uint64_t now_ns) {
  while (!due_.empty() && due_.begin()->first <= now_ns) {
    auto& log = shard_.logs.at(due_.begin()->second.value);
    due_.erase(due_.begin());
    log.compaction->due_ns = never_ns;
    log.compaction->only_grows = false;
    if (is_compactable(log)) // A log is settled, and so checked, when it serves again.
      check(log);
  }
  advance();
}

void log_compaction::check(shard_log& log) {
  auto& state = *log.compaction;
  const auto& files = *log.files;
  const auto outlook = compaction_outlook_of(shard_, log);
  report_state(log, outlook.state, outlook.plan.dirty_bytes,
               files.compacted() != nullptr ? files.compacted()->keyless_records() : 0);
  state.only_grows = files.has_active() && last_segment_with_records(files) != nullptr &&
                     outlook.state != compaction_state::replica;
  if (outlook.changes_in_ns)
    check_at(log, shard_.now_ns() + *outlook.changes_in_ns);
  if (outlook.may_begin && !std::exchange(state.queued, true)) {
    queue_.push_back(log.id);
    wants_turn_ = true;
    report_queue();
  }
  if (log.replica.leads())
    lead(log, outlook);
}

// The leader decides where segments end, and how far all replicas may compact.
void log_compaction::lead(shard_log& log, const compaction_outlook& outlook) {
  const auto& files = *log.files;
  const auto* last = last_segment_with_records(files);
  if (last != nullptr && files.has_active()) {
    // On a full disk no segment fills up any more, so its old values would stay.
    const bool frees_disk =
        shard_.disk_full && last->file_bytes >= wire::compacted_segment_bytes_min;
    // A queued log ends its segment when its pass begins. A thousand logs with short times would
    // otherwise make files faster than passes remove them, and producers would wait for each file.
    const bool too_old = outlook.ages.end_active && !log.compaction->queued;
    if ((too_old || frees_disk) && !files.ending())
      shard_.send(shard_.routes.ingestion, end_segment{log.id});
  } else if (last != nullptr && !shard_.options.groups.alone &&
             last->end_number() == log.replica.core().log().terms.end()) {
    // A segment leaves the Raft log only when a committed batch follows it.
    log.replica.append_marker();
    check_at(log, shard_.now_ns() + s_in_ns); // The Raft group may have been busy.
  }
  log.replica.set_compaction_wish(outlook.ages.old_end, outlook.ages.overdue || shard_.disk_low);
}

// -- passes ----------------------------------------------------------------------------------

bool log_compaction::runs_on(const shard_log& log) const noexcept {
  return pass_ && &pass_->log() == &log;
}

void log_compaction::cancel(const shard_log& log) {
  if (runs_on(log))
    pass_->cancel();
}

void log_compaction::advance() {
  if (pass_ && pass_->advance())
    end_pass();
  if (pass_ || !wants_turn_ || !thread_->take_turn())
    return;
  while (!pass_ && !queue_.empty())
    begin_next_pass();
  report_queue();
  wants_turn_ = !queue_.empty();
  if (!pass_)
    thread_->end_turn();
}

// The log may have changed while it was queued, so the pass is planned again.
void log_compaction::begin_next_pass() {
  auto& log = shard_.logs.at(queue_.front().value);
  queue_.pop_front();
  log.compaction->queued = false;
  check_at(log, 0);
  if (!is_compactable(log))
    return;
  const auto outlook = compaction_outlook_of(shard_, log);
  if (!outlook.may_begin)
    return;
  auto input = log.files->input_of_pass();
  input.limit = outlook.plan.limit;
  input.horizon = outlook.bounds.horizon;
  input.deleted_before = outlook.bounds.deleted_before;
  input.key_map_bytes = shard_.options.key_map_bytes;
  // Only a switch frees space, so on a full disk an output takes no second large input.
  if (shard_.disk_full)
    input.file_bytes = std::min(input.file_bytes, storage::min_roll_bytes);
  for (auto& word : input.seed)
    word = shard_.host.random_seed();
  pass_ = std::make_unique<running_pass>(shard_, log, *thread_, std::move(input));
}

void log_compaction::end_pass() {
  const auto pass = std::move(pass_);
  thread_->end_turn();
  auto& log = pass->log();
  if (!log.compaction)
    return;
  if (pass->failure()) {
    note_failure(log, *pass->failure(), shard_.now_ns() - pass->began_ns());
  } else if (pass->finished()) {
    log.compaction->failure.reset();
    report_pass(*pass);
  }
  check_at(log, 0);
}

// A pass that fails late has read much in vain, so a long pass also makes a long pause.
void log_compaction::note_failure(shard_log& log, const error& why, std::uint64_t took_ns) {
  constexpr std::uint64_t pause_min_ns = 1 * s_in_ns;
  constexpr std::uint64_t pause_max_ns = 60 * s_in_ns;
  // The outcome of a transaction is unknown if its marker is corrupted.
  const bool corrupted = why.code == errc::corrupt || why.code == errc::outcome_unknown;
  const auto state = storage::no_space(why) ? compaction_state::disk_space
                     : corrupted            ? compaction_state::corrupted
                                            : compaction_state::failed;
  auto& failure = log.compaction->failure;
  const auto pause_ns = failure ? std::min(2 * failure->pause_ns, pause_max_ns) : pause_min_ns;
  failure = {state, pause_ns, shard_.now_ns() + std::max(pause_ns, 4 * took_ns)};
  shard_.metrics.add(runtime::counter::compaction_failures);
  if (const auto permit = failure_events_.take(shard_.now_ns()))
    runtime::log(runtime::log_level::error, "compaction_failed",
                 {{"log", log.id.value},
                  {"directory", log.directory},
                  {"suppressed", permit->held_back},
                  {"error", describe_error(why)},
                  {"remedy", remedy_of_failed_pass(state)}});
}

// -- reports ---------------------------------------------------------------------------------

void log_compaction::report_pass(const running_pass& pass) {
  const auto& log = pass.log();
  const auto& counts = pass.counts();
  const auto duration_ms = (shard_.now_ns() - pass.began_ns() + ms_in_ns - 1) / ms_in_ns;
  log.compaction->last_pass = {.duration_ms = duration_ms,
                               .bytes_before = counts.bytes_before,
                               .bytes_after = counts.bytes_after,
                               .removed_records = counts.removed_records};
  shard_.metrics.add(runtime::counter::compaction_passes);
  shard_.metrics.add(runtime::counter::compaction_removed_records, counts.removed_records);
  if (const auto permit = pass_events_.take(shard_.now_ns()))
    runtime::log(runtime::log_level::info, "compaction_finished",
                 {{"log", log.id.value},
                  {"directory", log.directory},
                  {"suppressed", permit->held_back},
                  {"duration_ms", duration_ms},
                  {"bytes_before", counts.bytes_before},
                  {"bytes_after", counts.bytes_after},
                  {"removed_records", counts.removed_records},
                  {"keys", counts.keys},
                  {"key_map_full", counts.key_map_full}});
}

// Each gauge changes by the log's difference, so that no report walks through all logs.
void log_compaction::report_state(shard_log& log, compaction_state state, std::uint64_t dirty_bytes,
                                  std::uint64_t keyless_records) {
  using runtime::gauge;
  const auto change = [&metrics = shard_.metrics](gauge which, auto from, auto to) {
    metrics.set(which, metrics.read(which) - static_cast<double>(from) + static_cast<double>(to));
  };
  auto& known = *log.compaction;
  const auto before = std::exchange(known.state, state);
  change(gauge::compaction_blocked_partitions, is_blocked(before), is_blocked(state));
  change(gauge::compaction_dirty_bytes, std::exchange(known.dirty_bytes, dirty_bytes), dirty_bytes);
  change(gauge::compaction_keyless_records, std::exchange(known.keyless_records, keyless_records),
         keyless_records);
  if (state != before && (is_blocked(state) || is_blocked(before)))
    shard_.send(shard_.routes.metadata, compaction_condition{log.id, state});
}

void log_compaction::report_queue() {
  shard_.metrics.set(runtime::gauge::compaction_queued_partitions,
                     static_cast<double>(queue_.size()));
}

} // namespace lance::actors
