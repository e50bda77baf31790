#include "client/consumer/record_scan.hpp"

#include <algorithm>

#include "client/admin/many_questions.hpp"
#include "wire/fetch_partitions.hpp"

namespace lance::client {

namespace {

/// A window stops growing when one read brings so many bytes.
constexpr std::uint64_t scan_fetch_bytes = MiB;
constexpr std::uint64_t scan_expanded_bytes = 8 * MiB;
/// Beyond this sum, each partition keeps only a few matches of a read, and reads the others again.
constexpr std::uint64_t scan_held_bytes = 16 * MiB;
/// Only large records that wait in many partitions reach this sum, which ends the scan.
constexpr std::uint64_t scan_held_bytes_max = 2 * scan_held_bytes;

bool has_own_number(const record& one) noexcept {
  return one.number && one.type != record_type::raw;
}

bool lies_before(const record& one, const scan_place& place) noexcept {
  return has_own_number(one) ? *one.number < place.record : one.offset < place.offset;
}

scan_match match_of(std::uint32_t partition, const record& one, const wire::batch_entry& batch) {
  const auto number = one.number.value_or(batch.first_record);
  return {partition,
          one.time_ns,
          {one.offset, number},
          {byte_offset{one.offset.value + 1}, record_number{number.value + (one.number ? 1 : 0)}}};
}

record_sizes sizes_of_record(const record& one, std::size_t kept_headers) {
  record_sizes sizes{one.key ? one.key->size() : 0, one.value.size(), one.headers.size()};
  if (kept_headers > 0)
    one.headers.each([&](const record_header& each) {
      sizes.header_values.push_back(each.value ? each.value->size() : 0);
      return sizes.header_values.size() < kept_headers;
    });
  return sizes;
}

void add_distance(scan_distance& sum, const scan_place& from, const scan_place& to) noexcept {
  sum.records += to.record.value - std::min(from.record, to.record).value;
  sum.bytes += to.offset.value - std::min(from.offset, to.offset).value;
}

} // namespace

record_scan::record_scan(const connection_options& options, scan_query query)
    : options_(of_one_cluster(options)), query_(std::move(query)), server_(options_) {
  if (query_.cursor)
    query_.backward = query_.cursor->backward;
}

outcome<> record_scan::open() {
  auto found = find_partitions();
  for (const auto step :
       {&record_scan::check_right, &record_scan::find_starts, &record_scan::find_times})
    if (found)
      found = (this->*step)();
  if (!found) {
    found.error().topic = query_.topic;
    return found;
  }
  for (auto& each : lanes_) {
    each.began = each.at.value_or(scan_place{});
    schedule(each);
  }
  return {};
}

outcome<> record_scan::find_partitions() {
  const auto question = wire::encode(wire::describe_topic_request{
      query_.topic == default_topic ? std::string{} : query_.topic, {}, false});
  const auto topic = server_.ask(
      {wire::command::describe_topic, as_bytes(question), wire::command::topic_response},
      wire::decode_topic_description);
  if (!topic)
    return tl::unexpected{topic.error()};
  topic_ = topic->topic;
  partitions_ = topic->partitions.size();
  if (query_.cursor &&
      (query_.cursor->topic != topic_.id.value || query_.cursor->created_at != topic_.created_at))
    return refuse(errc::invalid_request,
                  "the cursor belongs to another topic, or the topic was created again");
  std::vector<log_id> logs;
  for (const auto& each : topic->partitions)
    if (each.partition < partitions_ &&
        each.partition == query_.partition.value_or(each.partition)) {
      lanes_.push_back({.partition = each.partition, .log = each.log});
      logs.push_back(each.log);
    }
  if (logs.empty())
    return refuse(errc::topic_not_found, "topic '" + query_.topic + "' has no partition " +
                                             std::to_string(query_.partition.value_or(0)));
  const auto extents = server_.extents(logs);
  if (!extents)
    return tl::unexpected{extents.error()};
  for (std::size_t at = 0; at < lanes_.size(); ++at) {
    const auto& extent = (*extents)[at];
    if (extent) {
      lanes_[at].first = {extent->first.offset, extent->first.first_record};
      lanes_[at].end = scan_place{extent->last.offset, extent->last.first_record};
    } else {
      give_up(lanes_[at], extent.error());
    }
  }
  return {};
}

// Any right on a topic shows where its partitions end, so only a fetch finds out whether the caller
// may read them.
outcome<> record_scan::check_right() {
  const auto reached = std::ranges::find(lanes_, false, &lane::failed);
  if (reached == lanes_.end())
    return {};
  const auto batches = fetch_batches(reached->log, reached->end->offset, 1);
  if (!batches && (batches.error().code == errc::not_authorized ||
                   batches.error().code == errc::not_authenticated))
    return tl::unexpected{batches.error()};
  return {};
}

outcome<> record_scan::find_starts() {
  using kind = start_position::kind;
  const auto& from = query_.from;
  const bool by_record = from.at == kind::record;
  if (from.at == kind::offset)
    return refuse(errc::invalid_request, "name a record by Kafka's offset, as record:N");
  if (by_record && lanes_.size() > 1)
    return refuse(errc::invalid_request, "each partition has its own offsets: choose a partition");
  std::vector<lane*> unknown;
  for (auto& each : lanes_) {
    if (const auto& known = query_.cursor) // A partition that is newer than the cursor begins at 0.
      each.at =
          each.partition < known->places.size() ? known->places[each.partition] : scan_place{};
    if (each.failed)
      continue;
    if (each.at) {
      if (each.at->offset < each.first.offset)
        each.at = each.first;
      if (query_.backward && each.at->offset > each.end->offset)
        each.at = each.end;
    } else if (by_record && from.value > each.end->record.value) {
      return refuse(errc::offset_out_of_range, "record " + std::to_string(from.value) +
                                                   " is beyond the end, " +
                                                   std::to_string(each.end->record.value));
    } else if (from.at == kind::latest || (by_record && from.value == each.end->record.value)) {
      each.at = each.end;
    } else if (from.at == kind::earliest || (by_record && from.value < each.first.record.value)) {
      each.at = each.first;
    } else {
      unknown.push_back(&each);
    }
  }
  const std::uint64_t inclusive = by_record && query_.backward ? 1 : 0;
  return look_up(
      unknown, by_record ? wire::lookup_kind::record : wire::lookup_kind::time_ns,
      [&](const lane&) { return from.value; },
      [&](lane& one, const wire::offset_lookup_reply& batch) {
        one.at = scan_place{byte_offset{batch.offset.value + inclusive},
                            by_record ? record_number{from.value + inclusive} : batch.first_record};
      });
}

outcome<> record_scan::find_times() {
  std::vector<lane*> unread;
  for (auto& each : lanes_) {
    each.time_ns = query_.backward ? std::numeric_limits<std::uint64_t>::max() : 0;
    if (has_unread(each) && each.first.record < each.end->record)
      unread.push_back(&each);
  }
  if (unread.size() < 2)
    return {};
  return look_up(
      unread, wire::lookup_kind::record,
      [this](const lane& one) {
        const auto next = one.at->record.value;
        return std::clamp(query_.backward && next > 0 ? next - 1 : next, one.first.record.value,
                          one.end->record.value - 1);
      },
      [](lane& one, const wire::offset_lookup_reply& batch) {
        if (batch.time_ns != 0)
          one.time_ns = batch.time_ns;
      });
}

outcome<>
record_scan::look_up(const std::vector<lane*>& lanes, wire::lookup_kind kind,
                     const std::function<std::uint64_t(const lane&)>& value,
                     const std::function<void(lane&, const wire::offset_lookup_reply&)>& take) {
  return ask_all(
      options_, lanes.size(), wire::command::offset_lookup, wire::command::offset_reply,
      [&](std::size_t at) {
        const auto bytes =
            wire::encode(wire::offset_lookup_request{lanes[at]->log, kind, value(*lanes[at])});
        return std::vector<std::byte>{bytes.begin(), bytes.end()};
      },
      [&](std::size_t at, const outcome<byte_view>& answer) {
        if (!answer)
          give_up(*lanes[at], answer.error());
        else if (const auto batch = wire::decode_offset_reply(*answer))
          take(*lanes[at], *batch);
        else
          give_up(*lanes[at], network_failure({errc::bad_frame, 0}, "asking", server_.node()));
      },
      [this] { return options_.until.passed(); });
}

std::optional<scan_match> record_scan::next(const scan_budget& budget) {
  while (query_.limit > 0 && !due_.empty()) {
    const auto turn = query_.backward ? std::prev(due_.end()) : due_.begin();
    auto& from = lanes_[turn->second];
    if (from.matches.empty() && read_bytes_ > 0 &&
        (read_bytes_ >= budget.bytes || held_bytes_ > scan_held_bytes_max || budget.until.passed()))
      break;
    due_.erase(turn);
    if (!from.matches.empty()) {
      auto match = release(from, query_.backward);
      --query_.limit;
      schedule(from);
      return match;
    }
    const auto before = read_bytes_;
    if (const auto read = query_.backward ? read_backward(from) : read_forward(from); !read)
      give_up(from, read.error());
    if (read_bytes_ - before <= scan_fetch_bytes / 2)
      from.window = std::min(2 * from.window, wire::log_begin_max);
    schedule(from);
  }
  return std::nullopt;
}

outcome<> record_scan::read_forward(lane& from) {
  const auto held_max = next_held_max();
  std::optional<scan_match> stop;
  const auto range =
      fetch(from, from.at->offset, from.window, [&](scan_match match, const record& one) {
        if (lies_before(one, *from.at) || !lies_before(one, *from.end))
          return true;
        if (from.matches.size() >= query_.limit || held_bytes_ >= held_max)
          stop = std::move(match);
        else
          keep(from, std::move(match), one);
        return !stop;
      });
  if (!range)
    return tl::unexpected{range.error()};
  from.time_ns = stop ? stop->time_ns : range->last_time_ns;
  from.at = stop ? stop->before : range->next.offset < from.end->offset ? range->next : from.end;
  return {};
}

// Logs are only read forward. So the scan reads a window that ends at its place, and keeps the last
// matches in it. A window that has grown over a gap of compaction may reach far into dense records:
// the scan then drops what it has read, and continues with the second half of the rest.
outcome<> record_scan::read_backward(lane& from) {
  const auto held_max = next_held_max();
  const auto upper = *from.at;
  std::optional<scan_match> dropped;
  const auto visit = [&](scan_match match, const record& one) {
    if (!lies_before(one, upper))
      return false;
    keep(from, std::move(match), one);
    while (from.matches.size() > query_.limit ||
           (from.matches.size() > 1 && held_bytes_ > held_max))
      dropped = release(from, false);
    return true;
  };
  from.window = std::min(from.window, upper.offset.value - from.first.offset.value);
  std::optional<wire::batch_entry> oldest;
  std::uint64_t read_max = 0;
  for (auto next = upper.offset.value - from.window; next < upper.offset.value;) {
    if (oldest && read_bytes_ > read_max) {
      while (!from.matches.empty())
        release(from, false);
      dropped.reset();
      oldest.reset();
      from.window = (upper.offset.value - next + 1) / 2;
      next = upper.offset.value - from.window;
    }
    const auto range = fetch(from, byte_offset{next}, upper.offset.value - next, visit);
    if (!range)
      return tl::unexpected{range.error()};
    if (!oldest) {
      oldest = range->first;
      read_max = read_bytes_ + 2 * scan_fetch_bytes;
    }
    next = range->next.offset.value;
  }
  const byte_offset start{upper.offset.value - from.window};
  if (dropped) {
    from.at = dropped->after;
    from.time_ns = dropped->time_ns;
    from.window = std::max<std::uint64_t>(
        (upper.offset.value - std::min(upper.offset, from.at->offset).value) / 2, 1);
  } else if (oldest && start > from.first.offset) {
    from.at =
        scan_place{std::min(start, oldest->offset), std::min(upper.record, oldest->first_record)};
    from.time_ns = std::min(from.time_ns, oldest->time_ns);
  } else {
    from.at = from.first;
  }
  return {};
}

outcome<wire::batches_view> record_scan::fetch_batches(log_id log, byte_offset start,
                                                       std::uint64_t bytes) {
  const auto question = wire::encode(wire::fetch_batches_request{
      .log = log,
      .start = start,
      .max_bytes = static_cast<std::uint32_t>(std::min(bytes, scan_fetch_bytes)),
      .formats = server_.offers(record_batches_feature),
      .gaps = server_.offers(wire::compaction_feature)});
  return server_.ask<wire::batches_view>(
      {wire::command::fetch_batches, question, wire::command::batches_reply},
      wire::batches_view::decode);
}

// The visitor gets each record of one reply that is not deleted, until it returns false. A reply
// whose batches expand very much is cut between two of them.
outcome<record_scan::fetched_range> record_scan::fetch(const lane& from, byte_offset start,
                                                       std::uint64_t bytes, const visitor& visit) {
  ++read_bytes_; // A fetch that fails lets the budget end the scan too.
  auto batches = fetch_batches(from.log, start, bytes);
  if (!batches)
    return tl::unexpected{batches.error()};
  const auto head = batches->head();
  if (head.next <= start)
    return refuse(errc::forward_failed, "the partition ends earlier than its leader has just said");
  fetched_range range{.next = {head.next, head.start_record}};
  const auto read_max = read_bytes_ + scan_expanded_bytes;
  auto stored_end = read_bytes_;
  for (auto all = *batches; const auto batch = all.next();) {
    range.first = range.first.value_or(batch->entry);
    range.next.record.value = batch->entry.first_record.value + batch->entry.record_count;
    range.last_time_ns = batch->entry.time_ns;
    stored_end += batch->payload.size();
  }
  walker_.start_at({}, head.start_record);
  walker_.feed(*batches);
  auto batch = batches->next();
  while (true) {
    walker_.reuse();
    const auto found = walker_.next();
    if (!found)
      return refuse(errc::corrupt, walker_.problem());
    if (!*found)
      break;
    const auto& one = **found;
    const bool new_batch = one.offset >= batches->next_offset();
    while (batch && one.offset >= batches->next_offset())
      batch = batches->next();
    if (!batch)
      return tl::unexpected{network_failure({errc::bad_frame, 0}, "fetching", server_.node())};
    if (new_batch && read_bytes_ > read_max)
      return fetched_range{
          range.first, {batch->entry.offset, batch->entry.first_record}, one.time_ns};
    read_bytes_ += 1 + owned_bytes(one);
    if (!visit(match_of(from.partition, one, batch->entry), one))
      break;
  }
  read_bytes_ = std::max(read_bytes_, stored_end);
  return range;
}

void record_scan::keep(lane& in, scan_match match, const record& one) {
  if (query_.inspect ? !query_.inspect(one, match.decoded) : !query_.filter.matches(one))
    return;
  match.memory_bytes += match.decoded.text_bytes();
  if (!query_.places_only) {
    match.too_large = owned_bytes(one) > query_.record_bytes_max;
    match.record = owned_front(one, match.too_large ? record_bounds{0, 0} : query_.kept);
    match.sizes = sizes_of_record(one, match.record.headers.size());
    match.memory_bytes += owned_bytes(match.record);
  }
  held_bytes_ += match.memory_bytes;
  in.matches.push_back(std::move(match));
}

scan_match record_scan::release(lane& from, bool newest) {
  auto match = std::move(newest ? from.matches.back() : from.matches.front());
  if (newest)
    from.matches.pop_back();
  else
    from.matches.pop_front();
  held_bytes_ -= match.memory_bytes;
  return match;
}

// One read may take an eighth of the memory that is still free.
std::uint64_t record_scan::next_held_max() const noexcept {
  const auto free_bytes = scan_held_bytes - std::min(held_bytes_, scan_held_bytes);
  return held_bytes_ + std::max<std::uint64_t>(free_bytes / 8, 8 * KiB);
}

bool record_scan::has_unread(const lane& one) const noexcept {
  return !one.failed &&
         (query_.backward ? one.at->offset > one.first.offset : one.at->offset < one.end->offset);
}

std::optional<scan_place> record_scan::resume_place(const lane& one) const {
  if (one.matches.empty())
    return one.at;
  return query_.backward ? one.matches.back().after : one.matches.front().before;
}

void record_scan::schedule(const lane& one) {
  const auto index = static_cast<std::size_t>(&one - lanes_.data());
  if (!one.matches.empty())
    due_.emplace((query_.backward ? one.matches.back() : one.matches.front()).time_ns, index);
  else if (has_unread(one))
    due_.emplace(one.time_ns, index);
}

// The matches of a read that failed halfway are dropped, because the lane's place precedes them.
void record_scan::give_up(lane& one, failure why) {
  one.failed = true;
  while (!one.matches.empty())
    release(one, false);
  troubles_.push_back({query_.topic, one.partition, std::move(why)});
}

scan_distance record_scan::remaining() const {
  scan_distance sum;
  for (const auto& each : lanes_)
    if (const auto at = resume_place(each); !each.failed)
      add_distance(sum, query_.backward ? each.first : *at, query_.backward ? *at : *each.end);
  return sum;
}

scan_distance record_scan::scanned() const {
  scan_distance sum;
  for (const auto& each : lanes_)
    if (const auto at = resume_place(each))
      add_distance(sum, query_.backward ? *at : each.began, query_.backward ? each.began : *at);
  return sum;
}

scan_cursor record_scan::cursor() const {
  auto cursor = end_cursor();
  cursor.backward = query_.backward;
  for (const auto& each : lanes_)
    cursor.places[each.partition] = resume_place(each);
  return cursor;
}

scan_cursor record_scan::end_cursor() const {
  scan_cursor cursor{.topic = topic_.id.value, .created_at = topic_.created_at};
  cursor.places.resize(partitions_);
  for (const auto& each : lanes_)
    cursor.places[each.partition] = each.end;
  return cursor;
}

outcome<std::uint64_t> record_scan::uncommitted_records() {
  wire::fetch_partitions_request ends{.both_ends = true};
  for (const auto& each : lanes_)
    if (!each.failed)
      ends.partitions.push_back({each.log, 0, wire::partition_end});
  // Transactions and the flag came with the same format level as compaction.
  if (ends.partitions.empty() || !server_.offers(wire::compaction_feature))
    return 0;
  const auto answers = server_.ask<wire::partitions_view>(
      {wire::command::fetch_partitions, wire::encode(ends), wire::command::partitions_reply},
      wire::partitions_view::decode);
  if (!answers)
    return tl::unexpected{answers.error()};
  std::uint64_t sum = 0;
  for (std::uint32_t at = 0; at < answers->size(); ++at)
    if (const auto told = wire::decode_batches((*answers)[at], true); told && told->ends)
      sum +=
          told->ends->committed.value - std::min(told->ends->stable, told->ends->committed).value;
  return sum;
}

} // namespace lance::client
