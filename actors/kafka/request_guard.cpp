#include "actors/kafka/request_guard.hpp"

#include <set>
#include <utility>
#include <vector>

#include "actors/messages/topic_ids.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;
using cluster::needed_right;
using wire::acl_resource;

namespace {

constexpr auto topic_forbidden = number_of(error_code::topic_authorization_failed);
constexpr auto group_forbidden = number_of(error_code::group_authorization_failed);
constexpr auto transaction_forbidden = number_of(error_code::transactional_id_authorization_failed);

/// Adds a topic to a response with the same error for each of its partitions.
template <class Topics, class Topic>
auto& refuse_partitions(Topics& to, const Topic& topic, std::int16_t code) {
  auto& refused = to.emplace_back();
  refused.name = topic.name;
  for (const auto& each : topic.partitions) {
    auto& partition = refused.partitions.emplace_back();
    partition.partition_index = each.partition_index;
    partition.error_code = code;
  }
  return refused;
}

/// Returns an empty name if no topic has the id.
std::string name_of_topic_id(request_context& node, const uuid& id) {
  const auto known = node.view();
  const auto topic = topic_of(id, known.nodes.cluster, known.topics);
  return topic ? known.topics.name_of(*topic) : std::string{};
}

std::int32_t operations_on_cluster(const authorizer& client) {
  return client.has(cluster::rights::describe_cluster) ? client.operations_on(acl_resource::cluster)
                                                       : 0;
}

} // namespace

template <class Entries, class Refusals, class Refuse>
task<bool> request_guard::remove_refused(Entries& entries, const Refusals& refusals,
                                         Refuse refuse) {
  std::size_t kept = 0;
  for (std::size_t at = 0; at < entries.size(); ++at) {
    co_await node_.share_lane();
    if (!refuse(std::as_const(entries[at]))) {
      if (kept != at)
        entries[kept] = std::move(entries[at]);
      ++kept;
    }
    if (places_.size() < refusals.size())
      places_.push_back(kept + places_.size());
  }
  const bool any_left = entries.empty() || kept > 0;
  entries.erase(entries.begin() + static_cast<std::ptrdiff_t>(kept), entries.end());
  co_return any_left;
}

bool request_guard::accept(permission verdict, const needed_right& right, std::string_view name) {
  if (verdict != permission::allowed)
    client_.audit_refusal(request_, right, name, verdict);
  return verdict == permission::allowed;
}

bool request_guard::allows(const needed_right& right, std::string_view name) {
  return accept(client_.rights().check(right, name), right, name);
}

bool request_guard::allows_topic(std::string_view topic) {
  return (needed_.instead_of_topic && client_.rights().has(*needed_.instead_of_topic)) ||
         allows(*needed_.topic, topic);
}

// -- topics ----------------------------------------------------------------------------------

// The handler leaves forbidden topics out of the list of all topics. A topic that it creates
// automatically is checked like every creation, by the gate.
task<bool> request_guard::screen(metadata_request& request, metadata_response& refusals) {
  if (!request.topics)
    co_return true;
  // A repeated entry is answered once. Names and ids are kept apart, because a missing answer would
  // tell the client that an id belongs to a forbidden name.
  std::set<std::string, std::less<>> refused_by_name;
  std::set<std::string, std::less<>> refused_by_id;
  const auto refuse_entry = [&](const auto& each) {
    const bool by_id = !each.name || each.topic_id != uuid{};
    const auto name =
        by_id ? name_of_topic_id(node_, each.topic_id) : std::string{each.name.value_or("")};
    auto& forbidden = by_id ? refused_by_id : refused_by_name;
    if (forbidden.contains(name))
      return true;
    if ((by_id && name.empty()) || allows_topic(name))
      return false;
    forbidden.insert(name);
    auto& refused = refusals.topics.emplace_back();
    refused.error_code = topic_forbidden;
    refused.name = by_id ? std::nullopt : std::optional{each.name.value_or("")};
    refused.topic_id = by_id ? each.topic_id : uuid{};
    return true;
  };
  co_await remove_refused(*request.topics, refusals.topics, refuse_entry);
  for (; !refused_by_name.empty(); refused_by_name.erase(refused_by_name.begin()))
    co_await node_.share_lane(0); // Freeing a large set takes its time too.
  co_return true;
}

