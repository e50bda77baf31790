#include "actors/shard/log_upkeep.hpp"

#include <algorithm>
#include <utility>

#include "actors/messages/internal_logs.hpp"
#include "actors/shard/log_compaction.hpp"
#include "actors/shard/log_lifecycle.hpp"
#include "actors/shard/log_tiering.hpp"
#include "actors/shard/shard_context.hpp"
#include "runtime/formats.hpp"
#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "wire/kept_groups.hpp"

namespace lance::actors {

using runtime::log_level;
using storage::log_state;

namespace {

/// Interval of checks while a log is not as it should be.
constexpr std::uint64_t unhealthy_check_ns = 100 * ms_in_ns;
/// Time between attempts to recover a replica from its device after a failed write or flush. What
/// it lacks then comes from the other replicas.
constexpr std::uint64_t recover_after_ns = 5 * s_in_ns;
/// If no leader deletes within this time after the grace, the end of tiering deletes nothing.
constexpr std::uint64_t tiering_end_window_ns = 10 * s_in_ns;

// Returns how many of the first `count` segments have no record that a named group still needs.
std::size_t committed_segments(const storage::log& files, std::size_t count,
                               const kept_position& position) {
  if (count == 0)
    return 0;
  const auto first = files.retained_at(0);
  return files.retained_prefix(count, [&](const storage::segment_facts& facts) {
    return (facts.end_offset == first.first_offset && facts.end_record == first.first_record) ||
           position.passes(facts.end_offset, facts.end_record);
  });
}

// Returns how many of the first `count` segments have no record from `start` on.
std::size_t segments_below(const storage::log& files, std::size_t count, record_number start) {
  return files.retained_prefix(
      count, [&](const storage::segment_facts& facts) { return facts.end_record <= start; });
}

record_number local_start_of(const storage::log& files) {
  return files.remote() != nullptr ? files.front()->border().record : record_number{};
}

// Returns the record from which on a deletion frees this node's disk, if that is low.
std::optional<record_number> own_low_start(const shard_context& shard, const shard_log& log) {
  if (!shard.disk_low || (log.tiering != nullptr && shard.tiering->offloads(log)))
    return std::nullopt;
  return local_start_of(*log.files);
}

// Returns own_low_start() for a copied log that has expired records on this disk. A follower's last
// segment is still active when its idle leader has closed it.
std::optional<record_number> resident_start(const shard_context& shard, const shard_log& log,
                                            const storage::retention_plan& plan) {
  const auto start = log.tiering != nullptr ? own_low_start(shard, log) : std::nullopt;
  if (start && (plan.end_active || segments_below(*log.files, plan.drop, *start) < plan.drop))
    return start;
  return std::nullopt;
}

// Retention decides nothing while it lacks rows of a manifest, and runs again after their load.
bool awaits_manifest(shard_context& shard, shard_log& log, std::uint64_t misses) {
  const bool waits = shard.awaits_load(log, misses);
  log.retention.is_due = log.retention.is_due || waits;
  return waits;
}

// The local retention decides. As in Kafka, expired segments that are still on the disk stay, since
// their upload may have failed. That bound can only spare records.
void measure_tiering_end(shard_context& shard, shard_log& log) {
  auto& ending = *log.retention.ending;
  if (ending.before || log.files == nullptr)
    return;
  auto& files = *log.files;
  const auto misses = shard.disk.loads.misses();
  const auto expired = files.plan_retention(ending.changed, ending.local).drop;
  const auto end = expired > 0 ? files.retained_at(expired - 1).end_record : record_number{};
  if (runtime::planted(runtime::plant::remote_end_deletes_offloaded))
    ending.before = local_start_of(files);
  else if (shard.disk.loads.misses() == misses)
    ending.before = std::min(end, local_start_of(files));
}

} // namespace

// -- checks ----------------------------------------------------------------------------------

std::optional<std::uint64_t> log_upkeep::check_interval(const shard_log& log) const {
  const bool healthy = log.files != nullptr && log.files->state() == log_state::open &&
                       !log.awaits_trim() && !(log.replica.leads() && shard_.lacks_space(log.id));
  return healthy ? log.replica.check_interval() : std::optional{unhealthy_check_ns};
}

void log_upkeep::check(shard_log& log, std::uint64_t now_ns) {
  log.next_check_ns = now_ns + check_interval(log).value_or(unhealthy_check_ns);
  if (log.files != nullptr && log.awaits_trim() && !shard_.compaction->runs_on(log))
    log.replica.trim(); // it was busy, or its log did not reach that far
  if (recover_if_fenced(log, now_ns) || shard_.closing || shard_.handing_over_for)
    return;
  log.replica.check(now_ns);
}

// True: the log ends, to be recovered. The only replica does not: no other node has what its disk
// may have lost, and the operator decides.
bool log_upkeep::recover_if_fenced(shard_log& log, std::uint64_t now_ns) {
  const bool fenced = log.files != nullptr && log.files->state() == log_state::fenced;
  if (!fenced || shard_.closing || log.ends() || log.replica.core().alone()) {
    log.fenced_ns = 0;
    return false;
  }
  if (log.fenced_ns == 0)
    log.fenced_ns = now_ns;
  if (now_ns - log.fenced_ns < recover_after_ns)
    return false;
  shard_.lifecycle->recover(log, true);
  return true;
}

// -- retention -------------------------------------------------------------------------------

void log_upkeep::enforce_retention(shard_log& log) {
  if (log.ends() || shard_.closing || log.files == nullptr)
    return;
  auto& files = *log.files;
  auto& retention = log.retention;
  const auto policy =
      shard_.disk_full ? retention.policy.wanted() : retention.policy.in_force(shard_.now_ns());
  if (retention.announces)
    announce_deletion(log);
  const auto misses = shard_.disk.loads.misses();
  auto plan = files.plan_retention(storage::now_of(shard_.clock), policy);
  if (retention.hold != nullptr && !awaits_manifest(shard_, log, misses)) {
    shard_.options.holds->note_resident(*retention.hold, resident_start(shard_, log, plan));
    plan.drop = wait_for_groups(log, plan.drop);
  }
  const auto start = plan.drop > 0 ? files.retained_at(plan.drop - 1).end_number() : batch_number{};
  if (awaits_manifest(shard_, log, misses))
    return;
  if (plan.drop > 0)
    propose_start(log, start, start_reason::retention);
  else
    log.start.withdraw_retention();
  if (log.tiering != nullptr)
    shard_.tiering->look_at(log);
  const bool leads = log.replica.leads().has_value();
  if (plan.drop > 0 && plan.drop == files.retained_count() && leads)
    follow_last_segment(log);
  // Followers end their segments where the leader does.
  if (plan.end_active && leads)
    shard_.send(shard_.routes.ingestion, end_segment{log.id});
  // What another leader began to delete, and the segment that was written then.
  const auto first = log.replica.visible().first;
  if (log.replica.leads() && log.files != nullptr && first > log.files->first_record())
    (void)delete_segments(log, first);
}

// Returns how many of the `expired` segments are deleted. Each run decides anew, and only on the
// leader, so that no proposal outlives a reset of a group or the shortage of a disk.
std::size_t log_upkeep::wait_for_groups(shard_log& log, std::size_t expired) {
  auto& holds = *shard_.options.holds;
  auto& hold = *log.retention.hold;
  const auto& files = *log.files;
  const auto now_ns = shard_.now_ns();
  log.start.withdraw_retention();
  const auto misses = shard_.disk.loads.misses();
  if (expired == 0 || !log.replica.leads()) {
    holds.note_held(hold, 0, now_ns);
    return 0;
  }
  const auto position = holds.position_in(*hold.kept, now_ns);
  const auto committed = committed_segments(files, expired, position);
  const auto drop = committed + given_up(log, committed, expired);
  const auto held_bytes = files.retained_bytes(drop, expired);
  if (awaits_manifest(shard_, log, misses))
    return 0;
  holds.note_held(hold, held_bytes, now_ns);
  if (drop == committed)
    return drop;
  holds.note_abandoned(hold.kept->topic_name, position.group, now_ns);
  if (const auto permit = holds_abandoned_.take(shard_.now_ns()))
    runtime::log(log_level::warning, "retention_gave_way",
                 {{"topic", hold.kept->topic_name},
                  {"partition", hold.kept->partition},
                  {"group", position.group},
                  {"before_record", files.retained_at(drop - 1).end_record.value},
                  {"suppressed", permit->held_back},
                  {"reason", "the disk of a replica is above disk.warn"},
                  {"remedy", "free disk space or enlarge the disk, and let the group catch up"}});
  return drop;
}

// A deletion has to reach segments that the low disk has, and cannot offload. A log is deleted from
// its start, so the remote segments before these go with them, but never for a smaller gain.
std::size_t log_upkeep::given_up(const shard_log& log, std::size_t committed,
                                 std::size_t expired) const {
  using storage::disk_level;
  const auto& holds = *shard_.options.holds;
  const auto& files = *log.files;
  const auto count = [&](std::optional<record_number> local_start, disk_level disk) -> std::size_t {
    const auto first =
        local_start ? std::max(committed, segments_below(files, expired, *local_start)) : expired;
    if (first == expired ||
        files.retained_bytes(first, expired) < files.retained_bytes(committed, first))
      return 0;
    return first - committed + segments_given_up(expired - first, disk);
  };
  auto elsewhere = holds.low_local_start(*log.retention.hold->kept, shard_.now_ns());
  // A follower of version 0.5.0 reports only its low disk, which is enough without offloads.
  const auto& copied = log.config.policy.remote;
  const bool is_all_local =
      log.tiering == nullptr || (shard_.home.formats().level() < runtime::recovery_level &&
                                 files.remote() == nullptr && !(copied && copied->frees_disk));
  if ((is_all_local || runtime::planted(runtime::plant::remote_keep_for_gives_way)) &&
      holds.has_low_disk(log.config.group.wanted, shard_.now_ns()))
    elsewhere = local_start_of(files);
  return std::max(count(elsewhere, disk_level::warn),
                  count(own_low_start(shard_, log),
                        shard_.disk_full ? disk_level::stop_writes : disk_level::warn));
}

void log_upkeep::change_kept_groups(shard_log& log,
                                    const std::shared_ptr<const kept_partition>& kept) {
  auto& retention = log.retention;
  const std::vector<std::string> none;
  const auto& before = retention.hold ? retention.hold->kept->groups : none;
  const auto& after = kept ? kept->groups : none;
  if (before == after)
    return;
  // The next call of change_retention() then sees a retention that was shortened.
  if (wire::releases_group(before, after))
    retention.policy.set({}, shard_.now_ns());
  log.start.withdraw_retention();
  retention.hold = kept != nullptr ? shard_.options.holds->add(kept) : nullptr;
}

// The last segment can go when a batch follows it, which a node that runs alone does not need.
void log_upkeep::follow_last_segment(shard_log& log) {
  if (!shard_.options.groups.alone)
    log.replica.append_marker();
}

void log_upkeep::enforce_retention() {
  auto rows_left =
      storage::producer_table::rows_to_search(shard_.options.storage.producer_bytes_max);
  for (auto& [id, log] : shard_.logs) {
    enforce_retention(log);
    forget_producers(log, rows_left, storage::producer_table::keep_ns);
  }
}

void log_upkeep::forget_producers(shard_log& log, std::size_t& rows_left,
                                  std::uint64_t expiration_ns) {
  if (log.ends() || shard_.closing || log.files == nullptr)
    return;
  log.files->forget_silent_producers(shard_.now_ns(), rows_left, expiration_ns);
  log.replica.forget_silent_producers(shard_.now_ns(), rows_left, expiration_ns);
}

void log_upkeep::configured(const shard_log& log) {
  if (log.config.producer_expiration_ns)
    expiring_.insert(log.id);
}

// Rejected producers wait for this memory, so it does not depend on the interval of retention.
void log_upkeep::expire_producers_early(std::uint64_t now_ns) {
  constexpr std::uint64_t interval_ns = 2 * s_in_ns;
  if (now_ns < next_expiration_ns_)
    return;
  next_expiration_ns_ = now_ns + interval_ns;
  auto rows_left = storage::producer_table::rows_per_round;
  expire_producers message;
  std::erase_if(expiring_, [&](log_id id) {
    auto* const log = shard_.find(id);
    if (log == nullptr || !log->config.producer_expiration_ns)
      return true;
    const auto expiration_ns = *log->config.producer_expiration_ns;
    forget_producers(*log, rows_left, expiration_ns);
    message.logs.push_back({id, expiration_ns});
    return false;
  });
  if (!message.logs.empty())
    shard_.send(shard_.routes.ingestion, std::move(message));
}

void log_upkeep::change_retention(shard_log& log, const storage::retention_policy& wanted) {
  auto& policy = log.retention.policy;
  if (policy.wanted() == wanted)
    return;
  const bool shorter = storage::shortens(policy.wanted(), wanted);
  policy.set(wanted, shard_.now_ns());
  log.start.withdraw_retention(); // of the previous policy, if it is not decided yet
  if (!shorter)
    return;
  next_grace_end_ns_ = std::min(next_grace_end_ns_, policy.until_ns());
  announce_deletion(log);
}

// A shortened retention deletes when it was said to, however long the interval of upkeep is.
void log_upkeep::end_graces(std::uint64_t now_ns) {
  if (now_ns < next_grace_end_ns_)
    return;
  const auto since_ns = std::exchange(next_grace_end_ns_, never_ns);
  for (auto& [id, log] : shard_.logs)
    if (const auto until_ns = log.retention.policy.until_ns(); until_ns > now_ns)
      next_grace_end_ns_ = std::min(next_grace_end_ns_, until_ns);
    else if (until_ns >= since_ns)
      enforce_retention(log);
}

std::optional<wire::pending_deletion> log_upkeep::pending_deletion(const shard_log& log) const {
  const auto& policy = log.retention.policy;
  const auto now_ns = shard_.now_ns();
  if (log.files == nullptr || (!shard_.disk_full && policy.until_ns() <= now_ns))
    return std::nullopt;
  const auto wait_ns = shard_.disk_full ? 0 : policy.until_ns() - now_ns;
  auto then = storage::now_of(shard_.clock);
  then.wall_ns += wait_ns;
  then.elapsed_ns += wait_ns;
  auto deleted = log.files->deleted_by(then, policy.wanted());
  if (deleted.bytes == 0)
    return std::nullopt;
  const auto& files = *log.files;
  const auto first = files.retained_at(0);
  const auto low_start = own_low_start(shard_, log);
  const bool gives_way = low_start && low_start->value < first.first_record.value + deleted.records;
  if (const auto& hold = log.retention.hold; hold != nullptr && !gives_way) {
    const auto committed =
        committed_segments(files, files.retained_count(),
                           shard_.options.holds->position_in(*hold->kept, shard_.now_ns()));
    if (committed == 0)
      return std::nullopt;
    const auto last = files.retained_at(committed - 1);
    deleted = {std::min(deleted.records, last.end_record.value - first.first_record.value),
               std::min(deleted.bytes, last.end_offset.value - first.first_offset.value)};
  }
  if (deleted.bytes == 0)
    return std::nullopt;
  return wire::pending_deletion{deleted.records, deleted.bytes, (wait_ns + s_in_ns - 1) / s_in_ns};
}

void log_upkeep::announce_deletion(shard_log& log) {
  const auto misses = shard_.disk.loads.misses();
  const auto pending = pending_deletion(log);
  log.retention.announces = awaits_manifest(shard_, log, misses);
  if (log.retention.announces)
    return;
  const auto permit = pending ? deletions_announced_.take(shard_.now_ns()) : std::nullopt;
  if (permit)
    runtime::log(log_level::warning, "deletion_scheduled",
                 {{"log", log.id.value},
                  {"directory", log.directory},
                  {"suppressed", permit->held_back},
                  {"records", pending->records},
                  {"bytes", pending->bytes},
                  {"seconds", pending->in_secs},
                  {"meaning", "retention deletes these records then"},
                  {"remedy", "to keep them, set a longer retention before"}});
}

// The segment is closed when all of it is durable; then it may go. Where segments are added others
// are dropped at once, not at the next interval: their files become the next segments, so that a
// fast log needs no disk for what it would write within an interval.
void log_upkeep::segment_ended(const actors::segment_ended& what) {
  auto* log = shard_.find(what.log);
  if (log == nullptr || log->files == nullptr || !log->replica.leads_in(what.in_term))
    return;
  log->files->end_segment(what.segment);
  shard_.changed(*log);
}

void log_upkeep::drop_before(const actors::drop_before& wanted) {
  auto* log = shard_.find(wanted.log);
  if (log == nullptr)
    return;
  if (wanted.reported && !shard_.options.groups.alone)
    log->start.propose(wanted.batch, start_reason::snapshot, cluster::no_end);
  else
    commit_start(*log, wanted.batch);
}

record_number log_upkeep::delete_segments(shard_log& log, record_number before) {
  /// A segment that is written is ended for this much; less would make many small files.
  constexpr std::uint64_t ended_bytes_min = 16 * MiB;
  const auto& files = *log.files;
  const auto committed = log.replica.visible();
  before = std::min(before, committed.records);
  const auto closed = files.retained_count() - (files.has_active() ? 1 : 0);
  const auto may_go = [&](const storage::segment_facts& facts) {
    return facts.end_record <= before && facts.end_number() <= committed.next;
  };
  const auto misses = shard_.disk.loads.misses();
  const auto drop = files.retained_prefix(closed, may_go);
  if (drop == closed && files.has_active() && may_go(files.retained_at(drop)) &&
      files.retained_at(drop).file_bytes >= ended_bytes_min)
    shard_.send(shard_.routes.ingestion, end_segment{log.id}); // it goes the next time
  if (awaits_manifest(shard_, log, misses) || drop == 0)
    return files.first_record();
  const auto last = files.retained_at(drop - 1);
  const auto start = last.end_number();
  const auto first = last.end_record;
  if (drop == files.retained_count())
    follow_last_segment(log);
  propose_start(log, start, start_reason::delete_records); // which may take the segments away
  shard_.changed(log);
  return first;
}

// The sweep deletes objects by the start in `__meta`, so a copied log waits for that commit even
// without other replicas. If it deleted first and crashed, it could not tell retention from lost
// files. `__meta` takes entries on a full disk, too.
void log_upkeep::propose_start(shard_log& log, batch_number start, start_reason reason) {
  log.start.propose(start, reason, std::max(log.files->durable_next(), log.files->border()));
  if (!log.replica.core().leads_alone())
    return; // leader_reports sends the proposal.
  const bool is_copied =
      log.tiering != nullptr && !runtime::planted(runtime::plant::remote_lone_start_unreported);
  if (is_copied)
    shard_.tiering->report_start(log);
  else
    commit_start(log, start);
}

void log_upkeep::commit_start(shard_log& log, batch_number start) {
  if (log.is<shard_log::recovering>())
    return;
  // A pass of compaction needs its inputs, so the deletion waits for it unless the disk is full.
  if (log.start.commit(start) && shard_.disk_full)
    shard_.compaction->cancel(log);
  if (!shard_.compaction->runs_on(log))
    log.replica.trim();
  shard_.changed(log);
}

// -- the end of tiering ----------------------------------------------------------------------

// The change deletes, and the stored setting does not. A replica that learns of the change late,
// after a restart or a lost connection, cannot tell which records had expired then, and keeps all.
void log_upkeep::change_tiering(shard_log& log,
                                const std::optional<wire::remote_settings>& wanted) {
  const auto& before = log.config.policy.remote;
  const auto now_ns = shard_.now_ns();
  if (!wanted || !wanted->has_ended)
    return log.retention.ending.reset();
  if (!before || !before->frees_disk || now_ns >= shard_.tables_current_until_ns)
    return;
  log.retention.ending = std::make_unique<tiering_end>(
      tiering_end{.local = storage::local_retention(*before),
                  .changed = storage::now_of(shard_.clock),
                  .due_ns = now_ns + shard_.options.retention_grace_ns,
                  .deleted = log.replica.visible().first});
  ending_.insert(log.id);
  measure_tiering_end(shard_, log);
}

bool log_upkeep::continue_tiering_end(shard_log& log, std::uint64_t now_ns) {
  auto& ending = *log.retention.ending;
  const auto& visible = log.replica.visible();
  if (now_ns >= ending.due_ns + tiering_end_window_ns || log.ends() || shard_.closing)
    return false;
  measure_tiering_end(shard_, log);
  if (now_ns < ending.due_ns)
    ending.deleted = visible.first;
  if (log.files == nullptr || !ending.before || now_ns < ending.due_ns)
    return true;
  // Any deletion after the grace counts as the one that is due. A new leader may learn of that of
  // its predecessor only when it has committed a batch.
  if (visible.first > ending.deleted)
    return false;
  if (!log.replica.leads())
    return true;
  // Outdated tables may lack the change that has resumed the tiering.
  if (!log.replica.core().settled() || now_ns >= shard_.tables_current_until_ns)
    return true;
  auto before = std::min(*ending.before, visible.records);
  if (const auto& hold = log.retention.hold) {
    const auto& files = *log.files;
    const auto misses = shard_.disk.loads.misses();
    const auto count =
        committed_segments(files, segments_below(files, files.retained_count(), before),
                           shard_.options.holds->position_in(*hold->kept, now_ns));
    before = count > 0 ? files.retained_at(count - 1).end_record : record_number{};
    if (shard_.disk.loads.misses() != misses)
      return true;
  }
  ending.before = before;
  if (before <= visible.first_of(*log.files))
    return false;
  log.replica.delete_records(before, start_reason::end_of_tiering);
  shard_.changed(log);
  return true;
}

// -- the disk --------------------------------------------------------------------------------

void log_upkeep::disk_changed(storage::disk_level level) {
  shard_.disk_full = level == storage::disk_level::stop_writes;
  shard_.disk_low = level != storage::disk_level::ok;
  for (auto& [id, log] : shard_.logs)
    if (log.files != nullptr) {
      log.files->hold_space(shard_.lacks_space(log.id));
      if (shard_.disk_full && log.awaits_trim())
        shard_.compaction->cancel(log);
      shard_.changed(log); // a leader may have to hand over
    }
}

// What a fenced or damaged log lacks is missed by the next start, too.
void log_upkeep::note_extent(const shard_log& log) {
  if (log.files == nullptr || log.is<shard_log::deleting>() ||
      log.files->state() == log_state::damaged || log.files->state() == log_state::fenced)
    return;
  const auto& files = *log.files;
  const auto end = log.replica.core().alone() ? durable_part_of(files) : log.replica.visible();
  const storage::log_place start{files.start_number(), files.start_offset(), files.start_record()};
  const storage::log_place settled{end.next, end.end, end.records};
  // A replica must notice the loss of its front part: see find_missing_front().
  const storage::log_place first{files.first_number(), files.first_offset(), files.first_record()};
  shard_.options.extents->set(
      log.id,
      {log.config.policy.replicated ? first : start, end.next < start.number ? start : settled},
      files.durable_next());
}

void log_upkeep::note_extents() {
  next_extents_ns_ = shard_.now_ns() + storage::log_extents::saved_every_ns / 2;
  for (const auto& [id, log] : shard_.logs)
    note_extent(log);
}

void log_upkeep::tick(std::uint64_t now_ns) {
  if (now_ns >= next_extents_ns_)
    note_extents();
  end_graces(now_ns);
  expire_producers_early(now_ns);
  std::erase_if(ending_, [&](log_id id) {
    auto* const log = shard_.find(id);
    if (log == nullptr || log->retention.ending == nullptr)
      return true;
    if (continue_tiering_end(*log, now_ns))
      return false;
    log->retention.ending.reset();
    enforce_retention(*log);
    return true;
  });
}

} // namespace lance::actors
