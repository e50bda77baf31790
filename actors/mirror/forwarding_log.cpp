#include "actors/mirror/forwarding_log.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors::mirror {

// A partition has several ranges only if other writes lie between this node's batches. At the limit
// the last range grows to include such writes, but the earlier gaps still reveal them.
void forwarding_log::add(topic_outcomes& to, const wire::forwarded_range& range) {
  constexpr std::size_t ranges_max = 16;
  auto& ranges = to.ranges[range.partition];
  if (ranges.empty() || (ranges.back().end != range.from && ranges.size() < ranges_max))
    return ranges.push_back(range);
  ranges.back().from = std::min(ranges.back().from, range.from);
  ranges.back().end = std::max(ranges.back().end, range.end);
}

void forwarding_log::stored(const std::string& topic, const wire::forwarded_range& range) {
  auto& outcomes = topics_[topic];
  outcomes.error = {};
  add(outcomes, range);
}

void forwarding_log::failed(const std::string& topic, wire::mirror_error why,
                            std::uint64_t now_ns) {
  ++failures_;
  auto& outcomes = topics_[topic];
  if (!outcomes.error.is_set())
    outcomes.first_failed_ns = now_ns;
  outcomes.last_failed_ns = now_ns;
  outcomes.error = std::move(why);
}

std::vector<wire::mirror_forwarding> forwarding_log::take(std::uint64_t now_ns) {
  constexpr std::uint64_t election_ns = 3 * s_in_ns;
  constexpr std::uint64_t error_lasts_ns = 60 * s_in_ns;
  std::vector<wire::mirror_forwarding> all;
  all.reserve(topics_.size());
  for (auto& [topic, outcomes] : topics_) {
    auto& report = all.emplace_back(wire::mirror_forwarding{topic});
    for (const auto& [partition, ranges] : std::exchange(outcomes.ranges, {}))
      report.ranges.insert(report.ranges.end(), ranges.begin(), ranges.end());
    for (const auto& [partition, records] : std::exchange(outcomes.unknown, {}))
      report.ranges.push_back({partition, -1, records});
    if (outcomes.error.cause != wire::mirror_cause::unreachable ||
        outcomes.last_failed_ns >= outcomes.first_failed_ns + election_ns)
      report.error = outcomes.error;
  }
  std::erase_if(topics_, [&](const auto& each) {
    return !each.second.error.is_set() || now_ns > each.second.last_failed_ns + error_lasts_ns;
  });
  return all;
}

void forwarding_log::put_back(const std::vector<wire::mirror_forwarding>& taken) {
  for (const auto& report : taken)
    for (const auto& range : report.ranges)
      if (range.from < 0)
        unknown(report.topic, range.partition, range.end);
      else
        add(topics_[report.topic], range);
}

} // namespace lance::actors::mirror