task<> request_guard::filter(const metadata_request& request, metadata_response& response) {
  if (request.include_cluster_authorized_operations)
    response.cluster_authorized_operations = operations_on_cluster(client_.rights());
  if (!request.include_topic_authorized_operations)
    co_return;
  for (auto& each : response.topics) {
    co_await node_.share_lane();
    if (each.name)
      each.topic_authorized_operations =
          client_.rights().operations_on(acl_resource::topic, *each.name);
  }
}

// Forbidden names stay in the request, because they have their place in the pages of the answer.
// The handler refuses them there.
task<bool> request_guard::screen(describe_topic_partitions_request& request,
                                 describe_topic_partitions_response& /*refusals*/) {
  for (const auto& each : request.topics) {
    co_await node_.share_lane();
    (void)allows_topic(each.name);
  }
  co_return true;
}

task<> request_guard::filter(const describe_topic_partitions_request& /*request*/,
                             describe_topic_partitions_response& response) {
  for (auto& each : response.topics) {
    co_await node_.share_lane();
    const auto client = client_.rights();
    if (const auto name = each.name.value_or(""); client.has(*needed_.topic, name))
      each.topic_authorized_operations = client.operations_on(acl_resource::topic, name);
    else
      each = {.error_code = topic_forbidden, .name = name};
  }
}

task<> request_guard::filter(const describe_cluster_request& request,
                             describe_cluster_response& response) {
  if (request.include_cluster_authorized_operations)
    response.cluster_authorized_operations = operations_on_cluster(client_.rights());
  co_return;
}

task<bool> request_guard::screen(list_offsets_request& request, list_offsets_response& refusals) {
  const auto refuse_entry = [&](const auto& each) {
    if (allows_topic(each.name))
      return false;
    refuse_partitions(refusals.topics, each, topic_forbidden);
    return true;
  };
  co_return co_await remove_refused(request.topics, refusals.topics, refuse_entry);
}

task<bool> request_guard::screen(offset_for_leader_epoch_request& request,
                                 offset_for_leader_epoch_response& refusals) {
  const auto refuse_entry = [&](const auto& each) {
    if (allows_topic(each.topic))
      return false;
    auto& refused = refusals.topics.emplace_back();
    refused.topic = each.topic;
    for (const auto& one : each.partitions)
      refused.partitions.push_back({.error_code = topic_forbidden, .partition = one.partition});
    return true;
  };
  co_return co_await remove_refused(request.topics, refusals.topics, refuse_entry);
}

task<bool> request_guard::screen(create_topics_request& request, create_topics_response& refusals) {
  const auto refuse_entry = [&](const auto& each) {
    if (allows_topic(each.name))
      return false;
    refusals.topics.push_back(
        {.name = each.name, .error_code = topic_forbidden, .error_message = refusal_message});
    return true;
  };
  co_return co_await remove_refused(request.topics, refusals.topics, refuse_entry);
}

task<> request_guard::filter(const create_topics_request& /*request*/,
                             create_topics_response& response) {
  for (auto& each : response.topics) {
    co_await node_.share_lane();
    if (each.error_code == 0 &&
        !client_.rights().has(cluster::rights::describe_topic_configs, each.name))
      each = {.name = each.name,
              .topic_id = each.topic_id,
              .error_message = each.error_message,
              .topic_config_error_code = topic_forbidden};
  }
}

// As in Kafka, a client that may describe a topic hears that it does not exist, whether or not it
// may delete it.
task<bool> request_guard::screen(delete_topics_request& request, delete_topics_response& refusals) {
  if (client_.rights().has(*needed_.instead_of_topic))
    co_return true;
  const auto refuse = [&](std::optional<std::string_view> name, const uuid& id, std::int16_t code) {
    refusals.responses.push_back({.name = name, .topic_id = id, .error_code = code});
    return true;
  };
  const auto refuse_name = [&](std::string_view name) {
    if (!allows(cluster::rights::describe_topic, name))
      return refuse(name, {}, topic_forbidden);
    if (allows_topic(name))
      return false;
    const bool exists = node_.view().topics.find(name).has_value();
    return refuse(name, {},
                  exists ? topic_forbidden : number_of(error_code::unknown_topic_or_partition));
  };
  co_await remove_refused(request.topic_names, refusals.responses, refuse_name);
  const auto refuse_entry = [&](const auto& each) {
    if (each.name)
      return refuse_name(*each.name);
    const auto name = name_of_topic_id(node_, each.topic_id);
    return !name.empty() && !allows_topic(name) && refuse({}, each.topic_id, topic_forbidden);
  };
  co_await remove_refused(request.topics, refusals.responses, refuse_entry);
  co_return true;
}

