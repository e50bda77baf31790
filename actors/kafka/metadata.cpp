// Where everything is: answered from what the lane knows, unless a topic has to be made.
#include <algorithm>

#include "actors/kafka/epochs.hpp"
#include "actors/kafka/handlers.hpp"
#include "actors/messages/group_logs.hpp"
#include "actors/messages/topic_ids.hpp"
#include "cluster/metadata/metadata.hpp"
#include "wire/control_json.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;

namespace {

using topic_response = metadata_response::metadata_response_topic;
using partition_response = topic_response::metadata_response_partition;

// A node without a replica hears of no election: it takes the preferred replica for the leader.
// While that one is down, a client that keeps asking this node would wait for it. Any other replica
// forwards to the leader.
whereabouts way_for_clients(const node_view& node, log_id log) {
  const auto way = node.leaders.where(log);
  const auto replicas = node.leaders.replicas(log);
  const auto is_connected = [&](node_id id) {
    const auto found = std::ranges::find(node.nodes.list, id, &nodes_seen::node::id);
    return found != node.nodes.list.end() && found->connected;
  };
  if (way.at != place::node || replicas.empty() || std::ranges::count(replicas, node.self) > 0 ||
      is_connected(way.node))
    return way;
  const auto other = std::ranges::find_if(replicas, is_connected);
  return other == replicas.end() ? whereabouts{place::leaderless}
                                 : whereabouts{place::node, *other};
}

} // namespace

std::vector<std::string_view> shown_topics(request_context& host) {
  std::vector<std::string_view> all;
  const auto& topics = host.view().topics;
  for (const auto& [name, id] : topics.names())
    // The topic of clients that name none is none of Kafka's.
    if (id != cluster::default_topic_id && host.may_describe(name) &&
        !topics.find(id)->logs.empty())
      all.push_back(host.keep(name));
  return all;
}

std::optional<node_id> leader_of(request_context& host, log_id log) {
  const auto node = host.view();
  if (host.stands_alone())
    return node.self;
  const auto way = way_for_clients(node, log);
  if (way.at == place::node && host.address_of(way.node).host.empty())
    return node.self;
  switch (way.at) {
  case place::here:
  case place::unknown: // a node alone serves all
    return node.self;
  case place::node:
    return way.node;
  case place::leaderless:
    break;
  }
  return std::nullopt;
}

// Behind one address each connection may reach another node, which calls itself the leader. A
// client that got a lower epoch from it would keep the former node, which it cannot reach.
std::int32_t leader_epoch_of(request_context& host, log_id log) {
  return host.stands_alone() ? no_epoch : epoch_of(host.view().leaders.leader_term(log));
}

