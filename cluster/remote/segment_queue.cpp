#include "cluster/remote/segment_queue.hpp"

#include <algorithm>

namespace lance::cluster::remote {

segment_queue::job_id segment_queue::id_of(const segment_job& job) noexcept {
  return {job.source.log, job.work,
          job.work == segment_work::upload ? job.segments.front().id.first : batch_number{}};
}

void segment_queue::make_ready(const job_id& id, entry& which) {
  which.place =
      which.job.work == segment_work::audit ? ++audits_queued_ : which.job.segments.front().last_ns;
  ready_.emplace(which.place, id);
}

void segment_queue::unlist(const job_id& id, const entry& which) {
  ready_.erase({which.place, id});
  delayed_.erase({which.place, id});
}

void segment_queue::add(segment_job job) {
  const auto id = id_of(job);
  auto& known = jobs_.try_emplace(id, entry{.retries = new_backoff()}).first->second;
  known.cancelled = false;
  if (known.running)
    return;
  unlist(id, known);
  known.job = std::move(job);
  make_ready(id, known);
}

void segment_queue::cancel(log_id log) {
  auto at = jobs_.lower_bound({log, segment_work{}, batch_number{}});
  while (at != jobs_.end() && std::get<log_id>(at->first) == log) {
    at->second.cancelled = true;
    unlist(at->first, at->second);
    at = at->second.running ? std::next(at) : jobs_.erase(at);
  }
}

const segment_job* segment_queue::take(std::size_t running_max, std::uint64_t now_ns) {
  const bool fails = outage_.failures() != 0;
  if (running_ >= (fails ? 1 : running_max) || now_ns < paused_until_ns_)
    return nullptr;
  while (!delayed_.empty() && delayed_.begin()->first <= now_ns && (!fails || ready_.empty())) {
    const auto id = delayed_.extract(delayed_.begin()).value().second;
    make_ready(id, jobs_.at(id));
  }
  if (ready_.empty())
    return nullptr;
  auto& next = jobs_.at(ready_.extract(ready_.begin()).value().second);
  next.running = true;
  ++running_;
  return &next.job;
}

bool segment_queue::end(const segment_job& job, job_end how, std::uint64_t now_ns) {
  const auto at = jobs_.find(id_of(job));
  auto& ended = at->second;
  ended.running = false;
  --running_;
  const bool failed = how == job_end::failed || how == job_end::put_failed;
  constexpr std::uint64_t probe_backoff_max_ns = 5 * s_in_ns;
  const auto cap_ns = how == job_end::put_failed ? segment_backoff_max_ns : probe_backoff_max_ns;
  if (how == job_end::responded) {
    outage_.reset();
    paused_until_ns_ = 0;
  }
  if (failed && now_ns >= paused_until_ns_) // Parallel failures count once.
    paused_until_ns_ = now_ns + outage_.next_ns(cap_ns);
  if (failed && !ended.cancelled) {
    ended.place = now_ns + ended.retries.next_ns(cap_ns);
    delayed_.emplace(ended.place, at->first);
    return false;
  }
  const bool wanted = !ended.cancelled;
  jobs_.erase(at);
  return wanted;
}

std::uint64_t segment_queue::due_ns(std::uint64_t now_ns) const noexcept {
  if (paused_until_ns_ > now_ns)
    return paused_until_ns_;
  // A job whose pause is over waits only for the end of a running one.
  return delayed_.empty() || delayed_.begin()->first <= now_ns ? ~std::uint64_t{0}
                                                               : delayed_.begin()->first;
}

} // namespace lance::cluster::remote
