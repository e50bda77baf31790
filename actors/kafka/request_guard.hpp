// Checks the rights of one Kafka request before its handler runs, so that handlers check none and
// no answer tells whether a forbidden topic or group exists. The guard removes forbidden entries
// from the request, and adds their refusals to the handler's response. Which rights a request needs
// is a column of request_table.cpp.
//
// A guard lives as long as its request, on the thread of the connection. It shares the lane between
// the entries of a long request, and checks each entry against the rights of that moment.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "actors/auth/authorizer.hpp"
#include "actors/kafka/request_context.hpp"
#include "runtime/check.hpp"
#include "wire/kafka/messages.hpp"

namespace lance::actors::kafka {

/// A request needs `topic` for each topic that it names, and `group` for each group.
struct request_rights {
  std::optional<cluster::needed_right> cluster{};
  std::optional<cluster::needed_right> group{};
  std::optional<cluster::needed_right> topic{};
  /// A client with this right on the cluster does not need `topic`.
  std::optional<cluster::needed_right> instead_of_topic{};
  /// The request needs this right for each transactional id.
  std::optional<cluster::needed_right> transaction{};
};

/// The session implements this for its client.
class client_access {
 public:
  [[nodiscard]] virtual authorizer rights() = 0;
  virtual void audit_refusal(std::string_view request, const cluster::needed_right& right,
                             std::string_view name, permission why) = 0;

 protected:
  ~client_access() = default;
};

class request_guard {
 public:
  /// All arguments outlive the guard.
  request_guard(client_access& client, request_context& node, std::string_view request,
                const request_rights& needed, std::int16_t version) noexcept
      : client_(client), node_(node), request_(request), needed_(needed), version_(version) {}

  /// Moves what is forbidden from `request` into `refusals`. If it returns false, the handler must
  /// not run, and `refusals` is the response. This form is for requests about the whole cluster.
  template <class Request, class Response>
  [[nodiscard]] task<bool> screen(Request& request, Response& refusals) {
    LANCE_CHECK(!needed_.topic && !needed_.group && !needed_.transaction, Request::api.key);
    if (!needed_.cluster || allows(*needed_.cluster, {}))
      co_return true;
    co_await refuse_all(request, refusals);
    co_return false;
  }
  [[nodiscard]] task<bool> screen(wire::kafka::metadata_request&, wire::kafka::metadata_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::describe_topic_partitions_request&,
                                  wire::kafka::describe_topic_partitions_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::list_offsets_request&,
                                  wire::kafka::list_offsets_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::offset_for_leader_epoch_request&,
                                  wire::kafka::offset_for_leader_epoch_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::create_topics_request&,
                                  wire::kafka::create_topics_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::delete_topics_request&,
                                  wire::kafka::delete_topics_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::create_partitions_request&,
                                  wire::kafka::create_partitions_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::delete_records_request&,
                                  wire::kafka::delete_records_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::describe_configs_request&,
                                  wire::kafka::describe_configs_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::alter_configs_request&,
                                  wire::kafka::alter_configs_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::incremental_alter_configs_request&,
                                  wire::kafka::incremental_alter_configs_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::init_producer_id_request&,
                                  wire::kafka::init_producer_id_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::find_coordinator_request&,
                                  wire::kafka::find_coordinator_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::offset_commit_request&,
                                  wire::kafka::offset_commit_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::offset_fetch_request&,
                                  wire::kafka::offset_fetch_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::offset_delete_request&,
                                  wire::kafka::offset_delete_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::describe_groups_request&,
                                  wire::kafka::describe_groups_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::delete_groups_request&,
                                  wire::kafka::delete_groups_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::consumer_group_heartbeat_request&,
                                  wire::kafka::consumer_group_heartbeat_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::consumer_group_describe_request&,
                                  wire::kafka::consumer_group_describe_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::add_partitions_to_txn_request&,
                                  wire::kafka::add_partitions_to_txn_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::add_offsets_to_txn_request&,
                                  wire::kafka::add_offsets_to_txn_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::end_txn_request&, wire::kafka::end_txn_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::txn_offset_commit_request&,
                                  wire::kafka::txn_offset_commit_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::describe_producers_request&,
                                  wire::kafka::describe_producers_response&);
  [[nodiscard]] task<bool> screen(wire::kafka::describe_transactions_request&,
                                  wire::kafka::describe_transactions_response&);

  /// Checks the right of a request that names one group and no topic.
  [[nodiscard]] bool allows_group(std::string_view group) { return allows(*needed_.group, group); }

