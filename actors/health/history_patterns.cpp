#include "actors/health/history_patterns.hpp"

#include <algorithm>
#include <limits>
#include <unordered_map>

#include "actors/history/differences.hpp"
#include "client/records/units.hpp"
#include "runtime/shell_word.hpp"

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

// A run is a time in which a topic gets records with short pauses at most.
class writing_run {
 public:
  /// The samples arrive ordered by their beginning.
  void add(const history::span& written) {
    const auto pause_ms = written.from_ms - std::min(written.from_ms, ended_ms_);
    if (ended_ms_ == 0 || pause_ms > pause_ms_max) {
      recurs_ = recurs_ || (ended_ms_ != 0 && pause_ms >= history::hour_ms);
      began_ms_ = written.from_ms;
      longest_pause_ms_ = 0;
    } else {
      longest_pause_ms_ = std::max(longest_pause_ms_, pause_ms);
    }
    ended_ms_ = std::max(ended_ms_, written.to_ms);
    last_sample_ms_ = written.length_ms();
  }

  // The warning lasts as long as the run did. A topic that has paused for an hour before belongs to
  // a job that runs now and then. A merged sample may hide pauses of twice its length.
  [[nodiscard]] std::optional<ended_writing> ended(std::uint64_t key,
                                                   std::uint64_t measured_ms) const {
    const auto lasted_ms = ended_ms_ - began_ms_;
    const auto idle_ms = measured_ms - std::min(measured_ms, ended_ms_);
    if (recurs_ || lasted_ms < history::hour_ms || idle_ms > lasted_ms ||
        idle_ms < std::max({pause_ms_max, 3 * longest_pause_ms_, 2 * last_sample_ms_}))
      return std::nullopt;
    return ended_writing{key, began_ms_, ended_ms_};
  }

 private:
  static constexpr std::uint64_t pause_ms_max = 2 * pattern_minute_ms;

  std::uint64_t began_ms_ = 0;
  std::uint64_t ended_ms_ = 0;
  std::uint64_t longest_pause_ms_ = 0;
  std::uint64_t last_sample_ms_ = 0;
  bool recurs_ = false;
};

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

std::vector<ended_writing> find_ended_writing(const history::contents& all,
                                              std::span<const node_id> running) {
  auto measured_ms = std::numeric_limits<std::uint64_t>::max();
  for (const auto node : running) {
    const auto known = all.nodes.find(node);
    if (known == all.nodes.end() || known->second.of(history::subject::topics).empty())
      return {};
    measured_ms = std::min(measured_ms, known->second.of(history::subject::topics).back().to_ms);
  }
  std::vector<const history::span*> samples;
  for (const auto& [id, node] : all.nodes)
    for (const auto& each : node.of(history::subject::topics))
      samples.push_back(&each);
  std::ranges::sort(samples, {}, [](const history::span* each) { return each->from_ms; });
  std::unordered_map<std::uint64_t, writing_run> runs;
  for (const auto* each : samples)
    for (const auto& topic : each->points)
      runs[topic.key].add(*each);
  std::vector<ended_writing> found;
  for (const auto& [key, run] : runs)
    if (const auto ended = run.ended(key, measured_ms))
      found.push_back(*ended);
  std::ranges::sort(found, {}, &ended_writing::topic_key);
  return found;
}

wire::warning writers_gone(const std::string& topic, const ended_writing& writing,
                           std::uint64_t now_ms) {
  const auto idle_ms = now_ms - std::min(now_ms, writing.ended_ms);
  return {.kind = "writers_gone",
          .subject = topic,
          .cause = "Producers wrote to it steadily for " +
                   shown_period(writing.ended_ms - writing.began_ms) +
                   ", and have written nothing for " + shown_period(idle_ms) + ".",
          .remedy = "Check whether its producers run and reach the cluster. If they have ended on "
                    "purpose, acknowledge the problem.",
          .commands = {{"Show the clients and their last errors", "lnc client list"},
                       {"If they have ended on purpose",
                        runtime::lnc_command("cluster acknowledge", "writers_gone:" + topic,
                                             "--for 12h")}},
          .age_ms = idle_ms,
          .topics = {topic}};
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
