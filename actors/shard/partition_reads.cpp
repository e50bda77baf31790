// The part of log_readers that serves fetches of many partitions: who collects an answer hears
// when its logs have something, and has them read one after the other into one reply. Each is read
// as a request of its own would be (log_readers.cpp).
#include <algorithm>
#include <utility>

#include "actors/messages/requests.hpp"
#include "actors/shard/log_readers.hpp"
#include "actors/shard/shard_context.hpp"
#include "storage/log/remote_part.hpp"
#include "wire/fetch_partitions.hpp"

namespace lance::actors {

using runtime::counter;

namespace {

/// A leader that cannot show that it still leads does not hold up what others have for longer.
constexpr std::uint64_t leader_confirmation_timeout_ns = 500 * ms_in_ns;

/// An answer that lacks less than this part of its limit is full. Clients that have a backlog in
/// thousands of partitions would pay for a look at each of them with every answer.
constexpr std::uint32_t room_part = 16;

log_extent extent_from(byte_offset start, const visible_part& seen,
                       const storage::log& files) noexcept {
  const auto stable = seen.seen_by(wire::isolation::committed, files);
  return {start,
          seen.end,
          stable.end,
          {std::min(seen.first_of(files), seen.records), seen.records, stable.records}};
}

fetch_address fetch_of(const read_request& request) noexcept {
  return {request.from.network, request.from.ticket};
}

// The shards answer a lookup one after the other, but all of them confirm their leaderships at
// once. The client then waits for one round of heartbeats, and not for one round in each shard.
void prepare_lookup(shard_context& shard, log_watches::entry& one) {
  auto* const log = shard.find(one.log);
  if (log == nullptr || !log->is<shard_log::serving>() || log->replica.core().alone())
    return;
  read_request asked;
  asked.received_ns = one.of->since_ns;
  if (!log->replica.may_read(asked, true, shard.now_ns()))
    return;
  one.acknowledged = asked.acknowledged;
  one.looked_in = one.of->fetches;
  if (one.of->confirms_end)
    (void)log->replica.led_at(asked.received_ns);
}

// A loop over some logs of a fetch calls this before it works on the one at `at`.
void prefetch_logs(shard_context& shard, const log_watches::watch& fetch, const auto& logs,
                   std::size_t at) {
  runtime::prefetch_ahead(at, logs.size(), [&](std::size_t later) -> const runtime::working_set* {
    const auto* const log = shard.find(fetch.logs[logs[later].at].log);
    return log != nullptr ? &log->memory : nullptr;
  });
}

} // namespace

void log_readers::watch(const watch_logs& what) {
  auto& fetch = watches_.begin(what);
  for (auto& each : fetch.logs)
    if (fetch.waits)
      watch(each);
    else
      prepare_lookup(shard_, each);
}

void log_readers::watch(const watch_on& what) {
  auto* fetch = watches_.find(what.to);
  if (fetch == nullptr)
    return;
  watches_.go_on(*fetch, what.since_ns);
  fetch->confirms_end = what.confirms_end;
  for (std::size_t i = 0; i < what.logs.size(); ++i) {
    prefetch_logs(shard_, *fetch, what.logs, i);
    const auto& moved = what.logs[i];
    auto& each = fetch->logs[moved.at];
    log_watches::move(each, moved.start);
    watch(each);
  }
}

void log_readers::watch(log_watches::entry& one) {
  auto* const log = shard_.find(one.log);
  one.loading = false;
  if (log == nullptr || nobody_waits_ || !log->is<shard_log::serving>())
    return watches_.look(one);
  data_fetch place{.start = one.start, .record = one.record};
  const auto placed = fetcher::find_start(place, *log->files, log->replica.visible());
  // Each new chunk has an index to load. look() would make the next fetch watch all logs anew.
  const bool awaits_index = storage::is_loading(placed) && log->files->remote() != nullptr &&
                            *one.record < log->files->remote()->border().record;
  if (!placed && !awaits_index && placed.error().code != errc::not_here)
    return watches_.look(one);
  one.start = awaits_index ? log->replica.visible().begin : place.start;
  read_request asked;
  asked.what = data_fetch{.start = one.start};
  asked.isolation = one.of->isolation;
  asked.from_follower = one.of->from_follower;
  asked.received_ns = one.of->since_ns;
  if (!log->replica.may_read(asked, true, shard_.now_ns()))
    return watches_.look(one);
  one.acknowledged = asked.acknowledged;
  one.looked_in = one.of->fetches;
  if (awaits_index) {
    one.loading = true;
    one.chunk_failed = false;
    awaiting_indexes_.insert(one.log);
  } else if (log->files->remote() != nullptr &&
             !runtime::planted(runtime::plant::remote_parked_holds_buffer)) {
    watch_chunk(*log, one, !placed);
  }
  const auto& seen = log->replica.visible();
  auto start = seen.readable_from(*log->files, one.start);
  // The last records are lost. A reader among them has a blank batch to get, which passes them.
  if (start == seen.end && start.value > 0 && placed &&
      one.record.value_or(seen.records) < seen.records)
    one.start = start = byte_offset{start.value - 1};
  watches_.add(one, log->watchers, extent_from(start, seen, *log->files));
}

void log_readers::tell_watchers(shard_log& log, bool all) {
  if (all || log.files == nullptr)
    return watches_.leave(log.watchers);
  const auto& seen = log.replica.visible();
  watches_.changed(log.watchers, extent_from(seen.start_of(*log.files), seen, *log.files));
}

void log_readers::send_news() {
  fetch_address to;
  while (auto news = watches_.take_news(to)) {
    news->shard = shard_.options.shard;
    shard_.send(shard_.routes.networks[to.network], std::move(*news));
  }
}

// -- reading ---------------------------------------------------------------------------------

void log_readers::read(read_logs& wanted) {
  auto* fetch = watches_.find(wanted.to);
  if (fetch == nullptr)
    return;
  watches_.rest(*fetch);
  fetch->now.wanted = std::move(wanted);
  fetch->now.reply = shard_.memory.reply_messages.take();
  fetch->now.began_ns = shard_.now_ns();
  // Each leader that may have to say that there is no more asks its followers now, not when its
  // turn comes.
  for (const auto& each : fetch->now.wanted.logs) {
    const auto& place = fetch->logs[each.at];
    if (place.bytes > 0 || !(fetch->confirms_end || place.wrong))
      continue;
    if (auto* log = shard_.find(place.log); log != nullptr && log->replica.leads())
      (void)log->replica.led_at(place.looked_in == fetch->fetches ? fetch->since_ns
                                                                  : fetch->now.began_ns);
  }
  read_on(*fetch);
}

// The next log of a fetch waits in line with all other reads.
void log_readers::read_on(log_watches::watch& fetch) {
  auto& now = fetch.now;
  const auto& wanted = now.wanted;
  const bool full = now.bytes > 0 && now.bytes + wanted.max_bytes / room_part >= wanted.max_bytes;
  if (now.next == wanted.logs.size() || full || now.deadline.has_passed(now.bytes, shard_.now_ns()))
    return send_parts(fetch);
  prefetch_logs(shard_, fetch, wanted.logs, now.next);
  const auto& log = wanted.logs[now.next++];
  const auto& place = fetch.logs[log.at];
  const auto left = wanted.max_bytes - std::min<std::uint64_t>(wanted.max_bytes, now.bytes);
  read_request request;
  request.from = {.network = fetch.to.network, .ticket = fetch.to.fetch};
  request.log = place.log;
  request.received_ns = fetch.since_ns;
  if (place.looked_in == fetch.fetches)
    request.acknowledged = place.acknowledged;
  else // what has been acknowledged by now, which may take a moment to be committed
    request.received_ns = now.began_ns;
  request.part = log.at;
  request.isolation = fetch.isolation;
  request.confirms_end = fetch.confirms_end;
  request.from_follower = fetch.from_follower;
  if (wanted.max_bytes == 0)
    request.what = place.record ? lookup_of(*place.record) : lookup_of(place.start);
  else
    request.what = data_fetch{
        .start = place.start,
        .record = place.record,
        .max_bytes = static_cast<std::uint32_t>(std::min<std::uint64_t>(log.max_bytes, left)),
        .front_bytes = wanted.front_bytes,
        .whole_first = wanted.whole_first && now.bytes == 0,
        .formats = wanted.formats,
        .gaps = wanted.gaps,
        .runs_ahead = runs_ahead_for(wanted.logs.size()),
        .streamed_bytes = wanted.streams ? static_cast<std::uint32_t>(std::min<std::uint64_t>(
                                               log.max_bytes, left + wanted.extra_bytes))
                                         : 0,
        .reader = fetch.reader};
  reads_.push(request);
}

void log_readers::send_parts(log_watches::watch& fetch) {
  if (shard_.tiering != nullptr)
    keep_unread_chunks(fetch);
  auto reply = std::move(fetch.now.reply);
  reply->to = {.network = fetch.to.network, .ticket = fetch.to.fetch};
  reply->kind = read_kind::partitions;
  reply->shard = shard_.options.shard;
  reply->done = true;
  finished_.push_back(std::move(reply));
  end(end_watch{fetch.to, fetch.stays});
}

void log_readers::end(const end_watch& what) {
  auto* fetch = watches_.find(what.to);
  if (fetch != nullptr && fetch->now.reply) // its client has gone while it was being read
    give_up({.network = what.to.network, .ticket = what.to.fetch});
  if (fetch != nullptr && what.stays)
    watches_.rest(*fetch);
  else
    watches_.end(what.to);
}

// A lookup delays no records, and its client would get an error from a leader that is only late. So
// it waits for as long as a silent connection to a follower lives.
bool log_readers::waits_in_vain(const log_watches::watch& fetch) {
  const auto lookup_ns = fetch.waits ? 0 : 3 * shard_.options.groups.raft.election_ns;
  return shard_.now_ns() >
         std::max(fetch.now.began_ns + leader_confirmation_timeout_ns, fetch.since_ns + lookup_ns);
}

// The log may have grown since the refusal, so its start decides.
bool log_readers::lies_beyond_end(const read_request& request, errc refusal) {
  const auto* data = request.fetch();
  if (refusal != errc::offset_out_of_range || data == nullptr || !data->record)
    return false;
  const auto* log = shard_.find(request.log);
  return log != nullptr && log->files != nullptr &&
         *data->record >= log->replica.visible().first_of(*log->files);
}

// `request` may be gone afterwards. True, as of serve().
bool log_readers::part_is(const read_request& request, read_part::outcome became, errc refusal) {
  if (auto* fetch = watches_.find(fetch_of(request))) {
    read_part part;
    part.at = *request.part;
    part.became = became;
    part.refusal = refusal;
    part.beyond_end = lies_beyond_end(request, refusal);
    fetch->now.reply->parts.push_back(part);
    read_on(*fetch);
  }
  return true;
}

void log_readers::part_fetched(fetcher& by) {
  shard_.turn_again(); // the disk may have answered between two turns
  auto* fetch = watches_.find(fetch_of(by.request()));
  if (fetch == nullptr) // its client has gone
    return by.reply().reset();
  const auto& answer = *by.reply();
  read_part part;
  part.at = *by.request().part;
  // Retention was faster, or the next batch needs more buffers than are left: asked again, it comes
  // first.
  const bool later = !answer.done && answer.refusal == errc::throttled;
  part.became = answer.done ? read_part::outcome::read
                : later     ? read_part::outcome::nothing
                            : read_part::outcome::refused;
  part.refusal = answer.refusal;
  part.beyond_end = !answer.done && lies_beyond_end(by.request(), answer.refusal);
  part.compacted = answer.compacted;
  part.next = answer.next;
  part.end = answer.end;
  part.start_record = answer.start_record;
  part.records = answer.records;
  part.batch_count = answer.batch_count;
  part.damaged = answer.damaged;
  part.damaged_end = answer.damaged_end;
  if (answer.done && answer.batch_count > 0) {
    part.runs = by.planned_runs();
    part.first_run = static_cast<std::uint32_t>(answer.runs.size()) - part.runs;
    part.buffer = static_cast<std::uint32_t>(by.first_buffer());
    part.begin = by.first_byte();
    for (auto i = by.first_buffer(); i < answer.sizes.size(); ++i)
      part.bytes += answer.sizes[i];
    part.bytes = part.bytes - part.begin + by.streamed_bytes();
    shard_.metrics.add(counter::reads);
    shard_.metrics.add(counter::read_bytes, part.bytes);
  }
  auto& now = fetch->now;
  if (now.had_turn)
    now.wanted.extra_bytes = 0;
  now.bytes += part.charge(now.wanted.extra_bytes);
  if (now.had_turn && by.request().turn_ns == 0)
    pace_.take_turn(shard_.now_ns(), part.bytes);
  now.reply = std::move(by.reply());
  now.reply->parts.push_back(part);
  read_on(*fetch);
}

} // namespace lance::actors
