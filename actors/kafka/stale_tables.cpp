#include "actors/kafka/stale_tables.hpp"

#include <algorithm>
#include <array>

#include "actors/kafka/cluster_state.hpp"
#include "actors/messages/group_logs.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;

namespace {

/// The answers to these requests do not come from the tables.
constexpr std::array keys_without_tables{
    api_versions_request::api.key, sasl_handshake_request::api.key,
    sasl_authenticate_request::api.key, init_producer_id_request::api.key};

/// Clients send these requests all the time, and the node only routes them to a leader.
constexpr std::array keys_never_delayed{fetch_request::api.key,
                                        offset_commit_request::api.key,
                                        join_group_request::api.key,
                                        sync_group_request::api.key,
                                        heartbeat_request::api.key,
                                        leave_group_request::api.key,
                                        consumer_group_heartbeat_request::api.key,
                                        add_partitions_to_txn_request::api.key,
                                        add_offsets_to_txn_request::api.key,
                                        txn_offset_commit_request::api.key,
                                        end_txn_request::api.key};

constexpr std::array keys_of_changes{create_topics_request::api.key,
                                     delete_topics_request::api.key,
                                     create_partitions_request::api.key,
                                     alter_configs_request::api.key,
                                     incremental_alter_configs_request::api.key,
                                     create_acls_request::api.key,
                                     delete_acls_request::api.key,
                                     alter_client_quotas_request::api.key,
                                     alter_user_scram_credentials_request::api.key,
                                     elect_leaders_request::api.key,
                                     alter_partition_reassignments_request::api.key};

// A request that names topics may be long. It is not decoded, because no element is allowed here.
bool lists_all_topics(const request_head& head, byte_view body) {
  if (head.key == metadata_request::api.key) {
    const auto asked = read_message<metadata_request>(head, body, 0);
    return asked && (!asked->topics || (head.version == 0 && asked->topics->empty()));
  }
  if (head.key == describe_topic_partitions_request::api.key) {
    const auto asked = read_message<describe_topic_partitions_request>(head, body, 0);
    return asked && asked->topics.empty();
  }
  return head.key == list_config_resources_request::api.key;
}

bool all_coordinators_known(const node_view& view) {
  for (std::uint32_t number = 0; number < view.group_logs; ++number)
    if (!find_leader(view, group_log_at(number)).node)
      return false;
  return true;
}

bool all_leaders_known(const node_view& view) {
  return std::ranges::all_of(view.topics.names(), [&](const auto& named) {
    return std::ranges::all_of(view.topics.find(named.second)->logs,
                               [&](log_id log) { return find_leader(view, log).node.has_value(); });
  });
}

} // namespace

bool is_change_by_stale_tables(const node_view& view, const request_head& head) {
  return std::ranges::contains(keys_of_changes, head.key) && view.tables != tables_status::current;
}

bool waits_for_link(const node_view& view, const request_head& head) {
  const bool names_leaders = head.key == metadata_request::api.key ||
                             head.key == describe_topic_partitions_request::api.key;
  return view.awaits_link && names_leaders && !all_leaders_known(view);
}

tables_verdict judge_by_tables(const node_view& view, const request_head& head, byte_view body,
                               std::uint64_t now_ns) {
  // librdkafka does not retry ListGroups, so the request waits for the end of an election.
  if (head.key == list_groups_request::api.key && view.tables != tables_status::incomplete &&
      !all_coordinators_known(view))
    return tables_verdict::wait;
  if (view.tables == tables_status::current || std::ranges::contains(keys_without_tables, head.key))
    return waits_for_link(view, head) ? tables_verdict::wait : tables_verdict::answer;
  // A client has to leave a node that is cut off, but NOT_COORDINATOR crashes librdkafka's admin
  // client, and stops its consumers.
  const bool cut_off = head.key == offset_fetch_request::api.key && !knows_who_is_down(view) &&
                       !all_coordinators_known(view);
  if (view.tables == tables_status::incomplete || cut_off ||
      (lists_all_topics(head, body) && !may_list_topics(view.tables, view.leaders)))
    return tables_verdict::wait_or_close;
  if (waits_for_link(view, head))
    return tables_verdict::wait;
  // A node that stays behind, as with a full disk, must not delay every request.
  const auto& lease = view.topics.lease();
  const bool recent = now_ns >= lease.until_ns || now_ns < lease.since_ns + tables_wait_ns;
  return view.tables == tables_status::behind && recent &&
                 !std::ranges::contains(keys_never_delayed, head.key)
             ? tables_verdict::wait
             : tables_verdict::answer;
}

} // namespace lance::actors::kafka
