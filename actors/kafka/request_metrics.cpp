#include "actors/kafka/request_metrics.hpp"

#include <limits>
#include <vector>

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include "actors/kafka/request_table.hpp"
#include "wire/kafka/error_names.hpp"

namespace lance::actors::kafka {

namespace {

/// Adds to a number that has one writer, which needs no atomic read-modify-write.
void add_alone(std::atomic<std::uint64_t>& number, std::uint64_t by) noexcept {
  number.store(number.load(std::memory_order_relaxed) + by, std::memory_order_relaxed);
}

prometheus::ClientMetric& add_series(prometheus::MetricFamily& to, const request_row& request) {
  auto& series = to.metric.emplace_back();
  series.label.push_back({"request", std::string{request.name}});
  return series;
}

} // namespace

void lane_request_metrics::answered(std::int16_t key, std::uint64_t ns) noexcept {
  auto& cells = durations_[static_cast<std::size_t>(key)];
  std::size_t bucket = 0;
  while (bucket < bounds_us.size() && ns > bounds_us[bucket] * 1'000)
    ++bucket;
  add_alone(cells.counts[bucket], 1);
  add_alone(cells.sum_ns, ns);
}

void lane_request_metrics::failed(std::int16_t key, std::int16_t code) {
  const std::lock_guard lock{mutex_};
  ++errors_[{key, code}];
}

lane_request_metrics& request_metrics::add_lane() {
  const std::lock_guard lock{mutex_};
  return lanes_.emplace_back();
}

std::string request_metrics::text() const {
  using prometheus::MetricType;
  constexpr const auto& bounds_us = lane_request_metrics::bounds_us;
  prometheus::MetricFamily counts{"lance_kafka_requests_total",
                                  "Requests of Kafka's protocol that were answered, by name.",
                                  MetricType::Counter,
                                  {}};
  prometheus::MetricFamily errors{
      "lance_kafka_request_errors_total",
      "Error codes in responses of Kafka's protocol, one for each partition, topic or group.",
      MetricType::Counter,
      {}};
  prometheus::MetricFamily seconds{
      "lance_kafka_request_seconds",
      "Time until the response was ready; Fetch and JoinGroup include the wait they ask for.",
      MetricType::Histogram,
      {}};

  const std::lock_guard lock{mutex_};
  for (const auto& request : request_table()) {
    const auto key = static_cast<std::size_t>(request.api.key);
    prometheus::ClientMetric::Histogram sum;
    for (std::size_t bucket = 0; bucket <= bounds_us.size(); ++bucket) {
      for (const auto& lane : lanes_)
        sum.sample_count += lane.durations_[key].counts[bucket].load(std::memory_order_relaxed);
      sum.bucket.push_back({sum.sample_count, bucket < bounds_us.size()
                                                  ? static_cast<double>(bounds_us[bucket]) / 1e6
                                                  : std::numeric_limits<double>::infinity()});
    }
    for (const auto& lane : lanes_)
      sum.sample_sum +=
          static_cast<double>(lane.durations_[key].sum_ns.load(std::memory_order_relaxed)) / 1e9;
    add_series(counts, request).counter.value = static_cast<double>(sum.sample_count);
    if (sum.sample_count > 0)
      add_series(seconds, request).histogram = std::move(sum);
  }

  lane_request_metrics::error_counts failures;
  for (const auto& lane : lanes_) {
    const std::lock_guard lane_lock{lane.mutex_};
    for (const auto& [which, count] : lane.errors_)
      failures[which] += count;
  }
  for (const auto& [which, count] : failures) {
    auto& series = add_series(errors, *find_request(which.first));
    series.label.push_back({"error", wire::kafka::error_name(which.second)});
    series.counter.value = static_cast<double>(count);
  }
  return prometheus::TextSerializer{}.Serialize({counts, errors, seconds});
}

} // namespace lance::actors::kafka
