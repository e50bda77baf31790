// This part of log_readers keeps the reads whose chunk of a remote part is not in the cache. Such a
// read has no fetcher, no reply buffer and no slot of the disk, so a slow store delays no other
// one.
//
// A request for one log is parked here. A fetch of many logs never waits in the shard: its log
// counts as one without data, and the fetch's collector hears when the chunk has come.
#include <algorithm>
#include <utility>

#include "actors/shard/log_readers.hpp"
#include "actors/shard/log_tiering.hpp"
#include "actors/shard/shard_context.hpp"
#include "runtime/plant.hpp"
#include "storage/log/remote_part.hpp"

namespace lance::actors {

namespace {

/// Waiting reads repeat their requests at this interval, and learn of failures.
constexpr std::uint64_t chunk_request_interval_ns = 500 * ms_in_ns;
/// The requests of a fetch end when its client has not asked for so long. That is before its
/// own chunks count as idle, so a consumer that pauses does not evict them.
constexpr std::uint64_t resting_fetch_ns = 1 * s_in_ns;
/// A lookup of the first offset waits so long for the exact place, once for each deletion.
constexpr std::uint64_t begin_timeout_ns = 1 * s_in_ns;
/// A search by time and a look at a group's lag read less, and get no chunks ahead.
constexpr std::uint32_t consumer_fetch_bytes_min = 64 * KiB + 1;
constexpr std::size_t trailers_ahead_max = 4;

} // namespace

void log_readers::request_chunk(const storage::remote::chunk_request& wanted) {
  if (shard_.tiering != nullptr)
    shard_.tiering->service().request(wanted);
}

// No chunk ever comes to a node without a bucket.
std::optional<errc> log_readers::refusal_for(const storage::remote::chunk_request& wanted) const {
  return shard_.tiering != nullptr ? failed_chunks_.refusal(wanted.key()) : errc::not_here;
}

// -- requests --------------------------------------------------------------------------------

bool log_readers::wait_for_chunk(shard_log& log, read_request request,
                                 storage::remote::chunk_request wanted) {
  if (request.fetch() == nullptr)
    wanted.use = storage::remote::chunk_use::lookup;
  const auto refusal = refusal_for(wanted);
  if (request.part && !runtime::planted(runtime::plant::remote_parked_holds_buffer)) {
    if (refusal)
      return refuse(request, *refusal);
    if (auto* fetch = watches_.find({request.from.network, request.from.ticket}))
      watch(fetch->logs[*request.part]);
    return part_is(request, read_part::outcome::nothing);
  }
  // A read that is going to be refused waits a little too, or its client would ask again at once.
  auto until_ns = request.part ? never_ns : request.chunk_until_ns;
  if (refusal)
    until_ns = std::min(until_ns, request.received_ns + chunk_request_interval_ns);
  request_chunk(wanted);
  if (!nobody_waits_ && shard_.now_ns() < until_ns) {
    park(log, request, until_ns);
  } else if (refusal || !request.may_be_empty) {
    refuse(request, refusal.value_or(errc::not_here));
  } else {
    request.answers_empty = true;
    reads_.push(request);
  }
  return true;
}

void log_readers::park(shard_log& log, const read_request& request, std::uint64_t until_ns) {
  loading_[log.id].push_back(request);
  next_unpark_ns_ = std::min(next_unpark_ns_, until_ns);
}

// After DeleteRecords, only its chunk tells at which offset the log begins. A client that got the
// beginning of the segment instead would believe that it has missed records.
bool log_readers::waits_for_begin(shard_log& log, const read_request& request) {
  auto wanted = log.replica.refine_begin();
  const auto* lookup = std::get_if<position_lookup>(&request.what);
  if (!wanted || lookup == nullptr || lookup->kind != wire::lookup_kind::earliest || request.part)
    return false;
  wanted->use = storage::remote::chunk_use::lookup;
  request_chunk(*wanted);
  const auto now_ns = shard_.now_ns();
  const auto until_ns = log.replica.begin_asked_ns(now_ns) + begin_timeout_ns;
  if (nobody_waits_ || now_ns >= until_ns || refusal_for(*wanted))
    return false;
  park(log, request, until_ns);
  return true;
}

void log_readers::unpark(log_id log) {
  if (const auto found = loading_.find(log); found != loading_.end()) {
    for (const auto& each : std::exchange(found->second, {}))
      reads_.push(each);
    shard_.turn_again();
  }
}

// -- fetches of many logs --------------------------------------------------------------------

void log_readers::watch_chunk(shard_log& log, log_watches::entry& one, bool is_missing) {
  auto& files = *log.files;
  const auto& seen = log.replica.visible();
  if (!one.record) {
    const auto from = seen.readable_from(files, one.start);
    const auto found = from < std::min(files.remote()->border().offset, seen.end)
                           ? files.find_offset(from)
                           : storage::located_batch{};
    is_missing = !found && found.error().code == errc::not_here;
  }
  one.loading = is_missing;
  if (!is_missing)
    return;
  loading_.try_emplace(log.id);
  const auto& wanted = files.remote()->missing();
  one.chunk_failed = refusal_for(wanted).has_value();
  if (!one.of->rests || shard_.now_ns() < one.of->since_ns + resting_fetch_ns)
    request_chunk(wanted);
}

// Returns whether a fetch still waits for a chunk of the log. Its collector hears of a failure only
// in the interval of requests, so that its client does not ask again at once.
bool log_readers::watch_again(log_id id, bool tells_failures) {
  auto* const log = shard_.find(id);
  std::vector<log_watches::entry*> waiting;
  for (auto* each = log != nullptr ? log->watchers.first : nullptr; each != nullptr;
       each = each->next)
    if (each->loading)
      waiting.push_back(each);
  for (auto* each : waiting) {
    watch(*each);
    if (tells_failures && each->loading && each->chunk_failed)
      watches_.look(*each);
  }
  return !waiting.empty();
}

// A consumer of many logs may need longer for a round than the cache keeps an unread chunk.
void log_readers::keep_unread_chunks(log_watches::watch& fetch) {
  const auto& logs = fetch.now.wanted.logs;
  const auto now_ns = shard_.now_ns();
  if (now_ns < fetch.keeps_chunks_ns)
    return;
  fetch.keeps_chunks_ns = now_ns + storage::remote::chunk_cache::idle_ns / 6;
  for (auto i = fetch.now.next; i < logs.size(); ++i) {
    const auto& place = fetch.logs[logs[i].at];
    const auto* const log = shard_.find(place.log);
    if (log != nullptr && log->files != nullptr && log->files->remote() != nullptr)
      log->files->remote()->expect(place.start);
  }
}

// -- loads -----------------------------------------------------------------------------------

// The trailers of the next segments come early, or each new segment would stop the chunks ahead for
// two round trips.
void log_readers::load_ahead(const fetcher& by, byte_offset begin, byte_offset end) {
  auto* const part = by.log()->remote();
  if (part == nullptr)
    return;
  const auto requests = part->requests_ahead(begin, end);
  if (requests.empty() || by.request().fetch()->max_bytes < consumer_fetch_bytes_min)
    return;
  for (const auto& each : requests)
    request_chunk(each);
  auto row = requests.back().metadata;
  for (std::uint64_t rows = 0, bytes = 0;
       rows < trailers_ahead_max && bytes < storage::remote_part::chunks_ahead * row.chunk_bytes;
       ++rows, bytes += row.facts.file_bytes) {
    const auto next = part->row_with(row.facts.end_number());
    if (!next || next->is_gap())
      return;
    row = *next;
    request_chunk(
        {.log = by.log()->id(), .metadata = row, .use = storage::remote::chunk_use::ahead});
  }
}

void log_readers::chunks_changed(std::span<const cluster::remote::chunk_event> events) {
  std::vector<log_id> logs;
  for (const auto& each : events) {
    failed_chunks_.note(each, shard_.now_ns());
    if (each.state == cluster::remote::chunk_state::loaded)
      logs.push_back(each.object.log);
  }
  std::ranges::sort(logs);
  logs.erase(std::unique(logs.begin(), logs.end()), logs.end());
  for (const auto id : logs) {
    if (auto* const log = shard_.find(id); log != nullptr && log->files != nullptr)
      (void)log->replica.refine_begin();
    if (loading_.contains(id)) {
      unpark(id);
      (void)watch_again(id, false);
    }
  }
}

// A read that is served again requests its chunk again, and is parked again while it has time.
void log_readers::repeat_requests(std::uint64_t now_ns) {
  const bool repeats = now_ns >= next_requests_ns_;
  if (!repeats && now_ns < next_unpark_ns_)
    return;
  next_unpark_ns_ = never_ns;
  if (repeats) {
    next_requests_ns_ = now_ns + chunk_request_interval_ns;
    failed_chunks_.forget_old(now_ns);
  }
  for (auto at = loading_.begin(); at != loading_.end();) {
    if (!at->second.empty())
      unpark(at->first);
    at = repeats && !watch_again(at->first, true) ? loading_.erase(at) : std::next(at);
  }
}

} // namespace lance::actors
