#include "actors/health/history_patterns.hpp"

#include <algorithm>

#include "actors/history/differences.hpp"
#include "client/records/units.hpp"

namespace lance::actors {

namespace {

constexpr std::uint64_t pattern_minute_ms = 60'000;

std::string shown_period(std::uint64_t ms) {
  const auto unit_s = ms >= 2 * pattern_minute_ms ? std::uint64_t{60} : 1;
  return client::show_seconds(std::max<std::uint64_t>(1, ms / 1000 / unit_s * unit_s));
}

struct incident_series {
  std::size_t count = 0;
  std::uint64_t first_ms = 0;
  std::uint64_t last_ms = 0;
};

// Three incidents within `window_ms` make a series. The series ends when the node has been calm for
// twice as long as its last three incidents took, and for ten minutes at least.
std::optional<incident_series> series_of_incidents(const history::contents& all, node_id node,
                                                   std::string_view words, std::uint64_t window_ms,
                                                   std::uint64_t now_ms) {
  constexpr std::size_t incidents_min = 3;
  const auto text = history::node_title(node) + std::string{words};
  std::vector<std::uint64_t> times;
  for (const auto& each : all.changes.all())
    if (each.node == node && each.kind == history::change_kind::node &&
        each.time_us / 1000 + window_ms >= now_ms && each.text.starts_with(text))
      times.push_back(std::min(each.time_us / 1000, now_ms));
  if (times.size() < incidents_min)
    return std::nullopt;
  const auto took_ms = times.back() - times[times.size() - incidents_min];
  if (now_ms - times.back() > std::max(10 * pattern_minute_ms, 2 * took_ms))
    return std::nullopt;
  return incident_series{times.size(), times.front(), times.back()};
}

std::string how_often(const incident_series& series, std::uint64_t now_ms) {
  return std::to_string(series.count) + " times in the last " +
         shown_period(now_ms - series.first_ms) + ", most recently " +
         shown_period(now_ms - series.last_ms) + " ago.";
}

} // namespace

void find_unsteady_nodes(const history::contents& all, std::span<const node_id> nodes,
                         std::uint64_t now_ms, std::vector<wire::warning>& to) {
  for (const auto node : nodes) {
    if (const auto crashes =
            series_of_incidents(all, node, history::crash_words, history::day_ms, now_ms))
      to.push_back(
          {.kind = "node_restarts",
           .cause = "Its process has crashed or was killed " + how_often(*crashes, now_ms),
           .remedy = "Find out what ends the process: the last lines of its log, the memory limit "
                     "(the kernel logs such a kill), or a liveness probe. In Kubernetes, kubectl "
                     "describe pod has the reason.",
           .commands = {{"On node " + std::to_string(node.value) + ", read how its runs ended",
                         "journalctl -u lance --since yesterday"}},
           .age_ms = now_ms - crashes->first_ms,
           .nodes = {node}});
    if (const auto freezes =
            series_of_incidents(all, node, history::freeze_words, history::hour_ms, now_ms))
      to.push_back(
          {.kind = "node_freezes",
           .cause = "It has stood still for several seconds " + how_often(*freezes, now_ms),
           .remedy = "Find out what stops the process: swapping, a CPU limit, snapshots or "
                     "migrations of its virtual machine, or a debugger.",
           .age_ms = now_ms - freezes->first_ms,
           .nodes = {node}});
  }
}

std::optional<kafka_presence> find_kafka_presence(const history::contents& all,
                                                  std::uint64_t started_ms, std::uint64_t now_ms) {
  constexpr std::uint64_t patience_ms = 2 * history::sample_step_ms;
  kafka_presence found{.since_ms = now_ms};
  for (const auto& [id, node] : all.nodes)
    for (const auto& each : node.of(history::subject::node)) {
      const auto* clients = each.find(history::node_key::kafka_clients);
      if (clients == nullptr || each.from_ms + history::sample_step_ms <= started_ms)
        continue;
      found.since_ms = std::min(found.since_ms, each.to_ms);
      found.remote = found.remote || clients->values[1] > 0;
    }
  return found.since_ms + patience_ms <= now_ms ? std::optional{found} : std::nullopt;
}

} // namespace lance::actors
