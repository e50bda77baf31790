// The handlers of CreateTopics, DeleteTopics and CreatePartitions, and automatic creation.
#include <algorithm>
#include <unordered_map>

#include "actors/kafka/handlers.hpp"
#include "actors/kafka/stale_tables.hpp"
#include "actors/kafka/topic_commands.hpp"
#include "actors/messages/topic_ids.hpp"
#include "runtime/log.hpp"
#include "wire/topic_defaults.hpp"
#include "wire/topic_names.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;
using wire::command;

namespace {

using creatable_topic = create_topics_request::creatable_topic;
using creation_result = create_topics_response::creatable_topic_result;

/// Kafka takes 10,000 partitions in one request, and so no more topics.
constexpr std::size_t created_topics_max = 10'000;

constexpr std::string_view replicas_raised_note =
    "the topic gets 3 replicas instead of 2, because a majority of 2 survives the loss of no node; "
    "[kafka] raise_replicas = false turns this off";

tl::unexpected<topic_error> topic_refused(error_code code, std::string why) {
  return tl::unexpected{topic_error{code, std::move(why)}};
}

wire::topic_policy default_policy(request_context& node) {
  wire::topic_policy policy;
  policy.partitions = node.chosen().num_partitions;
  if (node.chosen().replicas != 0)
    policy.replicas = node.chosen().replicas;
  // A producer that asks for all acknowledgements of a replicated topic means its replicas.
  if (node.view().nodes.list.size() > 1)
    policy.mode = ack_mode::l2;
  return policy;
}

// Appends the replicas of the next partition. The leader of `__meta` checks that the nodes exist.
topic_outcome<> add_assignment(const std::vector<std::int32_t>& brokers,
                               wire::topic_change_request& to) {
  constexpr auto code = error_code::invalid_replica_assignment;
  if (brokers.empty() || brokers.size() > wire::topic_replicas_max)
    return topic_refused(code, "a partition has 1 to 9 replicas");
  if (!to.assignments.empty() && brokers.size() != to.assignments.front().size())
    return topic_refused(code, "all partitions of a topic have the same number of replicas");
  auto& nodes = to.assignments.emplace_back();
  for (const auto broker : brokers) {
    nodes.push_back(node_id{static_cast<std::uint16_t>(broker)});
    if (nodes.back().value != broker)
      return topic_refused(code, "the cluster has no node " + std::to_string(broker));
  }
  return {};
}

// Until the upgrade is finished, the leader may not know assignments. It places the replicas itself
// then, which is as good where every partition is to be on every node.
topic_outcome<> drop_unknown_assignments(request_context& node,
                                         wire::topic_change_request& change) {
  if (has_topic_extensions(node))
    return {};
  const auto& all = node.view().nodes.list;
  for (const auto& nodes : std::exchange(change.assignments, {}))
    if (!std::ranges::is_permutation(nodes, all, {}, {}, &nodes_seen::node::id))
      return topic_refused(error_code::invalid_replica_assignment,
                           "nodes of the previous version cannot place replicas on named nodes: "
                           "finish the upgrade first (lnc cluster upgrade --finish)");
  return {};
}

topic_outcome<> take_assignments(const creatable_topic& topic, wire::topic_change_request& to) {
  const auto count = topic.assignments.size();
  if (count > wire::topic_partitions_max)
    return topic_refused(error_code::invalid_partitions, "a topic has 1 to 1024 partitions");
  std::vector<const std::vector<std::int32_t>*> by_partition(count);
  for (const auto& each : topic.assignments) {
    const auto at = static_cast<std::size_t>(each.partition_index);
    if (at >= count || std::exchange(by_partition[at], &each.broker_ids) != nullptr)
      return topic_refused(error_code::invalid_replica_assignment,
                           "the assigned partitions have to be numbered from 0, without a gap");
  }
  for (const auto* brokers : by_partition)
    if (auto added = add_assignment(*brokers, to); !added)
      return added;
  const auto replicas = to.assignments.front().size();
  if ((topic.num_partitions != -1 && std::cmp_not_equal(topic.num_partitions, count)) ||
      (topic.replication_factor != -1 && std::cmp_not_equal(topic.replication_factor, replicas)))
    return topic_refused(error_code::invalid_request,
                         "with assigned replicas, the numbers of partitions and replicas are -1");
  to.policy.partitions = static_cast<std::uint32_t>(count);
  to.policy.replicas = static_cast<std::uint32_t>(replicas);
  return {};
}

topic_outcome<> take_counts(const creatable_topic& topic, wire::topic_policy& to) {
  if (topic.num_partitions < -1 || topic.num_partitions == 0 ||
      std::cmp_greater(topic.num_partitions, wire::topic_partitions_max))
    return topic_refused(error_code::invalid_partitions, "a topic has 1 to 1024 partitions");
  if (topic.replication_factor < -1 || topic.replication_factor == 0 ||
      std::cmp_greater(topic.replication_factor, wire::topic_replicas_max))
    return topic_refused(error_code::invalid_replication_factor, "a topic has 1 to 9 replicas");
  if (topic.num_partitions > 0)
    to.partitions = static_cast<std::uint32_t>(topic.num_partitions);
  if (topic.replication_factor > 0)
    to.replicas = static_cast<std::uint32_t>(topic.replication_factor);
  return {};
}

topic_outcome<> take_settings(request_context& node, const creatable_topic& topic,
                              wire::topic_policy& to) {
  const wire::topic_settings none;
  settings_change change{none, node.chosen().retention_s, runtime::level_of(node.chosen().formats)};
  for (const auto& each : topic.configs)
    if (each.value) // A null value stands for the default.
      if (auto taken = change.apply(config_operation::set, each.name, each.value); !taken)
        return taken;
  auto members = change.finish();
  if (!members)
    return tl::unexpected{members.error()};
  to.max_age_secs = members->max_age_secs;
  to.max_bytes = members->max_bytes;
  wire::merge(to.settings, members->settings);
  if (node.chosen().topic_defaults.empty())
    to.max_age_secs = to.max_age_secs.value_or(node.chosen().retention_s);
  else
    wire::inherit_unnamed(to);
  return {};
}

topic_outcome<> check_name(std::string_view name) {
  if (!wire::valid_topic_name(name))
    return topic_refused(error_code::invalid_topic,
                         "the name breaks the rule: " + std::string{wire::topic_name_rule});
  if (wire::is_reserved_topic_name(name))
    return topic_refused(error_code::invalid_topic,
                         "the name is that of an internal log of LANCE or Kafka");
  return {};
}

// Until the upgrade is finished, this node's tables answer `validate_only`.
topic_outcome<> check_without_leader(request_context& node,
                                     const wire::topic_change_request& creation) {
  if (!creation.validate_only || has_topic_extensions(node))
    return {};
  const auto tables = node.view();
  if (tables.tables != tables_status::current)
    return topic_refused(error_code::not_controller, "this node's metadata may be out of date");
  if (tables.topics.find(creation.name))
    return topic_refused(error_code::topic_already_exists, "the topic exists");
  if (creation.policy.replicas > std::max<std::size_t>(tables.nodes.list.size(), 1))
    return topic_refused(error_code::invalid_replication_factor,
                         "the cluster has fewer nodes than the topic has replicas");
  return {};
}

topic_outcome<wire::topic_change_request>
creation_of(request_context& node, const creatable_topic& topic, bool validate_only) {
  wire::topic_change_request creation{.policy = default_policy(node),
                                      .validate_only = validate_only};
  return check_name(topic.name)
      .and_then([&] {
        creation.name = topic.name;
        return topic.assignments.empty() ? take_counts(topic, creation.policy)
                                         : take_assignments(topic, creation);
      })
      .and_then([&] { return take_settings(node, topic, creation.policy); })
      .and_then([&] { return drop_unknown_assignments(node, creation); })
      .and_then([&] { return check_without_leader(node, creation); })
      .map([&] { return std::move(creation); });
}

// Kafka's two replicas survive the loss of one, but a Raft group of two needs both. Only the leader
// knows which nodes are draining, so the topic gets two replicas if it refuses three.
task<topic_outcome<wire::topic_info>> create_surviving_topic(request_context& node,
                                                             wire::topic_change_request creation) {
  if (creation.policy.replicas == 2U && node.chosen().raise_replicas &&
      node.view().nodes.list.size() >= 3) {
    auto raised = creation;
    raised.policy.replicas = 3;
    auto created = co_await change_topic(node, command::create_topic_x, std::move(raised));
    if (created && !creation.validate_only)
      runtime::log(runtime::log_level::warning, "topic_replicas_raised",
                   {{"topic", creation.name},
                    {"client", node.client_id()},
                    {"meaning", replicas_raised_note}});
    if (created || created.error().code != error_code::invalid_replication_factor)
      co_return created;
  }
  co_return co_await change_topic(node, command::create_topic_x, std::move(creation));
}

void describe_created(request_context& node, const wire::topic_info& topic, creation_result& to) {
  const auto& policy = topic.policy;
  to.num_partitions = static_cast<std::int32_t>(policy.partitions.value_or(1));
  to.replication_factor = static_cast<std::int16_t>(policy.replicas.value_or(1));
  const auto all = shown_settings(node, topic);
  to.configs.emplace().reserve(all.size());
  for (const auto& each : all)
    to.configs->push_back({.name = each.name,
                           .value = keep_value(node, each),
                           .config_source = static_cast<std::int8_t>(each.source)});
}

task<> create_one_topic(request_context& node, const creatable_topic& topic, bool validate_only,
                        creation_result& to) {
  auto creation = creation_of(node, topic, validate_only);
  if (!creation)
    co_return set_error(node, to, creation.error());
  const auto replicas = creation->policy.replicas;
  const auto created = co_await create_surviving_topic(node, *std::move(creation));
  if (!created)
    co_return set_error(node, to, created.error());
  to.error_message = std::nullopt;
  if (replicas == 2U && created->policy.replicas == 3U)
    to.error_message = replicas_raised_note;
  if (!validate_only)
    to.topic_id = uuid_of(created->id, node.view().nodes.cluster);
  describe_created(node, *created, to);
}

task<> delete_one_topic(request_context& node, delete_topics_response::deletable_topic_result& to) {
  if (!node.chosen().delete_topics) {
    to.error_code = number_of(error_code::topic_deletion_disabled);
    co_return;
  }
  const auto tables = node.view();
  const auto id = to.name ? tables.topics.find(*to.name)
                          : topic_of(to.topic_id, tables.nodes.cluster, tables.topics);
  if (!id || tables.topics.find(*id) == nullptr) {
    to.error_code = number_of(code_of_missing(tables.tables, error_code::not_controller,
                                              to.name ? error_code::unknown_topic_or_partition
                                                      : error_code::unknown_topic_id));
    co_return;
  }
  auto name = tables.topics.name_of(*id);
  const auto topic_uuid = uuid_of(*id, tables.nodes.cluster, tables.topics);
  const auto bytes = wire::encode_topic_id(*id);
  const auto gone = co_await node.ask(command::delete_topic, {bytes.begin(), bytes.end()});
  if (!gone)
    co_return set_error(node, to, error_of_change(gone.error()));
  to.name = node.keep(std::move(name));
  to.topic_id = topic_uuid;
}

topic_outcome<wire::topic_change_request>
growth_of(request_context& node, const create_partitions_request::create_partitions_topic& topic,
          const wire::topic_policy& before) {
  const std::int64_t partitions = before.partitions.value_or(1);
  if (topic.count <= partitions || std::cmp_greater(topic.count, wire::topic_partitions_max))
    return topic_refused(error_code::invalid_partitions,
                         "partitions can be added, up to 1024 in a topic, but not removed");
  wire::topic_change_request growth{std::string{topic.name},
                                    {.partitions = static_cast<std::uint32_t>(topic.count)}};
  if (!topic.assignments || topic.assignments->empty())
    return growth;
  if (std::cmp_not_equal(topic.assignments->size(), topic.count - partitions))
    return topic_refused(error_code::invalid_replica_assignment,
                         "replicas have to be assigned to each new partition");
  for (const auto& each : *topic.assignments)
    if (const auto added = add_assignment(each.broker_ids, growth); !added)
      return tl::unexpected{added.error()};
  // A client whose topic got three replicas for two goes on naming two. The topic may also want
  // more replicas than the cluster has nodes.
  const auto named = growth.assignments.front().size();
  const auto replicas = std::min<std::size_t>(
      before.replicas.value_or(1), std::max<std::size_t>(node.view().nodes.list.size(), 1));
  if (named != replicas && !(named == 2 && replicas == 3 && node.chosen().raise_replicas))
    return topic_refused(error_code::invalid_replica_assignment,
                         "each partition of the topic has " + std::to_string(replicas) +
                             " replicas");
  return drop_unknown_assignments(node, growth).map([&] { return std::move(growth); });
}

task<topic_outcome<wire::topic_info>>
grow_topic(request_context& node, const create_partitions_request::create_partitions_topic& topic,
           bool validate_only) {
  const auto known = co_await find_topic(node, topic.name);
  if (!known)
    co_return known;
  auto growth = growth_of(node, topic, known->policy);
  if (!growth)
    co_return tl::unexpected{growth.error()};
  growth->validate_only = validate_only;
  co_return co_await change_topic(node, command::set_topic, *std::move(growth));
}

} // namespace

