#include "cluster/remote/tiering_plan.hpp"

#include <algorithm>
#include <ranges>
#include <span>
#include <utility>

#include "cluster/remote/object_store.hpp"
#include "cluster/remote/segment_queue.hpp"
#include "cluster/replica/replica.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster::remote {

namespace {

/// Maximum number of unreadable segments that uploads skip.
constexpr std::size_t upload_attempts_max = 64;
constexpr std::size_t confirmed_segments_max = 32;
constexpr std::size_t due_times_max = 64;
/// A follower often checks during the leader's upload, so its first backoff is short.
constexpr std::uint64_t first_confirm_pause_ns = 250 * ms_in_ns;
/// An offload is retried if the local log start has not advanced within this time. On a low disk
/// this is also the interval between offloads, so that free space is measured again.
constexpr std::uint64_t offload_timeout_ns = s_in_ns;
/// A replica refuses an offload while it trims the segments of the previous one.
constexpr std::uint64_t offload_retry_ns = 20 * ms_in_ns;
/// A queued job may refer to a file that was renamed meanwhile. Batches or markers are therefore
/// considered lost only after this number of failures.
constexpr std::uint32_t failures_before_loss = 2;

// Returns the index of the first segment that ends after this batch.
std::size_t segment_index_at(const storage::log& files, batch_number batch) {
  const auto all = std::views::iota(std::size_t{0}, files.segment_count());
  return static_cast<std::size_t>(
      std::ranges::partition_point(
          all, [&](std::size_t at) { return files.segment_at(at).end_number() <= batch; }) -
      all.begin());
}

batch_number local_begin_of(const storage::log& files) noexcept {
  return std::max(files.border(), files.start_number());
}

// A segment is final when it is the same on all replicas, and all its transactions have ended.
batch_number final_limit_of(const tiering_state& state) noexcept {
  if (runtime::planted(runtime::plant::remote_upload_unstable) && state.committed.value > 0)
    return std::max(state.upload_limit, batch_number{state.committed.value - 1});
  return state.upload_limit;
}

// When the map is full, drops the sample that is closest to its neighbors. Its segments take the
// next sample's time, so ages stay approximately right during an outage of any length.
void note_due_time(std::map<batch_number, std::uint64_t>& times, batch_number end,
                   std::uint64_t now_ns) {
  times.try_emplace(end, now_ns);
  if (times.size() <= due_times_max)
    return;
  const auto gap_ns = [](auto at) { return std::next(at)->second - std::prev(at)->second; };
  auto closest = std::next(times.begin());
  for (auto at = closest; std::next(at) != times.end(); ++at)
    if (gap_ns(at) < gap_ns(closest))
      closest = at;
  times.erase(closest);
}

} // namespace

tiering_state tiering_state_of(const replica& of, storage::disk_level disk) {
  const auto& core = of.core();
  return {core.now() == role::leader,
          core.alone(),
          core.log().committed_end,
          of.upload_limit(),
          of.offload_limit(disk != storage::disk_level::ok),
          disk};
}

bool tiering_plan::has_update(const storage::log& files,
                              const tiering_state& state) const noexcept {
  return state.leads != leads_ || (awaited_end_ && *awaited_end_ <= final_limit_of(state)) ||
         (offloaded_end_ && files.border() >= *offloaded_end_);
}

