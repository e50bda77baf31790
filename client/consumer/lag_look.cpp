#include "client/consumer/lag_look.hpp"

#include <algorithm>

#include "runtime/clock.hpp"

namespace lance::client {

namespace {

// One batch is enough: the record there knows its number and time.
consumer_options one_batch(const connection_options& connection) {
  consumer_options options;
  options.connection = connection;
  options.fetch_bytes = 1;
  options.fetch_wait = std::chrono::milliseconds{0};
  return options;
}

} // namespace

lag_look::lag_look(const connection_options& options)
    : options_(options), server_(options), reader_(one_batch(options)) {}

void lag_look::prepare(const std::vector<wire::group_partition_info>& partitions) {
  std::vector<log_id> logs;
  for (const auto& each : partitions)
    if (!known_.contains(each.log))
      logs.push_back(each.log);
  const auto extents =
      logs.empty() ? refuse(errc::invalid_request, "nothing to ask") : server_.extents(logs);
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
  if (of.committed)
    return measure(of);
  const auto known = unread_.find(of.log);
  return (known != unread_.end() ? known : unread_.emplace(of.log, measure(of)).first)->second;
}

outcome<group_lag> lag_look::measure(const wire::group_partition_info& of) {
  const auto log = extent_of(of.log);
  if (!log)
    return tl::unexpected{log.error()};
  const auto& [first, last] = *log;
  const auto committed = of.committed.value_or(first.offset);
  const auto from = std::max(committed, first.offset);
  group_lag lag;
  lag.end = last.offset;
  lag.skipped = from.value - committed.value;
  lag.records = 0;
  if (from >= last.offset)
    return lag;
  lag.bytes = last.offset.value - from.value;
  lag.records.reset();
  if (const auto begun = reader_.subscribe(of.topic, of.log, from); !begun)
    return tl::unexpected{begun.error()};
  const auto until = deadline::earlier(options_.until, deadline::after(options_.request_timeout));
  auto next = reader_.poll(1, until);
  const bool inside = next && !next->empty() && next->front().number &&
                      next->front().number < of.committed_record &&
                      *of.committed_record < last.first_record;
  if (inside) {
    const start_position exact{start_position::kind::record, of.committed_record->value};
    if (const auto begun = reader_.subscribe_to(of.topic, of.log, exact); !begun)
      return tl::unexpected{begun.error()};
    next = reader_.poll(1, until);
  }
  if (!next)
    return tl::unexpected{next.error()};
  if (next->empty())
    return lag;
  const auto& record = next->front();
  if (inside) {
    lag.exact_offset = record.offset;
    lag.bytes = last.offset.value - std::min(record.offset, last.offset).value;
    lag.skipped = 0;
  }
  // Kafka's clients commit records inside of a batch, whose begin is the offset. Its first records
  // may be deleted.
  if (const auto number =
          lag.skipped == 0 && of.committed_record ? of.committed_record : record.number)
    lag.records = last.first_record.value -
                  std::clamp(number->value, first.first_record.value, last.first_record.value);
  const auto now = runtime::real_clock{}.wall_ns();
  lag.age_ns = now - std::min(record.time_ns, now);
  return lag;
}

} // namespace lance::client
