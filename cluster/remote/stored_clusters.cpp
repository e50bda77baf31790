#include "cluster/remote/stored_clusters.hpp"

#include <algorithm>
#include <tuple>

#include "runtime/utc_text.hpp"

namespace lance::cluster::remote {

namespace {

/// Older clusters are listed without their topics. Each adoption by a new cluster adds one.
constexpr std::size_t stored_clusters_read_max = 64;

void summarize_state(const state_object& state, stored_cluster& to) {
  metadata topics;
  topology places;
  bucket_table table;
  for (const auto& entry : state.entries) {
    if (const auto of_topics = decode_metadata(entry))
      (void)topics.apply(*of_topics);
    else if (const auto of_places = decode_topology(entry))
      (void)places.apply(*of_places);
    else if (const auto of_bucket = decode_bucket_entry(entry))
      (void)table.apply(*of_bucket, topics, places);
  }
  to.state_ms = state.wall_ms;
  to.store = table.ownership().store;
  to.predecessors = table.predecessors();
  for (const auto& [id, row] : topics.topics()) {
    to.topics.push_back(row.name);
    to.logs[log_of(id)] = {row.name, row.created_at};
  }
  for (const auto& [log, placed] : places.logs())
    if (const auto first = to.logs.find(log_of(placed.topic)); first != to.logs.end())
      to.logs.emplace(log, first->second);
}

} // namespace

bool stored_cluster::shares_lineage(const uuid& other,
                                    const std::set<uuid>& its_predecessors) const {
  const auto is_shared = [&](const uuid& one) {
    return one == other || its_predecessors.contains(one);
  };
  return is_shared(id) || std::ranges::any_of(predecessors, is_shared);
}

bool stored_cluster::is_unrelated_to(const stored_cluster& other) const {
  const auto is_shared = [&other](const auto& log) {
    const auto found = other.logs.find(log.first);
    return found != other.logs.end() && found->second == log.second;
  };
  return !topics.empty() && other.state_ms != 0 && !shares_lineage(other.id, other.predecessors) &&
         std::ranges::none_of(logs, is_shared);
}

task<store_result<std::vector<stored_cluster>>>
read_stored_clusters(bucket_client bucket, std::vector<state_key> states) {
  std::erase_if(states, [](const state_key& each) { return each.log != meta_state_log; });
  std::ranges::sort(states, std::greater{}, [](const state_key& each) {
    return std::tuple{each.epoch, each.position, each.cluster};
  });
  std::vector<stored_cluster> found;
  std::map<uuid, std::size_t> positions;
  for (const auto& key : states) {
    const auto at = positions.try_emplace(key.cluster, found.size()).first->second;
    if (at == found.size())
      found.push_back({key.cluster, key.epoch});
    if (found[at].state_ms != 0 || at >= stored_clusters_read_max)
      continue;
    auto request = bucket.get(text_of(key), state_bytes_max);
    const auto response = co_await request;
    // An archived snapshot of one cluster must not prevent the restore of another.
    if (!response && response.error().fault != store_fault::missing &&
        response.error().fault != store_fault::refused)
      co_return tl::unexpected{response.error()};
    if (!response)
      continue;
    if (const auto state = decode_state(response->bytes, key))
      summarize_state(*state, found[at]);
  }
  co_return found;
}

std::string text_of(const stored_cluster& stored) {
  constexpr std::size_t named_max = 3;
  if (stored.state_ms == 0)
    return to_text(stored.id) + " (its state is unreadable)";
  auto text = to_text(stored.id) + " (last changed " + runtime::utc_text(stored.state_ms) + ", " +
              std::to_string(stored.topics.size()) +
              (stored.topics.size() == 1 ? " topic" : " topics");
  for (std::size_t at = 0; at < std::min(stored.topics.size(), named_max); ++at)
    text += (at == 0 ? ": " : ", ") + shown_store_text(stored.topics[at]);
  return text + (stored.topics.size() > named_max ? ", ...)" : ")");
}

} // namespace lance::cluster::remote
