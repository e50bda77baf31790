// How a replica lets go of its log and opens it anew, and what it does beside its thread for that
// and for retention.
#include <algorithm>

#include "cluster/replica/replica.hpp"
#include "cluster/replica/replica_compaction.hpp"
#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "storage/format/layout.hpp"
#include "storage/node/log_extents.hpp"
#include "storage/recovery/cut_log.hpp"
#include "storage/recovery/deferred_file.hpp"
#include "storage/recovery/producer_recovery.hpp"

namespace lance::cluster {

using runtime::log_level;
using runtime::plant;
using runtime::planted;
using storage::log_state;

void replica::trim(moment at, batch_number end) {
  at_ = at;
  if (compaction_) { // The jobs of the front part go first.
    compaction_->upkeep.retention_start = end;
    compaction_->upkeep.retention_due = true;
    return go_on();
  }
  go_on();
  if (settled() && job_ == deed::none && log_)
    begin_retention(end);
}

bool replica::begin_retention(batch_number end) {
  const auto settled_end = std::min(core_->log().committed_end, core_->log().durable_end);
  // A segment is trimmed only if the batch behind it is committed. A truncation could otherwise
  // replace that batch by one that continues the segment, and no log can begin with such a batch.
  // Nothing is cut off where no other node has had the log.
  const auto last = settled_end.value - (who_.unshared ? 0 : 1);
  return begin_trim(std::min(end, batch_number{last}));
}

// Returns false if no segment lies below `end`.
bool replica::begin_trim(batch_number end) {
  const auto& known = core_->log();
  settled_end_ = std::min(known.committed_end, known.durable_end);
  removal_ = log_->take_before(end);
  if (removal_.empty())
    return false;
  // Segments that an earlier removal left may be in front of what the core knows.
  const auto start = std::max(log_->start_number(), known.terms.start());
  job_state_ = state_of(policy_.log, known, start);
  job_state_->truncate(known.durable_end);
  core_->trimmed(start);
  submit_job(deed::trim);
  return true;
}

void replica::stop_leading() {
  if (!copies_ && log_)
    owner_.follow(*this);
}

void replica::send_resignations(std::vector<message>& messages) {
  for (const auto& each : messages)
    owner_.send(*this, each, {});
  messages.clear();
}

// The core is about to end without another output. Its followers would wait for it as long as this
// node is up.
void replica::announce_end() {
  if (broken_ || core_->now() != role::leader)
    return;
  // An only voter leads before its term is saved. No learner may hear of that term until then.
  if (out_.persist && who_.promised != out_.persist)
    return;
  std::vector<message> messages;
  core_->add_resignations(messages);
  send_resignations(messages);
}

// False: something still uses it.
bool replica::let_log_go() {
  if (job_ != deed::none)
    return false;
  if (!log_)
    return true;
  if (!feed_.idle() || (compaction_ && compaction_->copy.busy()) || !owner_.let_go(*this, *log_))
    return false;
  log_->pump(at_.now_ns);
  if (!log_->leave_wal())
    return false;
  const bool stands = log_->state() != log_state::open && log_->at_rest();
  if (!stands && !log_->idle())
    return false;
  feed_.forget();
  if (compaction_)
    close_compaction();
  copies_.reset();
  began_ = log_->start_number();
  ended_ = log_->durable_next();
  log_.reset();
  owner_.opened(*this);
  return true;
}

void replica::use_log(std::unique_ptr<storage::log> opened) {
  log_ = std::move(opened);
  job_policy_.reset();
  apply_policy(); // It may have changed while the log was being opened.
  if (policy_.compaction || log_->front() != nullptr)
    compaction().copy.forget_list();
  ticked_end_ = {};
  begin_appending(log_->start());
  told_durable_ = {};
  told_writing_ = false;
  owner_.opened(*this);
}

void replica::begin_appending(const storage::append_start& start) {
  feed_.begin();
  copies_ = std::make_unique<storage::appender>(
      start, shared_.environment->chosen, *shared_.copies,
      storage::stamp_identity{shared_.self, shared_.actor}, shared_.arena);
}

// Ends the core. What it had told stands: terms and votes are persisted, and what was durable is.
void replica::start_over(std::string_view why) {
  // A membership stands in the log, or did: it does not follow from terms alone any more.
  if (core_->log().members.latest().at > batch_number{})
    who_.unshared_past = false;
  runtime::log(log_level::error, "replica_reset", {{"log", policy_.log.value}, {"reason", why}});
  ++counts_.started_over;
  announce_end();
  broken_ = true;
  at_step_ = step::none;
  stop_leading();
  waiting_.clear();
  waiting_bytes_ = 0;
  appended_.clear();
  job_log_.reset();
  retry_at_ns_ = at_.now_ns;
}

// After a loss all remaining replicas have voted, so none has more than the winner. The winner has
// appended nothing yet, and no client has heard of it.
bool replica::declines_election() {
  if (!required_end_ || !out_.changed || out_.changed->now != role::leader)
    return false;
  const auto end = core_->log().terms.end();
  // An empty replica that the log was made for may be complete.
  const bool is_unfilled =
      end == storage::first_batch_number &&
      std::ranges::none_of(losses_.left, [this](node_id node) { return who_.created.votes(node); });
  if (!is_unfilled && end >= start_at_loss_ && log_->durable_records() >= *required_end_)
    return false;
  ++counts_.elections_declined;
  start_over("the remaining replicas are empty, or have fewer records than the bucket");
  retry_at_ns_ += retry_ns;
  return true;
}

// The lost replicas may have moved the start beyond the end of all remaining ones. Retention and
// the sweep would then delete new batches as if they were old. So the winner of the election drops
// its batches, which are all deleted, before it appends one. Its empty log has the term of this
// election, and therefore wins the next one too. The other replicas then begin where it does.
bool replica::skips_to_start() {
  if (!out_.changed || out_.changed->now != role::leader ||
      core_->log().terms.end() >= start_at_loss_)
    return false;
  const auto won = core_->current_term();
  new_start_ = {policy_.log, start_at_loss_, log_->durable_end(), log_->durable_records(), won, {}};
  skipped_state_ = std::make_unique<replica_state>(
      replica_state::at(policy_.log, start_at_loss_, won, core_->log().members.latest()));
  start_over("the remaining replicas have only deleted records, so the log continues empty");
  return true;
}

// -- beside the thread ---------------------------------------------------------------------------

void replica::submit_job(deed what) {
  job_ = what;
  job_done_ = false;
  const bool opens = what == deed::reopen || what == deed::start_over;
  if (opens)
    job_policy_ = std::make_unique<const storage::log_policy>(policy_);
  if (auto* thread = opens ? shared_.environment->helper : shared_.environment->upkeep_or_helper())
    return thread->submit(*this);
  run();
  job_done_ = true;
}

void replica::run() {
  auto& door = *shared_.environment->door;
  if (job_ == deed::trim && who_.unshared) {
    job_result_ = removal_.run(door); // what stood there can be derived
  } else if (job_ == deed::trim) {
    auto kept =
        storage::keep_producers(door, policy_.directory, policy_.log, removal_.segments,
                                settled_end_, runtime::level_of(shared_.environment->formats));
    job_result_ = kept ? result<>{} : tl::unexpected(kept.error());
    if (kept)
      job_producers_ = std::move(*kept);
    if (job_result_ && !planted(plant::start_not_noted))
      job_result_ = write_replica_state(door, policy_.directory, *job_state_);
    if (job_result_)
      job_result_ = removal_.run(door);
  } else if (job_ == deed::reopen) {
    job_result_ = run_reopen();
  } else if (job_ == deed::compact) {
    job_result_ = run_compacted_job();
  } else if (job_ == deed::remote) {
    job_result_ = compaction_->upkeep.remote->run(door);
  } else {
    auto opened = run_skip().and_then(
        [this] { return open_replica(*shared_.environment, *job_policy_, who_); });
    job_result_ = opened ? result<>{} : tl::unexpected(opened.error());
    if (opened)
      job_opened_ = std::move(*opened);
  }
}

result<> replica::run_skip() {
  const auto& environment = *shared_.environment;
  if (!skipped_state_)
    return {};
  if (const auto done = storage::restore_before_change(environment, *job_policy_); !done)
    return done;
  if (environment.extents != nullptr)
    environment.extents->forget(policy_.log);
  return begin_replica_at(*environment.door, policy_.directory, *skipped_state_, new_start_, {},
                          began_, ended_);
}

result<> replica::run_reopen() {
  auto& door = *shared_.environment->door;
  const auto& directory = policy_.directory;
  // The log's acknowledged batches must be in their segment before that is cut.
  auto done = out_.begin_at || out_.truncate_to
                  ? storage::restore_before_change(*shared_.environment, *job_policy_)
                  : result<>{};
  if (!done)
    return done;
  auto* const extents = shared_.environment->extents;
  if (extents != nullptr && (out_.begin_at || out_.truncate_to))
    extents->forget_if_longer(policy_.log, job_end_);
  if (out_.begin_at) {
    const auto& begin = *out_.begin_at;
    if (extents != nullptr)
      extents->forget(policy_.log);
    if (new_start_.compacted || new_start_.remote)
      done = compaction_->copy.prepare_new_start(directory, new_start_);
    if (done)
      done = begin_replica_at(
          door, directory,
          replica_state::at(policy_.log, begin.start, begin.base_term, begin.members), new_start_,
          new_producers_, began_, ended_);
  } else if (out_.truncate_to) {
    // What is written down of the batches that go must go first.
    if (door.exists(storage::layout::join(directory, storage::layout::replica_name)) &&
        !planted(plant::stale_terms_kept))
      done = write_replica_state(door, directory, *job_state_);
    if (done)
      if (const auto cut = storage::cut_log(
              door, directory, {policy_.log, job_end_, told_committed_, job_state_->base_term});
          !cut)
        done = tl::unexpected(cut.error());
  }
  if (!done)
    return done;
  auto opened = open_replicated_log(*shared_.environment, *job_policy_);
  // A failed write may have left batches that were never reported as durable.
  if (opened && (*opened)->durable_next() > job_end_) {
    opened->reset();
    const auto cut = storage::cut_log(
        door, directory, {policy_.log, job_end_, told_committed_, job_state_->base_term});
    if (!cut)
      return tl::unexpected(cut.error());
    opened = open_replicated_log(*shared_.environment, *job_policy_);
  }
  if (!opened)
    return tl::unexpected(opened.error());
  auto first = storage::first_producers(door, directory, policy_.log);
  if (!first)
    return tl::unexpected(first.error());
  job_producers_ = std::move(*first);
  job_log_ = std::move(*opened);
  return {};
}

void replica::finish() {
  job_done_ = true;
  owner_.wake(*this);
}

void replica::tell_dropped() {
  counts_.segments_dropped += removal_.removed;
  counts_.bytes_dropped += removal_.removed_bytes;
  if (!job_result_)
    runtime::log(log_level::error, "segments_not_dropped",
                 {{"log", policy_.log.value},
                  {"directory", policy_.directory},
                  {"error", describe_error(job_result_.error())}});
  else
    runtime::log(log_level::info, "segments_dropped",
                 {{"log", policy_.log.value},
                  {"directory", policy_.directory},
                  {"segments", removal_.removed},
                  {"bytes", removal_.removed_bytes},
                  {"start", log_ ? log_->start_offset().value : 0}});
}

// Segments that were compacted or offloaded do not count as deleted by retention.
void replica::finish_trim() {
  if (compaction_ && std::exchange(compaction_->upkeep.trimming, false))
    note_upkeep_result(log_ && log_->remote() != nullptr);
  else
    tell_dropped();
  if (log_)
    log_->put_back(removal_);
  removal_ = {}; // An open descriptor would keep the space of a deleted segment.
  if (auto kept = std::exchange(job_producers_, std::nullopt))
    first_producers_ = std::move(*kept);
}

void replica::finish_job() {
  if (job_ != deed::none && job_done_) {
    const auto was = std::exchange(job_, deed::none);
    if (was == deed::trim)
      finish_trim();
    if (was == deed::compact)
      finish_compacted_job();
    if (was == deed::remote)
      finish_remote_job();
    if (was == deed::reopen && !job_result_ && !ending_)
      start_over("the log could not be reopened");
    if (was == deed::reopen && job_log_ && ending_)
      use_log(std::move(job_log_));
    if (was == deed::start_over && !ending_) {
      if (job_result_) {
        auto found = std::move(*job_opened_);
        job_opened_.reset();
        found.start.committed_end = std::max(found.start.committed_end, told_committed_);
        core_ = std::make_unique<raft>(shared_.chosen, found.start, at_);
        core_->set_losses(losses_);
        core_->set_may_idle(may_idle_);
        core_->set_may_lose(policy_.level != durability::fsync);
        may_be_fit_ = told_fit_ = found.start.fit;
        first_producers_ = std::move(found.first_producers);
        broken_ = false;
        skipped_state_.reset();
        use_log(std::move(found.log));
        out_.clear();
        out_.changed = role_change{core_->now(), core_->current_term(), std::nullopt};
        owner_.told(*this, out_);
        return;
      }
      retry_at_ns_ = at_.now_ns + retry_ns;
    }
  }
  if (ending_) {
    if (job_ == deed::none && log_ && feed_.idle() && !log_->closed()) {
      copies_.reset();
      if (abandoned_)
        log_->abandon(*abandoned_);
      else
        log_->close();
      log_->pump(at_.now_ns);
      (void)look_at_progress();
    }
    return;
  }
  if (broken_ && job_ == deed::none && at_.now_ns >= retry_at_ns_ && let_log_go())
    submit_job(deed::start_over);
}

} // namespace lance::cluster
