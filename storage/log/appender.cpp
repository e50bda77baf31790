#include "storage/log/appender.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "runtime/check.hpp"
#include "runtime/plant.hpp"
#include "runtime/released_formats.hpp"

namespace lance::storage {

using runtime::plant;
using runtime::planted;

namespace {

std::uint64_t length_of(std::span<const byte_view> pieces) noexcept {
  std::uint64_t sum = 0;
  for (const auto& piece : pieces)
    sum += piece.size();
  return sum;
}

// Whether the flags are the caller's to set, and fit the rest.
bool flags_hold(const append_request& request) noexcept {
  using namespace batch_flag;
  constexpr auto of_kafka = record_batch | counts_records;
  const auto has = [&](std::uint32_t flag) { return (request.flags & flag) != 0; };
  if (has(~std::uint32_t{control | source_compressed | of_kafka | transactional | marker | sparse |
                         copied}) ||
      (request.flags & (sparse | record_batch)) == sparse)
    return false;
  if (has(transactional | marker)) {
    batch_header header;
    header.flags = request.flags;
    header.record_count = request.record_count;
    header.record_time_ms = request.record_time_ms;
    header.producer_id = request.producer_id;
    header.producer_sequence = request.producer_sequence;
    return is_valid_in_transaction(header);
  }
  if (has(control))
    return request.record_count == 0 && request.record_time_ms == 0 && !has(of_kafka);
  return request.record_time_ms <= (has(record_batch) ? record_time_ms_max : 0) &&
         (!has(counts_records) || (request.producer_id != 0 && request.record_count > 0 &&
                                   request.producer_sequence < record_sequences));
}

} // namespace

struct appender::place {
  bool rolls = false;
  std::uint64_t position = 0;
};

appender::appender(const append_start& start, const options& chosen, runtime::buffer_pool& pool,
                   stamp_identity identity, append_arena* shared)
    : at_(start), limits_{chosen.payload_bytes_max, chosen.producer_bytes_max,
                          chosen.segment_bytes},
      identity_(identity), keys_(identity.node, identity.actor, start.last_key),
      term_(start.last_term), grant_(start.grant), own_(pool), shared_(shared),
      producers_(start.producers) {}

result<sealed_batch> appender::append(const append_request& request) {
  const auto length = length_of(request.payload);
  const bool control = (request.flags & batch_flag::control) != 0;
  if (length > limits_.payload_bytes_max)
    return fail(errc::too_large);
  if ((length == 0 && !control) || !flags_hold(request))
    return fail(errc::invalid_request);
  const bool deletes = control && request.producer_sequence != 0;
  if (deletes && request.producer_sequence > at_.next_record.value)
    return fail(errc::invalid_request);
  if (request.formats < runtime::kafka_level &&
      (deletes || (request.flags & (batch_flag::record_batch | batch_flag::counts_records)) != 0))
    return fail(errc::unsupported);
  static_assert(runtime::compaction_level == runtime::transactions_level);
  if ((request.flags & (batch_flag::transactional | batch_flag::sparse)) != 0 &&
      request.formats < runtime::transactions_level)
    return fail(errc::unsupported);
  if ((request.flags & batch_flag::copied) != 0 && request.formats < runtime::mirrors_level)
    return fail(errc::unsupported);
  const auto where = find_place(batch_header_bytes + length, rolling::when_ready,
                                request.urgent || (request.flags & batch_flag::marker) != 0);
  if (!where)
    return tl::unexpected(where.error());
  if (!reserve(*where, batch_header_bytes + length))
    return fail(errc::exhausted);

  batch_header header;
  header.payload_length = static_cast<std::uint32_t>(length);
  stamp(header, request);
  if (where->rolls)
    header.flags |= batch_flag::starts_segment;
  return seal(*where, header, nullptr, request.payload);
}

result<sealed_batch> appender::append_copy(byte_view encoded, std::span<const byte_view> payload,
                                           bool urgent) {
  auto decoded = decode(encoded);
  if (!decoded)
    return tl::unexpected(decoded.error());
  auto& header = *decoded;
  const bool rolls = header.has(batch_flag::starts_segment);
  const auto previous = rolls ? chain_seed(at_.log, at_.next_number) : at_.previous_crc;
  if (header.log != at_.log || header.number != at_.next_number ||
      header.offset != at_.next_offset || header.first_record != at_.next_record ||
      header.in_term < at_.last_term || header.key <= at_.last_key || (!rolls && !at_.in_segment) ||
      length_of(payload) != header.payload_length || !chained(encoded, previous) ||
      (!rolls && at_.position + header.image_bytes() > max_segment_bytes))
    return fail(errc::bad_format);
  const auto where = find_place(header.image_bytes(), rolls ? rolling::now : rolling::never,
                                urgent || header.has(batch_flag::marker));
  if (!where)
    return tl::unexpected(where.error());
  if (!reserve(*where, header.image_bytes()))
    return fail(errc::exhausted);
  keys_ = wire::sort_key_source{identity_.node, identity_.actor, header.key};
  return seal(*where, header, encoded.data(), payload);
}

producer_judgement appender::judge(const producer_stamp& stamp, std::uint64_t elapsed_ns,
                                   std::uint32_t formats) {
  if (!takes_batches())
    return {};
  auto judged = producers_.judge(stamp);
  if (judged.verdict == producer_verdict::fresh &&
      !producers_.make_room(stamp, elapsed_ns,
                            formats < 2 ? producer_table::rows_max_v1 : producer_table::rows_max))
    judged.verdict = producer_verdict::no_room;
  if (judged.verdict == producer_verdict::fresh && stamp.producer != 0 &&
      !producers_.fits_in(limits_.producer_bytes_max) && !producers_.knows(stamp.producer))
    judged.verdict = producer_verdict::no_room;
  if (judged.verdict == producer_verdict::duplicate && planted(plant::duplicate_appended))
    judged.verdict = producer_verdict::fresh;
  if (judged.verdict == producer_verdict::gap && planted(plant::gap_taken))
    judged.verdict = producer_verdict::fresh;
  return judged;
}

transaction_judgement appender::judge_transactional(const producer_stamp& stamp,
                                                    std::optional<std::uint32_t> joined,
                                                    bool from_zero, std::uint64_t elapsed_ns) {
  if (!takes_batches())
    return {};
  auto judged = producers_.judge_transactional(stamp, joined, from_zero);
  if (judged.verdict == producer_verdict::fresh && !producers_.knows(stamp.producer))
    judged.verdict = judge(stamp, elapsed_ns).verdict;
  return judged;
}

bool appender::collect(sealed_run& into) {
  into.clear();
  auto& next = finished_.empty() ? filling_ : finished_;
  if (next.empty())
    return false;
  // A log with short runs keeps its vectors, so that its owner can prefetch them.
  constexpr std::size_t short_run = 4;
  if (next.batches.capacity() > short_run || next.chunks.capacity() > short_run) {
    std::swap(into, next);
    return true;
  }
  into.log = next.log;
  into.segment = next.segment;
  into.starts_segment = next.starts_segment;
  into.begin = next.begin;
  into.end = next.end;
  for (auto& chunk : next.chunks)
    into.chunks.push_back(std::move(chunk));
  for (const auto& batch : next.batches)
    into.batches.push_back(batch);
  next.clear();
  return true;
}

void appender::set_grant(const append_grant& grant) noexcept {
  grant_ = grant;
  if (&arena() != &own_)
    (void)release_idle();
}

std::optional<segment_id> appender::end_segment() noexcept {
  if (!at_.in_segment)
    return std::nullopt;
  at_.in_segment = false;
  (void)release_idle();
  return at_.segment;
}

void appender::set_term(term now) {
  LANCE_CHECK(now >= term_, now.value, term_.value);
  term_ = now;
}

append_start appender::hand_over() {
  LANCE_CHECK(filling_.empty() && finished_.empty());
  (void)release_idle();
  at_.producers = std::move(producers_);
  at_.grant = std::exchange(grant_, {.state = log_state::closed});
  return at_;
}

// Where a batch of `image_bytes` goes, judged by the newest grant; nothing is changed.
// An urgent batch needs no granted space, because the log allocates what it accepted.
result<appender::place> appender::find_place(std::uint64_t image_bytes, rolling wish,
                                             bool urgent) const {
  if (!takes_batches() || grant_.state == log_state::stalled)
    return fail(errc::read_only);
  const auto no_more =
      fail(grant_.state == log_state::no_space && !urgent ? errc::read_only : errc::exhausted);
  const bool ahead = at_.segments_begun > grant_.segment; // of what the grant knew
  const bool next_ready = !ahead && grant_.next_limit >= image_bytes && finished_.empty();
  const bool rolls = wish == rolling::now ||
                     (wish == rolling::when_ready && next_ready && at_.position >= grant_.roll_at);
  // Where another node began its segments, its option decides how long they are, not ours.
  const auto longest = wish == rolling::never ? max_segment_bytes : limits_.segment_bytes;
  if (at_.in_segment && !rolls && at_.position + image_bytes <= longest) {
    const auto limit = ahead ? grant_.next_limit : grant_.limit;
    if (at_.position + image_bytes > limit && !urgent)
      return no_more;
    return place{false, at_.position};
  }
  if (ahead || (grant_.next_limit < image_bytes && !urgent))
    return no_more;
  if (!finished_.empty())
    return fail(errc::exhausted);
  return place{true, 0};
}

bool appender::reserve(const place& where, std::uint64_t image_bytes) {
  return arena().reserve(at_.log, where.position, image_bytes);
}

void appender::stamp(batch_header& header, const append_request& request) {
  header.flags = request.flags;
  if (request.payload_sum == wire::checksum_kind::castagnoli)
    header.flags |= batch_flag::castagnoli;
  header.log = at_.log;
  header.number = at_.next_number;
  header.in_term = term_;
  header.offset = at_.next_offset;
  header.first_record = at_.next_record;
  header.record_count = request.record_count;
  header.payload_crc = request.payload_crc;
  header.producer_epoch = request.producer_epoch;
  header.append_time_ns =
      request.formats >= 2 ? request.wall_ns : std::max(request.wall_ns, at_.last_time_ns);
  header.key = keys_.next(request.elapsed_ns);
  header.producer_id = request.producer_id;
  header.producer_sequence = request.producer_sequence;
  header.record_time_ms = request.record_time_ms;
}

// Writes header and payload at the place found. From here on nothing fails.
result<sealed_batch> appender::seal(const place& where, batch_header& header,
                                    const std::byte* encoded, std::span<const byte_view> payload) {
  if (where.rolls)
    begin_segment({header.number, header.append_time_ns});
  std::array<std::byte, batch_header_bytes> bytes;
  if (encoded != nullptr)
    std::memcpy(bytes.data(), encoded, bytes.size());
  else
    encode(header, at_.previous_crc, bytes.data());

  sealed_batch batch{header, at_.segment, at_.position};
  if (filling_.empty()) {
    filling_.log = at_.log;
    filling_.segment = at_.segment;
    filling_.starts_segment = where.rolls;
    filling_.begin = at_.position;
  }
  auto& into = arena();
  into.write(bytes, filling_.chunks);
  for (const auto& piece : payload)
    into.write(piece, filling_.chunks);
  filling_.end = at_.position = batch.file_end();
  LANCE_CHECK(filling_.chunks.back().file_end() == at_.position, at_.position);
  filling_.batches.push_back(batch);
  producers_.appended(header);
  // Only the log's own table needs to know the stable end.
  if (header.has(batch_flag::marker) || header.deletes_before())
    producers_.settle(batch_number{header.number.value + 1});

  at_.previous_crc = header.header_crc;
  at_.next_number = batch_number{header.number.value + 1};
  at_.next_offset = header.end_offset();
  at_.next_record = header.end_record();
  at_.last_term = header.in_term;
  at_.last_key = header.key;
  at_.last_time_ns = header.append_time_ns;
  term_ = std::max(term_, header.in_term);
  return batch;
}

void appender::begin_segment(segment_id segment) {
  if (!filling_.empty())
    std::swap(filling_, finished_);
  at_.in_segment = true;
  at_.segment = segment;
  at_.position = 0;
  at_.previous_crc = chain_seed(at_.log, segment.first);
  ++at_.segments_begun;
}

} // namespace lance::storage