  /// Removes from the handler's response what the client may not see, fills in the authorized
  /// operations, and adds the refusals that screen() has collected.
  template <class Request, class Response>
  task<> complete(const Request& request, Response& response, Response& refusals) {
    if constexpr (requires { this->filter(request, response); })
      co_await filter(request, response);
    if constexpr (requires { response.topics; })
      if (!refusals.topics.empty())
        co_await merge(response.topics, refusals.topics);
    if constexpr (requires { response.groups; })
      if (!refusals.groups.empty())
        co_await merge(response.groups, refusals.groups);
    if constexpr (requires { response.results; })
      if (!refusals.results.empty())
        co_await merge(response.results, refusals.results);
    if constexpr (requires { response.responses; })
      if (!refusals.responses.empty())
        co_await merge(response.responses, refusals.responses);
    if constexpr (requires { response.coordinators; })
      if (!refusals.coordinators.empty())
        co_await merge(response.coordinators, refusals.coordinators);
    if constexpr (requires { response.transaction_states; })
      if (!refusals.transaction_states.empty())
        co_await merge(response.transaction_states, refusals.transaction_states);
    co_return;
  }

 private:
  static constexpr auto cluster_forbidden = number_of(error_code::cluster_authorization_failed);
  static constexpr std::string_view refusal_message =
      "permission denied: no ACL or access rule allows this request";

  /// These write a refusal to the audit log.
  [[nodiscard]] bool allows(const cluster::needed_right& right, std::string_view name);
  [[nodiscard]] bool allows_topic(std::string_view topic);
  [[nodiscard]] bool accept(permission verdict, const cluster::needed_right& right,
                            std::string_view name);
  template <class Resources, class Results>
  [[nodiscard]] task<bool> screen_configs(Resources& resources, Results& refusals);
  template <class Topics>
  task<> hide_offsets(Topics& topics, bool named);

  /// Removes the entries for which `refuse` returns true, and notes the place of each refusal that
  /// it adds to `refusals`. The result is false if that leaves no entry.
  template <class Entries, class Refusals, class Refuse>
  task<bool> remove_refused(Entries& entries, const Refusals& refusals, Refuse refuse);

  /// Puts each refusal where its entry stood in the request.
  template <class Entries>
  task<> merge(Entries& answered, Entries& refusals) {
    Entries all;
    all.reserve(answered.size() + refusals.size());
    auto next = answered.begin();
    for (std::size_t at = 0; at < refusals.size() || next != answered.end();) {
      if (at == refusals.size() || (next != answered.end() && all.size() < places_[at]))
        all.push_back(std::move(*next++));
      else
        all.push_back(std::move(refusals[at++]));
      co_await node_.share_lane(0);
    }
    answered = std::move(all);
  }

  template <class Request, class Response>
  static task<> refuse_all(const Request& /*request*/, Response& response) {
    if constexpr (requires { response.error_code; })
      response.error_code = cluster_forbidden;
    if constexpr (requires { response.error_message; })
      response.error_message = refusal_message;
    co_return;
  }
  task<> refuse_all(const wire::kafka::create_acls_request&, wire::kafka::create_acls_response&);
  task<> refuse_all(const wire::kafka::delete_acls_request&, wire::kafka::delete_acls_response&);
  task<> refuse_all(const wire::kafka::alter_client_quotas_request&,
                    wire::kafka::alter_client_quotas_response&);
  task<> refuse_all(const wire::kafka::alter_user_scram_credentials_request&,
                    wire::kafka::alter_user_scram_credentials_response&);
  task<> refuse_all(const wire::kafka::alter_replica_log_dirs_request&,
                    wire::kafka::alter_replica_log_dirs_response&);
  task<> refuse_all(const wire::kafka::elect_leaders_request&,
                    wire::kafka::elect_leaders_response&);

  task<> filter(const wire::kafka::metadata_request&, wire::kafka::metadata_response&);
  task<> filter(const wire::kafka::describe_topic_partitions_request&,
                wire::kafka::describe_topic_partitions_response&);
  task<> filter(const wire::kafka::describe_cluster_request&,
                wire::kafka::describe_cluster_response&);
  task<> filter(const wire::kafka::create_topics_request&, wire::kafka::create_topics_response&);
  task<> filter(const wire::kafka::offset_fetch_request&, wire::kafka::offset_fetch_response&);
  task<> filter(const wire::kafka::describe_groups_request&,
                wire::kafka::describe_groups_response&);
  task<> filter(const wire::kafka::consumer_group_describe_request&,
                wire::kafka::consumer_group_describe_response&);

  client_access& client_;
  request_context& node_;
  std::string_view request_;
  const request_rights& needed_;
  std::int16_t version_;
  std::vector<std::size_t> places_;
};

} // namespace lance::actors::kafka
