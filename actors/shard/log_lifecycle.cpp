#include "actors/shard/log_lifecycle.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "actors/messages/deleted_logs.hpp"
#include "actors/messages/group_logs.hpp"
#include "actors/messages/internal_logs.hpp"
#include "actors/shard/compaction_outlook.hpp"
#include "actors/shard/damage_watch.hpp"
#include "actors/shard/leader_reports.hpp"
#include "actors/shard/log_compaction.hpp"
#include "actors/shard/log_readers.hpp"
#include "actors/shard/log_state_reports.hpp"
#include "actors/shard/log_tiering.hpp"
#include "actors/shard/log_upkeep.hpp"
#include "actors/shard/shard_context.hpp"
#include "runtime/log.hpp"

namespace lance::actors {

using runtime::counter;
using runtime::gauge;
using runtime::log_level;
using storage::log_state;

namespace {

/// Time between attempts to open a log that failed: each may read a whole segment.
constexpr std::uint64_t retry_pause_ns = 500 * ms_in_ns;
constexpr std::uint64_t retry_pause_max_ns = 5 * s_in_ns;
/// Time between attempts to recover a log for which the disk was too full, and which is open for
/// reading meanwhile: each interrupts that.
constexpr std::uint64_t recover_pause_ns = 5 * s_in_ns;

// What producers of a log that did not open get. Without room it is like any log on a full disk;
// without a descriptor it is tried again soon.
errc code_of_failed_open(const error& why, bool lacks_room) noexcept {
  if (storage::no_descriptor(why))
    return errc::log_opening;
  return lacks_room ? errc::read_only : errc::io_failed;
}

bool deleted_meanwhile(const opening& job) {
  return std::ranges::any_of(
      job.then, [](const auto& each) { return std::holds_alternative<delete_log>(each); });
}

} // namespace

/// Removes or quarantines the files of a log, beside the lane.
struct log_lifecycle::removal final : runtime::blocking_job {
  removal(log_lifecycle& of, std::string files, bool keep, const delete_log& asked)
      : home(of), directory(std::move(files)), quarantine(keep), wanted(asked) {}

  void run() override {
    // A replica that has moved away may return. On a full disk its removal has to make room first.
    auto& extents = *home.shard_.options.extents;
    const bool forgotten = !wanted.moved || extents.save_forgotten().has_value();
    dispose();
    if (!forgotten)
      (void)extents.save_forgotten(); // The periodic save retries it.
  }

  void dispose() {
    runtime::await_closes(); // NFS and FUSE keep a hidden name of each open file.
    auto& disk = home.shard_.home;
    if (!quarantine) {
      outcome = disk.remove_directory(directory);
      return;
    }
    const auto to = disk.set_aside(directory, "log-" + std::to_string(wanted.log.value));
    if (!to)
      outcome = tl::unexpected{to.error()};
    else if (*to)
      kept_in = **to;
  }

  void finish() override {
    if (!kept_in.empty())
      runtime::log(
          log_level::warning, "damaged_replica_quarantined",
          {{"log", wanted.log.value},
           {"directory", kept_in},
           {"remedy", "delete this directory once the partition is healthy and has its records"}});
    if (!outcome)
      runtime::log(log_level::error, "log_removal_failed",
                   {{"directory", directory}, {"error", std::strerror(outcome.error().system)}});
    if (wanted.requester)
      home.shard_.send(wanted.requester,
                       log_deleted{wanted.log, wanted.cookie, outcome.has_value()});
    std::erase_if(home.removals_, [this](const auto& each) { return each.get() == this; });
  }

