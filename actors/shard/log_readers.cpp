#include "actors/shard/log_readers.hpp"

#include <algorithm>
#include <utility>

#include "actors/shard/damage_watch.hpp"
#include "actors/shard/log_lifecycle.hpp"
#include "actors/shard/log_tiering.hpp"
#include "actors/shard/log_upkeep.hpp"
#include "actors/shard/shard_context.hpp"
#include "runtime/check.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"
#include "storage/log/remote_part.hpp"

namespace lance::actors {

using runtime::counter;
using runtime::gauge;
using runtime::log_level;

namespace {

/// A fetch of thousands of partitions takes several turns of the lane, of about a millisecond each.
constexpr std::uint32_t turn_reads_max = 1024;
/// So many bytes count as one more read, so that a turn copies about 4 MiB at most.
constexpr std::uint64_t bytes_per_turn_read = 4 * KiB;

constexpr std::uint32_t planned_batches_per_turn_read = 16;
/// Clients leave so many reply buffers to the readers of `__meta` and `__groups`.
constexpr std::uint32_t internal_reply_buffers = 2;

/// A coordinator's question waits at most this time for the reports of followers with consumers.
constexpr std::uint64_t reports_patience_ns = 500 * ms_in_ns;

/// A request whose answer cannot be empty waits so long for a piece. Clients wait longer.
constexpr std::uint64_t piece_patience_ns = 10 * s_in_ns;

bool is_internal_read(const read_request& request) noexcept {
  return request.from.network == reply_address::internal;
}

bool is_follower_read(const shard_log& log, const read_request& request) noexcept {
  return request.from_follower && !log.replica.leads();
}

// Returns true while a coordinator's first question about sent records has to wait for followers.
// The group may have committed records whose report is still on its way.
bool awaits_reports(shard_log& log, const read_request& request, std::uint64_t now_ns) {
  const auto* lookup = std::get_if<position_lookup>(&request.what);
  if (lookup == nullptr || lookup->kind != wire::lookup_kind::sent || lookup->value != 0 ||
      log.replica.has_reports_until(request.received_ns))
    return false;
  if (now_ns < request.received_ns + reports_patience_ns)
    return true;
  log.sent.doubt(log.replica.visible().records.value);
  return false;
}

bool comes_from(const read_request& request, const reply_address& from) noexcept {
  return request.from.network == from.network && request.from.ticket == from.ticket;
}

// Notes a read of deleted records, and answers a coordinator's question about such reads.
void watch_deletions(shard_log& log, read_request& request) {
  const auto& leads = log.replica.leads();
  const auto& seen = log.replica.visible();
  const auto start = seen.first_of(*log.files);
  log.passed.lead(leads ? leads->in_term : term{}, start);
  if (const auto* data = request.fetch(); data != nullptr && start > record_number{}) {
    if (data->record && *data->record < start) {
      log.passed.note(*data->record);
      log.sent.note_miss(data->reader, data->record->value);
    } else if (!data->record && data->start < seen.start_of(*log.files) && data->max_bytes > 1) {
      // A deleted place in bytes has no record number, except for the first one. A look at the lag
      // asks for one byte at a position that may be deleted by then, and is no consumer.
      log.passed.note(record_number{data->start == byte_offset{} ? 0 : start.value - 1});
    }
  }
  auto* lookup = std::get_if<position_lookup>(&request.what);
  if (lookup == nullptr || lookup->kind != wire::lookup_kind::deletions)
    return;
  const record_number from{lookup->value};
  const bool lost = std::ranges::any_of(log.files->recovered().missing, [&](const auto& each) {
    return each.from.record < start && from < each.to.record;
  });
  lookup->deletions =
      static_cast<std::uint8_t>((log.passed.has_passed(from) ? wire::deletion_passed : 0) |
                                (log.passed.is_unwatched(from) ? wire::deletion_unwatched : 0) |
                                (lost ? wire::deletion_lost : 0));
}

// Notes the records that a reader gets, and answers a coordinator's question about such reads.
void watch_sent_records(shard_log& log, const read_request& request, read_reply& reply) {
  auto& sent = log.sent;
  if (const auto* data = request.fetch(); data != nullptr && data->record) {
    if (is_follower_read(log, request))
      log.replica.report_read(data->reader, *data->record, reply.records.next);
    else
      sent.note(data->reader, data->record->value, reply.records.next.value);
  }
  const auto* lookup = std::get_if<position_lookup>(&request.what);
  if (lookup == nullptr || lookup->kind != wire::lookup_kind::sent)
    return;
  const auto range = sent.at(lookup->value).as_reply();
  reply.next = range.offset;
  reply.start_record = range.first_record;
  reply.time_ns = range.time_ns;
}

void answer_uploaded_end(const shard_log& log, const read_request& request, read_reply& reply) {
  const auto* lookup = std::get_if<position_lookup>(&request.what);
  if (lookup == nullptr || lookup->kind != wire::lookup_kind::uploaded_end)
    return;
  const auto end = tiered_end_of(log);
  reply.next = end.offset;
  reply.start_record = end.record;
  reply.time_ns = 0;
}

// Counts a read that has found corrupted data, and returns the error for its client. Kafka's
// consumers end at CORRUPT_MESSAGE, but retry a storage error until an intact replica leads.
errc report_corruption(shard_context& shard, const shard_log& log, const read_request& request) {
  constexpr std::size_t rebuilding_voters = 3;
  shard.metrics.add(counter::errors_checksum);
  const auto* data = request.fetch();
  return data != nullptr && data->streamed_bytes > 0 &&
                 log.replica.core().members().voters.size() >= rebuilding_voters
             ? errc::io_failed
             : errc::corrupt;
}

/// A fetch looks at so many logs behind the one that it has read, for backlogs to read ahead.
constexpr std::size_t next_logs_max = 8;
/// A consumer has a backlog in a log from this lag on.
constexpr std::uint64_t backlog_bytes_min = 64 * KiB;

// A consumer with backlogs in many logs reads them in turns. Data behind its position in one log
// would leave the cache before that log's next turn, and would be read twice.
bool has_many_backlogs(const log_watches::watch& fetch) noexcept {
  const auto& logs = fetch.now.wanted.logs;
  std::size_t backlogs = 0;
  for (std::size_t i = 0; i < next_logs_max && i + 1 < logs.size(); ++i)
    if (fetch.logs[logs[(fetch.now.next + i) % logs.size()].at].bytes >= backlog_bytes_min)
      ++backlogs;
  return backlogs >= next_logs_max / 2;
}

// A log for which this answer has no room comes first in the consumer's next fetch.
void read_ahead_in_next_logs(shard_context& shard, ahead_reads& ahead,
                             const log_watches::watch& fetch) {
  const auto& logs = fetch.now.wanted.logs;
  const auto end = std::min(logs.size(), fetch.now.next + next_logs_max);
  for (auto i = fetch.now.next; i < end; ++i) {
    const auto& place = fetch.logs[logs[i].at];
    const auto taken = std::min(logs[i].max_bytes, fetch.now.wanted.max_bytes);
    // A fetch that takes only a small part of the read would leave the rest to be evicted.
    if (place.bytes < backlog_bytes_min ||
        taken < std::min(place.bytes, ahead_reads::ahead_bytes) * 7 / 8)
      continue;
    if (auto* const log = shard.find(place.log); log != nullptr && log->is<shard_log::serving>())
      ahead.expect(*log->files, place.start);
  }
}

} // namespace

log_readers::log_readers(shard_context& shard)
    : shard_(shard),
      reader_(std::make_unique<storage::reader>(*shard.memory.reads, shard.options.storage)),
      pace_({.piece_bytes = shard.memory.reads->buffer_bytes(),
             .most_bytes = shard.options.storage.read_depth * shard.memory.reads->buffer_bytes()}),
      ahead_(std::make_unique<ahead_reads>(static_cast<ahead_host&>(*this), *reader_)) {
  reader_->load_in_place();
  if (shard.memory.runs != nullptr)
    runs_ = std::make_unique<storage::run_pool>(*shard.memory.runs, *reader_, [this](log_id id) {
      auto* const log = shard_.find(id);
      return log != nullptr && log->is<shard_log::serving>() ? log->files : nullptr;
    });
  for (std::uint32_t i = 0; i < 2 * shard.options.storage.read_depth; ++i)
    idle_fetchers_.push_back(
        fetchers_.emplace_back(new fetcher(*this, *reader_, *shard.memory.replies, runs_.get()))
            .get());
}

log_readers::~log_readers() = default;

void log_readers::abandon_reads(bool others) {
  if (others || idle_fetchers_.size() < fetchers_.size() || !ahead_->idle() ||
      (runs_ != nullptr && runs_->oldest_load()))
    (void)reader_.release(); // it insists that all reads end
}

// -- requests --------------------------------------------------------------------------------

// Backups, searches and LWP v1 fetch without a wait, and take an empty answer for the end of the
// log. FetchPartitions, which leaves room in front of its batches, could always omit a partition.
void log_readers::add(read_request request) {
  const auto* data = request.fetch();
  request.may_be_empty =
      data != nullptr && data->batches && (request.max_wait_ms > 0 || data->front_bytes > 0);
  request.chunk_until_ns =
      request.received_ns + (!request.may_be_empty     ? piece_patience_ns
                             : request.max_wait_ms > 0 ? request.max_wait_ms * ms_in_ns
                                                       : load_wait_ns);
  reads_.push(request);
}

void log_readers::read(run_request request) {
  auto own_permit = runs_->permit_read_ahead();
  run_response response{request.from, request.number, fail(errc::throttled), nullptr,
                        own_permit != nullptr};
  const auto to = shard_.routes.networks[request.from.network];
  if (own_permit == nullptr && request.permit == nullptr)
    return shard_.send(to, std::move(response));
  const auto respond = [this, to, response, log = request.run.log,
                        offset =
                            request.run.first_record](result<storage::run_bytes> loaded) mutable {
    response.slices = loaded.map([](const auto& bytes) { return bytes.slices; });
    if (loaded)
      response.owner = std::make_shared<storage::run_bytes>(*std::move(loaded));
    else if (const auto line = failed_runs_.take(shard_.now_ns()))
      runtime::log(
          log_level::warning, "fetch_response_aborted",
          {{"log", log.value},
           {"offset", offset.value},
           {"error", describe(loaded.error().code)},
           {"meaning", "a consumer's connection is closed, and its next fetch finds the cause"},
           {"suppressed", line->held_back}});
    shard_.send(to, std::move(response));
  };
  runs_->read(request.run, request.leader_epoch,
              std::move(own_permit != nullptr ? own_permit : request.permit), respond);
}

void log_readers::serve_waiting() {
  pace_.begin_turn();
  turn_reads_ = 0;
  turn_now_.reset();
  while (!starved_.empty() && may_serve() && serve(starved_.front().request, true))
    starved_.pop_front();
  while (!reads_.empty() && may_serve()) {
    auto request = reads_.pop();
    if (serve(request, starved_.empty()))
      continue;
    shard_.metrics.add(counter::consumer_throttled);
    if (is_internal_read(request))
      starved_.push_front({request, shard_.now_ns()});
    else
      starved_.push_back({request, shard_.now_ns()});
  }
}

// A fetcher that ends gives the actor another turn.
bool log_readers::may_serve() {
  if (idle_fetchers_.empty())
    return false;
  if (!pace_.turn_is_full() && turn_reads_++ < turn_reads_max)
    return true;
  shard_.turn_again();
  return false;
}

bool log_readers::serve(read_request& request, bool is_next) {
  auto* const fetch =
      request.part ? watches_.find({request.from.network, request.from.ticket}) : nullptr;
  if (request.part && fetch == nullptr)
    return true; // its client has gone
  auto* const log = shard_.find(request.log);
  if (log == nullptr)
    return refuse(request, shard_.lifecycle->absence(request.log));
  if (log->is<shard_log::deleting>())
    return refuse(request, errc::topic_not_found);
  if (!log->is<shard_log::serving>())
    return refuse(request, errc::log_opening);
  const auto& seen = log->replica.visible();
  const auto misses = shard_.disk.loads.misses();
  if (log->replica.has_rough_begin() && waits_for_begin(*log, request)) [[unlikely]]
    return true;
  auto* const data = request.fetch();
  const auto placed = data != nullptr ? fetcher::find_start(*data, *log->files, seen) : result<>{};
  if (shard_.disk.loads.misses() != misses || log->replica.visible_is_loading()) [[unlikely]]
    return wait_for_load(*log, request);
  if (holds_back(*log, request, fetch))
    return true;
  watch_deletions(*log, request);
  if (!placed && placed.error().code == errc::corrupt) {
    shard_.damage->damage_changed(*log->files);
    return refuse(request, report_corruption(shard_, *log, request));
  }
  if (!placed && placed.error().code != errc::not_here) // The leader sees all that is committed.
    return refuse(request, placed.error().code);
  if (!placed && !request.answers_empty)
    return wait_for_chunk(*log, request, log->files->remote()->missing());
  if (std::holds_alternative<record_deletion>(request.what))
    return delete_records(*log, request);
  if (waits_for_turn(request, seen, fetch)) {
    log->waiting.push_back(request);
    shard_.due(*log, request.turn_ns);
    return true;
  }
  return begin_read(*log, request, fetch, is_next);
}

// A client does not wait for the disk of a replica that would refuse it afterwards.
bool log_readers::wait_for_load(shard_log& log, read_request request) {
  if (!is_internal_read(request) && !log.replica.leads())
    if (const auto may = log.replica.may_read(request, false, shard_.now_ns()); !may)
      return refuse(request, may.error().code);
  awaiting_loads_.push_back({request, shard_.now_ns()});
  return true;
}

void log_readers::loads_ended() {
  reader_->loads_ended();
  for (const auto& each : awaiting_loads_)
    reads_.push(each.request);
  awaiting_loads_.clear();
  for (const auto id : std::exchange(awaiting_indexes_, {}))
    (void)watch_again(id, false);
}

void log_readers::resume_reads(log_id log) {
  const auto is_of_log = [log](const starved_read& each) { return each.request.log == log; };
  for (const auto& each : awaiting_loads_)
    if (is_of_log(each))
      reads_.push(each.request);
  if (std::erase_if(awaiting_loads_, is_of_log) > 0)
    shard_.turn_again();
}

bool log_readers::holds_back(shard_log& log, read_request& request, log_watches::watch* fetch) {
  if (request.from.network != reply_address::internal) {
    const auto may = log.replica.may_read(request, !nobody_waits_, shard_.now_ns());
    if (!may)
      return refuse(request, may.error().code);
    // Only the leader calls a position out of range: find_start() has put it behind the end.
    if (is_follower_read(log, request) && log.replica.visible().needs_round_for(request))
      return refuse(request, errc::not_leader);
    if (!*may || awaits_reports(log, request, nobody_waits_ ? never_ns : shard_.recent_ns())) {
      log.waiting.push_back(request);
      shard_.changed(log);
      return true;
    }
  }
  if (!nobody_waits_ && fetcher::should_wait(request, *log.files, log.replica.visible())) {
    const auto limit = request.received_ns + request.max_wait_ms * ms_in_ns;
    if (limit > shard_.now_ns()) {
      log.waiting.push_back(request);
      shard_.due(log, limit);
      return true;
    }
  }
  if (request.from.network != reply_address::internal && !nobody_waits_ &&
      log.replica.visible().needs_round_for(request) && !log.replica.led_at(request.received_ns)) {
    if (fetch != nullptr && waits_in_vain(*fetch))
      return part_is(request, read_part::outcome::nothing);
    log.waiting.push_back(request);
    shard_.changed(log);
    return true;
  }
  return false;
}

bool log_readers::begin_read(shard_log& log, read_request& request, log_watches::watch* fetch,
                             bool is_next) {
  auto reply = fetch != nullptr ? std::move(fetch->now.reply) : shard_.memory.reply_messages.take();
  const auto& leads = log.replica.leads();
  reply->records.in_term = leads                   ? leads->in_term
                           : request.from_follower ? log.replica.core().current_term()
                                                   : term{};
  if (auto* lookup = std::get_if<position_lookup>(&request.what);
      lookup != nullptr && lookup->kind == wire::lookup_kind::term_end) {
    const auto ended = log.replica.end_of(term{lookup->value});
    lookup->term_end = ended.end;
    reply->records.in_term = ended.in_term;
  }
  auto& by = *idle_fetchers_.back();
  idle_fetchers_.pop_back();
  ++log.reads;
  const auto claim =
      is_internal_read(request) ? buffer_claim{} : buffer_claim{is_next, internal_reply_buffers};
  if (!turn_now_)
    turn_now_ = log.files->now();
  if (by.begin(request, reply, *log.files, log.replica.visible(), buffers_for(request, *reply),
               claim, turn_now_))
    return true;
  --log.reads;
  idle_fetchers_.push_back(&by);
  if (fetch != nullptr)
    fetch->now.reply = std::move(reply);
  return lacks_buffers(request, fetch);
}

// A client that holds buffers gets what has been read so far: two that waited for each other's
// buffers would do so for ever. Without `whole_first`, another shard has read for the fetch.
bool log_readers::lacks_buffers(const read_request& request, log_watches::watch* fetch) {
  if (fetch == nullptr)
    return !request.waits_for_buffers && refuse(request, errc::throttled);
  const auto& now = fetch->now;
  if (now.wanted.waits_for_buffers && now.wanted.whole_first && now.reply->buffers.empty())
    return false;
  send_parts(*fetch);
  return true;
}

// A fetch of many logs waits once. What it reads of the others delays the turns after it.
bool log_readers::waits_for_turn(read_request& request, const visible_part& seen,
                                 log_watches::watch* fetch) {
  const auto* data = request.fetch();
  const auto last = seen.end_for(request.isolation).offset;
  if (request.turn_ns == 0 && data != nullptr && !is_internal_read(request) &&
      pace_.takes_turns(last.value - std::min(last, data->start).value) &&
      (fetch == nullptr || !std::exchange(fetch->now.had_turn, true)))
    request.turn_ns =
        pace_.take_turn(shard_.now_ns(), std::min(data->max_bytes, fetched_bytes_max));
  return request.turn_ns != 0 && !nobody_waits_ && request.turn_ns > shard_.now_ns();
}

// It ends as a look-up of where the log begins then. Below the format level that has exact
// deletions, whole segments go.
bool log_readers::delete_records(shard_log& log, read_request request) {
  /// A healthy majority commits within milliseconds; a disk that is full may get space by what
  /// goes.
  constexpr std::uint64_t patience_ns = 10 * s_in_ns;
  const auto& seen = log.replica.visible();
  const auto before = std::get<record_deletion>(request.what).before.value_or(seen.records);
  if (before > seen.records)
    return refuse(request, errc::offset_out_of_range);
  request.what = record_deletion{before}; // Records that arrive while the request waits stay.
  const bool exact = shard_.home.formats().level() >= runtime::kafka_level;
  if (exact && before > seen.first_of(*log.files)) {
    const bool has_space = log.files->state() == storage::log_state::open;
    if (nobody_waits_)
      return refuse(request, errc::log_opening);
    if (shard_.now_ns() - request.received_ns > patience_ns)
      return refuse(request, has_space ? errc::throttled : errc::read_only);
    if (has_space || log.files->state() == storage::log_state::no_space)
      log.replica.delete_records(before, start_reason::delete_records);
    if (!has_space) // The control batch may need the blocks of these segments.
      (void)shard_.upkeep->delete_segments(log, before);
    log.waiting.push_back(request);
    shard_.changed(log);
    return true;
  }
  const auto start = shard_.upkeep->delete_segments(log, before);
  request.what =
      position_lookup{.kind = exact ? wire::lookup_kind::earliest : wire::lookup_kind::record,
                      .value = start.value};
  add(request);
  return true;
}

// While there is plenty a reply is as long as its client allows, and few requests bring much. The
// scarcer buffers are the less each gets, so that many slow readers leave something for the others.
// Kafka's clients ask for all their partitions at once, and for nothing while an answer is on its
// way: unless buffers are scarce, each of these logs fills some. A fetch that allows a long answer
// gets one from the first half of the pool only, so that a few slow consumers with such answers
// cannot make buffers scarce. It gets none while its consumer takes turns beside producers.
std::uint32_t log_readers::buffers_for(const read_request& request,
                                       const read_reply& reply) const noexcept {
  constexpr std::uint32_t shares = 8; // as many again can be served like this one
  constexpr std::uint32_t each_log = 4;
  const auto& pool = *shard_.memory.replies;
  const auto most = static_cast<std::uint32_t>(fetched_bytes_max / pool.buffer_bytes()) + 1;
  const auto left = pool.count() - std::min(pool.lent(), pool.count());
  const auto share = std::clamp(left / shares, 1U, most);
  const auto held = static_cast<std::uint32_t>(reply.buffers.size());
  const auto* data = request.fetch();
  const bool by_record = data != nullptr && data->record;
  if (!by_record || share < each_log)
    return share;
  const auto usual = std::max(share, held + each_log);
  if (data->max_bytes <= fetched_bytes_max || request.turn_ns != 0)
    return usual;
  const auto longest = static_cast<std::uint32_t>(long_fetched_bytes_max / pool.buffer_bytes()) + 1;
  const auto spare = left - std::min(left, pool.count() / 2);
  return std::max(usual, std::min(held + spare, longest));
}

bool log_readers::refuse(const read_request& request, errc why) {
  if (request.part)
    return part_is(request, read_part::outcome::refused, why);
  auto reply = shard_.memory.reply_messages.take();
  reply->to = request.from;
  reply->log = request.log;
  reply->kind = request.reply_kind();
  reply->done = false;
  reply->refusal = why;
  reply->catching_up = lies_beyond_end(request, why);
  reply->received_ns = request.received_ns;
  finished_.push_back(std::move(reply));
  return true;
}

void log_readers::fetched(fetcher& by) {
  auto* const log = shard_.find(by.log()->id());
  LANCE_CHECK(log != nullptr);
  auto& reply = *by.reply();
  const bool of_many = by.request().part.has_value();
  const auto read_bytes = by.end_offset().value - by.begin_offset().value;
  pace_.served(read_bytes);
  if (reply.done) {
    watch_sent_records(*log, by.request(), reply);
    answer_uploaded_end(*log, by.request(), reply);
  }
  if (reply.done && by.piece && by.planned_runs() > 0)
    load_ahead(by, byte_offset{reply.next.value - by.streamed_bytes()}, reply.next);
  else if (reply.done && by.piece && by.begin_offset() < by.end_offset())
    load_ahead(by, by.begin_offset(), by.end_offset());
  if (reply.done && is_follower_read(*log, by.request()))
    shard_.metrics.add(counter::follower_read_bytes, read_bytes + by.streamed_bytes());
  if (by.planned_runs() > 0) {
    shard_.metrics.add(counter::streamed_read_bytes, by.streamed_bytes());
    turn_reads_ += reply.batch_count / planned_batches_per_turn_read;
  }
  turn_reads_ += static_cast<std::uint32_t>(read_bytes / bytes_per_turn_read);
  if (reply.done && !of_many) {
    auto bytes = by.streamed_bytes();
    for (const auto size : reply.sizes)
      bytes += size;
    shard_.metrics.add(counter::reads);
    shard_.metrics.add(counter::read_bytes, bytes);
  } else if (!reply.done && reply.refusal == errc::corrupt) {
    reply.refusal = report_corruption(shard_, *log, by.request());
  }
  if (by.log()->damage().has_news())
    shard_.damage->damage_changed(*by.log());
  if (by.begin_offset() < by.end_offset() && !by.compacted && !by.piece &&
      log->is<shard_log::serving>()) {
    const auto& from = by.request().from;
    const auto* const fetch = of_many ? watches_.find({from.network, from.ticket}) : nullptr;
    if (fetch == nullptr || !has_many_backlogs(*fetch))
      ahead_->follow(*by.log(), by.begin_offset(), by.end_offset(), by.from_memory());
    else if (reply.runs.empty()) // Otherwise the next logs are likely to be streamed too.
      read_ahead_in_next_logs(shard_, *ahead_, *fetch);
  }
  if (!reply.done && (reply.refusal == errc::not_here || reply.refusal == errc::loading)) {
    const bool lacks_chunk = reply.refusal == errc::not_here;
    const auto& from = by.request().from;
    if (auto* const fetch = of_many ? watches_.find({from.network, from.ticket}) : nullptr)
      fetch->now.reply = std::move(by.reply());
    by.reply().reset();
    if (lacks_chunk)
      wait_for_chunk(*log, by.request(), by.log()->remote()->missing());
    else
      wait_for_load(*log, by.request());
    shard_.turn_again(); // An offload may have ended the read between two turns.
  } else if (of_many) {
    part_fetched(by);
  } else if (!reply.done && reply.refusal == errc::incomplete && reply.kind == read_kind::lookup) {
    turn_reads_ = turn_reads_max; // a lookup by time has used up this turn, and goes on in the next
    reads_.push(by.request());
    by.reply().reset();
  } else {
    if (!reply.done)
      reply.catching_up = lies_beyond_end(by.request(), reply.refusal);
    finished_.push_back(std::move(by.reply()));
  }
  read_ended(*log);
  by.release();
  idle_fetchers_.push_back(&by);
}

void log_readers::ahead_begins(storage::log& log) {
  ++shard_.find(log.id())->reads;
}

void log_readers::ahead_ended(storage::log& log) {
  if (log.damage().has_news())
    shard_.damage->damage_changed(log);
  read_ended(*shard_.find(log.id()));
}

// The log may wait for the last read to end. Its files close what the read opened, later.
void log_readers::read_ended(shard_log& log) {
  --log.reads;
  if (!log.is<shard_log::serving>())
    shard_.changed(log);
  shard_.due(log, log.files->due_ns());
}

void log_readers::wake(shard_log& log, bool all) {
  if (log.watchers.first != nullptr)
    tell_watchers(log, all);
  if (all) {
    unpark(log.id);
    resume_reads(log.id);
  }
  if (log.waiting.empty())
    return;
  const auto now = shard_.now_ns();
  std::size_t kept = 0;
  for (auto& each : log.waiting) {
    const bool over = all || each.received_ns + each.max_wait_ms * ms_in_ns <= now ||
                      log.files == nullptr ||
                      !fetcher::should_wait(each, *log.files, log.replica.visible());
    if (!over || (!all && log.files != nullptr && each.turn_ns > now)) {
      log.waiting[kept++] = each;
      continue;
    }
    each.max_wait_ms = 0;
    reads_.push(each);
  }
  log.waiting.resize(kept);
}

// Its client has said more, or has gone.
void log_readers::end(const end_read& what) {
  if (what.gives_up)
    give_up(what.from);
  const auto ended = [&](read_request& each) {
    if (each.part || !comes_from(each, what.from))
      return;
    each.max_wait_ms = 0;
    if (each.may_be_empty || what.gives_up)
      each.chunk_until_ns = 0;
    each.waits_for_buffers = each.waits_for_buffers && !what.gives_up;
  };
  unpark(what.log);
  resume_reads(what.log);
  for (std::size_t i = 0; i < reads_.size(); ++i)
    ended(reads_[i]);
  if (auto* log = shard_.find(what.log)) {
    std::ranges::for_each(log->waiting, ended);
    wake(*log, false);
  }
}

// Takes the client's read out of the queue for buffers. Its next look answers it.
void log_readers::give_up(const reply_address& from) {
  if (auto* fetch = watches_.find({from.network, from.ticket}))
    fetch->now.wanted.waits_for_buffers = false;
  const auto found = std::ranges::find_if(
      starved_, [&](const starved_read& each) { return comes_from(each.request, from); });
  if (found == starved_.end())
    return;
  reads_.push(found->request);
  starved_.erase(found);
}

void log_readers::stop_waiting() {
  nobody_waits_ = true;
  for (auto& [id, log] : shard_.logs)
    wake(log, true);
}

void log_readers::send_replies() {
  for (auto& each : finished_) {
    const auto network = each->to.network;
    const auto& to = network == reply_address::internal ? shard_.user_of(each->log)
                                                        : shard_.routes.networks[network];
    shard_.memory.reply_messages.send(to, std::move(each), shard_.host.unit());
  }
  finished_.clear();
}

// -- the disk's share ------------------------------------------------------------------------

void log_readers::batches_wait(shard_log& log, std::uint64_t since_ns) {
  const auto before = std::exchange(log.unwritten_ns, since_ns);
  pace_.batches_wait(before != 0, since_ns != 0);
}

void log_readers::writes_changed(shard_log& log, bool ended) {
  const bool before = std::exchange(log.writing, log.files != nullptr && log.files->writing());
  commits_changed(before, log.writing, ended);
}

void log_readers::commits_changed(bool before, bool now, bool ended) {
  if (before == now && !(before && ended))
    return;
  pace_.commit(before, now);
  reader_->allow(pace_.disk_reads());
}

void log_readers::committed(std::uint64_t now_ns, std::uint64_t bytes, std::uint64_t took_ns) {
  pace_.committed(now_ns, bytes, took_ns);
  reader_->allow(pace_.disk_reads());
}

void log_readers::tick(std::uint64_t now_ns) {
  pace_.tick(now_ns);
  reader_->allow(pace_.disk_reads());
  if (runs_ != nullptr)
    runs_->tick(now_ns);
  show_disk_work();
  repeat_requests(now_ns);
}

void log_readers::ask_for_buffers(std::uint64_t now_ns) {
  if (!reads_.empty() || !starved_.empty())
    shard_.turn_again();
  if (starved_.empty() || now_ns < next_ask_ns_)
    return;
  next_ask_ns_ = now_ns + readers_wait_ns / 4;
  for (const auto& network : shard_.routes.networks)
    shard_.send(network, readers_wait{});
}

void log_readers::find_stalls(std::uint64_t now_ns, stall_list& to) const {
  const auto note = [&to](wire::stall_cause cause, std::uint64_t waited_ns, log_id log) {
    to.note(cause, waited_ns, [log] { return "log " + std::to_string(log.value); });
  };
  for (const auto& each : starved_)
    note(wire::stall_cause::reply_buffers, now_ns - std::min(now_ns, each.since_ns),
         each.request.log);
  for (const auto& each : awaiting_loads_)
    note(wire::stall_cause::disk_reads, now_ns - std::min(now_ns, each.since_ns), each.request.log);
  if (const auto oldest = runs_ != nullptr ? runs_->oldest_load() : std::nullopt)
    note(wire::stall_cause::disk_reads, now_ns - std::min(now_ns, oldest->second), oldest->first);
  const auto elapsed_ns = storage::elapsed_ns(shard_.clock);
  for (const auto& each : fetchers_)
    if (each->log() != nullptr)
      note(wire::stall_cause::disk_reads, elapsed_ns - std::min(elapsed_ns, each->began_ns()),
           each->log()->id());
}

void log_readers::show_disk_work() {
  const auto started = reader_->disk_reads();
  const auto finished = reader_->disk_reads_done();
  auto& metrics = shard_.metrics;
  metrics.add(counter::io_ops_submitted, started - reads_shown_);
  metrics.add(counter::io_ops_completed, finished - reads_done_shown_);
  reads_shown_ = started;
  reads_done_shown_ = finished;
  metrics.set(gauge::pending_io,
              static_cast<double>(started - finished) + static_cast<double>(pace_.writing()));
}

} // namespace lance::actors
