#include "actors/history/meters.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "storage/node/watermark.hpp"

namespace lance::actors::history {

namespace {

std::vector<point> summed_by_key(std::vector<point> parts) {
  std::ranges::sort(parts, {}, &point::key);
  std::vector<point> sums;
  for (const auto& each : parts) {
    if (sums.empty() || sums.back().key != each.key)
      sums.push_back({each.key});
    sums.back().values[0] += each.values[0];
    sums.back().values[1] += each.values[1];
  }
  return sums;
}

} // namespace

std::vector<point> node_meter::measure(const runtime::metrics_registry& metrics, double stop_writes,
                                       double seconds) {
  using runtime::counter;
  using enum runtime::histogram;
  constexpr std::array sources{ingest_latency, stage_parse,         stage_queue, stage_write,
                               stage_flush,    replication_latency, stage_ack};
  static_assert(sources.size() == stage_names.size());

  const auto rate = [&](counter which) {
    const auto now = metrics.total(which);
    return static_cast<double>(now - std::exchange(totals_[which], now)) / seconds;
  };
  const auto total = metrics.value(runtime::gauge::disk_total_bytes);
  std::vector points{
      point_of(node_key::written, rate(counter::records_ingested), rate(counter::bytes_ingested)),
      point_of(node_key::read, rate(counter::reads), rate(counter::read_bytes)),
      point_of(node_key::disk, total - metrics.value(runtime::gauge::disk_free_bytes), total),
      point_of(node_key::disk_limit, total * stop_writes, rejects_producers(metrics))};
  for (std::size_t stage = 0; stage < sources.size(); ++stage) {
    const auto now = metrics.snapshot(sources[stage]);
    const auto recent = now.since(std::exchange(stages_[stage], now));
    if (recent.count() > 0)
      points.push_back(point_of(node_key::first_stage + stage,
                                static_cast<double>(recent.percentile_ns(0.5)) / us_in_ns,
                                static_cast<double>(recent.percentile_ns(0.99)) / us_in_ns));
  }
  return points;
}

topic_meter::reading topic_meter::measure(std::span<const watched_log> logs,
                                          std::vector<log_size> sizes, double seconds) {
  const auto rate = [&](std::uint64_t now, std::uint64_t before) {
    return static_cast<double>(static_cast<std::int64_t>(now - before)) / seconds;
  };
  std::ranges::sort(sizes, {}, &log_size::log);
  reading parts;
  for (const auto& now : sizes) {
    const auto& which = *std::ranges::lower_bound(logs, now.log, {}, &watched_log::log);
    const auto found = std::ranges::lower_bound(previous_, now.log, {}, &log_size::log);
    const bool known = found != previous_.end() && found->log == now.log;
    if (!known && !which.created)
      continue;
    const auto before =
        known ? *found
              : log_size{now.log, true, record_number{now.end_record.value - now.stored_records},
                         byte_offset{now.end.value - now.stored_bytes}};
    // A replica that has just become the leader may have caught up with hours of records.
    if (now.leads && before.leads && now.end_record > before.end_record)
      parts.rates.push_back(point_of(which.topic_key,
                                     rate(now.end_record.value, before.end_record.value),
                                     rate(now.end.value, before.end.value)));
    if (now.stored_bytes != before.stored_bytes)
      parts.growth.push_back(
          point_of(which.topic_key, rate(now.stored_bytes, before.stored_bytes), 0));
  }
  previous_ = std::move(sizes);
  return {summed_by_key(std::move(parts.rates)), summed_by_key(std::move(parts.growth))};
}

std::vector<point> lag_points(const lag_book::groups& groups) {
  std::vector<point> points;
  points.reserve(groups.size());
  for (const auto& each : groups)
    points.push_back(point_of(key_of(each.view.group.name),
                              each.total.records ? static_cast<float>(*each.total.records)
                                                 : std::numeric_limits<float>::quiet_NaN(),
                              static_cast<double>(each.total.age_ns) / s_in_ns));
  return points;
}

bool rejects_producers(const runtime::metrics_registry& metrics) {
  return metrics.value(runtime::gauge::disk_watermark) >=
         static_cast<double>(storage::disk_level::stop_writes);
}

} // namespace lance::actors::history