  log_lifecycle& home;
  std::string directory;
  bool quarantine;
  delete_log wanted;
  std::string kept_in;
  result<> outcome;
};

log_lifecycle::log_lifecycle(shard_context& shard) : shard_(shard) {}

log_lifecycle::~log_lifecycle() = default;

void log_lifecycle::start(void (*waker)(void*), void* context) {
  openings_ = std::make_unique<openings>(static_cast<opening_host&>(*this), shard_.home,
                                         shard_.environment, shard_.host, waker, context);
}

// -- opening ---------------------------------------------------------------------------------

void log_lifecycle::open(const open_log& wanted) {
  if (auto* job = openings_->find(wanted.policy.log)) {
    job->then.emplace_back(wanted);
    return;
  }
  if (auto* log = shard_.find(wanted.policy.log)) {
    shard_.upkeep->change_kept_groups(*log, wanted.kept);
    shard_.upkeep->change_retention(*log, wanted.policy.retention);
    shard_.upkeep->change_tiering(*log, wanted.policy.remote);
    log->replica.configure(wanted);
    shard_.compaction->configure(*log);
    shard_.copied_segments.forget(*log); // The log gets its timer again when it is settled.
    log->next_check_ns = 0;
    shard_.changed(*log);
    if (wanted.requester)
      shard_.send(wanted.requester, log_opened{log->id, wanted.cookie, true, errc{}});
    return;
  }
  openings_->add(wanted);
  shard_.metrics.set(gauge::recovering_logs, static_cast<double>(openings_->size()));
}

void log_lifecycle::urge(log_id log) {
  openings_->urge(log);
}

void log_lifecycle::deliver() {
  openings_->deliver();
}

void log_lifecycle::begins(opening& which) {
  which.wanted.policy.space_held = shard_.lacks_space(which.wanted.policy.log);
  which.identity = identity_of(which.wanted);
  which.wanted.policy.unshared = which.identity.unshared;
}

cluster::replica_identity log_lifecycle::identity_of(const open_log& wanted) const {
  const auto& chosen = shard_.options.groups;
  const auto& home = shard_.home;
  cluster::replica_identity who{chosen.self, wanted.group.created, std::nullopt,
                                chosen.votes_sound};
  if (const auto row = shard_.votes.find(wanted.policy.log); row != shard_.votes.end())
    who.promised = row->second;
  who.unshared_past = !home.shared() && wanted.group.created.voters == std::vector{chosen.self};
  who.unshared = who.unshared_past && chosen.alone;
  who.left_others = who.unshared_past && home.once_shared();
  who.start = wanted.group.start;
  who.from_bucket = wanted.group.from_bucket;
  who.reached_offset = wanted.group.reached_offset;
  who.reached_record = wanted.group.reached_record;
  who.first_term = wanted.group.first_term;
  return who;
}

void log_lifecycle::opened(std::unique_ptr<opening> job) {
  shard_.metrics.set(gauge::recovering_logs, static_cast<double>(openings_->size()));
  if (job->sets_back) // The coordinator has to know that before the log takes an entry.
    shard_.send(shard_.routes.groups, log_condition{job->wanted.policy.log, "set_back"});
  if (job->outcome)
    begin(*job);
  else
    failed(job->wanted, job->outcome.error());
  for (const auto& each : job->then) {
    if (const auto* wanted = std::get_if<open_log>(&each))
      open(*wanted);
    else
      remove(std::get<delete_log>(each));
  }
}

void log_lifecycle::begin(opening& job) {
  const auto& wanted = job.wanted;
  const auto id = wanted.policy.log;
  const bool deleted = deleted_meanwhile(job);
  failed_.erase(id.value);
  const auto& recovered = *job.outcome->log;
  const auto found = recovered.recovered();
  const auto durable_end = recovered.durable_end();
  const auto segments = recovered.segment_count();
  const bool notable = found.damaged || found.quarantined_bytes > 0 || found.waits_for_room ||
                       found.indexes_rebuilt > 0;
  shard_.metrics.add(counter::log_recoveries);
  shard_.metrics.add(counter::quarantined_bytes, found.quarantined_bytes);
  runtime::log(notable ? log_level::warning : log_level::debug, "log_opened",
               {{"log", id.value},
                {"directory", wanted.policy.directory},
                {"end", durable_end.value},
                {"segments", segments},
                {"batches_walked", found.batches_walked},
                {"quarantined_bytes", found.quarantined_bytes},
                {"indexes_rebuilt", found.indexes_rebuilt},
                {"damaged", found.damaged}});
  auto& log = shard_.logs.try_emplace(id.value, shard_, wanted).first->second;
  shard_.reports->opened(log);
  shard_.upkeep->configured(log);
  // A replicated log is recovered from the other replicas.
  if (found.waits_for_room && !wanted.policy.replicated &&
      storage::no_space({errc::io_failed, found.fenced->system}))
    wait_for_room_.insert(id.value);
  // Before the log is reported as open: then clients come, and an only replica leads at once.
  if (!deleted)
    shard_.send(shard_.routes.ingestion, log_absent{id, errc::not_leader});
  log.replica.begin(job.identity, std::move(*job.outcome));
  shard_.compaction->configure(log);
  if (!deleted && !shard_.closing)
    log.replica.tick(shard_.now_ns());
  log.reported_state = log.files->state();
  if (log.reported_state != log_state::open)
    count_read_only(shard_);
  shard_.upkeep->note_extent(log);
  report_missing(shard_, *log.files);
  if (wanted.policy.lift_fence)
    runtime::log(log.reported_state == log_state::open ? log_level::warning : log_level::error,
                 "log_unfenced",
                 {{"log", id.value},
                  {"directory", wanted.policy.directory},
                  {"end", durable_end.value},
                  {"state", name_of(log.reported_state)}});
  report_journal(shard_, *log.files);
  report_condition(shard_, *log.files);
  log.files->hold_space(shard_.lacks_space(id));
  report_space(shard_, *log.files, log_state::open);
  shard_.upkeep->announce_deletion(log);
  if (shard_.closing) {
    not_closed_.insert(id.value);
    end(log);
  }
  if (wanted.requester)
    shard_.send(wanted.requester,
                log_opened{id, wanted.cookie, !deleted, deleted ? errc::topic_not_found : errc{}});
  if (log.files->retained_count() > (log.files->has_active() ? 1U : 0U))
    shard_.damage->scrub().log_came(id);
  if (log.files->damage().size() > 0)
    shard_.damage->damage_changed(*log.files);
}

void log_lifecycle::failed(const open_log& wanted, const error& why) {
  const auto log = wanted.policy.log;
  runtime::log(
      log_level::error, "log_open_failed",
      {{"log", log.value}, {"directory", wanted.policy.directory}, {"error", describe_error(why)}});
  shard_.metrics.add(counter::errors_io);
  const bool lacks_room = storage::no_space(why) && log != meta_log;
  auto& kept = failed_[log.value];
  kept.wanted = wanted;
  kept.wanted.requester = nullptr;
  kept.retried = lacks_room || wanted.policy.replicated || storage::no_descriptor(why);
  kept.pause_ns = std::clamp(2 * kept.pause_ns, retry_pause_ns, retry_pause_max_ns);
  kept.not_before_ns = shard_.now_ns() + kept.pause_ns;
  if (lacks_room)
    shard_.send(shard_.routes.upkeep, log_space{log, log_state::no_space});
  shard_.send(shard_.routes.ingestion, log_absent{log, code_of_failed_open(why, lacks_room)});
  if (shard_.options.groups.alone)
    shard_.send(shard_.routes.metadata, log_condition{log, "not_open"});
  if (wanted.requester)
    shard_.send(wanted.requester, log_opened{log, wanted.cookie, false, why.code});
}

// No other actor asks for these logs again.
void log_lifecycle::tick(std::uint64_t now_ns) {
  if (shard_.closing)
    return;
  for (const auto& [id, each] : failed_)
    if (each.retried && each.not_before_ns <= now_ns &&
        (!shard_.disk_full || each.wanted.policy.replicated) &&
        openings_->find(log_id{id}) == nullptr)
      open(each.wanted);
  if (shard_.disk_full)
    return;
  for (const auto id : std::set{wait_for_room_})
    if (auto& log = shard_.logs.at(id); !log.ends() && log.opened_ns + recover_pause_ns <= now_ns)
      recover(log, false);
}

// -- recovery of an open log -----------------------------------------------------------------

void log_lifecycle::unfence(const unfence_log& wanted) {
  const auto refuse_with = [&](errc why) {
    if (wanted.requester)
      shard_.send(wanted.requester, log_opened{wanted.log, wanted.cookie, false, why});
  };
  if (openings_->find(wanted.log) != nullptr)
    return refuse_with(errc::log_opening);
  auto* log = shard_.find(wanted.log);
  if (const auto kept = failed_.find(wanted.log.value); log == nullptr && kept != failed_.end()) {
    auto next = kept->second.wanted;
    next.policy.lift_fence = true;
    next.requester = wanted.requester;
    next.cookie = wanted.cookie;
    return open(next);
  }
  if (log == nullptr || log->is<shard_log::deleting>() || shard_.closing)
    return refuse_with(errc::topic_not_found);
  if (log->files == nullptr || log->is<shard_log::recovering>())
    return refuse_with(errc::log_opening);
  if (log->files->state() == log_state::damaged)
    return refuse_with(errc::corrupt);
  if (log->files->state() != log_state::fenced)
    return refuse_with(errc::invalid_request);
  // A coordinator never passes a lost batch. It has read up to the unreadable one, so its log
  // continues there.
  if (const auto& fence = log->files->recovered().fenced; is_group_log(wanted.log))
    log->config.policy.read_whole = fence && fence->reason == "tail_unreadable";
  recover(*log, true, wanted.requester, wanted.cookie);
}

void log_lifecycle::recover(shard_log& log, bool lift_fence, const caf::actor& requester,
                            std::uint64_t cookie) {
  log.state = shard_log::recovering{lift_fence, requester, cookie};
  end(log);
}

// -- the end of a log ------------------------------------------------------------------------

void log_lifecycle::remove(const delete_log& wanted) {
  if (auto* job = openings_->find(wanted.log)) {
    job->then.emplace_back(wanted);
    return;
  }
  if (const auto kept = failed_.find(wanted.log.value); kept != failed_.end()) {
    const auto directory = kept->second.wanted.policy.directory;
    failed_.erase(kept);
    return remove_files(directory, wanted.moved || wanted.given_up, wanted);
  }
  auto* log = shard_.find(wanted.log);
  if (log == nullptr) {
    if (wanted.requester)
      shard_.send(wanted.requester, log_deleted{wanted.log, wanted.cookie, true});
    return;
  }
  if (const auto* was = std::get_if<shard_log::recovering>(&log->state);
      was != nullptr && was->requester)
    shard_.send(was->requester, log_opened{log->id, was->cookie, false, errc::topic_not_found});
  if (!wanted.moved && log->files != nullptr && shard_.options.deleted != nullptr)
    shard_.options.deleted->note(log->directory, log->files->durable_records().value);
  const bool quarantine = wanted.given_up || (wanted.moved && log->is_damaged());
  log->state = shard_log::deleting{wanted, quarantine};
  end(*log);
}

void log_lifecycle::remove_files(std::string directory, bool quarantine, const delete_log& wanted) {
  // If the log is created again, it begins without a past.
  shard_.votes.erase(wanted.log);
  if (shard_.cluster_routes.votes)
    shard_.send(shard_.cluster_routes.votes, forget_vote{wanted.log});
  shard_.options.extents->forget(wanted.log);
  shard_.environment.upkeep->submit(*removals_.emplace_back(
      std::make_unique<removal>(*this, std::move(directory), quarantine, wanted)));
}

void log_lifecycle::close(const caf::actor& requester) {
  closing_for_ = requester;
  shard_.closing = true;
  shard_.damage->scrub().stop();
  for (auto& [id, log] : shard_.logs) {
    not_closed_.insert(id);
    end(log);
  }
  report_closed();
}

void log_lifecycle::end(shard_log& log) {
  shard_.readers->wake(log, true);
  std::optional<storage::disposal> deleted;
  if (const auto* deletion = std::get_if<shard_log::deleting>(&log.state))
    deleted = deletion->quarantine ? storage::disposal::quarantined : storage::disposal::deleted;
  log.replica.end(deleted);
  shard_.changed(log);
}

void log_lifecycle::settled(shard_log& log) {
  if (!log.replica.ended())
    return report_closed();
  if (log.ends() && log.reads == 0)
    return ended(log);
  not_closed_.erase(log.id.value);
  report_closed();
}

// The log is gone on return.
void log_lifecycle::ended(shard_log& log) {
  const auto id = log.id;
  const auto state = std::move(log.state);
  const auto* deletion = std::get_if<shard_log::deleting>(&state);
  auto config = log.config; // with what has changed since recover()
  const bool was_read_only = log.reported_state != log_state::open;
  const bool was_incomplete = log.files != nullptr && storage::missing_records(*log.files) > 0;
  shard_.readers->writes_changed(log, false);
  shard_.readers->batches_wait(log, 0);
  log.acks.fail_all(id, deletion != nullptr ? errc::topic_not_found : errc::io_failed,
                    shard_.answers);
  wait_for_room_.erase(id.value);
  not_closed_.erase(id.value);
  shard_.forget(log);
  if (was_read_only)
    count_read_only(shard_);
  if (was_incomplete)
    count_missing(shard_);
  if (deletion != nullptr) {
    remove_files(config.policy.directory, deletion->quarantine, deletion->wanted);
  } else {
    const auto& recovery = std::get<shard_log::recovering>(state);
    config.policy.lift_fence = recovery.lift_fence;
    config.requester = recovery.requester;
    config.cookie = recovery.cookie;
    open(config);
  }
  report_closed();
}

void log_lifecycle::report_closed() {
  if (!closing_for_ || !not_closed_.empty() || !shard_.damage->scrub().idle() ||
      !shard_.wal.close())
    return;
  shard_.upkeep->note_extents();
  shard_.send(std::exchange(closing_for_, nullptr), logs_closed{shard_.options.shard});
}

// -- what is known ---------------------------------------------------------------------------

errc log_lifecycle::absence(log_id log) {
  if (openings_->find(log) != nullptr) {
    openings_->urge(log); // a client waits
    return errc::log_opening;
  }
  return failed_.contains(log.value) ? errc::io_failed : errc::topic_not_found;
}

log_described log_lifecycle::describe(const describe_log& wanted) {
  log_described answer{wanted.log, wanted.cookie, false, {}};
  auto* log = shard_.find(wanted.log);
  if (log != nullptr && log->files != nullptr) {
    auto& files = *log->files;
    const auto& visible = log->replica.visible();
    answer.done = true;
    answer.facts = {.partition = 0,
                    .log = wanted.log,
                    .start = visible.start_of(files),
                    .end = visible.end,
                    .durable_end = files.durable_end(),
                    .records = stored_records(files, visible.first_of(files), visible.records),
                    .missing_records = storage::missing_records(files),
                    .first_record = visible.first_of(files),
                    .segments = files.retained_count() -
                                (files.remote() != nullptr ? files.front()->count() : 0),
                    .bytes = files.disk_bytes(),
                    .state = log->is<shard_log::recovering>() ? "opening"
                                                              : std::string{condition_of(files)},
                    .deletes = shard_.upkeep->pending_deletion(*log)};
    answer.facts.compaction = compaction_status_of(shard_, *log);
    answer.facts.remote = remote_status_of(*log);
    answer.facts.producers = files.producers().size();
    answer.facts.unconfirmed =
        !shard_.options.groups.alone && !(log->replica.leads() && log->replica.core().settled());
  } else if (failed_.contains(wanted.log.value) || log != nullptr ||
             openings_->find(wanted.log) != nullptr) {
    answer.done = true;
    answer.facts.log = wanted.log;
    answer.facts.state = failed_.contains(wanted.log.value) ? "not_open" : "opening";
    answer.facts.unconfirmed = !shard_.options.groups.alone;
  }
  return answer;
}

} // namespace lance::actors
