#include "actors/history/series.hpp"

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

namespace lance::actors::history {

namespace {

bool is_running(const std::deque<span>& spans, std::uint64_t now_ms) {
  return !spans.empty() && spans.back().to_ms + 5 * sample_step_ms / 2 > now_ms;
}

void add_scaled(span& sum, const span& part, double factor) {
  std::vector<point> missing;
  auto known = sum.points.begin();
  for (const auto& each : part.points) {
    known =
        std::find_if(known, sum.points.end(), [&](const point& at) { return at.key >= each.key; });
    auto& to = known != sum.points.end() && known->key == each.key
                   ? *known
                   : missing.emplace_back(point{each.key});
    for (std::size_t at = 0; at < to.values.size(); ++at)
      to.values[at] += each.values[at] * static_cast<float>(factor);
  }
  const auto added = sum.points.insert(sum.points.end(), missing.begin(), missing.end());
  std::ranges::inplace_merge(sum.points, added, {}, &point::key);
}

// Returns the slope of the least-squares line, or 0 while there are too few samples for a trend.
double used_bytes_per_s(const std::deque<span>& spans, double newest_bytes) {
  constexpr double samples_min = 3;
  double count = 0, sum_x = 0, sum_y = 0, sum_xx = 0, sum_xy = 0;
  for (const auto& each : spans) {
    const auto age_ms = spans.back().to_ms - each.to_ms;
    if (const auto* disk = age_ms < hour_ms ? each.find(node_key::disk) : nullptr) {
      const auto x = -static_cast<double>(age_ms) / 1000;
      const auto y = static_cast<double>(disk->values[0]) - newest_bytes;
      count += 1;
      sum_x += x;
      sum_y += y;
      sum_xx += x * x;
      sum_xy += x * y;
    }
  }
  return count < samples_min ? 0
                             : (count * sum_xy - sum_x * sum_y) / (count * sum_xx - sum_x * sum_x);
}

span mean_of(const std::deque<span>& spans) {
  double length_ms = 0;
  for (const auto& each : spans)
    length_ms += static_cast<double>(each.length_ms());
  span mean;
  for (const auto& each : spans)
    add_scaled(mean, each, static_cast<double>(each.length_ms()) / length_ms);
  return mean;
}

} // namespace

window last_window(const contents& all, bool day, std::uint64_t now_ms) {
  auto end_ms = now_ms / sample_step_ms * sample_step_ms;
  for (const auto& [id, node] : all.nodes)
    if (const auto& spans = node.of(subject::node); is_running(spans, now_ms))
      end_ms = std::min(end_ms, spans.back().to_ms);
  const auto step_ms = day ? day_step_ms : sample_step_ms;
  const auto length_ms = day ? day_ms : hour_ms;
  end_ms = (end_ms + step_ms - 1) / step_ms * step_ms;
  return {end_ms - std::min(end_ms, length_ms), step_ms, length_ms / step_ms};
}

std::vector<double> series_of(const contents& all, const window& shown, subject about,
                              std::uint64_t key, std::size_t value) {
  const auto rule = rule_of(about, key, value);
  std::vector<double> series(shown.steps, std::numeric_limits<double>::quiet_NaN());
  for (const auto& [id, node] : all.nodes) {
    if (shown.node && shown.node != id)
      continue;
    const auto& spans = node.of(about);
    auto first = spans.begin();
    auto to_ms = shown.start_ms;
    for (auto& total : series) {
      const auto from_ms = std::exchange(to_ms, to_ms + shown.step_ms);
      while (first != spans.end() && first->to_ms <= from_ms)
        ++first;
      merged_value step{rule};
      for (auto at = first; at != spans.end() && at->from_ms < to_ms; ++at)
        step.add(at->find(key), value, std::min(at->to_ms, to_ms) - std::max(at->from_ms, from_ms));
      const auto own = step.get();
      total = rule == merge_rule::rate && !std::isnan(total + own) ? total + own
                                                                   : std::fmax(total, own);
    }
  }
  return series;
}

span current_rates(const contents& all, std::uint64_t now_ms) {
  span rates;
  for (const auto& [id, node] : all.nodes)
    if (const auto& spans = node.of(subject::topics); is_running(spans, now_ms))
      add_scaled(rates, spans.back(), 1);
  return rates;
}

std::optional<disk_trend> trend_of(const node_history& node) {
  constexpr double forecast_ms_max = 3650 * day_ms;
  const auto& spans = node.of(subject::node);
  const auto* disk = spans.empty() ? nullptr : spans.back().find(node_key::disk);
  const auto* limit = spans.empty() ? nullptr : spans.back().find(node_key::disk_limit);
  if (disk == nullptr || limit == nullptr)
    return std::nullopt;
  const double used = disk->values[0];
  disk_trend trend{spans.back().to_ms, disk->values[1], limit->values[0],
                   used_bytes_per_s(spans, used)};
  const auto left = trend.limit_bytes - used;
  if (left <= 0 || limit->values[1] > 0)
    trend.full_ms = trend.sampled_ms;
  else if (left * 1000 < trend.bytes_per_s * forecast_ms_max)
    trend.full_ms = trend.sampled_ms + static_cast<std::uint64_t>(left * 1000 / trend.bytes_per_s);
  trend.growth = mean_of(node.of(subject::growth));
  return trend;
}

} // namespace lance::actors::history
