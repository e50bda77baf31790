#include "actors/shard/fetcher.hpp"

#include <algorithm>
#include <cstring>
#include <numeric>

#include "actors/messages/limits.hpp"
#include "runtime/check.hpp"
#include "storage/compaction/compacted_list.hpp"
#include "storage/log/remote_part.hpp"
#include "wire/byte_layout.hpp"
#include "wire/kafka/marker_batch.hpp"

namespace lance::actors {

namespace {

/// From so many bytes on the checksum of a payload is taken from its header and combined with the
/// others, rather than computed again.
constexpr std::uint32_t sums_from = 8 * KiB;

// Open transactions change neither where a log begins nor where a term ends. A consumer that heard
// the stable end as the end of its term would believe that the log was truncated.
wire::isolation effective_isolation(const read_request& request) noexcept {
  const auto* lookup = std::get_if<position_lookup>(&request.what);
  const bool whole_log = lookup != nullptr && (lookup->kind == wire::lookup_kind::earliest ||
                                               lookup->kind == wire::lookup_kind::local_start ||
                                               lookup->kind == wire::lookup_kind::term_end);
  return whole_log ? wire::isolation::uncommitted : request.isolation;
}

// Returns whether a lookup has failed because compaction has removed all batches behind its place.
bool is_final_gap(const error& why, const storage::log& log) noexcept {
  return why.code == errc::offset_out_of_range && log.compacted() != nullptr;
}

bool lacks_chunk(const auto& found) noexcept {
  return !found && found.error().code == errc::not_here;
}

bool is_remote(byte_offset offset, const storage::log& log) noexcept {
  return log.remote() != nullptr && offset < log.remote()->border().offset;
}

// A very short batch cannot be streamed. Its response must not copy a long run after it.
result<bool> precedes_long_run(storage::log& log, const storage::located_batch& batch,
                               batch_number end) {
  if (wire::kafka::fits_padded_abort(batch.entry.payload_length) || log.compacted() != nullptr)
    return false;
  const storage::run_limits limits{.end = end, .payload_bytes = MiB, .buffer_bytes = MiB};
  return log.segment_of(batch.number)
      .and_then([&](const auto& in) {
        return storage::plan_run(log, in, batch_number{batch.number.value + 1}, limits);
      })
      .map([](const auto& next) {
        return !next.blocked && next.run.payload_bytes >= 2 * storage::run_pool::disk_bytes_min;
      });
}

} // namespace

result<byte_offset> fetcher::offset_of(record_number record, storage::log& log,
                                       const visible_part& visible) {
  if (record < visible.first_of(log) || record > visible.records)
    return fail(errc::offset_out_of_range);
  const auto there = log.readable_from(record);
  if (there >= visible.records)
    return visible.end;
  if (log.compacted() != nullptr && there < log.compacted()->border.record)
    return offset_below_border(there, log);
  const auto found = log.find_record(there);
  return found ? result<byte_offset>{found->entry.offset} : tl::unexpected(found.error());
}

result<> fetcher::find_start(data_fetch& wanted, storage::log& log, const visible_part& visible) {
  if (!wanted.record)
    return {};
  const auto found = offset_of(*wanted.record, log, visible);
  wanted.start = lacks_chunk(found) ? log.remote()->missing().metadata.facts.first_offset
                                    : found.value_or(byte_offset{~std::uint64_t{0}});
  return found ? result<>{} : tl::unexpected(found.error());
}

bool fetcher::should_wait(const read_request& request, const storage::log& log,
                          const visible_part& visible) {
  const auto* data = request.fetch();
  if (data == nullptr || !data->batches || request.max_wait_ms == 0)
    return false;
  const auto end = visible.end_for(request.isolation).offset.value;
  const auto start = visible.readable_from(log, data->start).value;
  const auto wanted = std::max<std::uint64_t>(data->min_bytes, 1);
  return start <= visible.end.value && end - std::min(start, end) < wanted;
}

bool fetcher::begin(const read_request& wanted, runtime::message_ref<read_reply>& reply,
                    storage::log& log, const visible_part& visible, std::uint32_t buffers,
                    buffer_claim claim, std::optional<storage::moment> now) {
  LANCE_CHECK(!request_);
  log_ = &log;
  visible_ = visible.seen_by(effective_isolation(wanted), log);
  committed_ = visible.end_for(wire::isolation::uncommitted);
  now_ = now ? *now : log.now();
  auto& answer = *reply;
  held_ = first_ = answer.buffers.size();
  held_bytes_ = held_ == 0 ? 0 : answer.sizes.back();
  streamed_bytes_ = planned_runs_ = 0;
  first_byte_ = 0;
  const auto held = std::accumulate(answer.sizes.begin(), answer.sizes.end(), std::uint64_t{0});
  most_ = buffers * replies_.buffer_bytes() - reply_headroom;
  most_ -= std::min(most_, held);
  answer.to = wanted.from;
  answer.log = wanted.log;
  answer.kind = wanted.reply_kind();
  const auto* data = wanted.fetch();
  answer.start = answer.next = data != nullptr ? data->start : byte_offset{};
  answer.end = visible_.end;
  answer.records.ends = {visible.records, visible.seen_by(wire::isolation::committed, log).records};
  answer.start_record = record_number{};
  answer.received_ns = wanted.received_ns;
  answer.done = true;
  answer.catching_up = answer.compacted = false;
  answer.batch_count = 0;
  answer.damaged = answer.damaged_end = byte_offset{};
  entries_.clear();
  aborted_.clear();
  sums_known_.clear();
  begin_ = at_ = end_ = {};
  from_memory_ = true;

  request_ = wanted;
  reply_ = std::move(reply);
  if (data == nullptr) {
    look_up(std::get<position_lookup>(wanted.what));
    return true;
  }
  if (wanted.answers_empty) {
    answer.start_record = data->record.value_or(visible_.first_of(log));
    answer.end = std::max(answer.end, std::min(data->start, committed_.offset));
    end(true);
    return true;
  }
  const auto planned = data->batches ? plan_batches() : plan_bytes();
  if (!planned) {
    end(false, planned.error().code);
    return true;
  }
  if (planned->empty()) {
    end(true);
    return true;
  }
  const auto bytes = planned->bytes() + fetch().front_bytes;
  if (bytes + reply_headroom > std::uint64_t{replies_.count()} * replies_.buffer_bytes()) {
    end(false, errc::too_large); // one batch, larger than all reply buffers together: never fits
    return true;
  }
  if (!reserve(*planned, claim)) {
    release();
    reply = std::move(reply_);
    return false;
  }
  fill(*planned);
  return true;
}

void fetcher::fill(const plan& planned) {
  at_ = planned.begin;
  end_ = planned.end;
  begin_filling();
}

// From where this read begins in the reply: the entries, and then what they speak of.
void fetcher::begin_filling() {
  filling_ = first_;
  filled_ = first_byte_ + fetch().front_bytes;
  begin_ = at_;
  auto* const data = reply_->buffers[first_].data() + (first_ == 0 ? reply_headroom : 0);
  if (reply_->compacted) {
    std::ranges::copy(wire::to_array(bounds_), data + filled_);
    filled_ += wire::compaction_bounds_bytes;
  }
  for (const auto& entry : entries_) {
    const auto encoded = wire::encode(entry);
    std::memcpy(data + filled_, encoded.data(), encoded.size());
    filled_ += static_cast<std::uint32_t>(encoded.size());
  }
  const auto& sizes = reply_->sizes;
  data_at_ = std::accumulate(sizes.begin(), sizes.begin() + static_cast<std::ptrdiff_t>(first_),
                             std::uint64_t{filled_});
  sums_known_.clear();
  if (at_ == end_) // Only a blank plan reads nothing.
    return end_with_blank_batch(data + filled_);
  read_on();
}

// Retention, compaction or an offload has removed the segment during the read. The reply has what
// was read, or the fetch is planned again within the buffers that it holds.
void fetcher::go_on_after_retention() {
  if (request_->part || fetch().record)
    return end(false, errc::throttled); // the client asks for it again, with all others
  auto& buffers = reply_->buffers;
  const auto keep = [&](std::size_t count) {
    buffers.erase(buffers.begin() + static_cast<std::ptrdiff_t>(count), buffers.end());
    reply_->sizes.resize(count);
  };
  if (!fetch().batches && (filling_ > 0 || filled_ > 0)) {
    reply_->next = at_;
    keep(filling_ + (filled_ > 0 ? 1U : 0U));
    return end(true);
  }
  most_ = static_cast<std::uint32_t>(buffers.size()) * replies_.buffer_bytes() - reply_headroom;
  entries_.clear();
  aborted_.clear();
  reply_->compacted = false;
  reply_->batch_count = 0;
  const auto planned = fetch().batches ? plan_batches() : plan_bytes();
  if (!planned)
    return end(false, planned.error().code);
  const auto bytes = fetch().front_bytes + planned->bytes();
  if (bytes > most_)
    return end(false, errc::throttled); // a large batch is next; asked again, it gets its buffers
  const auto each = replies_.buffer_bytes();
  const bool nothing = planned->empty();
  keep(nothing ? 0 : (bytes + reply_headroom + each - 1) / each);
  std::fill(reply_->sizes.begin(), reply_->sizes.end(), 0);
  if (nothing)
    return end(true);
  fill(*planned);
}

void fetcher::look_up(const position_lookup& wanted) {
  auto& answer = *reply_;
  auto& log = *log_;
  answer.lookup = wanted.kind;
  const auto to_end = [&] {
    answer.next = visible_.end;
    answer.start_record = visible_.records;
    answer.time_ns = 0;
    end(true);
  };
  const auto to_batch = [&](result<storage::located_batch> found, record_number first) {
    if (found && found->entry.offset < visible_.begin) { // it is deleted, and the next one is not
      if (visible_.begin >= visible_.end)
        return to_end();
      found = log.find_offset(visible_.begin);
    }
    if (!found && !is_final_gap(found.error(), log))
      return end(false, found.error().code);
    if (!found || found->number >= visible_.next)
      return to_end();
    answer.next = found->entry.offset;
    answer.start_record = std::max(found->entry.first_record, first);
    answer.time_ns = storage::told_ns(found->entry.appended(), now_);
    answer.records.in_term = found->entry.in_term;
    end(true);
  };
  const auto value = wanted.value;
  switch (wanted.kind) {
  case wire::lookup_kind::latest:
    return to_end();
  case wire::lookup_kind::local_start:
    if (log.remote() != nullptr && visible_.first_of(log) < log.remote()->border().record)
      return look_up_local_start();
    [[fallthrough]];
  case wire::lookup_kind::earliest:
    if (log.front() != nullptr && visible_.first_of(log) < log.front()->border().record)
      return look_up_front_start();
    if (visible_.start_of(log) >= visible_.end)
      return to_end();
    return to_batch(log.find_start(visible_.start_of(log)), visible_.first);
  case wire::lookup_kind::near_offset: {
    const auto there = visible_.readable_from(log, byte_offset{value});
    if (there >= visible_.end)
      return to_end();
    const auto found = log.find_offset(there);
    return lacks_chunk(found) ? look_up_row(wanted) : to_batch(found, visible_.first);
  }
  case wire::lookup_kind::near_record:
  case wire::lookup_kind::record: {
    const auto there = visible_.readable_from(log, record_number{value});
    if (there >= visible_.records)
      return to_end(); // not written yet: the next batch, or a later one, will hold it
    const bool deleted = record_number{value} < visible_.first;
    const auto found = log.find_record(there);
    if (lacks_chunk(found) && wanted.kind == wire::lookup_kind::near_record)
      return look_up_row(wanted);
    return to_batch(found, deleted ? visible_.first : record_number{});
  }
  case wire::lookup_kind::time_ns:
  case wire::lookup_kind::record_time_ms: {
    const auto found = wanted.kind == wire::lookup_kind::time_ns ? log.find_time(value)
                                                                 : log.find_record_time(value);
    if (!found && found.error().code == errc::offset_out_of_range)
      return to_end(); // nothing that young: the next batch will be
    return to_batch(found, visible_.first);
  }
  case wire::lookup_kind::term_end:
    return look_up_term_end(wanted.term_end);
  case wire::lookup_kind::newest_record:
    return look_up_newest_record(record_number{value});
  case wire::lookup_kind::deletions:
    answer.next = byte_offset{wanted.deletions};
    answer.start_record = committed_.record;
    answer.time_ns = visible_.first.value;
    return end(true);
  case wire::lookup_kind::sent: // log_readers::fetched() fills in the answers to these two.
  case wire::lookup_kind::uploaded_end:
    return end(true);
  }
}

// The log begins where it did before it got its front part. Time and term are those of its first
// batch, and the answer never waits.
void fetcher::look_up_front_start() {
  auto& answer = *reply_;
  answer.next = visible_.start_of(*log_);
  answer.start_record = visible_.first_of(*log_);
  answer.time_ns = 0;
  const auto found = log_->front()->glance_at(answer.next);
  if (!found && found.error().code != errc::offset_out_of_range)
    return end(false, found.error().code);
  if (found && found->number < visible_.next) {
    answer.time_ns = storage::told_ns(found->appended, now_);
    answer.records.in_term = found->in_term;
  }
  end(true);
}

void fetcher::look_up_local_start() {
  const auto& border = log_->remote()->border();
  reply_->next = border.offset;
  reply_->start_record = border.record;
  reply_->time_ns = 0;
  end(true);
}

void fetcher::look_up_row(const position_lookup& wanted) {
  auto& answer = *reply_;
  const auto& row = log_->remote()->missing().metadata;
  const bool is_last = wanted.kind == wire::lookup_kind::near_record &&
                       wanted.value + 1 == row.facts.end_record.value;
  answer.next = std::max(row.facts.first_offset, visible_.begin);
  answer.start_record = std::max(row.facts.first_record, visible_.first);
  answer.time_ns = storage::told_ns(row.facts.first_moment(), now_);
  answer.records.in_term = is_last ? row.last_term : row.first_term;
  end(true);
}

void fetcher::look_up_term_end(batch_number term_end) {
  auto& answer = *reply_;
  answer.next = visible_.end;
  answer.start_record = visible_.records;
  if (const auto next = std::max(term_end, log_->start_number()); next < visible_.next) {
    const auto found = log_->find_number(next);
    if (!found)
      return end(false, found.error().code);
    answer.next = std::max(found->entry.offset, visible_.begin);
    answer.start_record = std::max(found->entry.first_record, visible_.first);
  }
  end(true);
}

void fetcher::look_up_newest_record(record_number from) {
  auto& answer = *reply_;
  answer.next = visible_.end;
  answer.start_record = visible_.records;
  answer.range_end = {};
  const auto first_readable = visible_.readable_from(*log_, byte_offset{});
  const bool skips = from > visible_.first_of(*log_);
  from = skips ? visible_.readable_from(*log_, from) : visible_.first;
  if (first_readable >= visible_.end || (skips && from >= visible_.records))
    return end(true);
  // A remote part passes over hidden records itself, and its first batch would need a load.
  auto* const part = is_remote(first_readable, *log_) ? log_->remote() : nullptr;
  const auto oldest = part != nullptr && (!skips || from < part->border().record)
                          ? storage::located_batch{log_->first_number(), {}}
                      : skips ? log_->find_record(from)
                              : log_->find_offset(first_readable);
  if (oldest ? oldest->number >= visible_.next : is_final_gap(oldest.error(), *log_))
    return end(true);
  if (!oldest)
    return end(false, oldest.error().code);
  const auto found = part != nullptr
                         ? part->find_newest_from(from, oldest->number, visible_.next, log_->now())
                         : log_->find_newest_records(oldest->number, visible_.next);
  if (!found)
    return end(false, found.error().code);
  answer.next = found->first.entry.offset;
  answer.start_record = std::max(found->first.entry.first_record, visible_.first);
  answer.range_end = found->second.entry.original_end();
  end(true);
}

result<fetcher::plan> fetcher::plan_bytes() {
  const auto& wanted = fetch();
  const auto visible = std::max({visible_.end, wanted.start, log_->start_offset()});
  if (wanted.start > committed_.offset) {
    reply_->catching_up = true;
    return plan{};
  }
  auto begin = visible_.readable_from(*log_, wanted.start);
  if (log_->compacted() != nullptr && begin < log_->compacted()->border.offset &&
      wanted.max_bytes > 0)
    return refuse_gaps();
  const auto most = std::min<std::uint64_t>(wanted.max_bytes, most_);
  if (most > 0 && begin < visible && is_remote(begin, *log_)) {
    const auto found = log_->find_offset(begin);
    if (const auto held = found ? hold_piece(*found) : tl::unexpected{found.error()}; !held)
      return tl::unexpected{held.error()};
    begin = std::max(begin, found->entry.offset);
  }
  const auto last = piece != nullptr ? piece->facts().end_offset : log_->readable_to(begin);
  const auto end = std::min({visible, last, byte_offset{begin.value + most}});
  // Nothing at all asked for: the offset is repeated, also below the log's start.
  reply_->next = most == 0 ? wanted.start : end;
  return plan{begin, std::max(begin, end), 0};
}

result<fetcher::plan> fetcher::plan_batches() {
  const auto& wanted = fetch();
  if (wanted.start > committed_.offset)
    return fail(errc::offset_out_of_range);
  const auto from = visible_.readable_from(*log_, wanted.start);
  if (from == visible_.end && from.value > 0 && reads_gaps() &&
      wanted.record.value_or(visible_.records) < visible_.records)
    return plan_final_gap(byte_offset{from.value - 1}); // The last records are lost.
  if (from >= visible_.end)
    return plan_no_batches(from);
  return log_->compacted() == nullptr ? plan_segments(from) : plan_compacted_log(from);
}

result<fetcher::plan> fetcher::plan_segments(byte_offset from) {
  const auto& wanted = fetch();
  const auto visible = visible_.end;
  auto found = log_->find_offset(from);
  if (!found)
    return tl::unexpected{found.error()};
  if (const auto held = hold_piece(*found); !held)
    return tl::unexpected{held.error()};
  std::uint64_t bytes = 0;
  const auto begin = found->entry.offset;
  auto end = begin;
  reply_->start_record = std::max(found->entry.first_record, visible_.first);
  const auto in_term = reply_->records.in_term = found->entry.in_term;
  std::size_t most_batches = batches_max;
  constexpr auto run_bytes_min = storage::run_pool::disk_bytes_min;
  if (wanted.streamed_bytes > 0 && visible.value >= begin.value + run_bytes_min &&
      std::max(wanted.streamed_bytes, found->entry.payload_length) >= run_bytes_min) {
    if (const auto streams = plan_runs(*found); !streams || *streams)
      return streams.map([](bool) { return plan{}; });
    const auto leaves_alone =
        piece == nullptr ? precedes_long_run(*log_, *found, visible_.next) : false;
    if (storage::is_loading(leaves_alone))
      return tl::unexpected{leaves_alone.error()};
    if (leaves_alone.value_or(false))
      most_batches = 1;
  }
  auto in = piece != nullptr ? storage::remote::pinned_chunk::as_segment(piece) : nullptr;
  while (entries_.size() < most_batches) {
    const auto& entry = found->entry;
    if (entry.in_term != in_term && wanted.formats) // a reply tells one term
      break;
    if (entry.control) { // our own, not the client's
      found = next_batch(found->number, in);
      if (!found)
        break;
      continue;
    }
    if (!has_room(bytes, entry))
      break;
    if (const auto known = entry.transactional || entry.sparse ? admit(*found, begin) : result<>{};
        !known) {
      if (entries_.empty())
        return tl::unexpected{known.error()};
      break;
    }
    bytes += wire::batch_entry_bytes + entry.payload_length;
    entries_.push_back(entry_for(entry));
    if (log_->compacted() != nullptr && !entry.transactional)
      note_no_marker();
    end = byte_offset{entry.offset.value + entry.payload_length};
    if (end >= visible)
      break;
    found = next_batch(found->number, in);
    if (!found || found->entry.offset != end) // an index that does not add up: the reader will see
      break;
  }
  // A reply waits for the index of its first segment, but not for further ones: a log keeps only a
  // few segments open.
  if (storage::is_loading(found) && in != nullptr && in->facts().first_offset <= begin)
    return tl::unexpected{found.error()};
  reply_->next = std::max(from, end);
  reply_->batch_count = static_cast<std::uint32_t>(entries_.size());
  return plan{begin, end, static_cast<std::uint32_t>(entries_.size() * wire::batch_entry_bytes)};
}

result<bool> fetcher::plan_runs(const storage::located_batch& first) {
  if (runs_ == nullptr || log_->compacted() != nullptr)
    return false;
  auto permit = reply_->run_permit != nullptr ? reply_->run_permit : runs_->permit_response();
  if (permit == nullptr)
    return false;
  auto& runs = reply_->runs;
  const auto before = runs.size();
  auto bytes = fetch().streamed_bytes;
  if (request_->turn_ns != 0) // A turn beside producers pays for no more.
    bytes = std::min(bytes, fetched_bytes_max);
  const storage::run_limits limits{.end = visible_.next,
                                   .payload_bytes = bytes,
                                   .whole_first = fetch().whole_first,
                                   .includes_aborted =
                                       request_->isolation == wire::isolation::uncommitted};
  const auto planned =
      piece != nullptr ? runs_->plan_chunk(*log_, *piece, first, limits, fetch().runs_ahead, runs)
                       : runs_->plan(*log_, first, limits, fetch().runs_ahead, runs);
  if (runs.size() == before)
    return planned.map([] { return false; });
  reply_->run_permit = std::move(permit);
  planned_runs_ = static_cast<std::uint32_t>(runs.size() - before);
  for (const auto& each : std::span{runs}.subspan(before))
    streamed_bytes_ += each.payload_bytes;
  reply_->next = byte_offset{first.entry.offset.value + streamed_bytes_};
  if (piece != nullptr)
    piece->note_read(reply_->next);
  reply_->batch_count = static_cast<std::uint32_t>(runs.back().end.value - first.number.value);
  return true;
}

// A reply that begins in the remote part comes from one piece, which the fetcher pins until it
// ends.
result<> fetcher::hold_piece(const storage::located_batch& first) {
  if (log_->remote() == nullptr || first.number >= log_->border())
    return {};
  auto opened = log_->remote()->open_chunk(first);
  if (!opened)
    return tl::unexpected{opened.error()};
  piece = std::move(*opened);
  return {};
}

result<storage::located_batch> fetcher::next_batch(batch_number previous,
                                                   std::shared_ptr<storage::segment>& in) {
  const batch_number number{previous.value + 1};
  if (in == nullptr || number >= in->facts().end_number()) {
    if (piece != nullptr)
      return fail(errc::offset_out_of_range);
    in.reset(); // The log may have to close this segment to open the next one.
    auto opened = log_->segment_of(number);
    if (!opened)
      return tl::unexpected{opened.error()};
    in = *std::move(opened);
  }
  const auto entry = in->index().entry(number.value - in->facts().id.first.value);
  if (in->index().failed())
    return tl::unexpected{in->index().failure()};
  return storage::located_batch{number, entry};
}

// Refuses a sparse or transactional batch that the client cannot read, and notes an aborted one.
// The outcome is taken before the batch is read, because retention may delete it meanwhile. A batch
// whose marker is lost counts as damaged for committed readers.
result<> fetcher::admit(const storage::located_batch& batch, byte_offset begin) {
  if (batch.entry.sparse && !reads_gaps())
    return entries_.empty() ? refuse_gaps() : fail(errc::unsupported);
  if (!batch.entry.transactional || request_->isolation == wire::isolation::uncommitted)
    return {};
  const auto& entry = batch.entry;
  const auto aborted = log_->is_aborted(batch);
  if (!aborted) {
    reply_->damaged = entry.offset;
    reply_->damaged_end = entry.end_offset();
    return tl::unexpected{aborted.error()};
  }
  // A client that knows no record batches would deliver a marker or a blank batch as a record, and
  // would take a missing one for lost data.
  if (!fetch().formats && (*aborted || entry.marker))
    return fail(errc::unsupported);
  if (*aborted)
    aborted_.push_back({entry.offset.value - begin.value, entry.payload_length});
  return {};
}

// A committed reader may start behind the stable end. It then hears that the log ends at its start,
// because clients give up a position that lies behind the end.
result<fetcher::plan> fetcher::plan_no_batches(byte_offset from) {
  reply_->next = from;
  reply_->end = std::min(from, committed_.offset);
  reply_->start_record = from == visible_.end ? visible_.records : committed_.record;
  if (from > visible_.end && from < committed_.offset) {
    const auto found = log_->find_offset(from);
    if (!found)
      return tl::unexpected{found.error()};
    reply_->start_record = found->entry.first_record;
  }
  return plan{};
}

bool fetcher::reserve(const plan& planned, buffer_claim claim) {
  const auto each = replies_.buffer_bytes();
  auto& buffers = reply_->buffers;
  const auto heads = std::uint64_t{fetch().front_bytes} + planned.entry_bytes;
  auto beyond = fetch().front_bytes + planned.bytes(); // the buffers that are here
  if (held_ == 0) {
    beyond += reply_headroom;
  } else if (const auto left = each - held_bytes_ - (held_ == 1 ? reply_headroom : 0);
             left > heads) { // which lie in one piece
    first_ = held_ - 1;
    first_byte_ = held_bytes_;
    beyond -= std::min<std::uint64_t>(beyond, left);
  }
  const auto wanted = held_ + (beyond + each - 1) / each;
  const auto more = static_cast<std::uint32_t>(wanted - held_);
  if (more > 0 && !(claim.takes && replies_.can_take(std::max(
                                       more, std::min(more + claim.spare, replies_.count())))))
    return false;
  while (buffers.size() < wanted) {
    auto buffer = replies_.take();
    if (!buffer) { // all or none, so that two large replies never wait for each other
      buffers.erase(buffers.begin() + static_cast<std::ptrdiff_t>(held_), buffers.end());
      return false;
    }
    buffers.push_back(std::move(buffer));
  }
  reply_->sizes.resize(wanted, 0);
  return true;
}

void fetcher::read_on() {
  auto& buffer = reply_->buffers[filling_];
  const auto front = (filling_ == 0 ? reply_headroom : 0) + filled_;
  const auto room = std::min<std::uint64_t>(buffer.size() - front, end_.value - at_.value);
  shape = storage::read_shape::bytes;
  storage::read_operation::start = at_;
  into = {buffer.data() + front, room};
  wanted_end = end_;
  // Only Kafka's responses are streamed, and they need no checksum.
  sums_from_bytes = fetch().streamed_bytes > 0 ? ~std::uint32_t{0} : sums_from;
  reader_.start(*this, *log_);
}

void fetcher::finished(result<storage::read_outcome> outcome) {
  const bool gone =
      outcome ? outcome->start > at_ : outcome.error().code == errc::offset_out_of_range;
  if (gone && !compacted && !piece && at_ < log_->start_offset())
    return go_on_after_retention();
  if (!outcome && outcome.error().code == errc::corrupt)
    return end_before_damage();
  if (!outcome)
    return end(false, outcome.error().code);
  if (outcome->bytes == 0)
    return end(false, errc::internal); // planned within what is durable: there must be something
  if (!fetch().batches)
    if (const auto found =
            std::ranges::find_if(batches, [](const auto& each) { return each.entry.record_batch; });
        found != batches.end())
      return end_before_record_batch(found->entry.offset);
  filled_ += outcome->bytes;
  from_memory_ = from_memory_ && outcome->from_memory;
  for (const auto& each : sums) // a batch that lies in two buffers comes twice
    if (sums_known_.empty() || sums_known_.back().offset < each.offset)
      sums_known_.push_back(each);
  at_ = outcome->next;
  reply_->sizes[filling_] = filled_;
  if (at_ >= end_)
    return end(true);
  const auto front = filling_ == 0 ? reply_headroom : 0;
  if (front + filled_ == reply_->buffers[filling_].size()) {
    ++filling_;
    filled_ = 0;
  }
  read_on();
}

// What is whole before a damaged batch is answered; only who asks for the batch itself is refused.
void fetcher::end_before_damage() {
  auto& answer = *reply_;
  if (damaged) {
    answer.damaged = damaged->offset;
    answer.damaged_end = damaged->end;
  }
  if (at_ == begin_)
    return end(false, errc::corrupt);
  if (!fetch().batches) {
    answer.next = at_;
    return end(true);
  }
  // The entries stand in front of the data, and are fewer now: once more, up to here. The damaged
  // batch itself may have begun in memory.
  auto cut = entries_.begin();
  for (end_ = begin_; end_.value + cut->payload_length <= at_.value; ++cut)
    end_ = byte_offset{end_.value + cut->payload_length};
  answer.next = cut->offset;
  entries_.erase(cut, entries_.end());
  std::erase_if(aborted_, [&](const payload_place& each) {
    return begin_.value + each.begin + each.length > at_.value;
  });
  if (entries_.empty())
    return end(false, errc::corrupt);
  answer.batch_count = static_cast<std::uint32_t>(entries_.size());
  at_ = begin_;
  std::fill(answer.sizes.begin() + static_cast<std::ptrdiff_t>(first_), answer.sizes.end(), 0U);
  answer.sizes[first_] = first_byte_;
  begin_filling();
}

// Clients of LWP v1 take all payloads for their own records: they would misread Kafka's.
void fetcher::end_before_record_batch(byte_offset begin) {
  const auto more = begin.value - std::min(begin, at_).value;
  at_ = byte_offset{at_.value + more};
  filled_ += static_cast<std::uint32_t>(more);
  reply_->sizes[filling_] = filled_;
  reply_->next = at_;
  end(at_ > begin_, errc::unsupported);
}

// Those of payloads that are in the reply as a whole.
void fetcher::note_sums() {
  for (const auto& each : sums_known_)
    if (each.offset >= begin_ && each.offset.value + each.bytes <= at_.value)
      reply_->sums.push_back(
          {data_at_ + (each.offset.value - begin_.value), each.bytes, each.kind, each.value});
}

void fetcher::note_records() {
  auto& told = reply_->records;
  told.begin = std::min(visible_.first_of(*log_), committed_.record);
  const auto* data = request_->fetch();
  const auto asked = data != nullptr ? data->record : std::nullopt;
  told.next =
      entries_.empty()
          ? std::max(reply_->start_record, asked.value_or(told.begin))
          : record_number{entries_.back().first_record.value + entries_.back().record_count};
  if (planned_runs_ > 0)
    told.next = reply_->runs.back().end_record;
  told.end = std::max(visible_.records, told.next);
}

void fetcher::end(bool done, errc refusal) {
  if (done) {
    note_sums();
    note_records();
    if (!aborted_.empty())
      blank_batches(*reply_, data_at_, aborted_);
  }
  reply_->done = done;
  reply_->refusal = refusal;
  auto& sizes = reply_->sizes;
  if (!done) {
    sizes.resize(held_);
    auto& buffers = reply_->buffers;
    buffers.erase(buffers.begin() + static_cast<std::ptrdiff_t>(held_), buffers.end());
    if (held_ > 0)
      sizes.back() = held_bytes_;
  }
  while (sizes.size() > held_ && sizes.back() == 0) { // ended sooner than was planned
    sizes.pop_back();
    reply_->buffers.pop_back();
  }
  owner_.fetched(*this);
}

} // namespace lance::actors