task<bool> request_guard::screen(create_partitions_request& request,
                                 create_partitions_response& refusals) {
  const auto refuse_entry = [&](const auto& each) {
    if (allows_topic(each.name))
      return false;
    refusals.results.push_back({each.name, topic_forbidden, refusal_message});
    return true;
  };
  co_return co_await remove_refused(request.topics, refusals.results, refuse_entry);
}

task<bool> request_guard::screen(delete_records_request& request,
                                 delete_records_response& refusals) {
  const auto refuse_entry = [&](const auto& each) {
    if (allows_topic(each.name))
      return false;
    for (auto& partition : refuse_partitions(refusals.topics, each, topic_forbidden).partitions)
      partition.low_watermark = -1;
    return true;
  };
  co_return co_await remove_refused(request.topics, refusals.topics, refuse_entry);
}

task<bool> request_guard::screen(init_producer_id_request& request,
                                 init_producer_id_response& refusals) {
  refusals.producer_epoch = -1;
  refusals.error_code = request.transactional_id ? transaction_forbidden : cluster_forbidden;
  if (request.transactional_id)
    co_return allows(cluster::rights::write_transaction, *request.transactional_id);
  co_return client_.rights().may_be_producer() || allows(*needed_.cluster, {});
}

// -- settings --------------------------------------------------------------------------------

template <class Resources, class Results>
task<bool> request_guard::screen_configs(Resources& resources, Results& refusals) {
  constexpr std::int8_t topic_config = 2;
  constexpr std::int8_t group_config = 32;
  const auto refuse_entry = [&](const auto& each) {
    const bool of_topic = each.resource_type == topic_config;
    const bool of_group = each.resource_type == group_config;
    const auto& right = of_topic ? needed_.topic : of_group ? needed_.group : needed_.cluster;
    if (allows(*right, each.resource_name))
      return false;
    auto& refused = refusals.emplace_back();
    refused.error_code = of_topic   ? topic_forbidden
                         : of_group ? group_forbidden
                                    : cluster_forbidden;
    refused.error_message = refusal_message;
    refused.resource_type = each.resource_type;
    refused.resource_name = each.resource_name;
    return true;
  };
  co_return co_await remove_refused(resources, refusals, refuse_entry);
}

task<bool> request_guard::screen(describe_configs_request& request,
                                 describe_configs_response& refusals) {
  return screen_configs(request.resources, refusals.results);
}

task<bool> request_guard::screen(alter_configs_request& request, alter_configs_response& refusals) {
  return screen_configs(request.resources, refusals.responses);
}

task<bool> request_guard::screen(incremental_alter_configs_request& request,
                                 incremental_alter_configs_response& refusals) {
  return screen_configs(request.resources, refusals.responses);
}

// -- groups ----------------------------------------------------------------------------------

task<bool> request_guard::screen(find_coordinator_request& request,
                                 find_coordinator_response& refusals) {
  constexpr std::int8_t transaction_key = 1;
  constexpr std::int16_t first_with_many_keys = 4;
  const bool of_transaction = request.key_type == transaction_key;
  const auto& right = of_transaction ? cluster::rights::describe_transaction : *needed_.group;
  const auto code = of_transaction ? transaction_forbidden : group_forbidden;
  if (version_ < first_with_many_keys) {
    refusals = {.error_code = code, .error_message = refusal_message, .node_id = -1, .port = -1};
    co_return allows(right, request.key);
  }
  const auto refuse_entry = [&](std::string_view key) {
    if (allows(right, key))
      return false;
    refusals.coordinators.push_back({.key = key,
                                     .node_id = -1,
                                     .port = -1,
                                     .error_code = code,
                                     .error_message = refusal_message});
    return true;
  };
  co_return co_await remove_refused(request.coordinator_keys, refusals.coordinators, refuse_entry);
}

