// Where everything is: answered from what the lane knows, unless a topic has to be made.
#include <algorithm>
#include <map>
#include <memory_resource>
#include <set>
#include <unordered_set>

#include "actors/kafka/cluster_state.hpp"
#include "actors/kafka/epochs.hpp"
#include "actors/kafka/handlers.hpp"
#include "actors/kafka/stale_tables.hpp"
#include "actors/kafka/transactional_ids.hpp"
#include "actors/messages/group_logs.hpp"
#include "actors/messages/mirror_view.hpp"
#include "actors/messages/topic_ids.hpp"
#include "cluster/metadata/metadata.hpp"
#include "wire/control_json.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;

namespace {

using topic_response = metadata_response::metadata_response_topic;
using partition_response = topic_response::metadata_response_partition;

// A leader whose address clients cannot use is served through this node.
std::optional<node_id> reachable(request_context& host, std::optional<node_id> leader) {
  return leader && host.address_of(*leader).host.empty() ? host.view().self : leader;
}

// Any node has the logs of groups created when the first member comes.
//
// During an election this node names itself, and forwards to the winner. After three responses with
// COORDINATOR_NOT_AVAILABLE, which take 0.3 s, librdkafka's producer and admin client ask again
// only when a connection changes (rdkafka_coord.c). A node without a majority cannot forward.
std::optional<node_id> coordinator_for(request_context& host, std::string_view key) {
  const auto node = host.view();
  if (node.group_logs == 0)
    return node.self;
  const auto leader = leader_of(host, log_of_group(key, node.group_logs));
  return !leader && knows_who_is_down(node) ? node.self : leader;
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

// Behind one address all nodes take the lowest id of the cluster. A client that finds another id
// after reconnecting would drop the connection, until chance gives it the same node twice.
node_id own_broker_id(request_context& host) {
  const auto node = host.view();
  auto id = node.self;
  if (host.stands_alone())
    for (const auto& each : node.nodes.list)
      id = std::min(id, each.id);
  return id;
}

std::optional<node_id> leader_of(request_context& host, log_id log) {
  const auto node = host.view();
  return host.stands_alone() ? node.self : reachable(host, find_leader(node, log).node);
}

// Behind one address each connection may reach another node, which calls itself the leader. A
// client that got a lower epoch from it would discard its metadata as outdated.
std::int32_t leader_epoch_of(request_context& host, log_id log) {
  return host.stands_alone()
             ? no_epoch
             : epoch_of(host.view().topics, log, find_leader(host.view(), log).in_term);
}

namespace {

partition_response describe(request_context& host, std::size_t index, log_id log) {
  partition_response one;
  one.partition_index = static_cast<std::int32_t>(index);
  const auto node = host.view();
  if (host.stands_alone()) {
    one.leader_id = own_broker_id(host).value;
    one.replica_nodes = one.isr_nodes = {one.leader_id};
    return one;
  }
  const auto leader = find_leader(node, log);
  auto replicas = find_replicas(node, log, leader);
  one.leader_id = leader.node ? reachable(host, leader.node)->value : -1;
  one.leader_epoch = epoch_of(node.topics, log, leader.in_term);
  one.error_code = number_of(leader.node ? error_code::none : error_code::leader_not_available);
  one.replica_nodes = std::move(replicas.all);
  one.isr_nodes = std::move(replicas.in_sync);
  one.offline_replicas = std::move(replicas.offline);
  return one;
}

topic_response describe(request_context& host, topic_id id) {
  const auto node = host.view();
  const auto& known = *node.topics.find(id);
  topic_response topic;
  topic.name = host.keep(known.name);
  topic.topic_id = uuid_of(id, node.nodes.cluster, node.topics);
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
          .last_known_elr = std::vector<std::int32_t>{},
          .offline_replicas = std::move(each.offline_replicas)};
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
  std::optional<std::string_view> rack;
  bool down = false;
};
// Returns the nodes whose addresses clients can use, this one last. Their texts are kept, because
// the list of nodes may change while a handler waits.
//
// A client that names topics goes only to their leaders, and keeps a disconnected node for its
// session. Other clients ask every listed broker, as for ListGroups, and would wait for that node.
std::vector<known_broker> brokers_of(request_context& host, bool names_topics) {
  std::vector<known_broker> all;
  const auto node = host.view();
  const bool certain = knows_who_is_down(node);
  const auto add = [&](const nodes_seen::node& broker) {
    const auto at = host.address_of(broker.id);
    if (at.host.empty())
      return;
    all.push_back({broker.id,
                   {host.keep(std::string{at.host}), at.port},
                   broker.rack.empty() ? std::nullopt : std::optional{host.keep(broker.rack)},
                   certain && !broker.reached_by_peer &&
                       (names_topics ? broker.session_ended : !broker.connected)});
  };
  if (!host.stands_alone())
    for (const auto& each : node.nodes.list)
      if (each.id != node.self)
        add(each);
  const auto self = std::ranges::find(node.nodes.list, node.self, &nodes_seen::node::id);
  auto own = self != node.nodes.list.end() ? *self : nodes_seen::node{};
  own.id = own_broker_id(host);
  if (host.stands_alone() && node.nodes.list.size() > 1)
    own.rack.clear(); // The one broker stands for nodes in different racks.
  add(own);
  return all;
}

// Returns the topic that has this id, if the client may see it.
std::optional<topic_id> visible_topic(request_context& host, const uuid& asked) {
  const auto node = host.view();
  const auto id = topic_of(asked, node.nodes.cluster, node.topics);
  const auto* known = id ? node.topics.find(*id) : nullptr;
  return known != nullptr && host.may_describe(known->name) ? id : std::nullopt;
}

topic_response missing_by_id(request_context& host, const uuid& asked) {
  auto topic = missing({}, code_of_missing(host.view().tables, error_code::leader_not_available,
                                           error_code::unknown_topic_id));
  topic.name = std::nullopt;
  topic.topic_id = asked;
  return topic;
}

// Returns the error of a topic that the tables lack, after creating it where that is wanted. A node
// whose tables are not current would not hear of the new topic.
task<error_code> create_missing(request_context& host, std::string_view name, bool allowed) {
  const auto tables = host.view().tables;
  if (!allowed || !host.chosen().auto_create || tables != tables_status::current)
    co_return code_of_missing(tables, error_code::leader_not_available);
  // The source of a mirror may have the topic, or get it soon. One topic would then become two.
  if (const auto mirrors = host.view().topics.mirrors())
    if (const auto* link = mirrors->table().link_claiming(name);
        link != nullptr && wire::valid_topic_name(name)) {
      mirrors->board()->note_refused_name(link->name, name);
      co_return error_code::leader_not_available;
    }
  const auto why = co_await create_topic(host, name);
  const bool exists = why == error_code::none || why == error_code::topic_already_exists;
  co_return exists ? error_code::leader_not_available : why; // This node is about to hear of it.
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
  answer.controller_id = own_broker_id(host).value;
  for (const auto& each : brokers_of(host, false))
    if (!each.down || request.include_fenced_brokers)
      answer.brokers.push_back({.broker_id = each.id.value,
                                .host = each.at.host,
                                .port = each.at.port,
                                .rack = each.rack,
                                .is_fenced = each.down});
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
  // A heap yields the names in order, and needs no sort that would hold the lane.
  std::ranges::make_heap(names, std::greater{});
  std::optional<std::string_view> previous;
  auto left = static_cast<std::size_t>(std::clamp(request.response_partition_limit, 1, page_max));
  while (!names.empty()) {
    co_await host.share_lane();
    std::ranges::pop_heap(names, std::greater{});
    const auto name = names.back();
    names.pop_back();
    if (std::exchange(previous, name) == name)
      continue;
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
          number_of(host.may_describe(name)
                        ? code_of_missing(host.view().tables, error_code::leader_not_available)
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
  for (const auto& each : brokers_of(host, request.topics && !request.topics->empty()))
    if (!each.down)
      answer.brokers.push_back({.node_id = each.id.value,
                                .host = each.at.host,
                                .port = each.at.port,
                                .rack = each.rack});
  answer.cluster_id = host.keep(node.nodes.cluster);
  // Every node takes the requests that clients send to a controller.
  answer.controller_id = own_broker_id(host).value;

  if (!request.topics) {
    const auto shown = shown_topics(host);
    answer.topics.reserve(shown.size());
    for (const auto name : shown) {
      const auto id = node.topics.find(name);
      if (!id)
        continue; // The topic was deleted while other connections ran.
      answer.topics.push_back(describe(host, *id));
      co_await host.share_lane(entry_work_bytes * answer.topics.back().partitions.size());
    }
    co_return answer;
  }
  // Each topic is answered once, however often and in whichever way the request names it.
  std::pmr::monotonic_buffer_resource arena; // The heap would merge all freed nodes in one piece.
  std::pmr::unordered_set<std::string_view> names{&arena};
  std::pmr::set<uuid> ids{&arena};
  std::set<topic_id> described;
  const auto add = [&](topic_id id) {
    if (described.insert(id).second)
      answer.topics.push_back(describe(host, id));
  };
  // Growing would move all entries in one piece.
  names.reserve(request.topics->size());
  answer.topics.reserve(request.topics->size());
  for (const auto& each : *request.topics) {
    co_await host.share_lane();
    // Java's admin client sends an empty name beside an id, other clients send none.
    if (!each.name || each.topic_id != uuid{}) {
      if (const auto id = visible_topic(host, each.topic_id))
        add(*id);
      else if (ids.insert(each.topic_id).second)
        answer.topics.push_back(missing_by_id(host, each.topic_id));
      continue;
    }
    const auto name = *each.name;
    if (!names.insert(name).second)
      continue;
    if (!host.may_describe(name)) {
      answer.topics.push_back(missing(name, error_code::topic_authorization_failed));
      continue;
    }
    auto why = error_code::none;
    if (!node.topics.find(name))
      why = co_await create_missing(host, name, request.allow_auto_topic_creation);
    if (const auto id = node.topics.find(name))
      add(*id);
    else
      answer.topics.push_back(missing(name, why));
  }
  for (; !names.empty(); names.erase(names.begin()))
    co_await host.share_lane(0); // Freeing a large set takes its time too.
  for (; !ids.empty(); ids.erase(ids.begin()))
    co_await host.share_lane(0);
  co_return answer;
}

task<find_coordinator_response> handle_find_coordinator(request_context& host,
                                                        const find_coordinator_request& request,
                                                        std::int16_t version) {
  constexpr std::int8_t of_group = 0;
  constexpr std::int8_t of_transaction = 1;
  // librdkafka asks in the versions below 3. It repeats the request in silence after every error
  // but a denial, whose sentence it shows. Java's client shows the sentence only of other errors.
  const auto unusable_id =
      version < 3 ? error_code::transactional_id_authorization_failed : error_code::invalid_request;
  struct found {
    std::int32_t node = -1;
    request_context::endpoint at{};
    error_code error = error_code::none;
    std::string_view why{};
  };
  // The hosts are kept, because the list of nodes may change while other connections run.
  std::map<node_id, request_context::endpoint> addresses;
  const auto address_of = [&](node_id id) {
    const auto [known, is_new] = addresses.try_emplace(id);
    if (is_new) {
      known->second = host.address_of(id);
      known->second.host = host.keep(std::string{known->second.host});
    }
    return known->second;
  };
  const auto find = [&](std::string_view key) -> found {
    const auto node = host.view();
    if (request.key_type != of_group && request.key_type != of_transaction)
      return {.error = error_code::invalid_request,
              .why = "only consumer groups and transactions have coordinators"};
    if (request.key_type == of_transaction && !host.has_transactions())
      return {.error =
                  code_of_missing(node.tables, error_code::coordinator_not_available, unusable_id),
              .why = "transactions need the new formats: finish the upgrade first (lnc cluster "
                     "upgrade --finish)"};
    // The response to InitProducerId has no place for this sentence.
    std::string stored_id;
    if (request.key_type == of_transaction && !key.empty()) {
      if (const auto fault = host.fault_of_transactional_id(key); !fault.empty())
        return {.error = code_of_missing(node.tables, error_code::coordinator_not_available,
                                         unusable_id),
                .why = fault};
      stored_id = stored_transactional_id(key);
      key = stored_id;
    }
    const auto leader = coordinator_for(host, key);
    const auto at = leader ? address_of(*leader) : request_context::endpoint{};
    if (at.host.empty())
      return {.error = error_code::coordinator_not_available};
    return {.node = (leader == node.self ? own_broker_id(host) : *leader).value, .at = at};
  };
  find_coordinator_response answer;
  // One key, up to version 3; the layout of each version has one or the other.
  const auto one = find(request.key);
  answer.error_code = number_of(one.error);
  answer.error_message = one.why;
  answer.node_id = one.node;
  answer.host = one.at.host;
  answer.port = one.at.port;
  answer.coordinators.reserve(request.coordinator_keys.size());
  for (const auto key : request.coordinator_keys) {
    co_await host.share_lane();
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
