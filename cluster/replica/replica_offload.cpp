// A replica offloads segments: it appends their rows to the manifest, and then trims them as it
// trims compacted ones. The jobs of the list take turns with retention and with reopening.
#include <algorithm>
#include <utility>

#include "cluster/replica/replica.hpp"
#include "cluster/replica/replica_compaction.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"
#include "storage/log/remote_part.hpp"

namespace lance::cluster {

batch_number replica::upload_limit() const noexcept {
  return broken_ || !log_ || !settled() ? batch_number{}
                                        : settled_limit(core_->log(), *log_, who_.unshared);
}

// A follower whose next segment is trimmed has to begin again, and would never catch up if that
// happened after each new start.
batch_number replica::offload_limit(bool ignore_replicas) const noexcept {
  auto limit = upload_limit();
  if (limit == batch_number{} || ignore_replicas || core_->now() != role::leader)
    return limit;
  for (const auto& each : core_->followers())
    if (!each.away && !each.silent)
      limit = std::min(limit, std::max(each.durable_end, log_->border()));
  return limit;
}

result<> replica::offload(moment at, std::vector<storage::remote::segment_metadata> rows) {
  at_ = at;
  if (runtime::level_of(shared_.environment->formats) < runtime::remote_level)
    return fail(errc::unsupported);
  auto& upkeep = compaction().upkeep;
  go_on();
  if (broken_ || !log_)
    return fail(errc::log_opening);
  std::erase_if(rows, [this](const auto& each) { return each.facts.id.first < log_->border(); });
  if (rows.empty())
    return {};
  if (job_ != deed::none || upkeep.retry_at_ns != 0 || compaction_->copy.receives() ||
      rows.back().facts.end_number() > upload_limit())
    return fail(errc::throttled);
  auto job = log_->begin_offload(std::move(rows));
  if (!job)
    return tl::unexpected(job.error());
  submit_remote_job(std::move(*job));
  return {};
}

void replica::submit_remote_job(storage::remote::manifest_job job) {
  compaction_->upkeep.remote = std::make_unique<storage::remote::manifest_job>(std::move(job));
  submit_job(deed::remote);
  if (job_done_) // The node has no helper thread.
    owner_.wake(*this);
}

void replica::finish_remote_job() {
  const auto job = std::move(compaction_->upkeep.remote);
  const auto segments = log_->retained_count();
  const auto total_bytes = log_->total_bytes();
  log_->finish_remote_job(*job);
  compaction_->due_ns = 0; // A log may be compacted when its remote part is gone.
  if (!job_result_)
    return note_upkeep_result(true);
  if (job->added.empty()) {
    counts_.segments_dropped += segments - log_->retained_count();
    counts_.bytes_dropped += total_bytes - log_->total_bytes();
  } else {
    counts_.segments_offloaded += job->added.size();
    counts_.bytes_offloaded += log_->total_bytes() - total_bytes;
  }
  runtime::log(runtime::log_level::debug, "remote_part_changed",
               {{"log", policy_.log.value},
                {"start", log_->first_number().value},
                {"border", log_->border().value}});
}

} // namespace lance::cluster
