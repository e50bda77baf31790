// The part of metadata_actor that serves the coordinator of consumer groups, and has the logs of
// groups made when the first group comes. How many there are stands in `__meta`. It also
// sends topics and nodes to the coordinator and the networks, which answer clients themselves.
#include <algorithm>

#include "actors/messages/group_logs.hpp"
#include "actors/metadata/metadata_cluster.hpp"

namespace lance::actors {

// Its partitions get their logs in order; each is a reason to call this again.
void metadata_actor::tell_topic(topic_id id) {
  if (auto news = news_.topic(id))
    tell_topics(std::move(*news));
}

void metadata_actor::tell_all_topics() {
  tell_topics(news_.all_topics());
}

// All get the same message, and copy from it what they keep.
void metadata_actor::tell_topics(topics_seen news) {
  const auto message = caf::make_message(std::move(news));
  send(routes_.groups, message);
  for (const auto& network : routes_.networks)
    send(network, message);
}

void metadata_actor::tell_nodes(std::span<const nodes_seen::node> connected) {
  const auto news = options_.member.alone
                        ? news_.only_node(cluster_uuid(), options_.member.self.id,
                                          options_.advertised, options_.member.self.rack)
                        : news_.nodes(cluster_uuid(), connected, clock_.steady_ns());
  if (!news)
    return;
  for (const auto& network : routes_.networks)
    send(network, *news);
}

std::uint32_t metadata_actor::group_logs() const {
  std::uint32_t count = 0;
  for (const auto& [log, start] : contents_.places.internal_starts())
    if (is_group_log(log))
      count = std::max(count, log.value - cluster::internal_logs + 1);
  return count;
}

std::vector<log_id> metadata_actor::internal_logs() const {
  std::vector<log_id> logs{meta_log};
  for (std::uint32_t number = 0, count = group_logs(); number < count; ++number)
    logs.push_back(group_log_at(number));
  return logs;
}

// Naming the last of them names them all.
void metadata_actor::make_group_logs() {
  if (making_group_logs_ || group_logs() > 0 || !cluster_->leads())
    return;
  making_group_logs_ = true;
  const auto last =
      contents_.places.plan_start(group_log_at(options_.group_logs - 1), batch_number{1});
  journal_.append(cluster::encode(*last),
                  [this](const journal_writer::outcome&) { making_group_logs_ = false; });
}

void metadata_actor::place_groups() {
  groups_placed what;
  for (std::uint32_t number = 0, count = group_logs(); number < count; ++number)
    what.starts.push_back(contents_.places.start_of(group_log_at(number)));
  if (what.starts.empty()) { // it is to know that there are none
    send(routes_.groups, what);
    return;
  }
  what.cluster = cluster_uuid() + '/' + std::to_string(contents_.places.group_log_recoveries());
  cluster_->add_members(what);
  send(routes_.groups, what);
  for (const auto& network : routes_.networks)
    send(network, what);
}

} // namespace lance::actors
