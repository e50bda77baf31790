#include "actors/console/partition_rates.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors::console {

std::vector<std::optional<partition_rates::write_rate>>
partition_rates::measure(const topic_key& topic, const log_ends& ends, std::uint64_t now_ns) {
  // Another thread may have stored a sample with a later time.
  const auto age_ns = [now_ns](const sample& of) { return now_ns - std::min(now_ns, of.time_ns); };
  const std::scoped_lock lock{guard_};
  if (topics_.size() == topics_max && !topics_.contains(topic))
    topics_.erase(std::ranges::min_element(
        topics_, {}, [](const auto& each) { return each.second.latest.time_ns; }));
  auto& kept = topics_[topic];
  if (kept.latest.ends.empty() || age_ns(kept.latest) >= step_ns)
    kept.previous = std::exchange(kept.latest, {now_ns, ends});
  const bool has_previous = !kept.previous.ends.empty() && age_ns(kept.previous) <= span_max_ns;
  const auto& base = has_previous ? kept.previous : kept.latest;
  std::vector<std::optional<write_rate>> rates(ends.size());
  if (age_ns(base) < span_min_ns)
    return rates;
  const auto seconds = static_cast<double>(age_ns(base)) / static_cast<double>(s_in_ns);
  for (std::size_t at = 0; at < std::min(ends.size(), base.ends.size()); ++at) {
    const auto& before = base.ends[at];
    const auto& now = ends[at];
    if (before && now && now->record >= before->record && now->byte >= before->byte)
      rates[at] = write_rate{static_cast<double>(now->record - before->record) / seconds,
                             static_cast<double>(now->byte - before->byte) / seconds};
  }
  return rates;
}

} // namespace lance::actors::console
