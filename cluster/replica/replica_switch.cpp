// A replica carries out the switches of a pass: it writes the list, trims the segments below the
// border, and deletes the replaced files. These jobs take turns with retention and with reopening.
#include <algorithm>
#include <utility>

#include "cluster/replica/replica.hpp"
#include "cluster/replica/replica_compaction.hpp"
#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "storage/format/layout.hpp"

namespace lance::cluster {

namespace {

std::vector<std::string> segment_paths_below(const storage::log& log, batch_number end) {
  std::vector<std::string> paths;
  for (std::size_t at = 0; at < log.segment_count(); ++at)
    if (const auto& facts = log.segment_at(at); facts.end_number() <= end)
      paths.push_back(storage::layout::join(log.directory(),
                                            storage::layout::closed_name(facts.id, facts.last_ns)));
  return paths;
}

} // namespace

result<> replica::switch_compacted(moment at, const storage::compaction_switch& change) {
  at_ = at;
  auto& upkeep = compaction().upkeep;
  go_on();
  if (broken_ || !log_)
    return fail(errc::log_opening);
  if (!settled() || job_ != deed::none || upkeep.switching || copies_compacted())
    return fail(errc::throttled);
  auto job = log_->begin_switch(change);
  if (!job)
    return tl::unexpected(job.error());
  if (runtime::planted(runtime::plant::trim_before_switch))
    upkeep.removed_early = segment_paths_below(*log_, change.to.number);
  upkeep.job = std::move(*job);
  upkeep.switching = true;
  upkeep.outcome.reset();
  upkeep.retry_at_ns = 0;
  submit_compacted_job();
  return {};
}

std::optional<result<>> replica::take_switch_outcome() {
  return compaction_ ? std::exchange(compaction_->upkeep.outcome, std::nullopt) : std::nullopt;
}

void replica::discard_switch(const storage::compaction_switch& change) {
  if (!change.made)
    return;
  compaction().upkeep.discarded.push_back(*change.made);
  owner_.wake(*this);
}

void replica::submit_compacted_job() {
  submit_job(deed::compact);
  if (job_done_) // The node has no helper thread.
    owner_.wake(*this);
}

// Begins the next job that the front part needs. A switch has ended when none is left.
void replica::keep_up_compacted() {
  auto& upkeep = compaction_->upkeep;
  if (at_.now_ns >= upkeep.retry_at_ns)
    upkeep.retry_at_ns = 0;
  if (job_ != deed::none)
    return;
  // A copy may rely on files of the own list.
  if (upkeep.retry_at_ns == 0 && !compaction_->copy.receives() && begin_upkeep_job())
    return;
  if (std::exchange(upkeep.switching, false)) {
    upkeep.outcome = result<>{};
    report_clean_end();
    owner_.wake(*this);
  }
}

bool replica::begin_upkeep_job() {
  auto& upkeep = compaction_->upkeep;
  const auto& known = core_->log();
  const auto border = log_->border();
  // Replaced files are deleted first, because a trim needs a little space.
  if (log_->start_number() < border && !log_->has_compacted_job({}) &&
      border <= std::min(known.committed_end, known.durable_end)) {
    upkeep.trimming = begin_trim(border);
    if (upkeep.trimming) {
      owner_.wake(*this);
      return true;
    }
  }
  if (log_->has_remote_job(upkeep.retention_start)) {
    submit_remote_job(log_->take_remote_job(upkeep.retention_start));
    return true;
  }
  if (log_->has_compacted_job(upkeep.retention_start)) {
    upkeep.job = log_->take_compacted_job(upkeep.retention_start);
  } else if (!upkeep.discarded.empty()) {
    upkeep.job = {.directory = policy_.directory, .obsolete = std::exchange(upkeep.discarded, {})};
    upkeep.discarding = true;
  } else {
    return std::exchange(upkeep.retention_due, false) && begin_retention(upkeep.retention_start);
  }
  submit_compacted_job();
  return true;
}

result<> replica::run_compacted_job() {
  auto& files = *shared_.environment->door;
  for (const auto& path : compaction_->upkeep.removed_early)
    (void)files.remove(path);
  return compaction_->upkeep.job.run(files);
}

void replica::finish_compacted_job() {
  auto& state = *compaction_;
  auto job = std::exchange(state.upkeep.job, {});
  if (job.for_retention && job.written) {
    counts_.segments_dropped += job.replaced.size();
    for (const auto& each : job.replaced)
      counts_.bytes_dropped += each.stored.file_bytes;
  }
  if (!std::exchange(state.upkeep.discarding, false))
    log_->finish_compacted_job(job);
  state.due_ns = state.aging_ns = 0;
  note_upkeep_result(false);
}

// A pass ends at a failed trim too, because it would otherwise need the space of the whole log.
void replica::note_upkeep_result(bool of_remote_part) {
  if (job_result_)
    return;
  auto& upkeep = compaction_->upkeep;
  const auto why = describe_error(job_result_.error());
  if (of_remote_part)
    runtime::log(runtime::log_level::error, "remote_part_not_changed",
                 {{"log", policy_.log.value}, {"directory", policy_.directory}, {"error", why}});
  else
    runtime::log(runtime::log_level::error, "compacted_part_not_changed",
                 {{"log", policy_.log.value}, {"directory", policy_.directory}, {"error", why}});
  upkeep.retry_at_ns = at_.now_ns + 5 * shared_.chosen.election_ns;
  if (std::exchange(upkeep.switching, false))
    upkeep.outcome = job_result_;
  owner_.wake(*this);
}

} // namespace lance::cluster
