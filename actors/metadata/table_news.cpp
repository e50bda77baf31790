#include "actors/metadata/table_news.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors {

namespace {

// Bound to every address of its machine, and none of them is named: any node serves any partition,
// so clients may as well stay where they are.
std::string address_for_clients(const std::string& address) {
  return address.starts_with("0.0.0.0:") || address.starts_with("[::]:") ? std::string{} : address;
}

} // namespace

topic_seen table_news::seen(const cluster::topic& row) const {
  const auto& settings = row.policy.settings;
  topic_seen one{row.id,
                 row.name,
                 {cluster::log_of(row.id)},
                 {wire::batch_bytes_max(settings), wire::is_compacted(settings),
                  wire::timestamp_rules_of(settings)}};
  for (std::uint32_t partition = 1; partition < row.policy.partitions; ++partition) {
    const auto* placed = tables_.places.find(row.id, partition);
    if (placed == nullptr)
      break;
    one.logs.push_back(placed->log);
  }
  return one;
}

topics_seen table_news::all_topics() {
  const auto& topics = tables_.topics;
  topics_seen all{true, {}, topic_id{topics.next_id()}};
  all.list.reserve(topics.topics().size() + 1);
  all.list.push_back(seen(topics.default_topic()));
  for (const auto& [id, row] : topics.topics())
    all.list.push_back(seen(row));
  told_topics_.clear();
  for (const auto& each : all.list)
    told_topics_[each.id.value] = {each.logs.size(), each.rules};
  return all;
}

std::optional<topics_seen> table_news::topic(topic_id id) {
  const topic_id next{tables_.topics.next_id()};
  const auto* row = tables_.topics.find(id);
  if (row == nullptr) {
    told_topics_.erase(id.value);
    return topics_seen{false, {{id, {}, {}}}, next};
  }
  auto one = seen(*row);
  auto& told = told_topics_[id.value];
  const told_topic now{one.logs.size(), one.rules};
  if (one.logs.size() < row->policy.partitions || now == told)
    return std::nullopt;
  told = now;
  return topics_seen{false, {std::move(one)}, next};
}

std::optional<nodes_seen> table_news::nodes(std::string cluster,
                                            std::span<const nodes_seen::node> connected,
                                            std::uint64_t now_ns) {
  nodes_seen now{std::move(cluster)};
  const auto absent_before = std::exchange(session_ends_ns_, {});
  for (const auto& [id, row] : tables_.places.nodes()) {
    if (is_nil(row.uuid))
      continue; // The node was named, and has never connected.
    const auto found = std::ranges::find(connected, id, &nodes_seen::node::id);
    auto& node = now.list.emplace_back(
        found != connected.end() ? *found : nodes_seen::node{.id = id, .connected = false});
    node.address = address_for_clients(row.client);
    node.rack = row.rack;
    if (!node.listeners && told_nodes_) // A node keeps its addresses while it is not connected.
      if (const auto* before = told_nodes_->find(id))
        node.listeners = before->listeners;
    if (node.connected || node.reached_by_peer)
      continue;
    const auto before = absent_before.find(id);
    const auto ends_ns =
        before != absent_before.end() ? before->second : now_ns + broker_session_ns;
    session_ends_ns_.emplace(id, ends_ns);
    node.session_ended = now_ns >= ends_ns;
  }
  return unless_told(std::move(now));
}

std::optional<nodes_seen> table_news::only_node(std::string cluster, node_id self,
                                                std::string advertised, std::string rack) {
  return unless_told({std::move(cluster),
                      {{.id = self, .address = std::move(advertised), .rack = std::move(rack)}}});
}

std::optional<nodes_seen> table_news::unless_told(nodes_seen now) {
  now.throttles = tables_.places.throttles();
  if (now == told_nodes_)
    return std::nullopt;
  told_nodes_ = now;
  return now;
}

} // namespace lance::actors