tiering_steps tiering_plan::next(storage::log& files, const wire::remote_settings& settings,
                                 const tiering_state& state, std::uint64_t now_ns) {
  turn now{files, settings, state, now_ns};
  if (state.leads && !leads_)
    audit_.request();
  if (!state.leads || !settings.uploads)
    compacted_ = {};
  if (std::exchange(leads_, state.leads) != state.leads || !settings.uploads) {
    now.steps.cancels = surveys_ || confirms_ || !attempts_.empty();
    if (now.steps.cancels)
      audit_.cancel();
    surveys_ = confirms_ = false;
    attempts_.clear();
    due_since_.clear();
    surveyed_end_ = {};
    follower_check_ns_.reset();
    missed_.reset();
  }
  if (offloaded_end_ &&
      (files.border() >= *offloaded_end_ || now_ns >= next_confirm_ns_ || !settings.frees_disk)) {
    offloaded_end_.reset();
    entries_.clear();
    next_confirm_ns_ = pressed_ ? next_confirm_ns_ : 0;
  }
  now.steps.entries = entries_;
  if (offloaded_end_)
    now.look_again_in(entries_.empty() ? offload_timeout_ns : offload_retry_ns);
  final_end_ = std::max(final_end_, final_limit_of(state));
  backlog_ = {};
  awaited_end_.reset();
  begin_audit(now);
  if (!settings.uploads)
    return std::move(now.steps);
  for (const auto& [first, end] : stored_)
    compacted_.note_segments(files.first_number(), first, end);
  while (!stored_.empty() && stored_.begin()->second <= local_begin_of(files))
    stored_.erase(stored_.begin());
  const auto local = classify_segments(now);
  auto absent = find_backlog(now, local);
  add_compacted_backlog(now);
  retry_uploads(now);
  // The leader does not know that a follower's disk is low, and waits for the copy lag.
  if (state.leads || (local.pressed && !settings.lag_has_passed(0, 0)))
    upload_as_leader(now, std::move(absent));
  else
    upload_as_follower(now, std::move(absent));
  confirm(now, local);
  return std::move(now.steps);
}

// -- which segments --------------------------------------------------------------------------

std::size_t tiering_plan::final_segments_end(const turn& now, std::size_t begin) {
  auto end = now.files.segment_count();
  while (end > begin && !now.files.is_closed_segment(now.files.segment_at(end - 1).id))
    --end;
  for (; end > begin && now.files.segment_at(end - 1).end_number() > final_end_; --end)
    awaited_end_ = now.files.segment_at(end - 1).end_number();
  return end;
}

tiering_plan::local_segments tiering_plan::classify_segments(turn& now) {
  auto& files = now.files;
  const auto& settings = now.settings;
  const auto present = files.now();
  const auto begin = segment_index_at(files, local_begin_of(files));
  const auto end = final_segments_end(now, begin);
  local_segments local{begin, begin, end};
  if (begin == end)
    return local;

  if (settings.frees_disk && files.compacted() == nullptr) {
    const auto expired_end = files.plan_offload(present, storage::local_retention(settings));
    local.expired = std::clamp(segment_index_at(files, expired_end), begin, end);
    if (local.expired < end && settings.local_age_ns != 0) {
      const auto age = storage::age_ns(files.segment_at(local.expired).last_moment(), present);
      const auto left_ns = settings.local_age_ns - std::min(settings.local_age_ns, age.value_or(0));
      now.look_again_in(std::max(left_ns, first_confirm_pause_ns));
    }
    local.pressed = now.state.disk != storage::disk_level::ok && local.expired < end;
    if (local.pressed)
      local.expired = now.state.disk == storage::disk_level::stop_writes
                          ? end
                          : local.expired + (end - local.expired + 7) / 8;
  }

  // The copy lag never delays a segment that must be offloaded.
  std::uint64_t bytes_after = 0;
  for (auto at = end; at < files.segment_count(); ++at)
    bytes_after += files.segment_at(at).file_bytes;
  for (; local.due > local.expired; --local.due) {
    const auto& last = files.segment_at(local.due - 1);
    const auto age = storage::age_ns(last.last_moment(), present).value_or(0);
    if (settings.lag_has_passed(age, bytes_after))
      break;
    now.look_again_in(settings.lag_ns - age);
    bytes_after += last.file_bytes;
  }
  return local;
}