namespace {

partition_response describe(request_context& host, std::size_t index, log_id log) {
  partition_response one;
  one.partition_index = static_cast<std::int32_t>(index);
  const auto leader = leader_of(host, log);
  one.leader_id = leader ? leader->value : -1;
  one.leader_epoch = leader_epoch_of(host, log);
  one.error_code = number_of(leader ? error_code::none : error_code::leader_not_available);
  if (host.stands_alone()) {
    one.replica_nodes = {one.leader_id};
  } else {
    const auto node = host.view();
    for (const auto each : node.leaders.replicas(log))
      one.replica_nodes.push_back(each.value);
    if (one.replica_nodes.empty() && leader)
      one.replica_nodes = {one.leader_id};
  }
  one.isr_nodes = one.replica_nodes;
  return one;
}

topic_response describe(request_context& host, topic_id id) {
  const auto node = host.view();
  const auto& known = *node.topics.find(id);
  topic_response topic;
  topic.name = host.keep(known.name);
  topic.topic_id = uuid_of(id, node.nodes.cluster);
  for (std::size_t i = 0; i < known.logs.size(); ++i)
    topic.partitions.push_back(describe(host, i, known.logs[i]));
  if (topic.partitions.empty()) // it is being made
    topic.error_code = number_of(error_code::leader_not_available);
  return topic;
}

// As Kafka answers, in pages.
using paged_partition = describe_topic_partitions_response::
    describe_topic_partitions_response_topic::describe_topic_partitions_response_partition;

// Java's tools end at a missing list, although the protocol allows it.
paged_partition paged(partition_response&& each) {
  return {.error_code = each.error_code,
          .partition_index = each.partition_index,
          .leader_id = each.leader_id,
          .leader_epoch = each.leader_epoch,
          .replica_nodes = std::move(each.replica_nodes),
          .isr_nodes = std::move(each.isr_nodes),
          .eligible_leader_replicas = std::vector<std::int32_t>{},
          .last_known_elr = std::vector<std::int32_t>{}};
}

topic_response missing(std::string_view name, error_code why) {
  topic_response topic;
  topic.name = name;
  topic.error_code = number_of(why);
  return topic;
}

struct known_broker {
  node_id id;
  request_context::endpoint at;
};
// Those that clients can reach, this one last.
std::vector<known_broker> brokers_of(request_context& host) {
  std::vector<known_broker> all;
  const auto node = host.view();
  const auto add = [&](node_id id) {
    if (const auto at = host.address_of(id); !at.host.empty())
      all.push_back({id, at});
  };
  if (!host.stands_alone())
    for (const auto& each : node.nodes.list)
      if (each.id != node.self)
        add(each.id);
  add(node.self);
  return all;
}

} // namespace

task<describe_cluster_response> handle_describe_cluster(request_context& host,
                                                        const describe_cluster_request& request) {
  constexpr std::int8_t brokers = 1;
  describe_cluster_response answer;
  const auto node = host.view();
  answer.error_message = std::nullopt;
  if (request.endpoint_type != brokers) {
    answer.error_code = number_of(error_code::mismatched_endpoint_type);
    answer.error_message = "LANCE has no controllers of their own: connect to its brokers";
    co_return answer;
  }
  answer.cluster_id = host.keep(node.nodes.cluster);
  answer.controller_id = node.self.value;
  for (const auto& each : brokers_of(host))
    answer.brokers.push_back({.broker_id = each.id.value,
                              .host = each.at.host,
                              .port = each.at.port,
                              .rack = std::nullopt});
  co_return answer;
}

task<describe_topic_partitions_response>
handle_describe_topic_partitions(request_context& host,
                                 const describe_topic_partitions_request& request) {
  constexpr std::int32_t page_max = 2000;
  describe_topic_partitions_response answer;
  std::vector<std::string_view> names;
  names.reserve(request.topics.size());
  for (const auto& each : request.topics)
    names.push_back(each.name);
  if (names.empty())
    names = shown_topics(host);
  std::ranges::sort(names);
  auto left = static_cast<std::size_t>(std::clamp(request.response_partition_limit, 1, page_max));
  for (const auto name : names) {
    if (request.cursor && name < request.cursor->topic_name)
      continue;
    const auto from = request.cursor && name == request.cursor->topic_name
                          ? static_cast<std::size_t>(std::max(request.cursor->partition_index, 0))
                          : 0;
    if (left == 0) {
      answer.next_cursor = {name, 0};
      break;
    }
    auto& topic = answer.topics.emplace_back();
    topic.name = name;
    const auto id = host.view().topics.find(name);
    if (!id || !host.may_describe(name)) {
      topic.error_code =
          number_of(host.may_describe(name) ? error_code::unknown_topic_or_partition
                                            : error_code::topic_authorization_failed);
      continue;
    }
    auto whole = describe(host, *id);
    topic.error_code = whole.error_code;
    topic.topic_id = whole.topic_id;
    const auto end = std::min(whole.partitions.size(), from + left);
    for (auto at = from; at < end; ++at)
      topic.partitions.push_back(paged(std::move(whole.partitions[at])));
    left -= topic.partitions.size();
    if (end < whole.partitions.size()) {
      answer.next_cursor = {name, static_cast<std::int32_t>(end)};
      break;
    }
  }
  co_return answer;
}