task<error_code> create_topic(request_context& node, std::string_view name) {
  if (!check_name(name))
    co_return error_code::invalid_topic;
  wire::topic_change_request creation{std::string{name}, default_policy(node)};
  if (const auto taken = take_settings(node, {}, creation.policy); !taken)
    co_return taken.error().code;
  const auto created = co_await create_surviving_topic(node, std::move(creation));
  if (created)
    co_return error_code::none;
  const auto code = created.error().code;
  co_return code == error_code::not_controller ? error_code::leader_not_available : code;
}

task<create_topics_response> handle_create_topics(request_context& node,
                                                  const create_topics_request& request) {
  create_topics_response response;
  response.topics.reserve(request.topics.size());
  if (request.topics.size() > created_topics_max) {
    for (const auto& each : request.topics) {
      co_await node.share_lane();
      response.topics.push_back({.name = each.name,
                                 .error_code = number_of(error_code::policy_violation),
                                 .error_message = "a request creates at most 10000 topics"});
    }
    co_return response;
  }
  std::unordered_map<std::string_view, std::size_t> entries_by_name;
  for (const auto& each : request.topics)
    ++entries_by_name[each.name];
  for (const auto& each : request.topics) {
    co_await node.share_lane(topic_entry_work_bytes);
    const auto entries = std::exchange(entries_by_name[each.name], 0);
    if (entries == 0)
      continue; // As in Kafka, a repeated name is answered once.
    auto& result = response.topics.emplace_back();
    result.name = each.name;
    if (entries > 1)
      set_error(node, result, {error_code::invalid_request, "the request names the topic twice"});
    else
      co_await create_one_topic(node, each, request.validate_only, result);
  }
  co_return response;
}

task<delete_topics_response> handle_delete_topics(request_context& node,
                                                  const delete_topics_request& request) {
  delete_topics_response response;
  response.responses.reserve(request.topic_names.size() + request.topics.size());
  for (const auto name : request.topic_names) {
    co_await node.share_lane();
    response.responses.push_back({.name = name});
  }
  for (const auto& each : request.topics) {
    co_await node.share_lane();
    response.responses.push_back({.name = each.name, .topic_id = each.topic_id});
  }
  for (auto& each : response.responses) {
    co_await node.share_lane(topic_entry_work_bytes);
    co_await delete_one_topic(node, each);
  }
  co_return response;
}

task<create_partitions_response>
handle_create_partitions(request_context& node, const create_partitions_request& request) {
  create_partitions_response response;
  response.results.reserve(request.topics.size());
  for (const auto& each : request.topics) {
    co_await node.share_lane(topic_entry_work_bytes);
    auto& result = response.results.emplace_back();
    result.name = each.name;
    if (const auto grown = co_await grow_topic(node, each, request.validate_only); !grown)
      set_error(node, result, grown.error());
  }
  co_return response;
}

} // namespace lance::actors::kafka
