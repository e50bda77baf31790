#include "actors/health/ack_trend.hpp"

#include <algorithm>

#include "runtime/types.hpp"

namespace lance::actors {

namespace {

constexpr std::uint64_t slow_median_us = 100'000;
constexpr std::uint64_t slow_p99_us = 1'000'000;
/// Even a rotating disk writes and flushes faster.
constexpr std::uint64_t slow_disk_us = 40'000;
/// A leader election or one long flush shows in two samples at most.
constexpr std::uint32_t slow_samples_min = 4;
/// Without any acknowledgement for so long, no producer waits any more.
constexpr std::uint64_t slow_forgotten_ms = 20'000;

} // namespace

void ack_trend::sample(const histograms& now, std::uint64_t now_ms) {
  const histograms recent{now.acks.since(before_.acks), now.replication.since(before_.replication),
                          now.writes.since(before_.writes), now.flushes.since(before_.flushes)};
  before_ = now;
  const auto us = [](const runtime::histogram_snapshot& histogram, double fraction) {
    return histogram.percentile_ns(fraction) / us_in_ns;
  };
  // A leader that gets its batches through other nodes sees only the time of replication.
  const wire::ack_symptoms seen{
      .ack_us = std::max(us(recent.acks, 0.5), us(recent.replication, 0.5)),
      .ack_p99_us = std::max(us(recent.acks, 0.99), us(recent.replication, 0.99)),
      .disk_us = us(recent.writes, 0.5) + us(recent.flushes, 0.5),
      .disk_p99_us = us(recent.writes, 0.99) + us(recent.flushes, 0.99),
      .replication_us = us(recent.replication, 0.5)};
  if (seen.ack_us == 0 && slow_samples_ > 0 && now_ms - last_slow_ms_ < slow_forgotten_ms)
    return;
  last_ = seen;
  if (seen.ack_us < slow_median_us && seen.ack_p99_us < slow_p99_us &&
      std::min(seen.ack_us, seen.disk_us) < slow_disk_us) {
    slow_samples_ = 0;
    return;
  }
  if (slow_samples_++ == 0)
    first_slow_ms_ = now_ms;
  last_slow_ms_ = now_ms;
}

wire::ack_symptoms ack_trend::symptoms(std::uint64_t now_ms) const noexcept {
  auto found = last_;
  if (slow_samples_ >= slow_samples_min)
    found.slow_for_ms = now_ms - first_slow_ms_;
  return found;
}

} // namespace lance::actors
