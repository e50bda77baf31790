#include "client/consumer/lag_look.hpp"

#include <algorithm>

#include "client/consumer/committed_place.hpp"
#include "runtime/clock.hpp"
#include "wire/remote_settings.hpp"

namespace lance::client {

namespace {

/// So many bytes are read batch by batch: enough for the few markers that precede most records.
constexpr std::uint64_t narrow_probe_bytes = 512;
constexpr std::uint32_t wide_probe_bytes = MiB;
/// A look remembers so many lags, which take about 1 MiB.
constexpr std::size_t measured_lags_max = 5'000;

consumer_options probe_options(const connection_options& connection, std::uint32_t fetch_bytes) {
  consumer_options options;
  options.connection = connection;
  options.fetch_bytes = fetch_bytes;
  options.fetch_wait = std::chrono::milliseconds{0};
  return options;
}

} // namespace

lag_look::probe::probe(const connection_options& connection, std::uint32_t fetch_bytes)
    : reader(probe_options(connection, fetch_bytes)), partition(&reader.add({}, 0, {}, {})) {}

outcome<std::span<const record>> lag_look::probe::read(const wire::group_partition_info& of,
                                                       const shared_reader::start& from,
                                                       byte_offset end, deadline until) {
  reader.remove(*partition);
  partition = &reader.add(of.topic, of.partition, of.log, from);
  return reader.fill(*partition, 1, end, until).records;
}

lag_look::lag_look(const connection_options& options)
    : options_(options), server_(options), narrow_(options, 1), wide_(options, wide_probe_bytes) {}

void lag_look::prepare(const std::vector<wire::group_partition_info>& partitions, bool confirmed) {
  std::vector<log_id> logs;
  for (const auto& each : partitions)
    if (!known_.contains(each.log))
      logs.push_back(each.log);
  const auto extents = logs.empty() ? refuse(errc::invalid_request, "nothing to ask")
                                    : server_.extents(logs, confirmed);
  for (std::size_t i = 0; extents && i < logs.size(); ++i)
    known_.emplace(logs[i], (*extents)[i]);
}

outcome<admin::extent> lag_look::extent_of(log_id log) {
  if (const auto known = known_.find(log); known != known_.end())
    return known->second;
  const auto first = server_.lookup(log, wire::lookup_kind::earliest);
  const auto last = first ? server_.lookup(log, wire::lookup_kind::latest) : first;
  if (!last)
    return known_.emplace(log, tl::unexpected{last.error()}).first->second;
  return known_.emplace(log, admin::extent{*first, *last}).first->second;
}

outcome<group_lag> lag_look::at(const wire::group_partition_info& of) {
  if (of.committed) {
    const std::tuple key{of.log, *of.committed, of.committed_record, of.unplaced};
    if (const auto same = measured_.find(key); same != measured_.end())
      return same->second;
    auto lag = measure(of);
    if (measured_.size() == measured_lags_max)
      measured_.clear();
    if (lag)
      measured_.emplace(key, *lag);
    return lag;
  }
  const auto known = unread_.find(of.log);
  return (known != unread_.end() ? known : unread_.emplace(of.log, measure(of)).first)->second;
}

outcome<lag_look::first_unread> lag_look::find_unread(const wire::group_partition_info& of,
                                                      const start_position& from, byte_offset end,
                                                      deadline until) {
  const auto place = place_of(server_, of.log, from);
  if (!place)
    return tl::unexpected{place.error()};
  const byte_offset near{std::min(place->offset.value + narrow_probe_bytes, end.value)};
  auto next = narrow_.read(of, shared_reader::start::at(from, *place), near, until);
  auto reached = narrow_.partition->position();
  if (next && next->empty() && reached >= near && reached < end) {
    next = wide_.read(of, {.offset = reached}, end, until);
    reached = wide_.partition->position();
  }
  if (!next)
    return tl::unexpected{next.error()};
  if (next->empty() || next->front().offset >= end)
    return first_unread{.none = reached >= end};
  return first_unread{next->front()};
}

// A stalled group would otherwise keep a piece of each partition in the server's cache, and its lag
// would be unknown while the store is away.
outcome<std::optional<group_lag>> lag_look::estimate(const wire::group_partition_info& of,
                                                     const admin::extent& log) {
  const auto& [first, last] = log;
  const auto committed = of.committed.value_or(first.offset);
  const auto record = of.committed ? of.committed_record : first.first_record;
  const bool by_record = of.unplaced && record;
  if ((by_record ? *record >= last.first_record : committed >= last.offset) ||
      !server_.offers(wire::remote_feature))
    return std::nullopt;
  if (!local_starts_.contains(of.log)) {
    const auto found = server_.lookup(of.log, wire::lookup_kind::local_start);
    if (!found)
      return tl::unexpected{found.error()};
    local_starts_.emplace(of.log, *found);
  }
  const auto& local = local_starts_.at(of.log);
  if (local.first_record <= first.first_record ||
      (by_record ? *record >= local.first_record : committed >= local.offset))
    return std::nullopt;
  const auto batch = by_record
                         ? server_.lookup(of.log, wire::lookup_kind::near_record, record->value)
                         : server_.lookup(of.log, wire::lookup_kind::near_offset, committed.value);
  if (!batch)
    return tl::unexpected{batch.error()};
  auto place = committed;
  if (by_record) // The place of a deleted record stays before the log, as in committed_place().
    place = *record < first.first_record ? std::min(committed, first.offset) : batch->offset;
  const auto from = std::min(std::max(place, first.offset), last.offset);
  const auto next =
      std::clamp(record.value_or(batch->first_record), first.first_record, last.first_record);
  const auto now = runtime::real_clock{}.wall_ns();
  return group_lag{.bytes = last.offset.value - from.value,
                   .records = last.first_record.value - next.value,
                   .age_ns = batch->time_ns == 0 ? 0 : now - std::min(batch->time_ns, now),
                   .end = last.offset,
                   .skipped = from.value - std::min(place, from).value,
                   .exact_offset = of.unplaced ? std::optional{place} : std::nullopt,
                   .next_record = next,
                   .end_record = last.first_record,
                   .estimated = true};
}

outcome<group_lag> lag_look::measure(const wire::group_partition_info& of) {
  const auto log = extent_of(of.log);
  if (!log)
    return tl::unexpected{log.error()};
  const auto estimated = estimate(of, *log);
  if (!estimated)
    return tl::unexpected{estimated.error()};
  if (*estimated)
    return **estimated;
  const auto& [first, last] = *log;
  const auto place =
      of.committed ? committed_place(server_, of, *log) : outcome<byte_offset>{first.offset};
  if (!place)
    return tl::unexpected{place.error()};
  const auto committed = *place;
  const auto from = std::max(committed, first.offset);
  group_lag lag;
  if (of.unplaced)
    lag.exact_offset = committed;
  lag.end = last.offset;
  lag.end_record = last.first_record;
  lag.skipped = from.value - committed.value;
  lag.records = 0;
  lag.next_record = last.first_record;
  if (from >= last.offset)
    return lag;
  lag.bytes = last.offset.value - from.value;
  lag.records.reset();
  lag.next_record.reset();
  const auto until = deadline::earlier(options_.until, deadline::after(options_.request_timeout));
  auto next = find_unread(of, {start_position::kind::offset, from.value}, last.offset, until);
  const bool inside = next && next->found && next->found->number &&
                      next->found->number < of.committed_record &&
                      *of.committed_record < last.first_record;
  if (inside)
    next = find_unread(of, {start_position::kind::record, of.committed_record->value}, last.offset,
                       until);
  if (!next)
    return tl::unexpected{next.error()};
  if (next->none) { // Only markers and aborted batches follow the committed offset.
    lag.bytes = 0;
    lag.records = 0;
    lag.next_record = last.first_record;
  }
  if (!next->found)
    return lag;
  const auto& record = *next->found;
  if (inside) {
    lag.exact_offset = record.offset;
    lag.bytes = last.offset.value - std::min(record.offset, last.offset).value;
    lag.skipped = 0;
  }
  // Kafka's clients commit records inside of a batch, whose begin is the offset. Its first records
  // may be deleted. Markers in front of the first unread record do not count.
  if (const auto number =
          lag.skipped == 0 ? std::max(of.committed_record, record.number) : record.number) {
    lag.next_record = std::clamp(*number, first.first_record, last.first_record);
    lag.records = last.first_record.value - lag.next_record->value;
  }
  const auto now = runtime::real_clock{}.wall_ns();
  lag.age_ns = now - std::min(record.time_ns, now);
  return lag;
}

} // namespace lance::client
