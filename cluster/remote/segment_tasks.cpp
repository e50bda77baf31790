#include "cluster/remote/segment_tasks.hpp"

#include <algorithm>
#include <utility>

#include "cluster/remote/segment_audit.hpp"
#include "runtime/plant.hpp"
#include "storage/format/layout.hpp"

namespace lance::cluster::remote {

namespace {

/// Checks and audits leave a quarter of the control requests for `owner` and the sweep.
constexpr std::size_t checks_at_once = requests_at_once(request_class::control) / 2;
constexpr std::size_t audits_at_once = requests_at_once(request_class::control) / 4;
constexpr std::size_t yielding_uploads_at_once = 2;
/// Reads are small while producers are active, because a commit may queue for the disk after one.
constexpr std::size_t yielding_step_bytes = 256 * KiB;
/// An unlimited PUT to a near store would take a CPU or the whole link for a while.
constexpr std::uint64_t yielding_bytes_per_s = 64 * MiB;
constexpr std::size_t upload_step_bytes = 2 * MiB;
constexpr std::uint64_t step_pause_max_ns = 10 * ms_in_ns;
constexpr std::uint64_t permit_interval_ns = 500 * ms_in_ns;
/// Page limit of a survey. Segments not found by then are treated as absent.
constexpr std::size_t survey_pages_max = 16;

enum class object_presence : std::uint8_t { stored, absent, unknown };

std::string segment_path_of(const segment_job& job) {
  const auto& facts = job.segments.front();
  return storage::layout::join(job.source.directory,
                               storage::layout::closed_name(facts.id, facts.last_ns));
}

task<object_presence> ask_for_object(bucket_client bucket, log_id log,
                                     storage::remote::segment_metadata metadata) {
  auto key = storage::remote::text_of(storage::remote::key_of(log, metadata));
  const auto found = co_await bucket.head(std::move(key));
  if (!found && found.error().fault != store_fault::missing)
    co_return object_presence::unknown;
  co_return found && found->size == storage::remote::object_bytes(metadata)
      ? object_presence::stored
      : object_presence::absent;
}

// Returns the sizes of the log's objects for the batches of these segments, or nothing.
task<std::optional<std::map<std::string, std::uint64_t>>> list_objects(bucket_client bucket,
                                                                       const segment_job& job) {
  const auto log = job.source.log;
  const auto after = storage::remote::text_of({log, job.segments.back().end_number(), {}, 0});
  list_query query{.prefix = storage::remote::folder_of_log(log),
                   .after = storage::remote::text_of({log, job.segments.front().id.first, {}, 0})};
  std::map<std::string, std::uint64_t> sizes;
  for (std::size_t pages = 0; pages < survey_pages_max; ++pages) {
    auto page = co_await bucket.list(query);
    if (!page)
      co_return std::nullopt;
    for (const auto& each : page->objects)
      sizes.emplace(each.key, each.size);
    if (page->next_page.empty() || (!sizes.empty() && sizes.rbegin()->first >= after))
      break;
    query.page = std::move(page->next_page);
  }
  co_return sizes;
}

} // namespace

segment_tasks::segment_tasks(runtime::task_scheduler& scheduler, object_store& store,
                             storage::disk& files, write_permit permit,
                             std::function<void(segment_outcome)> report)
    : scheduler_(scheduler), disk_(files), permit_(std::move(permit)), report_(std::move(report)),
      uploads_(scheduler, store, request_class::upload),
      checks_(scheduler, store, request_class::control),
      audits_(scheduler, store, request_class::control), running_(scheduler) {
  running_.spawn(dispatch(&uploads_));
  running_.spawn(dispatch(&checks_));
  running_.spawn(dispatch(&audits_));
}

void segment_tasks::add(segment_job job) {
  auto& line = job.work == segment_work::upload  ? uploads_
               : job.work == segment_work::audit ? audits_
                                                 : checks_;
  line.queue.add(std::move(job));
  line.changed.notify();
}

void segment_tasks::cancel(log_id log) {
  uploads_.queue.cancel(log);
  checks_.queue.cancel(log);
  audits_.queue.cancel(log);
}

void segment_tasks::set_demand(const upload_demand& demand) {
  pace_.set(demand, scheduler_.clock().steady_ns());
  uploads_.changed.notify();
}

task<> segment_tasks::dispatch(job_lane* line) {
  while (true) {
    const auto now_ns = scheduler_.clock().steady_ns();
    auto wait_ns = line->queue.empty() ? runtime::forever_ns : permit_interval_ns;
    if (permit_()) {
      const auto most = line == &checks_       ? checks_at_once
                        : line == &audits_     ? audits_at_once
                        : pace_.yields(now_ns) ? yielding_uploads_at_once
                                               : requests_at_once(request_class::upload);
      while (const auto* job = line->queue.take(most, now_ns))
        running_.spawn(run(line, job));
      wait_ns = line->queue.due_ns(now_ns) - now_ns;
    }
    co_await line->changed.wait(wait_ns);
  }
}

task<> segment_tasks::run(job_lane* line, const segment_job* job) {
  segment_outcome outcome{.work = job->work, .log = job->source.log};
  auto coroutine = job->work == segment_work::upload   ? upload(*job, outcome)
                   : job->work == segment_work::survey ? survey(*job, outcome)
                   : job->work == segment_work::audit  ? audit(*job, outcome)
                                                       : confirm(*job, outcome);
  const auto epoch = permit_();
  auto how = job_end::failed;
  if (epoch)
    how = co_await coroutine;
  if (permit_() != epoch) // The responses may be those of another cluster's bucket.
    how = job_end::failed;
  line->changed.notify();
  if (line->queue.end(*job, how, scheduler_.clock().steady_ns()))
    report_(std::move(outcome));
}

task<job_end> segment_tasks::survey(const segment_job& job, segment_outcome& outcome) {
  std::optional<std::map<std::string, std::uint64_t>> listed;
  if (job.segments.size() >= listed_segments_min) {
    listed = co_await list_objects(checks_.bucket, job);
    if (!listed)
      co_return job_end::failed;
  }
  for (const auto& facts : job.segments) {
    const auto read = [&](const runtime::stop_flag&) {
      return read_key_metadata(disk_, job.source, facts);
    };
    result<storage::remote::segment_metadata> metadata = fail(errc::closed);
    if (!listed || !listed->empty())
      metadata = co_await scheduler_.offload(runtime::work_class::upload, read);
    auto presence = object_presence::absent;
    if (metadata && !listed) {
      presence = co_await ask_for_object(checks_.bucket, outcome.log, *metadata);
    } else if (metadata) {
      const auto found =
          listed->find(storage::remote::text_of(storage::remote::key_of(outcome.log, *metadata)));
      if (found != listed->end() && found->second == storage::remote::object_bytes(*metadata))
        presence = object_presence::stored;
    }
    if (presence == object_presence::unknown)
      co_return job_end::failed;
    (presence == object_presence::stored ? outcome.stored : outcome.absent).push_back(facts);
  }
  co_return job_end::responded;
}

task<job_end> segment_tasks::audit(const segment_job& job, segment_outcome& outcome) {
  const bool is_listed = co_await audit_segments(scheduler_, audits_.bucket, disk_, job, outcome);
  co_return is_listed ? job_end::responded : job_end::failed;
}

task<job_end> segment_tasks::confirm(const segment_job& job, segment_outcome& outcome) {
  const auto& source = job.source;
  for (const auto& facts : job.segments) {
    const auto name = [&](const runtime::stop_flag&) {
      return read_key_metadata(disk_, source, facts);
    };
    const auto read = [&](const runtime::stop_flag&) {
      return storage::remote::read_segment_metadata(disk_, source.directory, source.log, facts,
                                                    source.chunk_bytes);
    };
    // A follower often checks before the upload, so read the whole index only if the object exists.
    auto metadata = co_await scheduler_.offload(runtime::work_class::upload, name);
    auto presence = object_presence::stored;
    if (metadata && !runtime::planted(runtime::plant::remote_trim_without_head))
      presence = co_await ask_for_object(checks_.bucket, source.log, *metadata);
    if (presence == object_presence::unknown)
      co_return outcome.entries.empty() ? job_end::failed : job_end::local;
    if (metadata && presence == object_presence::stored) {
      const auto asked_crc = metadata->last_crc;
      metadata = co_await scheduler_.offload(runtime::work_class::upload, read);
      if (metadata && metadata->last_crc != asked_crc)
        metadata = fail(errc::corrupt);
    }
    if (!metadata || presence == object_presence::absent) {
      outcome.absent.push_back(facts);
      outcome.problem = metadata ? std::nullopt : std::optional{metadata.error()};
      co_return metadata ? job_end::responded : job_end::local;
    }
    outcome.stored.push_back(facts);
    outcome.entries.push_back(*metadata);
  }
  co_return job_end::responded;
}

task<job_end> segment_tasks::upload(const segment_job& job, segment_outcome& outcome) {
  const auto path = segment_path_of(job);
  const auto name = [&](const runtime::stop_flag&) {
    return read_key_metadata(disk_, job.source, job.segments.front());
  };
  const auto metadata = co_await scheduler_.offload(runtime::work_class::upload, name);
  auto presence = object_presence::absent;
  if (metadata)
    presence = co_await ask_for_object(uploads_.bucket, outcome.log, *metadata);
  const auto epoch = permit_();
  if (presence == object_presence::unknown || !epoch)
    co_return job_end::failed;
  if (presence == object_presence::absent) {
    auto source = job.source;
    source.epoch = *epoch;
    storage::remote::segment_object object{disk_, std::move(source)};
    auto content = co_await read_object(object, path);
    if (!content) {
      outcome.absent = job.segments;
      outcome.problem = content.error();
      co_return job_end::local;
    }
    if (permit_() != epoch)
      co_return job_end::failed;
    if (pace_.yields(scheduler_.clock().steady_ns()))
      content->bytes_per_s_max = yielding_bytes_per_s;
    // The file may be recycled during the request. The store then refuses it by its MD5.
    auto key = storage::remote::text_of(object.trailer().key());
    const auto stored = co_await uploads_.bucket.put(std::move(key), std::move(*content));
    if (!stored) {
      const auto look = [&](const runtime::stop_flag&) { return disk_.exists(path); };
      const bool is_kept = co_await scheduler_.offload(runtime::work_class::upload, look);
      outcome.absent = job.segments;
      outcome.problem = error{errc::closed};
      co_return is_kept ? job_end::put_failed : job_end::local;
    }
    outcome.uploaded = true;
  }
  outcome.stored = job.segments;
  co_return job_end::responded;
}

task<result<object_content>> segment_tasks::read_object(storage::remote::segment_object& object,
                                                        std::string path) {
  runtime::md5 sum;
  const std::function<void(byte_view)> consume = [&](byte_view bytes) { sum.add(bytes); };
  while (!object.done()) {
    const auto began_ns = scheduler_.clock().steady_ns();
    const bool yields = pace_.yields(began_ns);
    const auto step = [&](const runtime::stop_flag&) {
      return object.step(consume, yields ? yielding_step_bytes : upload_step_bytes);
    };
    const auto stepped = co_await scheduler_.offload(runtime::work_class::upload, step);
    if (!stepped)
      co_return tl::unexpected{stepped.error()};
    const auto took_ns = scheduler_.clock().steady_ns() - began_ns;
    if (yields)
      co_await scheduler_.sleep(std::min(2 * took_ns, step_pause_max_ns));
  }
  const auto open = [&](const runtime::stop_flag&) -> result<object_content> {
    auto file = disk_.open(path, {.read_only = true});
    if (!file)
      return disk_.exists(path) ? tl::unexpected{file.error()} : fail(errc::closed);
    return object_content{std::move(*file), object.trailer().metadata.facts.file_bytes,
                          storage::remote::encode(object.trailer()), sum.finish()};
  };
  co_return co_await scheduler_.offload(runtime::work_class::upload, open);
}

} // namespace lance::cluster::remote