task<bool> request_guard::screen(offset_commit_request& request, offset_commit_response& refusals) {
  const bool in_group = allows_group(request.group_id);
  const auto refuse_entry = [&](const auto& each) {
    if (in_group && allows_topic(each.name))
      return false;
    refuse_partitions(refusals.topics, each, in_group ? topic_forbidden : group_forbidden);
    return true;
  };
  const bool any_left = co_await remove_refused(request.topics, refusals.topics, refuse_entry);
  co_return (in_group && any_left);
}

// The topics are checked in the response, since a request may ask for all of them.
task<bool> request_guard::screen(offset_fetch_request& request, offset_fetch_response& refusals) {
  constexpr std::int16_t first_with_group_error = 2;
  constexpr std::int16_t first_with_many_groups = 8;
  const auto refuse_entry = [&](const auto& each) {
    if (allows_group(each.group_id))
      return false;
    refusals.groups.push_back({.group_id = each.group_id, .error_code = group_forbidden});
    return true;
  };
  if (version_ >= first_with_many_groups)
    co_return co_await remove_refused(request.groups, refusals.groups, refuse_entry);
  if (allows_group(request.group_id))
    co_return true;
  refusals.error_code = group_forbidden;
  if (version_ < first_with_group_error && request.topics)
    for (const auto& each : *request.topics) {
      co_await node_.share_lane();
      auto& refused = refusals.topics.emplace_back();
      refused.name = each.name;
      for (const auto index : each.partition_indexes)
        refused.partitions.push_back(
            {.partition_index = index, .committed_offset = -1, .error_code = group_forbidden});
    }
  co_return false;
}

// A forbidden topic is refused if the request has named it, and left out otherwise.
template <class Topics>
task<> request_guard::hide_offsets(Topics& topics, bool named) {
  if (!named) {
    const auto client = client_.rights();
    std::erase_if(topics, [&](const auto& each) { return !client.has(*needed_.topic, each.name); });
    co_return;
  }
  for (auto& each : topics) {
    co_await node_.share_lane();
    if (!allows_topic(each.name))
      for (auto& partition : each.partitions)
        partition = {.partition_index = partition.partition_index,
                     .committed_offset = -1,
                     .error_code = topic_forbidden};
  }
}

task<> request_guard::filter(const offset_fetch_request& request, offset_fetch_response& response) {
  co_await hide_offsets(response.topics, request.topics.has_value());
  std::set<std::string_view> of_all_topics;
  for (const auto& each : request.groups) {
    co_await node_.share_lane();
    if (!each.topics)
      of_all_topics.insert(each.group_id);
  }
  for (auto& each : response.groups) {
    co_await node_.share_lane(entry_work_bytes * (1 + each.topics.size()));
    if (!each.topics.empty())
      co_await hide_offsets(each.topics, !of_all_topics.contains(each.group_id));
  }
}

task<bool> request_guard::screen(offset_delete_request& request, offset_delete_response& refusals) {
  if (!allows_group(request.group_id)) {
    refusals.error_code = group_forbidden;
    co_return false;
  }
  const auto refuse_entry = [&](const auto& each) {
    const auto verdict = client_.rights().check_in_group(*needed_.topic, each.name, *needed_.group,
                                                         request.group_id);
    if (accept(verdict, *needed_.topic, each.name))
      return false;
    refuse_partitions(refusals.topics, each, topic_forbidden);
    return true;
  };
  co_return co_await remove_refused(request.topics, refusals.topics, refuse_entry);
}

task<bool> request_guard::screen(describe_groups_request& request,
                                 describe_groups_response& refusals) {
  const auto refuse_entry = [&](std::string_view group) {
    if (allows_group(group))
      return false;
    refusals.groups.push_back({.error_code = group_forbidden, .group_id = group});
    return true;
  };
  co_return co_await remove_refused(request.groups, refusals.groups, refuse_entry);
}

task<> request_guard::filter(const describe_groups_request& request,
                             describe_groups_response& response) {
  for (auto& each : response.groups) {
    co_await node_.share_lane();
    if (request.include_authorized_operations && each.error_code == 0)
      each.authorized_operations =
          client_.rights().operations_on(acl_resource::group, each.group_id);
  }
}

