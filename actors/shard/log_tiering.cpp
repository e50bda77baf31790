#include "actors/shard/log_tiering.hpp"

#include <algorithm>
#include <bit>

#include "actors/shard/damage_watch.hpp"
#include "actors/shard/log_readers.hpp"
#include "actors/shard/log_state_reports.hpp"
#include "actors/shard/log_upkeep.hpp"
#include "actors/shard/shard_context.hpp"
#include "runtime/log.hpp"
#include "storage/compaction/compacted_list.hpp"
#include "storage/log/remote_part.hpp"

namespace lance::actors {

namespace {

/// A turn may open a few files, and producers wait for the lane meanwhile.
constexpr std::size_t tiering_turns_max = 16;
constexpr std::uint64_t figures_interval_ns = 250 * ms_in_ns;
constexpr std::uint64_t start_repeat_ns = 2 * s_in_ns;
constexpr std::uint64_t all_starts_repeat_ns = 60 * s_in_ns;
/// Markers and the internal logs cause commits in fewer of the last 32 ticks.
constexpr int producing_ticks_min = 6;

std::string upload_problem_text(const error& why) {
  if (why.code == errc::corrupt)
    return "this replica has corrupted or lost batches in it";
  if (why.code == errc::outcome_unknown)
    return "this replica has lost the marker of a transaction in it";
  return "this replica cannot read it: " + describe_error(why);
}

std::string_view unreadable_text(cluster::piece_state state) noexcept {
  return state == cluster::piece_state::missing ? "its object is missing"
                                                : "its object is corrupted";
}

// A restore takes the first record from the oldest object, so `__meta` needs that of retention only
// when no object may be left. A log that has lost files begins behind its decided start, and the
// objects in front of it must stay readable.
record_number first_record_to_keep(const shard_log& log) noexcept {
  const auto& files = *log.files;
  const auto deleted = log.replica.visible().first;
  const bool may_lack_objects =
      files.first_number() <= log.retention.decided_start &&
      (files.remote() == nullptr || files.retained_count() <= (files.has_active() ? 1U : 0U));
  return may_lack_objects ? std::max(deleted, files.first_record()) : deleted;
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
    status.uploaded_end = log.tiering->plan.uploaded_end(*log.files).record;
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

log_tiering::~log_tiering() {
  service_.set_waker(shard_.options.shard, {});
}

void log_tiering::start(std::function<void()> wake) {
  shard_.environment.pieces = &service_.cache();
  service_.set_waker(shard_.options.shard, std::move(wake));
}

cluster::tiering_options log_tiering::options() const noexcept {
  return {.grace_ns = shard_.options.retention_grace_ns, .piece_bytes = shard_.options.piece_bytes};
}

cluster::tiering_facts log_tiering::facts_of(const shard_log& log) const {
  return log.replica.tiering_facts(shard_.disk_full  ? storage::disk_level::stop_writes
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
    log.tiering = std::make_unique<tiered_log>(tiered_log{cluster::tiering_plan{options()}});
    look_at(log);
  }
  auto& state = *log.tiering;
  const bool leads = log.replica.core().now() == cluster::role::leader;
  if (state.plan.awaits_news(leads) && state.plan.has_news(*log.files, facts_of(log)))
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
  log.tiering->plan = cluster::tiering_plan{options()};
  service_.add_jobs(log.id, true, {});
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
  std::optional<cluster::compacted_offer> offer;
  if (now)
    offer = cluster::compacted_offer{log.id, policy.directory, now->in_term, now->is_compacted};
  service_.offer_compacted(log.id, std::move(offer));
}

void log_tiering::check_at(shard_log& log, std::uint64_t due_ns) {
  due_.erase({std::exchange(log.tiering->due_ns, due_ns), log.id});
  if (due_ns != never_ns)
    due_.emplace(due_ns, log.id);
}

void log_tiering::advance() {
  const auto news = service_.take_news(shard_.options.shard);
  for (const auto& each : news.outcomes)
    take(each);
  for (const auto& each : news.pieces)
    take(each);
  shard_.readers->pieces_changed(news.pieces);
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
  if (log.config.group.start > std::max(log.retention.decided_start, group_policy{}.start))
    shard_.upkeep->drop_before({log.id, log.config.group.start});
  if (const auto missing = storage::missing_records(*log.files);
      std::exchange(state.missing_records, missing) > missing)
    count_missing(shard_); // Retention has passed a gap of the remote part.
  auto steps =
      state.plan.next(*log.files, log.config.policy.remote.value_or(wire::remote_settings{}),
                      facts_of(log), shard_.now_ns());
  check_at(log, steps.due_ns);
  figures_changed_ = true;
  shard_.due(log, log.files->due_ns()); // The plan may have opened segments.
  if (steps.cancels || !steps.jobs.empty())
    service_.add_jobs(log.id, steps.cancels, std::move(steps.jobs));
  if (std::exchange(state.ends_remote_part, steps.start.has_value()) && !steps.start) {
    log.retention.wanted_start = {}; // Tiering may have begun again.
    state.lone_start = {};
  }
  if (steps.start)
    shard_.upkeep->move_start(log, *steps.start, log.retention.wanted_start);
  if (!steps.rows.empty() && log.replica.offload(std::move(steps.rows)))
    state.plan.note_offload();
}

void log_tiering::take(const cluster::segment_outcome& outcome) {
  auto* const log = shard_.find(outcome.log);
  if (log == nullptr || log->tiering == nullptr)
    return;
  log->tiering->plan.take(outcome, shard_.now_ns());
  look_at(*log);
  // The scrubber finds the batch or rebuilds the index, and the replica is then repaired.
  if (outcome.problem && outcome.problem->code != errc::closed && log->files != nullptr &&
      log->files->is_closed_segment(outcome.absent.front().id) &&
      log->files->damage().size() == 0) {
    log->files->damage().doubt(outcome.absent.front().id.first);
    shard_.damage->damage_changed(*log->files);
  }
}

void log_tiering::take(const cluster::piece_news& news) {
  using enum cluster::piece_state;
  const auto is_same = [&](const unreadable_piece& each) {
    return each.news.object == news.object &&
           (each.news.state == missing ||
            (each.news.first == news.first && each.news.end == news.end));
  };
  if (news.state == loaded && news.was_read)
    figures_changed_ = std::erase_if(unreadable_, is_same) > 0 || figures_changed_;
  if (news.state == loaded || news.state == unavailable ||
      std::ranges::any_of(unreadable_, is_same) ||
      unreadable_.size() == remote_shard_figures::unreadable_max)
    return;
  const auto* const log = shard_.find(news.object.log);
  if (log == nullptr || log->files == nullptr ||
      news.end <= log->replica.visible().first_of(*log->files))
    return; // The sweep has deleted the object during the load.
  unreadable_.push_back({news, shard_.now_ns()});
  figures_changed_ = true;
  runtime::log(runtime::log_level::error, "remote_read_failed",
               {{"directory", log->directory},
                {"object", storage::text_of(news.object)},
                {"first_record", news.first.value},
                {"end_record", news.end.value},
                {"reason", unreadable_text(news.state)}});
}

void log_tiering::tick(std::uint64_t now_ns) {
  const auto history = service_.history();
  const bool is_other_history = history_ != 0 && history != history_;
  history_ = history;
  if (is_other_history || shard_.disk_low != demand_.disk_low)
    for (auto& [id, log] : shard_.logs)
      is_other_history ? reopened(log) : look_at(log);
  if (!due_.empty() && due_.begin()->first <= now_ns)
    shard_.turn_again();
  send_starts(now_ns);
  if (now_ns >= next_figures_ns_ && (figures_changed_ || !unreadable_.empty())) {
    next_figures_ns_ = now_ns + figures_interval_ns;
    publish_figures();
  }
  commit_ticks_ = commit_ticks_ << 1U | (shard_.committed ? 1U : 0U);
  const cluster::upload_demand demand{
      backlog_segments_, std::popcount(commit_ticks_) >= producing_ticks_min, shard_.disk_low};
  if (std::exchange(demand_, demand) != demand)
    service_.set_demand(shard_.options.shard, demand);
}

// -- reports ---------------------------------------------------------------------------------

void log_tiering::report_lone_start(shard_log& log, batch_number start) {
  if (start <= std::max(log.tiering->lone_start, log.config.group.start))
    return;
  log.tiering->lone_start = start;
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
    wire::start_report start{.log = id, .first_record = log->tiering->first_record};
    if (log->tiering->lone_start > log->config.group.start) {
      start.start = log->tiering->lone_start;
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
  for (const auto& [id, log] : shard_.logs) {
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
        (!oldest || std::pair{!backlog.problem, backlog.since_ns} <
                        std::pair{oldest->segment.problem.empty(), oldest->since_ns}))
      oldest = {{.log = log.id,
                 .first = backlog.oldest.first_record,
                 .end = backlog.oldest.end_record,
                 .problem = backlog.problem ? upload_problem_text(*backlog.problem) : ""},
                backlog.since_ns};
  }
  std::erase_if(unreadable_, [this](const unreadable_piece& each) {
    const auto* const log = shard_.find(each.news.object.log);
    return log == nullptr ||
           (log->files != nullptr && each.news.end <= log->replica.visible().first_of(*log->files));
  });
  for (const auto& [news, since_ns] : unreadable_)
    figures.unreadable.push_back({{.log = news.object.log,
                                   .first = news.first,
                                   .end = news.end,
                                   .problem = std::string{unreadable_text(news.state)}},
                                  since_ns});
  backlog_segments_ = figures.backlog_segments;
  service_.board().set_shard(shard_.options.shard, std::move(figures));
}

} // namespace lance::actors
