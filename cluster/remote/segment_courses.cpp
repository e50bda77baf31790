#include "cluster/remote/segment_courses.hpp"

#include <algorithm>
#include <utility>

#include "runtime/plant.hpp"
#include "storage/format/index_file.hpp"
#include "storage/format/layout.hpp"

namespace lance::cluster {

namespace {

/// The owner's object and the sweep need the other requests of this class.
constexpr std::size_t checks_at_once = requests_at_once(request_class::control) / 2;
constexpr std::size_t yielding_uploads_at_once = 2;
/// A commit may wait at the disk for one step, so the steps beside producers are short.
constexpr std::size_t yielding_step_bytes = 256 * KiB;
/// An unlimited PUT to a near store would take a CPU or the whole link for a while.
constexpr std::uint64_t yielding_bytes_per_s = 64 * MiB;
constexpr std::size_t upload_step_bytes = 2 * MiB;
constexpr std::uint64_t step_pause_max_ns = 10 * ms_in_ns;
constexpr std::uint64_t permit_interval_ns = 500 * ms_in_ns;
/// A survey takes the segments that so many pages have not shown for absent.
constexpr std::size_t survey_pages_max = 16;

enum class object_presence : std::uint8_t { stored, absent, unknown };

// Returns a row that has what the key and the size of the object need. Only the index's last entry
// is read. A corrupted one gives a key without an object, and the upload then finds the right key.
result<storage::remote_row> naming_row(storage::disk& files, const storage::object_source& source,
                                       const storage::segment_facts& facts) {
  const auto mapped =
      files.map(storage::layout::join(source.directory, storage::layout::index_name(facts.id)));
  if (!mapped)
    return tl::unexpected{mapped.error()};
  const auto bytes = (*mapped)->bytes();
  if (bytes.size() < storage::index_header_bytes + facts.batches * storage::index_entry_bytes)
    return fail(errc::corrupt);
  const storage::encoded_index index{
      bytes.subspan(storage::index_header_bytes, facts.batches * storage::index_entry_bytes)};
  return storage::remote_row{.facts = facts,
                             .last_crc = index.entry(facts.batches - 1).header_crc,
                             .piece_bytes = source.piece_bytes};
}

std::string segment_path_of(const segment_job& job) {
  const auto& facts = job.segments.front();
  return storage::layout::join(job.source.directory,
                               storage::layout::closed_name(facts.id, facts.last_ns));
}

task<object_presence> ask_for_object(bucket_client bucket, log_id log, storage::remote_row row) {
  auto key = storage::text_of(storage::key_of(log, row));
  const auto found = co_await bucket.head(std::move(key));
  if (!found && found.error().fault != store_fault::missing)
    co_return object_presence::unknown;
  co_return found && found->size == storage::object_bytes(row) ? object_presence::stored
                                                               : object_presence::absent;
}

// Returns the sizes of the log's objects for the batches of these segments, or nothing.
task<std::optional<std::map<std::string, std::uint64_t>>> list_objects(bucket_client bucket,
                                                                       const segment_job& job) {
  const auto log = job.source.log;
  const auto behind = storage::text_of({log, job.segments.back().end_number(), {}, 0});
  list_query query{.prefix = storage::folder_of_log(log),
                   .after = storage::text_of({log, job.segments.front().id.first, {}, 0})};
  std::map<std::string, std::uint64_t> sizes;
  for (std::size_t pages = 0; pages < survey_pages_max; ++pages) {
    auto page = co_await bucket.list(query);
    if (!page)
      co_return std::nullopt;
    for (const auto& each : page->objects)
      sizes.emplace(each.key, each.size);
    if (page->next_page.empty() || (!sizes.empty() && sizes.rbegin()->first >= behind))
      break;
    query.page = std::move(page->next_page);
  }
  co_return sizes;
}

} // namespace

segment_courses::segment_courses(course_loop& loop, object_store& store, storage::disk& files,
                                 write_permit permit, std::function<void(segment_outcome)> report)
    : loop_(loop), disk_(files), permit_(std::move(permit)), report_(std::move(report)),
      uploads_(loop, store, request_class::upload), checks_(loop, store, request_class::control),
      running_(loop) {
  running_.spawn(dispatch(&uploads_));
  running_.spawn(dispatch(&checks_));
}

void segment_courses::add(segment_job job) {
  auto& line = job.work == segment_work::upload ? uploads_ : checks_;
  line.queue.add(std::move(job));
  line.changed.notify();
}

void segment_courses::cancel(log_id log) {
  uploads_.queue.cancel(log);
  checks_.queue.cancel(log);
}

void segment_courses::set_demand(const upload_demand& demand) {
  pace_.set(demand, loop_.clock().steady_ns());
  uploads_.changed.notify();
}

task<> segment_courses::dispatch(job_line* line) {
  while (true) {
    const auto now_ns = loop_.clock().steady_ns();
    auto wait_ns = line->queue.empty() ? forever_ns : permit_interval_ns;
    if (permit_()) {
      const auto most = line == &checks_       ? checks_at_once
                        : pace_.yields(now_ns) ? yielding_uploads_at_once
                                               : requests_at_once(request_class::upload);
      while (const auto* job = line->queue.take(most, now_ns))
        running_.spawn(run(line, job));
      wait_ns = line->queue.due_ns(now_ns) - now_ns;
    }
    co_await line->changed.wait(wait_ns);
  }
}

task<> segment_courses::run(job_line* line, const segment_job* job) {
  segment_outcome outcome{.work = job->work, .log = job->source.log};
  auto course = job->work == segment_work::upload   ? upload(*job, outcome)
                : job->work == segment_work::survey ? survey(*job, outcome)
                                                    : confirm(*job, outcome);
  const auto history = permit_();
  auto how = job_end::failed;
  if (history)
    how = co_await course;
  if (permit_() != history) // The answers may be those of another cluster's bucket.
    how = job_end::failed;
  line->changed.notify();
  if (line->queue.end(*job, how, loop_.clock().steady_ns()))
    report_(std::move(outcome));
}

task<job_end> segment_courses::survey(const segment_job& job, segment_outcome& outcome) {
  std::optional<std::map<std::string, std::uint64_t>> listed;
  if (job.segments.size() >= listed_segments_min) {
    listed = co_await list_objects(checks_.bucket, job);
    if (!listed)
      co_return job_end::failed;
  }
  for (const auto& facts : job.segments) {
    const auto read = [&](const stop_flag&) { return naming_row(disk_, job.source, facts); };
    result<storage::remote_row> row = fail(errc::closed);
    if (!listed || !listed->empty())
      row = co_await loop_.offload(work_class::upload, read);
    auto presence = object_presence::absent;
    if (row && !listed) {
      presence = co_await ask_for_object(checks_.bucket, outcome.log, *row);
    } else if (row) {
      const auto found = listed->find(storage::text_of(storage::key_of(outcome.log, *row)));
      if (found != listed->end() && found->second == storage::object_bytes(*row))
        presence = object_presence::stored;
    }
    if (presence == object_presence::unknown)
      co_return job_end::failed;
    (presence == object_presence::stored ? outcome.stored : outcome.absent).push_back(facts);
  }
  co_return job_end::answered;
}

task<job_end> segment_courses::confirm(const segment_job& job, segment_outcome& outcome) {
  const auto& source = job.source;
  for (const auto& facts : job.segments) {
    const auto name = [&](const stop_flag&) { return naming_row(disk_, source, facts); };
    const auto read = [&](const stop_flag&) {
      return storage::row_of_segment(disk_, source.directory, source.log, facts,
                                     source.piece_bytes);
    };
    // A follower often asks before the upload, so the whole index is read only afterwards.
    auto row = co_await loop_.offload(work_class::upload, name);
    auto presence = object_presence::stored;
    if (row && !runtime::planted(runtime::plant::remote_trim_without_head))
      presence = co_await ask_for_object(checks_.bucket, source.log, *row);
    if (presence == object_presence::unknown)
      co_return outcome.rows.empty() ? job_end::failed : job_end::local;
    if (row && presence == object_presence::stored) {
      const auto asked_crc = row->last_crc;
      row = co_await loop_.offload(work_class::upload, read);
      if (row && row->last_crc != asked_crc)
        row = fail(errc::corrupt);
    }
    if (!row || presence == object_presence::absent) {
      outcome.absent.push_back(facts);
      outcome.problem = row ? std::nullopt : std::optional{row.error()};
      co_return row ? job_end::answered : job_end::local;
    }
    outcome.stored.push_back(facts);
    outcome.rows.push_back(*row);
  }
  co_return job_end::answered;
}

task<job_end> segment_courses::upload(const segment_job& job, segment_outcome& outcome) {
  const auto path = segment_path_of(job);
  const auto name = [&](const stop_flag&) {
    return naming_row(disk_, job.source, job.segments.front());
  };
  const auto row = co_await loop_.offload(work_class::upload, name);
  auto presence = object_presence::absent;
  if (row)
    presence = co_await ask_for_object(uploads_.bucket, outcome.log, *row);
  const auto history = permit_();
  if (presence == object_presence::unknown || !history)
    co_return job_end::failed;
  if (presence == object_presence::absent) {
    auto source = job.source;
    source.history = *history;
    storage::segment_object object{disk_, std::move(source)};
    auto content = co_await read_object(object, path);
    if (!content) {
      outcome.absent = job.segments;
      outcome.problem = content.error();
      co_return job_end::local;
    }
    if (permit_() != history)
      co_return job_end::failed;
    if (pace_.yields(loop_.clock().steady_ns()))
      content->bytes_per_s_max = yielding_bytes_per_s;
    // The file may be recycled during the request. The store then refuses it by its MD5.
    auto key = storage::text_of(object.trailer().key());
    const auto stored = co_await uploads_.bucket.put(std::move(key), std::move(*content));
    if (!stored) {
      const auto look = [&](const stop_flag&) { return disk_.exists(path); };
      const bool is_kept = co_await loop_.offload(work_class::upload, look);
      outcome.absent = job.segments;
      outcome.problem = error{errc::closed};
      co_return is_kept ? job_end::put_failed : job_end::local;
    }
    outcome.uploaded = true;
  }
  outcome.stored = job.segments;
  co_return job_end::answered;
}

task<result<object_content>> segment_courses::read_object(storage::segment_object& object,
                                                          std::string path) {
  runtime::md5 sum;
  const std::function<void(byte_view)> consume = [&](byte_view bytes) { sum.add(bytes); };
  while (!object.done()) {
    const auto began_ns = loop_.clock().steady_ns();
    const bool yields = pace_.yields(began_ns);
    const auto step = [&](const stop_flag&) {
      return object.step(consume, yields ? yielding_step_bytes : upload_step_bytes);
    };
    const auto stepped = co_await loop_.offload(work_class::upload, step);
    if (!stepped)
      co_return tl::unexpected{stepped.error()};
    const auto took_ns = loop_.clock().steady_ns() - began_ns;
    if (yields)
      co_await loop_.sleep(std::min(2 * took_ns, step_pause_max_ns));
  }
  const auto open = [&](const stop_flag&) -> result<object_content> {
    auto file = disk_.open(path, {.read_only = true});
    if (!file)
      return disk_.exists(path) ? tl::unexpected{file.error()} : fail(errc::closed);
    return object_content{std::move(*file), object.trailer().row.facts.file_bytes,
                          storage::encode(object.trailer()), sum.finish()};
  };
  co_return co_await loop_.offload(work_class::upload, open);
}

} // namespace lance::cluster
