#include "cluster/remote/tiering_plan.hpp"

#include <algorithm>
#include <ranges>
#include <span>
#include <utility>

#include "cluster/remote/object_store.hpp"
#include "cluster/remote/segment_queue.hpp"
#include "cluster/replica/replica.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster {

namespace {

/// Uploads continue behind so many segments that cannot be read here.
constexpr std::size_t upload_attempts_max = 64;
constexpr std::size_t confirmed_segments_max = 32;
constexpr std::size_t due_times_max = 64;
/// A follower usually asks while its leader uploads, so its first pause is short.
constexpr std::uint64_t first_confirm_pause_ns = 250 * ms_in_ns;
/// An offload that has not moved the border by then is repeated. A low disk gives up its next
/// segments after the same time, when its level has been measured again.
constexpr std::uint64_t offload_patience_ns = s_in_ns;
/// A replica refuses an offload while it trims the segments of the previous one.
constexpr std::uint64_t offload_retry_ns = 20 * ms_in_ns;
/// The source of a job that has waited may name a file that was renamed meanwhile. So only an error
/// that repeats so often shows that batches or markers are lost.
constexpr std::uint32_t failures_before_loss = 2;

// Returns the index of the first segment that ends behind this batch.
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
batch_number final_limit_of(const tiering_facts& facts) noexcept {
  if (runtime::planted(runtime::plant::remote_upload_unstable) && facts.committed.value > 0)
    return std::max(facts.upload_limit, batch_number{facts.committed.value - 1});
  return facts.upload_limit;
}

// A full table loses the time that is closest to its neighbors. The segments of that time then
// count as due since the next one, so the ages stay nearly right behind an outage of any length.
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

tiering_facts tiering_facts_of(const replica& of, storage::disk_level disk) {
  const auto& core = of.core();
  return {core.now() == role::leader,
          core.alone(),
          core.log().committed_end,
          of.upload_limit(),
          of.offload_limit(disk != storage::disk_level::ok),
          disk};
}

// A log that deleted first might crash before its report, and could not tell afterwards whether
// retention or a loss has moved its start. A full disk cannot wait for `__meta`.
start_way way_of_start(bool leads_alone, bool copied, bool disk_full) noexcept {
  if (!leads_alone)
    return {false, true};
  if (!copied || runtime::planted(runtime::plant::remote_lone_start_unreported))
    return {true, false};
  return {disk_full, true};
}

bool tiering_plan::has_news(const storage::log& files, const tiering_facts& facts) const noexcept {
  return facts.leads != leads_ || (awaited_end_ && *awaited_end_ <= final_limit_of(facts)) ||
         (offloaded_end_ && files.border() >= *offloaded_end_);
}

tiering_steps tiering_plan::next(storage::log& files, const wire::remote_settings& settings,
                                 const tiering_facts& facts, std::uint64_t now_ns) {
  turn now{files, settings, facts, now_ns};
  if (std::exchange(leads_, facts.leads) != facts.leads || !settings.uploads) {
    now.steps.cancels = surveys_ || confirms_ || !attempts_.empty();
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
    rows_.clear();
    next_confirm_ns_ = pressed_ ? next_confirm_ns_ : 0;
  }
  now.steps.rows = rows_;
  if (offloaded_end_)
    now.look_again_in(rows_.empty() ? offload_patience_ns : offload_retry_ns);
  final_end_ = std::max(final_end_, final_limit_of(facts));
  backlog_ = {};
  awaited_end_.reset();
  end_remote_part(now);
  if (!settings.uploads)
    return std::move(now.steps);
  while (!stored_.empty() && stored_.begin()->second <= local_begin_of(files))
    stored_.erase(stored_.begin());
  const auto local = judge_segments(now);
  auto absent = find_backlog(now, local);
  retry_uploads(now);
  // The leader does not know that a follower's disk is low, and waits for the copy lag.
  if (facts.leads || (local.pressed && !settings.lag_has_passed(0, 0)))
    upload_as_leader(now, std::move(absent));
  else
    upload_as_follower(now, std::move(absent));
  confirm(now, local);
  return std::move(now.steps);
}

// The setting stays with a topic that is compacted later, whose front part must not go.
void tiering_plan::end_remote_part(turn& now) {
  const auto& files = now.files;
  if (!now.settings.deletes_remote_part || files.front() == nullptr || files.compacted() != nullptr)
    return grace_end_ns_.reset();
  grace_end_ns_ = grace_end_ns_.value_or(now.now_ns + options_.grace_ns);
  if (now.now_ns < *grace_end_ns_)
    now.look_again_at(*grace_end_ns_);
  else if (now.facts.leads)
    now.steps.start = files.border();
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

tiering_plan::local_segments tiering_plan::judge_segments(turn& now) {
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
    local.pressed = now.facts.disk != storage::disk_level::ok && local.expired < end;
    if (local.pressed)
      local.expired = now.facts.disk == storage::disk_level::stop_writes
                          ? end
                          : local.expired + (end - local.expired + 7) / 8;
  }

  // A copy lag never keeps a segment on a disk that is to be freed of it.
  std::uint64_t bytes_behind = 0;
  for (auto at = end; at < files.segment_count(); ++at)
    bytes_behind += files.segment_at(at).file_bytes;
  for (; local.due > local.expired; --local.due) {
    const auto& last = files.segment_at(local.due - 1);
    const auto age = storage::age_ns(last.last_moment(), present).value_or(0);
    if (settings.lag_has_passed(age, bytes_behind))
      break;
    now.look_again_in(settings.lag_ns - age);
    bytes_behind += last.file_bytes;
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
    if (!now.facts.leads)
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
    backlog_.problem = tried->second.failures > 1 ? tried->second.problem : std::nullopt;
  return absent;
}

// -- uploads ---------------------------------------------------------------------------------

void tiering_plan::begin_upload(turn& now, const storage::segment_facts& segment) {
  auto& tried = attempts_[segment.id.first];
  auto source = now.files.source_of_object(segment.id.first);
  tried.running = source.has_value();
  if (storage::is_loading(source))
    return now.look_again_at(now.now_ns + storage::load_retry_ns);
  if (!source) {
    tried.fail(source.error(), now.now_ns);
    return now.look_again_at(tried.retry_ns);
  }
  source->piece_bytes = options_.piece_bytes;
  source->accepts_lost = now.facts.only_replica && tried.failures >= failures_before_loss;
  now.steps.jobs.push_back({segment_work::upload, std::move(*source), {segment}});
}

void tiering_plan::attempt::fail(std::optional<error> why, std::uint64_t now_ns) noexcept {
  const auto next_pause_ns = longer_pause_ns(pause_ns);
  *this = {false, failures + 1, next_pause_ns, now_ns + next_pause_ns, why};
}

void tiering_plan::add_check(turn& now, segment_work work,
                             std::vector<storage::segment_facts> segments) const {
  storage::object_source source{.directory = now.files.directory(),
                                .log = now.files.id(),
                                .piece_bytes = options_.piece_bytes};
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

// A follower uploads one segment in each period at most. A leader that is only behind with its
// uploads would otherwise see all replicas send the same objects.
void tiering_plan::upload_as_follower(turn& now, std::vector<storage::segment_facts> absent) {
  if (surveys_)
    return;
  if (absent.empty() || attempts_.size() >= upload_attempts_max)
    return follower_check_ns_.reset();
  if (follower_check_ns_ && now.now_ns >= *follower_check_ns_) {
    follower_check_ns_.reset();
    if (std::exchange(missed_, std::nullopt) != absent.front().id.first) {
      surveys_ = true;
      return add_check(now, segment_work::survey, std::move(absent));
    }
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
  // The leader knows which objects cannot be there yet.
  const auto known_end = stored_end_from(local_begin_of(files));
  std::vector<storage::segment_facts> segments;
  for (auto at = local.begin; at < local.expired && segments.size() < confirmed_segments_max; ++at)
    if (files.segment_at(at).end_number() > now.facts.offload_limit)
      now.look_again_in(first_confirm_pause_ns);
    else if (!now.facts.leads || files.segment_at(at).end_number() <= known_end)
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
    // An object that was there has gone, so others may have too.
    if (!outcome.absent.empty() && !outcome.problem &&
        stored_end_from(outcome.absent.front().id.first) > outcome.absent.front().id.first) {
      stored_.clear();
      surveyed_end_ = {};
    }
    confirm_pause_ns_ =
        outcome.rows.empty() ? longer_pause_ns(confirm_pause_ns_, first_confirm_pause_ns) : 0;
    next_confirm_ns_ = now_ns + (outcome.rows.empty() ? confirm_pause_ns_ : offload_patience_ns);
    rows_ = outcome.rows;
    if (!outcome.rows.empty())
      offloaded_end_ = outcome.rows.back().facts.end_number();
    return;
  }
}

batch_number tiering_plan::stored_end_from(batch_number from) const noexcept {
  const auto behind = stored_.upper_bound(from);
  return behind == stored_.begin() ? from : std::max(from, std::prev(behind)->second);
}

void tiering_plan::note_stored(const storage::segment_facts& segment) {
  auto behind = stored_.upper_bound(segment.id.first);
  auto first = segment.id.first;
  auto end = segment.end_number();
  if (behind != stored_.begin() && std::prev(behind)->second >= first)
    first = std::prev(behind)->first;
  for (; behind != stored_.end() && behind->first <= end; behind = stored_.erase(behind))
    end = std::max(end, behind->second);
  stored_[first] = std::max(stored_[first], end);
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

} // namespace lance::cluster
