#include "actors/kafka/fetch_answer.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include "actors/messages/replies.hpp"
#include "runtime/check.hpp"
#include "wire/error_reply.hpp"

namespace lance::actors::kafka {

using wire::kafka::error_code;
using wire::kafka::fetch_response;

namespace {

/// Each piece has its own time to leave.
constexpr std::size_t piece_bytes = 256 * KiB;
/// Fewer bytes cost more to send than to copy.
constexpr std::size_t copied_bytes = 512;
/// A response of up to this size also copies batches below a page, and then leaves in one piece.
constexpr std::size_t short_response_bytes = 64 * KiB;
/// A lane reuses the lists of finished fetch answers. The two limits bound their number and size.
constexpr std::size_t spare_lists_max = 8;
constexpr std::size_t spare_lists_bytes = 128 * KiB;
/// One call of write_some() writes at most this number of partitions.
constexpr std::size_t partitions_per_step = 512;

constexpr std::int16_t has_session = 7;
constexpr std::int16_t has_log_start = 5;
constexpr std::int16_t has_read_replica = 11;
constexpr std::int16_t has_topic_ids = 13;

std::int64_t record_as_offset(record_number record) noexcept {
  return static_cast<std::int64_t>(record.value);
}

} // namespace

fetch_answer::fetch_answer(const wire::kafka::request_head& asked, fetch_session& list,
                           fetched_partitions&& from, std::shared_ptr<spare_lists> spares)
    : asked_(asked), spares_(std::move(spares)), lists_(take_lists(spares_.get())),
      by_number_(true), both_ends_(from.both_ends),
      uncommitted_(from.isolation == wire::isolation::uncommitted) {
  lists_->sources.reserve(list.partitions().size());
  lists_->sources.resize(list.asked_count());
  for (auto& each : from.shards) {
    add_shard(each);
    lists_->replies.push_back(std::move(each.reply));
  }
  for (auto& each : from.nodes) {
    auto& frame = frames_.emplace_back(std::move(each.frame));
    add_node(each, frame);
  }
  add_ends(from);
  add_refused(from);
  write_unless_wide(list);
}

fetch_answer::fetch_answer(const wire::kafka::request_head& asked, fetch_session& list,
                           error_code why)
    : asked_(asked), lists_(take_lists(nullptr)) {
  lists_->sources.resize(list.partitions().size());
  const bool session = why == error_code::fetch_session_id_not_found ||
                       why == error_code::invalid_fetch_session_epoch;
  if (!session)
    for (auto& each : lists_->sources) {
      each.came = true;
      each.error = why;
    }
  refusal_ = session ? why : error_code::none;
  write_unless_wide(list);
}

fetch_answer::~fetch_answer() {
  if (spares_ == nullptr || spares_->size() == spare_lists_max ||
      lists_->kept_bytes() > spare_lists_bytes)
    return;
  lists_->clear();
  spares_->push_back(std::move(lists_));
}

std::unique_ptr<fetch_answer::lists> fetch_answer::take_lists(spare_lists* spares) {
  if (spares == nullptr || spares->empty())
    return std::make_unique<lists>();
  auto taken = std::move(spares->back());
  spares->pop_back();
  return taken;
}

void fetch_answer::lists::clear() noexcept {
  [](auto&... each) { (each.clear(), ...); }(replies, sources, spans, named, topic_positions,
                                             records, made, parts, pieces, taken);
}

std::size_t fetch_answer::lists::kept_bytes() const noexcept {
  return records.kept_bytes() + [](const auto&... each) {
    return ((each.capacity() * sizeof(each.front())) + ...);
  }(replies, sources, spans, named, topic_positions, made, parts, pieces, taken);
}

void fetch_answer::add_shard(const fetched_partitions::shard_answer& from) {
  auto& reply = *from.reply;
  for (const auto& part : reply.parts) {
    auto& to = lists_->sources[from.parts[part.at]];
    to.came = part.became != read_part::outcome::nothing;
    to.beyond_end = part.beyond_end;
    if (part.became == read_part::outcome::refused)
      to.error = wire::kafka::code_of_fetch(part.refusal);
    if (part.became != read_part::outcome::read)
      continue;
    to.high_watermark = record_as_offset(part.records.ends.committed);
    to.last_stable = record_as_offset(part.records.ends.stable);
    to.log_start = record_as_offset(part.records.begin);
    if (part.bytes == 0)
      continue;
    to.batches = part.batch_count;
    to.in_term = part.records.in_term;
    if (part.runs > 0) {
      to.planned = &reply;
      to.first_span = part.first_run;
      to.spans = part.runs;
      continue;
    }
    to.first_span = lists_->spans.size();
    std::size_t skip = part.begin + wire::partition_front_bytes(both_ends_);
    auto left = part.bytes - wire::partition_front_bytes(both_ends_);
    for (std::size_t i = part.buffer; i < reply.buffers.size() && left > 0; ++i, skip = 0) {
      const auto some = std::min<std::size_t>(reply.sizes[i] - skip, left);
      auto* const data = reply.buffers[i].data() + (i == 0 ? reply_headroom : 0);
      if (some > 0)
        lists_->spans.emplace_back(data + skip, some);
      left -= some;
    }
    to.spans = lists_->spans.size() - to.first_span;
  }
}

void fetch_answer::add_node(const fetched_partitions::node_answer& from,
                            std::vector<std::byte>& frame) {
  const auto reply =
      wire::partitions_view::decode(byte_view{frame}.subspan(wire::frame_header_bytes));
  if (!reply)
    return;
  for (std::uint32_t at = 0; at < reply->size(); ++at) {
    const auto answer = (*reply)[at];
    auto& to = lists_->sources[from.parts[answer.partition]];
    to.came = true;
    if (answer.outcome == wire::partition_outcome::refused) {
      to.error = wire::kafka::code_of_fetch(wire::parse_error(as_text(answer.payload)).code);
      to.beyond_end = as_text(answer.payload).ends_with(beyond_end_words);
      if (as_text(answer.payload).ends_with(not_loaded_words))
        to.error = wire::kafka::code_of_fetch(errc::not_here);
      continue;
    }
    const auto read = wire::decode_batches(answer, both_ends_);
    if (!read)
      continue;
    const auto& head = read->batches.head();
    const record_number end{head.end.value}; // Below format level 4 a log has only this end.
    const auto ends = read->ends.value_or(wire::log_ends{end, end});
    to.high_watermark = record_as_offset(ends.committed);
    to.last_stable = record_as_offset(ends.stable);
    to.log_start = record_as_offset(head.start_record);
    to.batches = head.batch_count;
    to.in_term = term{head.leader_epoch};
    to.first_span = lists_->spans.size();
    to.spans = 1;
    const auto begin = static_cast<std::size_t>(read->data.data() - frame.data());
    lists_->spans.push_back(byte_span{frame}.subspan(begin, read->data.size()));
  }
}

// Clients believe the high watermark of every partition, also of those that were not read.
void fetch_answer::add_ends(const fetched_partitions& from) {
  for (std::size_t number = 0; number < from.ends.size(); ++number) {
    auto& to = lists_->sources[number];
    if (to.came || !from.ends[number])
      continue;
    to.came = true;
    to.high_watermark = record_as_offset(from.ends[number]->end);
    to.last_stable = record_as_offset(from.ends[number]->stable);
    to.log_start = record_as_offset(from.ends[number]->begin);
  }
}

void fetch_answer::add_refused(const fetched_partitions& from) {
  for (const auto number : from.refused) {
    const auto why = wire::parse_error(from.asked[number].refusal).code;
    // A topic that is over its quota has nothing now.
    lists_->sources[number].came = why != errc::throttled;
    if (lists_->sources[number].came)
      lists_->sources[number].error = wire::kafka::code_of_fetch(why);
  }
}

// Places ascend with numbers and are never lower, so each source moves to a place that is free.
void fetch_answer::place_sources(fetch_session& list) {
  const auto asked = lists_->sources.size();
  lists_->sources.resize(list.partitions().size());
  if (asked < lists_->sources.size())
    for (auto number = asked; number-- > 0;)
      std::swap(lists_->sources[number], lists_->sources[list.place_of(number)]);
  for (std::size_t place = 0; place < lists_->sources.size(); ++place) {
    auto& to = lists_->sources[place];
    auto& one = list.partitions()[place];
    if (!one.log) {
      to.came = true;
      to.error = one.error;
    } else if (to.beyond_end && one.offset >= 0 &&
               cluster::mirror::end_is_the_sources(find_mirrored(list.mirrors(), *one.log).row)) {
      to.error = error_code::offset_not_available; // The consumer is ahead of the copy, and waits.
    } else if (to.batches > 0 && list.mirrors() != nullptr) {
      to.in_term = term{static_cast<std::uint64_t>(epoch_of(list.mirrors(), *one.log, to.in_term))};
    } else if (to.error == error_code::unknown_topic_or_partition) {
      one.log.reset(); // another topic may have the name by now
    }
    one.backlog =
        to.high_watermark < 0 || one.offset < (uncommitted_ ? to.high_watermark : to.last_stable);
    if (to.batches > 0)
      list.served(one);
  }
}

void fetch_answer::write_unless_wide(fetch_session& list) {
  if (!list.is_wide())
    while (!is_written())
      write_some(list);
}

void fetch_answer::choose_partitions(fetch_session& list) {
  const auto& partitions = list.partitions();
  for (std::size_t place = 0; refusal_ == error_code::none && place < partitions.size(); ++place) {
    const auto& to = partitions[place];
    const auto& from = lists_->sources[place];
    const bool news =
        from.came && (from.batches > 0 || from.error != error_code::none ||
                      from.high_watermark != to.high_watermark ||
                      from.last_stable != to.last_stable || from.log_start != to.log_start);
    if (!list.incremental() || news || !to.told || to.read_replica >= 0)
      lists_->named.push_back(place);
  }
  // The order is that of the request, but a topic is named only once.
  auto& topic_positions = lists_->topic_positions;
  topic_positions.assign(list.topics().size(), ~std::uint64_t{0});
  for (const auto place : lists_->named) {
    auto& first = topic_positions[partitions[place].topic];
    first = std::min(first, partitions[place].position);
  }
  const auto rank_of = [&](std::size_t place) {
    return std::pair{topic_positions[partitions[place].topic], partitions[place].position};
  };
  if (!std::ranges::is_sorted(lists_->named, {}, rank_of))
    std::ranges::sort(lists_->named, {}, rank_of);
}

void fetch_answer::write_head(wire::kafka::writer& io, fetch_session& list) {
  lists_->made.resize(wire::kafka::length_bytes);
  io(asked_.correlation);
  io.end();
  throttle_at_ = lists_->made.size();
  io(std::int32_t{0});
  if (asked_.version >= has_session) {
    if (refusal_ != error_code::none)
      errors_.push_back(refusal_);
    io(static_cast<std::int16_t>(refusal_));
    io(refusal_ == error_code::none ? list.session() : std::int32_t{0});
  }
  const auto topic_of = [&](std::size_t at) { return list.partitions()[lists_->named[at]].topic; };
  std::size_t topics = 0;
  for (std::size_t at = 0; at < lists_->named.size(); ++at)
    topics += at == 0 || topic_of(at) != topic_of(at - 1) ? 1 : 0;
  io.begin_list(topics);
}

void fetch_answer::write_some(fetch_session& list) {
  if (std::exchange(by_number_, false))
    return place_sources(list);
  wire::kafka::writer io{lists_->made, asked_.version,
                         asked_.version >= fetch_response::api.flexible};
  if (lists_->made.empty()) {
    choose_partitions(list);
    write_head(io, list);
  }
  auto& partitions = list.partitions();
  const auto step_end = std::min(lists_->named.size(), written_ + partitions_per_step);
  while (written_ < step_end) {
    const auto place = lists_->named[written_];
    if (written_ == topic_end_) {
      const auto which = partitions[place].topic;
      while (topic_end_ < lists_->named.size() &&
             partitions[lists_->named[topic_end_]].topic == which)
        ++topic_end_;
      if (asked_.version < has_topic_ids)
        io(std::string_view{list.topics()[which].name});
      else
        io(list.topics()[which].id);
      io.begin_list(topic_end_ - written_);
    }
    write_partition(io, partitions[place], lists_->sources[place]);
    if (++written_ == topic_end_)
      io.end();
  }
  if (written_ < lists_->named.size())
    return;
  io.end();
  if (list.is_wide())
    lists_->named = std::vector<std::size_t>{};
  cut_pieces();
}

// As fetch_response::fetchable_topic_response::partition_data, but for the records, which stay
// where they are.
void fetch_answer::write_partition(wire::kafka::writer& io, fetch_session::partition& to,
                                   const source& from) {
  if (from.came && from.high_watermark >= 0) {
    to.high_watermark = from.high_watermark;
    to.last_stable = from.last_stable;
    to.log_start = from.log_start;
  }
  to.told = true;
  const bool streams = from.planned != nullptr;
  if (!streams)
    lists_->records.take(std::span{lists_->spans}.subspan(from.first_span, from.spans),
                         from.batches, from.in_term);
  const auto bytes = streams ? take_runs(from) : lists_->records.bytes();
  if (bytes > 0) {
    if (std::exchange(taken_topic_, to.topic) != to.topic)
      lists_->taken.push_back({*to.log, 0});
    lists_->taken.back().bytes += bytes;
  }
  if (from.error != error_code::none) {
    errors_.push_back(from.error);
    last_failed_ = {to.topic, to.log};
  }
  std::array<std::byte, sizeof to.index + sizeof(std::int16_t) + 3 * sizeof(std::int64_t)> numbers;
  auto* end = numbers.data();
  const auto add = [&end](auto number) {
    wire::kafka::store_be(end, number);
    end += sizeof number;
  };
  add(to.index);
  add(static_cast<std::int16_t>(from.error));
  const bool failed = from.error != error_code::none; // Kafka has no offsets beside an error.
  add(failed ? std::int64_t{-1} : to.high_watermark);
  add(failed ? std::int64_t{-1} : to.last_stable);
  if (io.version >= has_log_start)
    add(failed ? std::int64_t{-1} : to.log_start);
  lists_->made.insert(lists_->made.end(), numbers.data(), end);
  io.begin_list(0); // No aborted transactions are listed: their records have been removed.
  const bool may_redirect = !failed || from.error == error_code::not_leader_or_follower;
  if (io.version >= has_read_replica)
    io(may_redirect ? to.read_replica : std::int32_t{-1});
  io.begin_bytes(bytes);
  if (streams)
    lists_->parts.push_back({lists_->made.size(), {}, from.spans});
  else
    for (const auto& each : lists_->records.pieces())
      put(each);
  io.end();
}

std::uint64_t fetch_answer::take_runs(const source& from) {
  std::uint64_t bytes = 0;
  for (auto& each : std::span{from.planned->runs}.subspan(from.first_span, from.spans)) {
    bytes += each.payload_bytes;
    runs_.push_back({0, {std::move(each), epoch_of(from.in_term), from.planned->run_permit}});
  }
  return bytes;
}

void fetch_answer::put(byte_view records) {
  const bool is_short = lists_->parts.empty() && lists_->made.size() < short_response_bytes;
  if (records.size() < (is_short ? 4 * KiB : copied_bytes))
    lists_->made.insert(lists_->made.end(), records.begin(), records.end());
  else
    lists_->parts.push_back({lists_->made.size(), records});
}

void fetch_answer::cut_pieces() {
  lists_->parts.push_back({lists_->made.size(), {}});
  auto total = std::uint64_t{lists_->made.size()};
  for (const auto& each : lists_->parts)
    total += each.records.size();
  for (const auto& each : runs_)
    total += each.request.run.payload_bytes;
  wire::kafka::store_be(lists_->made.data(),
                        static_cast<std::uint32_t>(total - wire::kafka::length_bytes));
  const auto add = [this](byte_view some) {
    for (; !some.empty(); some = some.subspan(lists_->pieces.back().size()))
      lists_->pieces.push_back(some.first(std::min(some.size(), piece_bytes)));
  };
  std::size_t sent = 0;
  auto run = runs_.begin();
  for (const auto& each : lists_->parts) {
    add(byte_view{lists_->made}.subspan(sent, each.made_to - sent));
    sent = each.made_to;
    add(each.records);
    for (auto left = each.runs; left > 0; --left)
      (run++)->after = lists_->pieces.size();
  }
}

bool fetch_answer::lends() const noexcept {
  return std::ranges::any_of(lists_->replies,
                             [](const auto& each) { return !each->buffers.empty(); });
}

} // namespace lance::actors::kafka