// Returns the first of the due segments that have neither an object nor an attempt.
std::vector<storage::segment_facts> tiering_plan::find_backlog(const turn& now,
                                                               const local_segments& local) {
  const auto& files = now.files;
  std::vector<storage::segment_facts> absent;
  for (auto at = segment_index_at(files, stored_end_from(local_begin_of(files))); at < local.due;
       ++at) {
    const auto& segment = files.segment_at(at);
    if (stored_end_from(segment.id.first) > segment.id.first)
      continue;
    if (absent.size() < page_entries_max && !attempts_.contains(segment.id.first))
      absent.push_back(segment);
    if (!now.state.leads)
      continue;
    if (backlog_.segments++ == 0)
      backlog_.oldest = segment;
    backlog_.bytes += segment.file_bytes;
  }
  if (backlog_.segments == 0) {
    due_since_.clear();
    return absent;
  }
  const auto first = backlog_.oldest.id.first;
  due_since_.erase(due_since_.begin(), due_since_.upper_bound(first));
  note_due_time(due_since_, files.segment_at(local.due - 1).end_number(), now.now_ns);
  backlog_.since_ns = due_since_.begin()->second;
  if (const auto tried = attempts_.find(first); tried != attempts_.end())
    backlog_.problem = tried->second.retries.failures() > 1 ? tried->second.problem : std::nullopt;
  return absent;
}

void tiering_plan::add_compacted_backlog(const turn& now) {
  const auto* const part = now.state.leads ? now.files.compacted() : nullptr;
  const auto since_ns = compacted_.pending_since(part, now.now_ns);
  const auto first = compacted_.first_pending(part);
  if (!since_ns || !first)
    return;
  backlog_.bytes += part->bytes();
  if (backlog_.segments++ > 0 && (backlog_.problem || backlog_.since_ns < *since_ns))
    return;
  backlog_.oldest = {};
  backlog_.oldest.first_record = *first;
  backlog_.oldest.end_record = part->border.record;
  backlog_.since_ns = *since_ns;
  backlog_.compacted_fails = compacted_.fails();
}

// Each replica audits, because each has offloaded and kept other segments. A leader leaves out its
// backlog. The follower of a compacted log leaves out all, because its leader deletes the objects
// of segments that the follower may not have compacted yet.
void tiering_plan::begin_audit(turn& now) {
  const auto& files = now.files;
  if (audit_.begin(now.now_ns)) {
    const bool has_remote_part = files.front() != nullptr && files.compacted() == nullptr;
    std::vector<storage::segment_facts> segments;
    for (auto at = segment_index_at(files, local_begin_of(files));
         now.settings.uploads && at < files.segment_count(); ++at) {
      const auto& each = files.segment_at(at);
      if (now.state.leads ? stored_end_from(each.id.first) > each.id.first
                          : files.compacted() == nullptr && files.is_closed_segment(each.id))
        segments.push_back(each);
    }
    if (has_remote_part || !segments.empty()) {
      add_check(now, segment_work::audit, std::move(segments));
      now.steps.jobs.back().manifest_end = has_remote_part ? files.border() : batch_number{};
    } else {
      audit_.finish({}, now.now_ns);
    }
  }
  now.look_again_at(audit_.due_ns());
}

// -- uploads ---------------------------------------------------------------------------------

void tiering_plan::begin_upload(turn& now, const storage::segment_facts& segment) {
  const runtime::backoff retries{s_in_ns, segment_backoff_max_ns,
                                 now.now_ns + now.files.id().value};
  auto& tried = attempts_.try_emplace(segment.id.first, attempt{.retries = retries}).first->second;
  auto source = now.files.source_of_object(segment.id.first);
  tried.running = source.has_value();
  if (storage::is_loading(source))
    return now.look_again_at(now.now_ns + storage::load_retry_ns);
  if (!source) {
    tried.fail(source.error(), now.now_ns);
    return now.look_again_at(tried.retry_ns);
  }
  source->chunk_bytes = options_.chunk_bytes;
  source->accepts_lost = now.state.only_replica && tried.retries.failures() >= failures_before_loss;
  now.steps.jobs.push_back({segment_work::upload, std::move(*source), {segment}});
}

void tiering_plan::attempt::fail(std::optional<error> why, std::uint64_t now_ns) noexcept {
  running = false;
  retry_ns = now_ns + retries.next_ns();
  problem = why;
}

