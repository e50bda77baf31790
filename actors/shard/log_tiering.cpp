#include "actors/shard/log_tiering.hpp"

#include <algorithm>
#include <bit>

#include "actors/remote/audit_figures.hpp"
#include "actors/shard/damage_watch.hpp"
#include "actors/shard/log_readers.hpp"
#include "actors/shard/log_state_reports.hpp"
#include "actors/shard/log_upkeep.hpp"
#include "actors/shard/shard_context.hpp"
#include "runtime/formats.hpp"
#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "storage/compaction/compacted_list.hpp"
#include "storage/log/remote_part.hpp"

namespace lance::actors {

namespace {

/// A turn may open a few files, and producers wait for the lane meanwhile.
constexpr std::size_t tiering_turns_max = 16;
constexpr std::uint64_t figures_interval_ns = 250 * ms_in_ns;
constexpr std::uint64_t start_repeat_ns = 2 * s_in_ns;
constexpr std::uint64_t all_starts_repeat_ns = 60 * s_in_ns;
/// Offloads count as failing after this time without one. It covers their longest retry pause.
constexpr std::uint64_t offload_stall_ns = 90 * s_in_ns;
/// Markers and the internal logs cause commits in fewer of the last 32 ticks.
constexpr int producing_ticks_min = 6;

std::string upload_problem_text(const cluster::remote::upload_backlog& backlog) {
  if (!backlog.problem)
    return backlog.compacted_fails ? "the upload of the compacted part fails" : "";
  const auto& why = *backlog.problem;
  if (why.code == errc::corrupt)
    return "this replica has corrupted or lost batches in it";
  if (why.code == errc::outcome_unknown)
    return "this replica has lost the marker of a transaction in it";
  return "this replica cannot read it: " + describe_error(why);
}

std::string_view unreadable_text(cluster::remote::chunk_state state) noexcept {
  return state == cluster::remote::chunk_state::missing ? "its object is missing"
                                                        : "its object is corrupted";
}

// A restore takes the first record from the oldest object, so `__meta` needs that of retention only
// when no object may be left. A log that has lost files begins behind its decided start, and the
// objects in front of it must stay readable.
record_number first_record_to_keep(const shard_log& log) noexcept {
  const auto& files = *log.files;
  const auto deleted = log.replica.visible().first;
  const bool may_lack_objects =
      files.first_number() <= log.start.committed() &&
      (files.remote() == nullptr || files.retained_count() <= (files.has_active() ? 1U : 0U));
  return may_lack_objects ? std::max(deleted, files.first_record()) : deleted;
}

// A lost log waits for the reported records, so they exclude a gap that a restore has appended.
wire::upload_report upload_report_of(const shard_context& shard, const shard_log& log) {
  if (log.files == nullptr || !log.replica.leads() ||
      shard.home.formats().level() < runtime::recovery_level)
    return {};
  const auto& plan = log.tiering->plan;
  const auto first = log.replica.visible().first_of(*log.files);
  wire::upload_report end{plan.uploaded_end(*log.files).number,
                          plan.verified_end(*log.files, first)};
  if (const auto* part = log.files->remote())
    for (auto gap = part->gaps().rbegin(); gap != part->gaps().rend(); ++gap)
      if (gap->to.record == end.record)
        end = {gap->from.number, gap->from.record};
  return end.record > first ? end : wire::upload_report{};
}

bool may_offload(const shard_log& log) noexcept {
  const auto& settings = log.config.policy.remote;
  return settings && settings->frees_disk && log.files != nullptr &&
         log.files->compacted() == nullptr;
}

// Records that are deleted, or about to be, block nothing for long.
std::optional<blocking_front> blocking_front_of(const shard_log& log) {
  if (log.tiering == nullptr || log.files == nullptr || log.files->front() == nullptr)
    return std::nullopt;
  const auto& policy = log.config.policy;
  const bool is_compacted = log.files->compacted() != nullptr;
  const bool blocks =
      is_compacted ? policy.remote && policy.remote->frees_disk : policy.compaction.has_value();
  const auto end = log.files->front()->border().record;
  if (!blocks || log.retention.ending != nullptr ||
      end <= log.replica.visible().first_of(*log.files))
    return std::nullopt;
  return blocking_front{log.id, end, is_compacted};
}

} // namespace

std::optional<wire::remote_status> remote_status_of(const shard_log& log) {
  const auto* const part = log.files->remote();
  if (part == nullptr && !log.config.policy.uploads())
    return std::nullopt;
  wire::remote_status status{.local_first = log.replica.visible().first_of(*log.files)};
  if (part != nullptr)
    status = {std::max(status.local_first, part->border().record), part->count(), part->bytes()};
  if (log.tiering != nullptr && log.replica.leads())
    status.uploaded_end =
        log.tiering->plan.verified_end(*log.files, log.replica.visible().first_of(*log.files));
  return status;
}

storage::log_place tiered_end_of(const shard_log& log) {
  const auto& settings = log.config.policy.remote;
  if (log.tiering == nullptr ||
      (log.files->remote() == nullptr && !(settings && settings->frees_disk)))
    return {};
  const auto end = log.tiering->plan.uploaded_end(*log.files);
  return end.record > log.replica.visible().first_of(*log.files) ? end : storage::log_place{};
}

log_tiering::log_tiering(shard_context& shard, remote::segment_service& service)
    : shard_(shard), service_(service), failover_(shard.options.owner_interval_ns) {}

log_tiering::~log_tiering() {
  service_.set_waker(shard_.options.shard, {});
}

void log_tiering::start(std::function<void()> wake) {
  shard_.environment.chunks = &service_.cache();
  service_.set_waker(shard_.options.shard, std::move(wake));
}

cluster::remote::tiering_options log_tiering::options() const noexcept {
  return {.overdue_ns = shard_.options.overdue_upload_ns,
          .chunk_bytes = shard_.options.chunk_bytes};
}

cluster::remote::tiering_state log_tiering::facts_of(const shard_log& log) const {
  return log.replica.tiering_state(shard_.disk_full  ? storage::disk_level::stop_writes
                                   : shard_.disk_low ? storage::disk_level::warn
                                                     : storage::disk_level::ok);
}

// -- turns -----------------------------------------------------------------------------------

void log_tiering::settled(shard_log& log) {
  if (log.files == nullptr)
    return;
  if (log.tiering == nullptr) {
    if (!log.config.policy.remote && log.files->remote() == nullptr)
      return;
    log.tiering =
        std::make_unique<tiered_log>(tiered_log{cluster::remote::tiering_plan{options()}});
    look_at(log);
  }
  auto& state = *log.tiering;
  const bool leads = log.replica.core().now() == cluster::role::leader;
  if (state.plan.awaits_update(leads) && state.plan.has_update(*log.files, facts_of(log)))
    look_at(log);
  offer_compacted(log, leads);
  const auto first = leads ? first_record_to_keep(log) : record_number{};
  if (std::exchange(state.first_record, first) < first)
    unreported_.insert(log.id);
}

void log_tiering::look_at(shard_log& log) {
  if (log.tiering == nullptr || log.tiering->due_ns == 0)
    return;
  check_at(log, 0);
  shard_.turn_again();
}

void log_tiering::reopened(shard_log& log) {
  if (log.tiering == nullptr)
    return;
  log.tiering->plan = cluster::remote::tiering_plan{options()};
  service_.add_jobs(log.id, true, {});
  if (log.tiering->offered) { // The new plan needs the status of the compacted part.
    offer_compacted(log, false);
    offer_compacted(log, log.files != nullptr);
  }
  look_at(log);
}

void log_tiering::forget(shard_log& log) {
  if (log.tiering == nullptr)
    return;
  check_at(log, never_ns);
  service_.add_jobs(log.id, true, {});
  offer_compacted(log, false);
  figures_changed_ = true;
}

void log_tiering::offer_compacted(shard_log& log, bool leads) {
  const auto& policy = log.config.policy;
  const auto* list = leads && policy.uploads() ? log.files->compacted() : nullptr;
  std::optional<offered_part> now;
  if (list != nullptr)
    now = offered_part{log.replica.core().current_term(), list->start.number, list->border.number,
                       list->passes, policy.compaction.has_value()};
  if (std::exchange(log.tiering->offered, now) == now)
    return;
  std::optional<cluster::remote::compacted_offer> offer;
  if (now)
    offer =
        cluster::remote::compacted_offer{log.id, policy.directory, now->in_term, now->is_compacted};
  service_.offer_compacted(log.id, std::move(offer));
  if (now)
    look_at(log);
}

void log_tiering::check_at(shard_log& log, std::uint64_t due_ns) {
  due_.erase({std::exchange(log.tiering->due_ns, due_ns), log.id});
  if (due_ns != never_ns)
    due_.emplace(due_ns, log.id);
}

void log_tiering::advance() {
  const auto events = service_.take_events(shard_.options.shard);
  for (const auto& each : events.outcomes)
    take(each);
  for (const auto& each : events.chunks)
    take(each);
  shard_.readers->chunks_changed(events.chunks);
  for (std::size_t turns = 0; !due_.empty() && due_.begin()->first <= shard_.now_ns(); ++turns) {
    if (turns == tiering_turns_max)
      return shard_.turn_again();
    run(shard_.logs.at(due_.begin()->second.value));
  }
}

// A log without files gets its next turn when it has been opened again.
void log_tiering::run(shard_log& log) {
  check_at(log, never_ns);
  if (log.files == nullptr || !log.is<shard_log::serving>() || shard_.closing)
    return;
  auto& state = *log.tiering;
  // The start in `__meta` has not reached a log that was being opened, and is not committed twice.
  if (log.config.group.start > std::max(log.start.committed(), group_policy{}.start))
    shard_.upkeep->drop_before({log.id, log.config.group.start});
  if (const auto missing = storage::missing_records(*log.files);
      std::exchange(state.missing_records, missing) > missing)
    count_missing(shard_); // Retention has passed a gap of the remote part.
  auto steps =
      state.plan.next(*log.files, log.config.policy.remote.value_or(wire::remote_settings{}),
                      facts_of(log), shard_.now_ns());
  check_at(log, steps.due_ns);
  if (const auto end = upload_report_of(shard_, log).record;
      std::exchange(state.uploaded_end, end) < end)
    unreported_.insert(log.id);
  figures_changed_ = true;
  shard_.due(log, log.files->due_ns()); // The plan may have opened segments.
  if (steps.cancels || !steps.jobs.empty())
    service_.add_jobs(log.id, steps.cancels, std::move(steps.jobs));
  if (!steps.entries.empty() && log.replica.offload(std::move(steps.entries))) {
    state.plan.note_offload();
    last_offload_ns_ = shard_.now_ns();
  }
  const bool is_pressed = shard_.disk_low && may_offload(log) &&
                          log.files->segment_count() > (log.files->has_active() ? 1U : 0U);
  state.pressed_since_ns =
      is_pressed ? std::min(state.pressed_since_ns, shard_.now_ns()) : never_ns;
}

// The progress of any log counts, because a log may wait long for its turn among the uploads.
bool log_tiering::offloads(const shard_log& log) const {
  const auto since_ns = std::max(log.tiering->pressed_since_ns, last_offload_ns_);
  return may_offload(log) &&
         (since_ns == never_ns || shard_.now_ns() < since_ns + offload_stall_ns);
}

void log_tiering::take(const cluster::remote::segment_outcome& outcome) {
  auto* const log = shard_.find(outcome.log);
  if (log == nullptr || log->tiering == nullptr)
    return;
  log->tiering->plan.take(outcome, shard_.now_ns());
  std::erase_if(unreadable_, [&](const unreadable_chunk& each) {
    return each.event.state == cluster::remote::chunk_state::missing &&
           outcome.has_found(each.event.object);
  });
  look_at(*log);
  // The scrubber finds the batch or rebuilds the index, and the replica is then repaired.
  if (outcome.problem && outcome.problem->code != errc::closed && log->files != nullptr &&
      log->files->is_closed_segment(outcome.absent.front().id) &&
      log->files->damage().size() == 0) {
    log->files->damage().doubt(outcome.absent.front().id.first);
    shard_.damage->damage_changed(*log->files);
  }
}

void log_tiering::take(const cluster::remote::chunk_event& event) {
  using enum cluster::remote::chunk_state;
  const auto is_same = [&](const unreadable_chunk& each) {
    return each.event.object == event.object &&
           (each.event.state == missing ||
            (each.event.first == event.first && each.event.end == event.end));
  };
  if (event.state == loaded && event.was_read)
    figures_changed_ = std::erase_if(unreadable_, is_same) > 0 || figures_changed_;
  if (event.state == loaded || event.state == unavailable ||
      std::ranges::any_of(unreadable_, is_same) ||
      unreadable_.size() == remote_shard_figures::unreadable_max)
    return;
  auto* const log = shard_.find(event.object.log);
  if (log == nullptr || log->files == nullptr ||
      event.end <= log->replica.visible().first_of(*log->files))
    return; // The sweep has deleted the object during the load.
  if (event.state == missing && log->tiering != nullptr) {
    log->tiering->plan.request_audit();
    look_at(*log);
  }
  unreadable_.push_back({event, shard_.now_ns()});
  figures_changed_ = true;
  runtime::log(runtime::log_level::error, "remote_read_failed",
               {{"directory", log->directory},
                {"object", storage::remote::text_of(event.object)},
                {"first_record", event.first.value},
                {"end_record", event.end.value},
                {"reason", unreadable_text(event.state)}});
}

void log_tiering::tick(std::uint64_t now_ns) {
  const auto history = service_.epoch();
  const bool is_other_history = history_ != 0 && history != history_;
  history_ = history;
  if (is_other_history || shard_.disk_low != demand_.disk_low)
    for (auto& [id, log] : shard_.logs)
      is_other_history ? reopened(log) : look_at(log);
  if (!due_.empty() && due_.begin()->first <= now_ns)
    shard_.turn_again();
  send_starts(now_ns);
  if (now_ns >= next_failover_ns_)
    fail_over(now_ns);
  if (now_ns >= next_figures_ns_ && (figures_changed_ || !unreadable_.empty())) {
    next_figures_ns_ = now_ns + figures_interval_ns;
    publish_figures();
  }
  commit_ticks_ = commit_ticks_ << 1U | (shard_.committed ? 1U : 0U);
  const cluster::remote::upload_demand demand{
      backlog_segments_, std::popcount(commit_ticks_) >= producing_ticks_min, shard_.disk_low};
  if (std::exchange(demand_, demand) != demand)
    service_.set_demand(shard_.options.shard, demand);
}

void log_tiering::fail_over(std::uint64_t now_ns) {
  constexpr std::size_t handovers_per_s = 64;
  next_failover_ns_ = now_ns + s_in_ns;
  failover_.set_own(service_.status().access(now_ns));
  if (!failover_.hands_over() || shard_.closing)
    return;
  std::size_t begun = 0;
  for (auto& [id, log] : shard_.logs)
    if (begun < handovers_per_s && log.needs_bucket() && log.replica.hand_over_for_bucket(now_ns))
      ++begun;
  if (begun > 0)
    runtime::log(
        runtime::log_level::warning, "remote_failover_begun",
        {{"partitions", begun},
         {"meaning", "this node cannot read the bucket, so nodes that can take the lead"}});
}

// -- reports ---------------------------------------------------------------------------------

void log_tiering::report_start(const shard_log& log) {
  unreported_.insert(log.id);
}

void log_tiering::send_starts(std::uint64_t now_ns) {
  if (now_ns >= next_full_report_ns_) {
    next_full_report_ns_ = now_ns + all_starts_repeat_ns;
    for (const auto& [id, log] : shard_.logs)
      if (log.tiering != nullptr)
        unreported_.insert(log.id);
  }
  if (now_ns >= next_repeat_ns_) {
    next_repeat_ns_ = now_ns + start_repeat_ns;
    unreported_.merge(std::exchange(uncommitted_, {}));
  }
  leader_report report;
  for (const auto id : std::exchange(unreported_, {})) {
    const auto* const log = shard_.find(id);
    if (log == nullptr || log->tiering == nullptr)
      continue;
    wire::start_report start{.log = id,
                             .first_record = log->tiering->first_record,
                             .uploaded = upload_report_of(shard_, *log)};
    if (const auto lone = std::max(log->start.proposed(), log->start.committed());
        log->replica.core().leads_alone() && lone > log->config.group.start &&
        !runtime::planted(runtime::plant::remote_lone_start_unreported)) {
      start.start = lone;
      uncommitted_.insert(id);
    }
    if (start != wire::start_report{.log = id})
      report.starts.push_back(start);
  }
  if (!report.starts.empty())
    shard_.send(shard_.routes.metadata, std::move(report));
}

void log_tiering::publish_figures() {
  figures_changed_ = false;
  remote_shard_figures figures;
  for (const auto& [id, log] : shard_.logs)
    if (const auto front = blocking_front_of(log))
      figures.blocking.push_back(*front);
  for (const auto& [id, log] : shard_.logs) {
    if (log.tiering != nullptr && log.files != nullptr)
      remote::add_audit(figures, log.id, log.tiering->plan.audit(), log.config.group.start,
                        log.replica.visible().first_of(*log.files));
    else if (log.config.policy.remote)
      ++figures.unlisted_replicas;
    if (log.tiering == nullptr || log.files == nullptr || !log.replica.leads())
      continue;
    if (const auto* const part = log.files->remote())
      figures.remote_bytes += part->bytes();
    const auto& backlog = log.tiering->plan.backlog();
    figures.backlog_segments += backlog.segments;
    figures.backlog_bytes += backlog.bytes;
    // A segment with a problem waits for ever, so it counts as the oldest one.
    auto& oldest = figures.oldest_waiting;
    if (backlog.segments > 0 &&
        (!oldest || std::pair{!backlog.problem && !backlog.compacted_fails, backlog.since_ns} <
                        std::pair{oldest->segment.problem.empty(), oldest->since_ns}))
      oldest = {{.log = log.id,
                 .first = backlog.oldest.first_record,
                 .end = backlog.oldest.end_record,
                 .problem = upload_problem_text(backlog)},
                backlog.since_ns};
  }
  std::erase_if(unreadable_, [this](const unreadable_chunk& each) {
    const auto* const log = shard_.find(each.event.object.log);
    return log == nullptr || (log->files != nullptr &&
                              each.event.end <= log->replica.visible().first_of(*log->files));
  });
  for (const auto& [event, since_ns] : unreadable_)
    remote::add_unreadable(figures, {{.log = event.object.log,
                                      .first = event.first,
                                      .end = event.end,
                                      .problem = std::string{unreadable_text(event.state)}},
                                     since_ns});
  // DeleteRecords ends the report of missing objects without a turn of the plan.
  figures_changed_ = figures_changed_ || figures.missing_objects > 0;
  backlog_segments_ = figures.backlog_segments;
  service_.status().set_shard(shard_.options.shard, std::move(figures));
}

} // namespace lance::actors
