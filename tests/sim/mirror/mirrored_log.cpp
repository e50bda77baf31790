#include "tests/sim/mirror/mirrored_log.hpp"

#include <algorithm>

#include "runtime/check.hpp"

namespace lance::sim::mirror {

namespace {

namespace flag = storage::batch_flag;
using storage::batch_outcome;

// Each append gives its buffer back, so all logs of all histories share a few.
runtime::buffer_pool& mirror_buffers() {
  static const auto pool =
      runtime::buffer_pool::make({.count = 8, .buffer_bytes = 256 * KiB}).value();
  return *pool;
}

storage::append_start empty_log(log_id id) {
  storage::append_start start;
  start.log = id;
  start.next_number = batch_number{1};
  start.grant.limit = start.grant.next_limit = storage::min_segment_bytes;
  return start;
}

std::int64_t first_offset_of(const stored_batch& batch) {
  return static_cast<std::int64_t>(batch.header.first_record.value);
}
std::int64_t end_offset_of(const stored_batch& batch) {
  return static_cast<std::int64_t>(batch.header.end_record().value);
}

} // namespace

mirrored_log::mirrored_log(environment& world, log_id log, std::uint32_t partition,
                           const source_log& original)
    : world_(world), partition_(partition), original_(original),
      appender_(empty_log(log), storage::options{}, mirror_buffers(), {node_id{1}, 0}) {}

void mirrored_log::elect(std::size_t node) {
  leader = node;
  in_term = term{in_term.value + 1};
  permit = {};
  appender_.set_term(in_term);
  world_.count(counted::election);
  world_.note("elected: log, node, term", appender_.log().value, node, in_term.value);
}

storage::append_request mirrored_log::request_for(const byte_view& payload) const {
  storage::append_request request;
  request.payload = {&payload, 1};
  request.payload_sum = wire::checksum_kind::castagnoli;
  request.payload_crc = wire::castagnoli(payload);
  request.wall_ns = request.elapsed_ns = world_.now_ns();
  return request;
}

void mirrored_log::keep(const storage::sealed_batch& sealed, batch_bytes bytes) {
  for (storage::sealed_run run; appender_.collect(run);) {
  }
  (void)appender_.release_idle();
  outcomes_.appended(sealed.header);
  if (bytes.empty())
    return;
  const auto batch = id_of(bytes);
  batches_.push_back({sealed.header, std::move(bytes), batch});
  world_.note("stored: log, batch, end, flags", id().value, batch, end(), sealed.header.flags);
}

result<> mirrored_log::copy(const cluster::mirror::mirror_frame& frame,
                            const wire::mirror_topic& row) {
  const auto payload = frame.payload();
  auto request = request_for(payload);
  request.record_count = frame.count;
  const auto sealed = cluster::mirror::append_mirrored(appender_, request, frame.from);
  if (!sealed) {
    world_.require(sealed.error().code == errc::out_of_sequence, "the log has refused a good frame",
                   frame.from);
    return tl::unexpected{sealed.error()};
  }
  const batch_bytes bytes(payload.begin(), payload.end());
  const auto head = head_of(bytes);
  world_.require(head.last_offset() + 1 == end(), "a batch is not at the source's offset",
                 head.base_offset);
  world_.require(!row.is_forked(), "a batch was copied behind the fork", head.base_offset);
  check_absent(frame.from, head.is_blank() ? end() : head.base_offset, row);
  if (!head.is_blank()) {
    check_copied(bytes);
    last_copied_ = batches_.size();
  }
  keep(*sealed, bytes);
  world_.count(counted::copied_batch);
  return {};
}

void mirrored_log::check_absent(std::int64_t from, std::int64_t to,
                                const wire::mirror_topic& row) const {
  if (from < to)
    world_.count(counted::gap);
  for (auto at = std::ranges::upper_bound(original_.batches, from, {}, &source_batch::end);
       from < to && at != original_.batches.end() && at->head.base_offset < to; ++at) {
    const auto offset = at->head.base_offset;
    const bool is_compacted = at->bytes.empty() || head_of(at->bytes).is_blank();
    const bool is_reported = std::ranges::any_of(row.gaps, [&](const auto& gap) {
      return gap.partition == partition_ && gap.from <= offset && offset < gap.to;
    });
    world_.require(is_compacted || (at->end() <= original_.start && (is_reported || !last_copied_)),
                   "a batch is absent, and neither compacted nor reported", offset);
  }
}

void mirrored_log::check_copied(const batch_bytes& bytes) const {
  const auto head = head_of(bytes);
  const auto is_version = [](const source_batch& of, const batch_bytes& copied) {
    return copied == of.original || copied == thinned(of.original);
  };
  const auto is_there = [&](const batch_bytes& copied) {
    const auto* there = original_.batch_at(head_of(copied).base_offset);
    return there != nullptr && is_version(*there, copied);
  };
  world_.require(is_there(bytes) ||
                     std::ranges::any_of(original_.lost,
                                         [&](const auto& each) { return is_version(each, bytes); }),
                 "a batch is not the source's", head.base_offset);
  // No epoch tells whether the source still has the batches that a return has sent.
  if (last_copied_ && *last_copied_ + 1 == batches_.size() && is_there(bytes))
    world_.require(is_there(batches_.back().bytes), "the copy continues behind a truncation",
                   head.base_offset);
  if (head.producer >= 0 && !head.transactional) {
    const auto known = appender_.producers().find(storage::stored_id_of(head.producer));
    world_.require(known &&
                       std::cmp_equal(known->newest().last_sequence % storage::record_sequences,
                                      head.first_sequence + head.last_offset_delta),
                   "the log does not expect its producer's next sequence", head.producer);
  }
  world_.require(appender_.producers().size() <= 3 * storage::producer_table::copied_rows_kept,
                 "dead producers of the source fill the node's share",
                 appender_.producers().size());
}

result<> mirrored_log::trim(std::int64_t before, bool overtaken) {
  if (before <= start_ && !overtaken)
    return {};
  world_.require(before <= original_.start, "records were deleted that the source has", before);
  const byte_view none;
  const auto sealed =
      cluster::mirror::trim_mirrored(appender_, request_for(none), before, overtaken);
  if (!sealed)
    return tl::unexpected{sealed.error()};
  keep(*sealed, {});
  start_ = std::max(start_, before);
  world_.note("trimmed: log, before, overtaken", appender_.log().value, before, overtaken);
  return {};
}

void mirrored_log::append_own(storage::append_request request, const batch_bytes& batch) {
  const auto bytes = placed(batch, end(), -1);
  const byte_view payload{bytes};
  const auto common = request_for(payload);
  request.payload = common.payload;
  request.payload_sum = common.payload_sum;
  request.payload_crc = common.payload_crc;
  request.wall_ns = request.elapsed_ns = common.wall_ns;
  request.record_count = static_cast<std::uint32_t>(head_of(bytes).records);
  const auto sealed = appender_.append(request);
  LANCE_CHECK(sealed.has_value(), end());
  keep(*sealed, bytes);
}

bool mirrored_log::store(const batch_bytes& batch, const wire::mirror_topic* row) {
  const auto head = head_of(batch);
  const storage::producer_stamp stamp{
      storage::stored_id_of(head.producer), static_cast<std::uint32_t>(head.producer_epoch),
      static_cast<std::uint64_t>(head.first_sequence), static_cast<std::uint32_t>(head.records)};
  const auto verdict = appender_.judge(stamp, world_.now_ns()).verdict;
  if (verdict == storage::producer_verdict::duplicate ||
      (verdict == storage::producer_verdict::gap &&
       cluster::mirror::repeated_copy(row, partition_, appender_.producers(), stamp)))
    return true;
  if (verdict != storage::producer_verdict::fresh &&
      !(verdict == storage::producer_verdict::gap &&
        cluster::mirror::sequence_jump(row, partition_, appender_.producers(), stamp)))
    return false;
  append_own({.payload = {},
              .flags = flag::record_batch | flag::counts_records,
              .producer_epoch = stamp.epoch,
              .producer_id = stamp.producer,
              .producer_sequence = stamp.sequence},
             batch);
  world_.count(counted::local_batch);
  return true;
}

void mirrored_log::abort_open_transactions() {
  for (const auto& open : appender_.producers().transactions()) {
    has_own_marker_ = true;
    append_own({.payload = {},
                .flags = flag::record_batch | flag::transactional | flag::marker,
                .producer_epoch = open.epoch,
                .producer_id = open.producer,
                .producer_sequence = storage::sequence_in_transaction(open.number, 0)},
               make_marker(storage::kafka_id_of(open.producer),
                           static_cast<std::int16_t>(open.epoch), false));
  }
}

cluster::mirror::target_extent mirrored_log::extent() const {
  const auto stable = appender_.producers().stable_end(
      {appender_.next_number(), appender_.end_offset(), appender_.end_record()});
  return {start_, std::max(start_, static_cast<std::int64_t>(stable.record.value)), end()};
}

wire::mirror_log_state mirrored_log::state() const {
  wire::mirror_log_state told{in_term, end(), extent().stable};
  for (const auto& open : appender_.producers().transactions())
    told.open.push_back({0, storage::kafka_id_of(open.producer),
                         static_cast<std::int64_t>(open.first.record.value)});
  told.open_count = told.open.size();
  return told;
}

bool mirrored_log::is_aborted(const stored_batch& batch) const noexcept {
  return outcomes_.outcome_of(batch.header.number) == batch_outcome::aborted;
}

std::vector<cluster::mirror::target_batch>
mirrored_log::read(std::int64_t offset, std::uint32_t bytes, bool stable) const {
  const auto limit = stable ? extent().stable : end();
  std::vector<cluster::mirror::target_batch> found;
  std::size_t size = 0;
  for (auto at = std::ranges::upper_bound(batches_, offset, {}, end_offset_of);
       at != batches_.end() && end_offset_of(*at) <= limit && size < bytes; ++at) {
    found.push_back({first_offset_of(*at), end_offset_of(*at), stable && is_aborted(*at), true,
                     at->bytes, static_cast<std::int64_t>(at->header.append_time_ns / ms_in_ns)});
    size += at->bytes.size();
  }
  return found;
}

void mirrored_log::compare_outcomes() const {
  for (const auto& each : batches_) {
    if (!each.header.has(flag::copied) || !each.header.has(flag::transactional) || each.id == 0 ||
        end_offset_of(each) <= start_)
      continue;
    const auto here = outcomes_.outcome_of(each.header.number);
    const auto* there = original_.batch_at(head_of(each.bytes).base_offset);
    world_.require(here == batch_outcome::open || (there != nullptr && here == there->outcome) ||
                       (here == batch_outcome::aborted && has_own_marker_),
                   "a transaction has another outcome than at the source", each.id);
  }
}

} // namespace lance::sim::mirror