task<bool> request_guard::screen(delete_groups_request& request, delete_groups_response& refusals) {
  const auto refuse_entry = [&](std::string_view group) {
    if (allows_group(group))
      return false;
    refusals.results.push_back({group, group_forbidden});
    return true;
  };
  co_return co_await remove_refused(request.groups_names, refusals.results, refuse_entry);
}

// The coordinator leaves forbidden topics out of a subscription by pattern.
task<bool> request_guard::screen(consumer_group_heartbeat_request& request,
                                 consumer_group_heartbeat_response& refusals) {
  refusals.error_message = refusal_message;
  if (!allows_group(request.group_id)) {
    refusals.error_code = group_forbidden;
    co_return false;
  }
  if (!request.subscribed_topic_names)
    co_return true;
  for (const auto name : *request.subscribed_topic_names) {
    co_await node_.share_lane();
    if (!allows_topic(name)) {
      refusals.error_code = topic_forbidden;
      co_return false;
    }
  }
  co_return true;
}

task<bool> request_guard::screen(consumer_group_describe_request& request,
                                 consumer_group_describe_response& refusals) {
  const auto refuse_entry = [&](std::string_view group) {
    if (allows_group(group))
      return false;
    refusals.groups.push_back(
        {.error_code = group_forbidden, .error_message = refusal_message, .group_id = group});
    return true;
  };
  co_return co_await remove_refused(request.group_ids, refusals.groups, refuse_entry);
}

// As in Kafka, a group is not described while a member is assigned a forbidden topic.
task<> request_guard::filter(const consumer_group_describe_request& request,
                             consumer_group_describe_response& response) {
  for (auto& group : response.groups) {
    co_await node_.share_lane(entry_work_bytes * (1 + group.members.size()));
    const auto shows_topic = [&](const auto& topic) {
      return accept(client_.rights().check_in_group(*needed_.topic, topic.topic_name,
                                                    *needed_.group, group.group_id),
                    *needed_.topic, topic.topic_name);
    };
    const auto shows_member = [&](const auto& member) {
      return std::ranges::all_of(member.assignment.topic_partitions, shows_topic) &&
             std::ranges::all_of(member.target_assignment.topic_partitions, shows_topic);
    };
    if (!std::ranges::all_of(group.members, shows_member))
      group = {.error_code = topic_forbidden,
               .error_message = "permission denied: the group reads a topic that you may not see",
               .group_id = group.group_id};
    else if (request.include_authorized_operations && group.error_code == 0)
      group.authorized_operations =
          client_.rights().operations_on(acl_resource::group, group.group_id);
  }
}

// -- transactions ----------------------------------------------------------------------------

// As in Kafka, one forbidden topic keeps all partitions out of the transaction.
task<bool> request_guard::screen(add_partitions_to_txn_request& request,
                                 add_partitions_to_txn_response& refusals) {
  const bool owns_id = allows(*needed_.transaction, request.v3_and_below_transactional_id);
  bool all_allowed = owns_id;
  for (const auto& each : request.v3_and_below_topics) {
    co_await node_.share_lane(entry_work_bytes + each.partitions.size());
    auto code = owns_id ? number_of(error_code::operation_not_attempted) : transaction_forbidden;
    if (owns_id && !allows_topic(each.name)) {
      code = topic_forbidden;
      all_allowed = false;
    }
    auto& refused = refusals.results_by_topic_v3_and_below.emplace_back();
    refused.name = each.name;
    for (const auto index : each.partitions)
      refused.results_by_partition.push_back({index, code});
  }
  co_return all_allowed;
}

task<bool> request_guard::screen(add_offsets_to_txn_request& request,
                                 add_offsets_to_txn_response& refusals) {
  const bool owns_id = allows(*needed_.transaction, request.transactional_id);
  refusals.error_code = owns_id ? group_forbidden : transaction_forbidden;
  co_return (owns_id && allows_group(request.group_id));
}

task<bool> request_guard::screen(end_txn_request& request, end_txn_response& refusals) {
  refusals.error_code = transaction_forbidden;
  co_return allows(*needed_.transaction, request.transactional_id);
}