void tiering_plan::add_check(turn& now, segment_work work,
                             std::vector<storage::segment_facts> segments) const {
  storage::remote::object_source source{.directory = now.files.directory(),
                                        .log = now.files.id(),
                                        .chunk_bytes = options_.chunk_bytes};
  now.steps.jobs.push_back({work, std::move(source), std::move(segments)});
}

void tiering_plan::retry_uploads(turn& now) {
  std::erase_if(attempts_, [&](const auto& each) {
    return !each.second.running &&
           (each.first < local_begin_of(now.files) || stored_end_from(each.first) > each.first);
  });
  for (const auto& [first, tried] : attempts_) {
    if (tried.running)
      continue;
    const auto at = segment_index_at(now.files, first);
    if (now.now_ns < tried.retry_ns)
      now.look_again_at(tried.retry_ns);
    else if (at < now.files.segment_count() && now.files.segment_at(at).id.first == first)
      begin_upload(now, now.files.segment_at(at));
  }
}

void tiering_plan::upload_as_leader(turn& now, std::vector<storage::segment_facts> absent) {
  if (surveys_)
    return;
  if (absent.size() >= listed_segments_min && absent.front().id.first >= surveyed_end_) {
    surveys_ = true;
    return add_check(now, segment_work::survey, std::move(absent));
  }
  auto running = static_cast<std::size_t>(
      std::ranges::count_if(attempts_, [](const auto& each) { return each.second.running; }));
  for (const auto& each : absent) {
    if (running++ >= requests_at_once(request_class::upload) ||
        attempts_.size() >= upload_attempts_max)
      return;
    begin_upload(now, each);
  }
}

// A follower uploads at most one segment per period. Otherwise all replicas would upload the same
// objects whenever the leader lags. Lost objects do not wait: the leader may have offloaded them.
void tiering_plan::upload_as_follower(turn& now, std::vector<storage::segment_facts> absent) {
  if (surveys_)
    return;
  if (!absent.empty() && absent.front().id.first < lost_end_) {
    std::erase_if(absent, [this](const auto& each) { return each.id.first >= lost_end_; });
    return upload_as_leader(now, std::move(absent));
  }
  if (absent.empty() || attempts_.size() >= upload_attempts_max)
    return follower_check_ns_.reset();
  if (follower_check_ns_ && now.now_ns >= *follower_check_ns_) {
    follower_check_ns_.reset();
    if (std::exchange(missed_, std::nullopt) != absent.front().id.first) {
      surveys_ = true;
      return add_check(now, segment_work::survey, std::move(absent));
    }
    note_lost_objects();
    begin_upload(now, absent.front());
  }
  follower_check_ns_ = follower_check_ns_.value_or(now.now_ns + options_.overdue_ns);
  now.look_again_at(*follower_check_ns_);
}

// -- offloads --------------------------------------------------------------------------------

void tiering_plan::confirm(turn& now, const local_segments& local) {
  if (confirms_)
    return;
  const auto& files = now.files;
  // The leader skips segments that it has not uploaded yet.
  const auto known_end = stored_end_from(local_begin_of(files));
  std::vector<storage::segment_facts> segments;
  for (auto at = local.begin; at < local.expired && segments.size() < confirmed_segments_max; ++at)
    if (files.segment_at(at).end_number() > now.state.offload_limit)
      now.look_again_in(first_confirm_pause_ns);
    else if (!now.state.leads || files.segment_at(at).end_number() <= known_end)
      segments.push_back(files.segment_at(at));
  if (segments.empty())
    return;
  if (now.now_ns < next_confirm_ns_)
    return now.look_again_at(next_confirm_ns_);
  confirms_ = true;
  pressed_ = local.pressed && local.begin + segments.size() == local.expired;
  add_check(now, segment_work::confirm, std::move(segments));
}

// -- outcomes --------------------------------------------------------------------------------

