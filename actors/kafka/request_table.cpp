#include "actors/kafka/request_table.hpp"

#include <algorithm>
#include <array>
#include <tuple>
#include <type_traits>
#include <utility>

#include "actors/kafka/handlers.hpp"
#include "actors/kafka/request_metrics.hpp"
#include "actors/kafka/response_errors.hpp"
#include "actors/messages/limits.hpp"
#include "wire/kafka/stepwise.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;

namespace {

template <class Response>
void count_errors(request_context& node, const request_head& head, const Response& response) {
  error_finder{head.version, [&node](std::int16_t code) { node.count_error(code); }}(response);
}

template <class Response>
encoded_response encode_response(request_context& node, const request_head& head,
                                 const Response& response) {
  count_errors(node, head, response);
  return response_frame(head, response);
}

/// A response with fewer elements is written in one piece, which takes about a millisecond.
constexpr std::size_t long_response_elements = 16'384;

/// A handler whose answer depends on the request's version takes it as a third argument.
template <auto Handler, class Request>
auto call_handler(request_context& node, const Request& request, std::int16_t version) {
  if constexpr (std::is_invocable_v<decltype(Handler), request_context&, const Request&>)
    return Handler(node, request);
  else
    return Handler(node, request, version);
}

/// Rewrites what a version or the cluster's state makes a request mean.
void normalize(request_context& /*node*/, const request_head& /*head*/, auto& /*request*/) {}

void normalize(request_context& node, const request_head& head, metadata_request& request) {
  if (head.version == 0 && request.topics && request.topics->empty())
    request.topics.reset(); // Version 0 has no other way to ask for all topics.
  if (!node.upgraded())
    request.allow_auto_topic_creation = false;
}

std::string_view failed_group(const auto& request, const auto& /*response*/) noexcept {
  if constexpr (requires { std::string_view{request.group_id}; })
    return request.group_id;
  else
    return {};
}

// From version 8 on, OffsetFetch has a list of groups.
std::string_view failed_group(const offset_fetch_request& request,
                              const offset_fetch_response& response) noexcept {
  auto group = request.groups.size() == 1 ? request.groups.front().group_id : request.group_id;
  for (const auto& each : response.groups)
    if (each.error_code != 0)
      group = each.group_id;
  return group;
}

std::string_view transactional_id_in(const auto& request) noexcept {
  if constexpr (requires { std::string_view{request.transactional_id}; })
    return request.transactional_id;
  else if constexpr (requires { std::string_view{*request.transactional_id}; })
    return request.transactional_id ? std::string_view{*request.transactional_id} : "";
  else if constexpr (requires { request.v3_and_below_transactional_id; })
    return request.v3_and_below_transactional_id;
  else
    return {};
}

// Other connections may run between the steps of a long request.
template <class Request, auto Handler>
task<encoded_response> decode_and_handle(request_context& node, request_guard& guard,
                                         const request_head& head, byte_view body) {
  const bool flexible = head.version >= Request::api.flexible;
  Request request;
  reader in{body, head.version, flexible};
  if (body.size() < clock_check_bytes) {
    in(request);
  } else {
    stepwise<reader> steps{in};
    while (!steps.step(request, elements_per_step))
      co_await node.share_lane(clock_check_bytes);
  }
  if (in.failed())
    co_return std::nullopt;
  normalize(node, head, request);

  using response_type = decltype(call_handler<Handler>(node, request, head.version).await_resume());
  response_type response;
  const bool any_allowed = co_await guard.screen(request, response);
  if (any_allowed) {
    auto refusals = std::move(response);
    response = co_await call_handler<Handler>(node, request, head.version);
    co_await guard.complete(request, response, refusals);
  }

  std::vector<std::int16_t> errors;
  error_finder finder{head.version, [&errors](std::int16_t code) { errors.push_back(code); }};
  if (body.size() >= clock_check_bytes)
    co_await node.share_lane(clock_check_bytes);
  finder(response);
  if (!errors.empty())
    node.note_error(errors.back(), finder.failed_topic, failed_group(request, response),
                    transactional_id_in(request));
  const bool is_long = finder.elements >= long_response_elements;
  for (const auto code : errors) {
    node.count_error(code);
    if (is_long)
      co_await node.share_lane(0);
  }
  if (!is_long)
    co_return response_frame(head, response);
  std::vector<std::byte> frame(length_bytes);
  frame.reserve(length_bytes + sizeof head.correlation + finder.bytes); // Growing cannot pause.
  writer out{frame, head.version, flexible};
  out(head.correlation);
  out.end();
  stepwise<writer> steps{out};
  while (!steps.step(std::as_const(response), elements_per_step))
    co_await node.share_lane(clock_check_bytes);
  store_be(frame.data(), static_cast<std::uint32_t>(frame.size() - length_bytes));
  // Freeing the lists of both messages takes its time too.
  co_await node.share_lane(clock_check_bytes);
  response = response_type{};
  co_await node.share_lane(clock_check_bytes);
  request = Request{};
  co_await node.share_lane(clock_check_bytes);
  co_return frame;
}

// ApiVersions is answered in versions that are not served, too: the client then asks again.
task<encoded_response> handle_api_versions(request_context& node, request_guard& /*guard*/,
                                           const request_head& head, byte_view body) {
  if (head.served && body.size() < clock_check_bytes)
    if (const auto request = read_message<api_versions_request>(head, body);
        request && !request->client_software_name.empty())
      node.note_library(request->client_software_name, request->client_software_version);
  co_await node.wait_for_formats();
  if (!head.served)
    node.count_error(number_of(error_code::unsupported_version));
  co_return api_versions_frame(head, node.has_transactions() ? service::all
                                     : node.upgraded()       ? service::without_transactions
                                                             : service::description);
}

// The group's coordinator encodes the response, which is decoded here only to count its errors.
template <class Response>
task<encoded_response> handle_at_coordinator(request_context& node, request_guard& guard,
                                             const request_head& head, byte_view body) {
  std::string_view group; // Each of these requests begins with it.
  reader{body, head.version, head.version >= Response::api.flexible}(group);
  if (!guard.allows_group(group)) {
    Response refusal;
    refusal.error_code = number_of(error_code::group_authorization_failed);
    co_return encode_response(node, head, refusal);
  }
  auto frame = co_await pass_to_group(node, head, body);
  if (frame.empty())
    co_return frame;
  const std::size_t tags_bytes = head.version >= Response::api.flexible ? 1 : 0;
  const auto message =
      byte_view{frame}.subspan(length_bytes + sizeof head.correlation + tags_bytes);
  std::vector<std::int16_t> errors;
  result<Response> response;
  if (message.size() < clock_check_bytes)
    response = read_message<Response>(head, message);
  else
    response = co_await read_in_turns<Response>(node, head, message);
  if (response)
    error_finder{head.version, [&errors](std::int16_t code) { errors.push_back(code); }}(*response);
  if (!errors.empty())
    node.note_error(errors.back(), {}, group, {});
  for (const auto code : errors) {
    node.count_error(code);
    if (errors.size() >= long_response_elements)
      co_await node.share_lane(0);
  }
  co_return frame;
}

template <class Request, auto Handler>
constexpr request_row handler_row(std::string_view name, const request_rights& rights) {
  return {name, Request::api, rights, decode_and_handle<Request, Handler>};
}

template <class Response>
constexpr request_row coordinator_row(std::string_view name, const request_rights& rights) {
  return {name, Response::api, rights, handle_at_coordinator<Response>};
}

namespace rights = cluster::rights;

constexpr request_rights to_describe_configs{rights::describe_cluster_configs,
                                             rights::describe_group_configs,
                                             rights::describe_topic_configs};
constexpr request_rights to_alter_configs{rights::alter_cluster_configs,
                                          rights::alter_group_configs, rights::alter_topic_configs};

// The versions of each row come from wire/kafka/offer.txt. The rights are those that Kafka asks
// for. ListGroups and ListTransactions need none: they leave out what the client may not describe.
constexpr std::array request_rows{
    request_row{"Produce", produce_request::api, {.topic = rights::write_topic}},
    request_row{"Fetch", fetch_request::api, {.topic = rights::read_topic}},
    handler_row<list_offsets_request, handle_list_offsets>("ListOffsets",
                                                           {.topic = rights::describe_topic}),
    handler_row<metadata_request, handle_metadata>("Metadata", {.topic = rights::describe_topic}),
    handler_row<offset_commit_request, handle_offset_commit>(
        "OffsetCommit", {.group = rights::read_group, .topic = rights::read_topic}),
    handler_row<offset_fetch_request, handle_offset_fetch>(
        "OffsetFetch", {.group = rights::describe_group, .topic = rights::describe_topic}),
    handler_row<find_coordinator_request, handle_find_coordinator>(
        "FindCoordinator", {.group = rights::describe_group}),
    coordinator_row<join_group_response>("JoinGroup", {.group = rights::read_group}),
    coordinator_row<heartbeat_response>("Heartbeat", {.group = rights::read_group}),
    coordinator_row<leave_group_response>("LeaveGroup", {.group = rights::read_group}),
    coordinator_row<sync_group_response>("SyncGroup", {.group = rights::read_group}),
    handler_row<describe_groups_request, handle_describe_groups>("DescribeGroups",
                                                                 {.group = rights::describe_group}),
    handler_row<list_groups_request, handle_list_groups>("ListGroups", {}),
    handler_row<sasl_handshake_request, handle_sasl_handshake>("SaslHandshake", {}),
    request_row{"ApiVersions", api_versions_request::api, {}, handle_api_versions},
    handler_row<create_topics_request, handle_create_topics>(
        "CreateTopics",
        {.topic = rights::create_topic, .instead_of_topic = rights::create_any_topic}),
    handler_row<delete_topics_request, handle_delete_topics>(
        "DeleteTopics",
        {.topic = rights::delete_topic, .instead_of_topic = rights::delete_any_topic}),
    handler_row<delete_records_request, handle_delete_records>("DeleteRecords",
                                                               {.topic = rights::delete_topic}),
    handler_row<init_producer_id_request, handle_init_producer_id>(
        "InitProducerId", {.cluster = rights::idempotent_write}),
    handler_row<offset_for_leader_epoch_request, handle_offset_for_leader_epoch>(
        "OffsetForLeaderEpoch",
        {.topic = rights::describe_topic, .instead_of_topic = rights::cluster_action}),
    handler_row<add_partitions_to_txn_request, handle_add_partitions_to_txn>(
        "AddPartitionsToTxn",
        {.topic = rights::write_topic, .transaction = rights::write_transaction}),
    handler_row<add_offsets_to_txn_request, handle_add_offsets_to_txn>(
        "AddOffsetsToTxn", {.group = rights::read_group, .transaction = rights::write_transaction}),
    handler_row<end_txn_request, handle_end_txn>("EndTxn",
                                                 {.transaction = rights::write_transaction}),
    handler_row<txn_offset_commit_request, handle_txn_offset_commit>(
        "TxnOffsetCommit", {.group = rights::read_group,
                            .topic = rights::read_topic,
                            .transaction = rights::write_transaction}),
    handler_row<describe_acls_request, handle_describe_acls>("DescribeAcls",
                                                             {.cluster = rights::describe_access}),
    handler_row<create_acls_request, handle_create_acls>("CreateAcls",
                                                         {.cluster = rights::alter_cluster}),
    handler_row<delete_acls_request, handle_delete_acls>("DeleteAcls",
                                                         {.cluster = rights::alter_cluster}),
    handler_row<describe_configs_request, handle_describe_configs>("DescribeConfigs",
                                                                   to_describe_configs),
    handler_row<alter_configs_request, handle_alter_configs>("AlterConfigs", to_alter_configs),
    handler_row<alter_replica_log_dirs_request, handle_alter_replica_log_dirs>(
        "AlterReplicaLogDirs", {.cluster = rights::alter_cluster}),
    handler_row<describe_log_dirs_request, handle_describe_log_dirs>(
        "DescribeLogDirs", {.cluster = rights::describe_log_dirs}),
    handler_row<sasl_authenticate_request, handle_sasl_authenticate>("SaslAuthenticate", {}),
    handler_row<create_partitions_request, handle_create_partitions>(
        "CreatePartitions", {.topic = rights::alter_topic}),
    handler_row<delete_groups_request, handle_delete_groups>("DeleteGroups",
                                                             {.group = rights::delete_group}),
    handler_row<elect_leaders_request, handle_elect_leaders>("ElectLeaders",
                                                             {.cluster = rights::alter_cluster}),
    handler_row<incremental_alter_configs_request, handle_incremental_alter_configs>(
        "IncrementalAlterConfigs", to_alter_configs),
    handler_row<alter_partition_reassignments_request, handle_alter_partition_reassignments>(
        "AlterPartitionReassignments", {.cluster = rights::alter_cluster}),
    handler_row<list_partition_reassignments_request, handle_list_partition_reassignments>(
        "ListPartitionReassignments", {.cluster = rights::describe_cluster}),
    handler_row<offset_delete_request, handle_offset_delete>(
        "OffsetDelete", {.group = rights::delete_group, .topic = rights::read_topic}),
    handler_row<describe_client_quotas_request, handle_describe_client_quotas>(
        "DescribeClientQuotas", {.cluster = rights::describe_quotas}),
    handler_row<alter_client_quotas_request, handle_alter_client_quotas>(
        "AlterClientQuotas", {.cluster = rights::alter_cluster_configs}),
    handler_row<describe_user_scram_credentials_request, handle_describe_user_scram_credentials>(
        "DescribeUserScramCredentials", {.cluster = rights::describe_access}),
    handler_row<alter_user_scram_credentials_request, handle_alter_user_scram_credentials>(
        "AlterUserScramCredentials", {.cluster = rights::alter_cluster}),
    handler_row<describe_quorum_request, handle_describe_quorum>(
        "DescribeQuorum", {.cluster = rights::describe_cluster}),
    handler_row<describe_cluster_request, handle_describe_cluster>("DescribeCluster", {}),
    handler_row<describe_producers_request, handle_describe_producers>(
        "DescribeProducers", {.topic = rights::read_topic}),
    handler_row<describe_transactions_request, handle_describe_transactions>(
        "DescribeTransactions", {.transaction = rights::describe_transaction}),
    handler_row<list_transactions_request, handle_list_transactions>("ListTransactions", {}),
    handler_row<consumer_group_heartbeat_request, handle_consumer_group_heartbeat>(
        "ConsumerGroupHeartbeat", {.group = rights::read_group, .topic = rights::describe_topic}),
    handler_row<consumer_group_describe_request, handle_consumer_group_describe>(
        "ConsumerGroupDescribe",
        {.group = rights::describe_group, .topic = rights::describe_topic}),
    handler_row<list_config_resources_request, handle_list_config_resources>(
        "ListConfigResources", {.cluster = rights::describe_cluster_configs}),
    handler_row<describe_topic_partitions_request, handle_describe_topic_partitions>(
        "DescribeTopicPartitions", {.topic = rights::describe_topic}),
};

constexpr auto key_of_row = [](const request_row& row) { return row.api.key; };
static_assert(request_rows.size() == std::tuple_size_v<requests>, "each request needs a row");
static_assert(std::ranges::adjacent_find(request_rows, std::greater_equal{}, key_of_row) ==
                  request_rows.end(),
              "the rows are in the order of their API keys");
static_assert(static_cast<std::size_t>(request_rows.back().api.key) < lane_request_metrics::keys);

} // namespace

std::span<const request_row> request_table() noexcept {
  return request_rows;
}

const request_row* find_request(std::int16_t key) noexcept {
  const auto* const found = std::ranges::lower_bound(request_rows, key, {}, key_of_row);
  return found != request_rows.end() && found->api.key == key ? found : nullptr;
}

} // namespace lance::actors::kafka
