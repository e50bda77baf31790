// The rare requests of Kafka's clients, one function for each: message in, response out. What they
// name in a response is kept by the host, or lies in the request.
#pragma once

#include "actors/kafka/request_context.hpp"
#include "wire/control_json.hpp"
#include "wire/kafka/requests.hpp"

namespace lance::actors::kafka {

// connection_requests.cpp
[[nodiscard]] task<wire::kafka::sasl_handshake_response>
handle_sasl_handshake(request_context& node, const wire::kafka::sasl_handshake_request& request);
[[nodiscard]] task<wire::kafka::sasl_authenticate_response>
handle_sasl_authenticate(request_context& node,
                         const wire::kafka::sasl_authenticate_request& request);
[[nodiscard]] task<wire::kafka::init_producer_id_response>
handle_init_producer_id(request_context& node, const wire::kafka::init_producer_id_request& request,
                        std::int16_t version);

// transactions.cpp
[[nodiscard]] task<wire::kafka::init_producer_id_response>
init_transactional_producer(request_context& node,
                            const wire::kafka::init_producer_id_request& request,
                            std::int16_t version);
[[nodiscard]] task<wire::kafka::add_partitions_to_txn_response>
handle_add_partitions_to_txn(request_context& node,
                             const wire::kafka::add_partitions_to_txn_request& request,
                             std::int16_t version);
[[nodiscard]] task<wire::kafka::add_offsets_to_txn_response>
handle_add_offsets_to_txn(request_context& node,
                          const wire::kafka::add_offsets_to_txn_request& request,
                          std::int16_t version);
[[nodiscard]] task<wire::kafka::end_txn_response>
handle_end_txn(request_context& node, const wire::kafka::end_txn_request& request,
               std::int16_t version);

// transaction_reports.cpp
[[nodiscard]] task<wire::kafka::describe_producers_response>
handle_describe_producers(request_context& node,
                          const wire::kafka::describe_producers_request& request);
[[nodiscard]] task<wire::kafka::describe_transactions_response>
handle_describe_transactions(request_context& node,
                             const wire::kafka::describe_transactions_request& request);
[[nodiscard]] task<wire::kafka::list_transactions_response>
handle_list_transactions(request_context& node,
                         const wire::kafka::list_transactions_request& request);

// topics.cpp
[[nodiscard]] task<wire::kafka::create_topics_response>
handle_create_topics(request_context& node, const wire::kafka::create_topics_request& request);
[[nodiscard]] task<wire::kafka::delete_topics_response>
handle_delete_topics(request_context& node, const wire::kafka::delete_topics_request& request);
[[nodiscard]] task<wire::kafka::create_partitions_response>
handle_create_partitions(request_context& node,
                         const wire::kafka::create_partitions_request& request);
/// A topic as clients get it that name a topic which does not exist. Errors: Kafka's.
[[nodiscard]] task<error_code> create_topic(request_context& node, std::string_view name);

// delete_records.cpp
[[nodiscard]] task<wire::kafka::delete_records_response>
handle_delete_records(request_context& node, const wire::kafka::delete_records_request& request);

// settings.cpp
[[nodiscard]] task<wire::kafka::describe_configs_response>
handle_describe_configs(request_context& node,
                        const wire::kafka::describe_configs_request& request);
[[nodiscard]] task<wire::kafka::alter_configs_response>
handle_alter_configs(request_context& node, const wire::kafka::alter_configs_request& request);
[[nodiscard]] task<wire::kafka::incremental_alter_configs_response>
handle_incremental_alter_configs(request_context& node,
                                 const wire::kafka::incremental_alter_configs_request& request);

[[nodiscard]] task<wire::kafka::list_config_resources_response>
handle_list_config_resources(request_context& node,
                             const wire::kafka::list_config_resources_request& request,
                             std::int16_t version);

// replicas.cpp
[[nodiscard]] task<wire::kafka::list_partition_reassignments_response>
handle_list_partition_reassignments(
    request_context& node, const wire::kafka::list_partition_reassignments_request& request);
[[nodiscard]] task<wire::kafka::alter_partition_reassignments_response>
handle_alter_partition_reassignments(
    request_context& node, const wire::kafka::alter_partition_reassignments_request& request);
[[nodiscard]] task<wire::kafka::elect_leaders_response>
handle_elect_leaders(request_context& node, const wire::kafka::elect_leaders_request& request);
[[nodiscard]] task<wire::kafka::describe_quorum_response>
handle_describe_quorum(request_context& node, const wire::kafka::describe_quorum_request& request);

// metadata.cpp
/// Returns the topics that the client may describe, in the order of their names.
[[nodiscard]] std::vector<std::string_view> shown_topics(request_context& node);
/// Nothing: no leader is known. One that clients cannot reach is served through this node.
[[nodiscard]] std::optional<node_id> leader_of(request_context& node, log_id log);
/// What this node tells the client as the epoch of the log's leader; no_epoch: it does not know.
[[nodiscard]] std::int32_t leader_epoch_of(request_context& node, log_id log);
[[nodiscard]] task<wire::kafka::metadata_response>
handle_metadata(request_context& node, const wire::kafka::metadata_request& request);
[[nodiscard]] task<wire::kafka::describe_topic_partitions_response>
handle_describe_topic_partitions(request_context& node,
                                 const wire::kafka::describe_topic_partitions_request& request);
[[nodiscard]] task<wire::kafka::describe_cluster_response>
handle_describe_cluster(request_context& node,
                        const wire::kafka::describe_cluster_request& request);
[[nodiscard]] task<wire::kafka::find_coordinator_response>
handle_find_coordinator(request_context& node, const wire::kafka::find_coordinator_request& request,
                        std::int16_t version);

// offsets.cpp
/// Nothing: there is no such partition.
[[nodiscard]] std::optional<log_id> log_of(request_context& node, std::string_view topic,
                                           std::int32_t partition);
[[nodiscard]] task<wire::kafka::list_offsets_response>
handle_list_offsets(request_context& node, const wire::kafka::list_offsets_request& request,
                    std::int16_t version);
[[nodiscard]] task<wire::kafka::offset_for_leader_epoch_response>
handle_offset_for_leader_epoch(request_context& node,
                               const wire::kafka::offset_for_leader_epoch_request& request);
[[nodiscard]] task<wire::kafka::offset_commit_response>
handle_offset_commit(request_context& node, const wire::kafka::offset_commit_request& request,
                     std::int16_t version);
[[nodiscard]] task<wire::kafka::txn_offset_commit_response>
handle_txn_offset_commit(request_context& node,
                         const wire::kafka::txn_offset_commit_request& request,
                         std::int16_t version);
[[nodiscard]] task<wire::kafka::offset_fetch_response>
handle_offset_fetch(request_context& node, const wire::kafka::offset_fetch_request& request);

[[nodiscard]] task<wire::kafka::offset_delete_response>
handle_offset_delete(request_context& node, const wire::kafka::offset_delete_request& request);

// access.cpp
[[nodiscard]] task<wire::kafka::describe_acls_response>
handle_describe_acls(request_context& node, const wire::kafka::describe_acls_request& request);
[[nodiscard]] task<wire::kafka::create_acls_response>
handle_create_acls(request_context& node, const wire::kafka::create_acls_request& request);
[[nodiscard]] task<wire::kafka::delete_acls_response>
handle_delete_acls(request_context& node, const wire::kafka::delete_acls_request& request);
[[nodiscard]] task<wire::kafka::describe_client_quotas_response>
handle_describe_client_quotas(request_context& node,
                              const wire::kafka::describe_client_quotas_request& request);
[[nodiscard]] task<wire::kafka::alter_client_quotas_response>
handle_alter_client_quotas(request_context& node,
                           const wire::kafka::alter_client_quotas_request& request);
[[nodiscard]] task<wire::kafka::describe_user_scram_credentials_response>
handle_describe_user_scram_credentials(
    request_context& node, const wire::kafka::describe_user_scram_credentials_request& request);
[[nodiscard]] task<wire::kafka::alter_user_scram_credentials_response>
handle_alter_user_scram_credentials(
    request_context& node, const wire::kafka::alter_user_scram_credentials_request& request);

// log_dirs.cpp
[[nodiscard]] task<wire::kafka::describe_log_dirs_response>
handle_describe_log_dirs(request_context& node,
                         const wire::kafka::describe_log_dirs_request& request);
[[nodiscard]] task<wire::kafka::alter_replica_log_dirs_response>
handle_alter_replica_log_dirs(request_context& node,
                              const wire::kafka::alter_replica_log_dirs_request& request);

// groups.cpp
[[nodiscard]] task<wire::kafka::list_groups_response>
handle_list_groups(request_context& node, const wire::kafka::list_groups_request& request);
[[nodiscard]] task<wire::kafka::delete_groups_response>
handle_delete_groups(request_context& node, const wire::kafka::delete_groups_request& request);
/// Returns true if a mirror's link selects the consumer group.
[[nodiscard]] bool is_mirrored_group(const node_view& view, std::string_view group);
/// JoinGroup, SyncGroup, Heartbeat and LeaveGroup, which the group's coordinator answers: a whole
/// frame. The frame is empty if a JoinGroup waits for a mirror, and the session has to retry it.
[[nodiscard]] task<std::vector<std::byte>>
pass_to_group(request_context& node, const wire::kafka::request_head& head, byte_view body);
[[nodiscard]] task<wire::kafka::describe_groups_response>
handle_describe_groups(request_context& node, const wire::kafka::describe_groups_request& request,
                       std::int16_t version);

[[nodiscard]] task<wire::kafka::consumer_group_heartbeat_response>
handle_consumer_group_heartbeat(request_context& node,
                                const wire::kafka::consumer_group_heartbeat_request& request);
[[nodiscard]] task<wire::kafka::consumer_group_describe_response>
handle_consumer_group_describe(request_context& node,
                               const wire::kafka::consumer_group_describe_request& request);

} // namespace lance::actors::kafka