task<bool> request_guard::screen(txn_offset_commit_request& request,
                                 txn_offset_commit_response& refusals) {
  const bool owns_id = allows(*needed_.transaction, request.transactional_id);
  const bool in_group = owns_id && allows_group(request.group_id);
  const auto code = in_group ? topic_forbidden : owns_id ? group_forbidden : transaction_forbidden;
  const auto refuse_entry = [&](const auto& each) {
    if (in_group && allows_topic(each.name))
      return false;
    refuse_partitions(refusals.topics, each, code);
    return true;
  };
  const bool any_left = co_await remove_refused(request.topics, refusals.topics, refuse_entry);
  co_return (in_group && any_left);
}

task<bool> request_guard::screen(describe_producers_request& request,
                                 describe_producers_response& refusals) {
  const auto refuse_entry = [&](const auto& each) {
    if (allows_topic(each.name))
      return false;
    auto& refused = refusals.topics.emplace_back();
    refused.name = each.name;
    for (const auto index : each.partition_indexes)
      refused.partitions.push_back({.partition_index = index, .error_code = topic_forbidden});
    return true;
  };
  co_return co_await remove_refused(request.topics, refusals.topics, refuse_entry);
}

// The handler leaves out the topics that the client may not describe.
task<bool> request_guard::screen(describe_transactions_request& request,
                                 describe_transactions_response& refusals) {
  const auto refuse_entry = [&](std::string_view id) {
    if (allows(*needed_.transaction, id))
      return false;
    refusals.transaction_states.push_back(
        {.error_code = transaction_forbidden, .transactional_id = id});
    return true;
  };
  co_return co_await remove_refused(request.transactional_ids, refusals.transaction_states,
                                    refuse_entry);
}

// -- responses without an error for the whole request ----------------------------------------

task<> request_guard::refuse_all(const create_acls_request& request,
                                 create_acls_response& response) {
  response.results.resize(request.creations.size(), {cluster_forbidden, refusal_message});
  co_return;
}

task<> request_guard::refuse_all(const delete_acls_request& request,
                                 delete_acls_response& response) {
  response.filter_results.resize(
      request.filters.size(), {.error_code = cluster_forbidden, .error_message = refusal_message});
  co_return;
}

task<> request_guard::refuse_all(const alter_client_quotas_request& request,
                                 alter_client_quotas_response& response) {
  for (const auto& each : request.entries) {
    co_await node_.share_lane();
    auto& refused = response.entries.emplace_back();
    refused.error_code = cluster_forbidden;
    refused.error_message = refusal_message;
    for (const auto& entity : each.entity)
      refused.entity.push_back({entity.entity_type, entity.entity_name});
  }
}

task<> request_guard::refuse_all(const alter_user_scram_credentials_request& request,
                                 alter_user_scram_credentials_response& response) {
  std::set<std::string_view> users;
  for (const auto& each : request.deletions) {
    co_await node_.share_lane();
    users.insert(each.name);
  }
  for (const auto& each : request.upsertions) {
    co_await node_.share_lane();
    users.insert(each.name);
  }
  for (; !users.empty(); users.erase(users.begin())) {
    co_await node_.share_lane();
    response.results.push_back({*users.begin(), cluster_forbidden, refusal_message});
  }
}

task<> request_guard::refuse_all(const alter_replica_log_dirs_request& request,
                                 alter_replica_log_dirs_response& response) {
  for (const auto& directory : request.dirs)
    for (const auto& topic : directory.topics) {
      co_await node_.share_lane();
      auto& refused = response.results.emplace_back();
      refused.topic_name = topic.name;
      for (const auto partition : topic.partitions)
        refused.partitions.push_back({partition, cluster_forbidden});
    }
}

task<> request_guard::refuse_all(const elect_leaders_request& request,
                                 elect_leaders_response& response) {
  response.error_code = cluster_forbidden;
  if (!request.topic_partitions)
    co_return;
  for (const auto& topic : *request.topic_partitions) {
    co_await node_.share_lane();
    auto& refused = response.replica_election_results.emplace_back();
    refused.topic = topic.topic;
    for (const auto partition : topic.partitions)
      refused.partition_result.push_back({partition, cluster_forbidden, refusal_message});
  }
}

} // namespace lance::actors::kafka