void tiering_plan::take(const segment_outcome& outcome, std::uint64_t now_ns) {
  for (const auto& each : outcome.stored)
    note_stored(each);
  switch (outcome.work) {
  case segment_work::audit:
    note_lost_objects();
    for (const auto& each : outcome.absent)
      note_absent(each);
    return audit_.finish(outcome, now_ns);
  case segment_work::compacted:
    return compacted_.take(outcome.compacted);
  case segment_work::survey:
    surveys_ = false;
    for (const auto* list : {&outcome.stored, &outcome.absent})
      if (!list->empty())
        surveyed_end_ = std::max(surveyed_end_, list->back().end_number());
    if (!outcome.absent.empty())
      missed_ = outcome.absent.front().id.first;
    return;
  case segment_work::upload:
    if (outcome.absent.empty()) {
      attempts_.erase(outcome.stored.front().id.first);
      follower_check_ns_ = now_ns;
    } else if (const auto at = attempts_.find(outcome.absent.front().id.first);
               at != attempts_.end()) {
      at->second.fail(outcome.problem, now_ns);
    }
    return;
  case segment_work::confirm:
    confirms_ = false;
    // A known object has disappeared, so distrust all cached ranges.
    if (!outcome.absent.empty() && !outcome.problem &&
        stored_end_from(outcome.absent.front().id.first) > outcome.absent.front().id.first) {
      note_lost_objects();
      audit_.request();
      stored_.clear();
      surveyed_end_ = {};
    }
    if (!outcome.entries.empty())
      confirm_retries_.reset();
    else if (!confirm_retries_)
      confirm_retries_.emplace(first_confirm_pause_ns, segment_backoff_max_ns,
                               now_ns + outcome.log.value);
    next_confirm_ns_ =
        now_ns + (confirm_retries_ ? confirm_retries_->next_ns() : offload_timeout_ns);
    entries_ = outcome.entries;
    if (!outcome.entries.empty())
      offloaded_end_ = outcome.entries.back().facts.end_number();
    return;
  }
}

batch_number tiering_plan::stored_end_from(batch_number from) const noexcept {
  const auto after = stored_.upper_bound(from);
  return after == stored_.begin() ? from : std::max(from, std::prev(after)->second);
}

void tiering_plan::note_stored(const storage::segment_facts& segment) {
  auto after = stored_.upper_bound(segment.id.first);
  auto first = segment.id.first;
  auto end = segment.end_number();
  if (after != stored_.begin() && std::prev(after)->second >= first)
    first = std::prev(after)->first;
  for (; after != stored_.end() && after->first <= end; after = stored_.erase(after))
    end = std::max(end, after->second);
  stored_[first] = std::max(stored_[first], end);
}

void tiering_plan::note_absent(const storage::segment_facts& segment) {
  const auto first = segment.id.first;
  const auto end = stored_end_from(first);
  if (end == first)
    return;
  std::prev(stored_.upper_bound(first))->second = first;
  stored_.erase(first);
  if (segment.end_number() < end)
    stored_[segment.end_number()] = end;
}

// The leader uploads in order, so it has passed each segment before the last known object.
void tiering_plan::note_lost_objects() noexcept {
  if (!stored_.empty())
    lost_end_ = std::max(lost_end_, stored_.rbegin()->second);
}

record_number tiering_plan::verified_end(const storage::log& files, record_number first) const {
  for (const auto& each : audit_.missing())
    if (each.end.record > first)
      return std::max(each.begin.record, first);
  return compacted_.first_pending(files.compacted()).value_or(uploaded_end(files).record);
}

storage::log_place tiering_plan::uploaded_end(const storage::log& files) const {
  auto end =
      files.front() != nullptr
          ? files.front()->border()
          : storage::log_place{files.start_number(), files.start_offset(), files.start_record()};
  const auto begin = local_begin_of(files);
  if (const auto at = segment_index_at(files, stored_end_from(begin));
      at > segment_index_at(files, begin)) {
    const auto& last = files.segment_at(at - 1);
    end = {last.end_number(), last.end_offset, last.end_record};
  }
  return end;
}

} // namespace lance::cluster::remote