task<metadata_response> handle_metadata(request_context& host, const metadata_request& request) {
  metadata_response answer;
  const auto node = host.view();
  for (const auto& each : brokers_of(host))
    answer.brokers.push_back({.node_id = each.id.value,
                              .host = each.at.host,
                              .port = each.at.port,
                              .rack = std::nullopt});
  answer.cluster_id = host.keep(node.nodes.cluster);
  answer.controller_id = node.self.value; // every node takes what others send to a controller

  if (!request.topics) {
    for (const auto name : shown_topics(host))
      answer.topics.push_back(describe(host, *host.view().topics.find(name)));
    co_return answer;
  }
  for (const auto& each : *request.topics) {
    const bool by_id = !each.name;
    const auto name = each.name.value_or(std::string_view{});
    const auto look = [&]() -> std::optional<topic_id> {
      const auto now = host.view();
      const auto id = by_id ? topic_of(each.topic_id, now.nodes.cluster) : now.topics.find(name);
      const auto* known = id ? now.topics.find(*id) : nullptr;
      return known != nullptr && (!by_id || host.may_describe(known->name)) ? id : std::nullopt;
    };
    if (!by_id && !host.may_describe(name)) {
      answer.topics.push_back(missing(name, error_code::topic_authorization_failed));
      continue;
    }
    auto why = by_id ? error_code::unknown_topic_id : error_code::unknown_topic_or_partition;
    auto id = look();
    if (!id && !by_id && request.allow_auto_topic_creation && host.chosen().auto_create) {
      why = co_await create_topic(host, name);
      id = look();
      if (!id && (why == error_code::none || why == error_code::topic_already_exists))
        why = error_code::leader_not_available; // this node is about to hear of it
    }
    if (id) {
      answer.topics.push_back(describe(host, *id));
    } else {
      answer.topics.push_back(missing(name, why));
      answer.topics.back().topic_id = each.topic_id;
      if (by_id)
        answer.topics.back().name = std::nullopt;
    }
  }
  co_return answer;
}

task<find_coordinator_response> handle_find_coordinator(request_context& host,
                                                        const find_coordinator_request& request) {
  constexpr std::int8_t of_group = 0;
  struct found {
    std::int32_t node = -1;
    request_context::endpoint at{};
    error_code error = error_code::none;
    std::string_view why{};
  };
  const auto find = [&](std::string_view key) -> found {
    if (request.key_type != of_group)
      return {.error = error_code::invalid_request, .why = "transactions are not supported yet"};
    if (!host.may_describe(key))
      return {.error = error_code::group_authorization_failed};
    const auto node = host.view();
    // Without logs of groups any node has them made when the first member comes.
    const auto leader = node.group_logs == 0 ? std::optional{node.self}
                                             : leader_of(host, log_of_group(key, node.group_logs));
    const auto at = leader ? host.address_of(*leader) : request_context::endpoint{};
    if (at.host.empty())
      return {.error = error_code::coordinator_not_available};
    return {.node = leader->value, .at = at};
  };
  find_coordinator_response answer;
  // One key, up to version 3; the layout of each version has one or the other.
  const auto one = find(request.key);
  answer.error_code = number_of(one.error);
  answer.error_message = one.why;
  answer.node_id = one.node;
  answer.host = one.at.host;
  answer.port = one.at.port;
  for (const auto key : request.coordinator_keys) {
    const auto each = find(key);
    answer.coordinators.push_back({.key = key,
                                   .node_id = each.node,
                                   .host = each.at.host,
                                   .port = each.at.port,
                                   .error_code = number_of(each.error),
                                   .error_message = each.why});
  }
  co_return answer;
}

} // namespace lance::actors::kafka
