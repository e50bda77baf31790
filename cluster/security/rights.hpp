// The rights that requests need. Each has two columns, because a client gets it in two ways: by an
// ACL for an operation on a resource, or by a rule (access.hpp). The tables of LWP's commands and
// of Kafka's requests both name these constants.
#pragma once

#include <cstdint>

#include "wire/acl.hpp"

namespace lance::cluster {

/// Says which rule grants a right. A right on the cluster needs that rule for the name `*`.
enum class by_rule : std::uint8_t {
  never,    ///< Only an ACL grants the right.
  any_name, ///< Any rule of the client does; so does authentication while no ACL is stored.
  describe, ///< Any rule that matches the name does.
  produce,
  consume,
  group,
  create,
  admin,
};

struct needed_right {
  wire::acl_operation operation{};
  wire::acl_resource resource{};
  by_rule rule{};
  /// With auth.write_only every client has the rights that change nothing.
  bool changes = false;
  friend bool operator==(const needed_right&, const needed_right&) = default;
};

namespace rights {

using op = wire::acl_operation;
using on = wire::acl_resource;

inline constexpr needed_right describe_topic{op::describe, on::topic, by_rule::describe};
inline constexpr needed_right describe_topic_configs{op::describe_configs, on::topic,
                                                     by_rule::describe};
inline constexpr needed_right read_topic{op::read, on::topic, by_rule::consume};
/// A single consumer of LWP commits its offset without a group.
inline constexpr needed_right commit_in_topic{op::read, on::topic, by_rule::consume, true};
inline constexpr needed_right write_topic{op::write, on::topic, by_rule::produce, true};
inline constexpr needed_right create_topic{op::create, on::topic, by_rule::create, true};
inline constexpr needed_right delete_topic{op::remove, on::topic, by_rule::admin, true};
inline constexpr needed_right alter_topic{op::alter, on::topic, by_rule::admin, true};
inline constexpr needed_right alter_topic_configs{op::alter_configs, on::topic, by_rule::admin,
                                                  true};

inline constexpr needed_right describe_group{op::describe, on::group, by_rule::describe};
inline constexpr needed_right describe_group_configs{op::describe_configs, on::group,
                                                     by_rule::describe};
inline constexpr needed_right read_group{op::read, on::group, by_rule::group, true};
/// Kafka's tools set offsets and remove members with the requests of a consumer.
inline constexpr needed_right manage_group{op::read, on::group, by_rule::admin, true};
inline constexpr needed_right delete_group{op::remove, on::group, by_rule::admin, true};
inline constexpr needed_right alter_group_configs{op::alter_configs, on::group, by_rule::admin,
                                                  true};

inline constexpr needed_right describe_cluster{op::describe, on::cluster, by_rule::any_name};
inline constexpr needed_right describe_cluster_configs{op::describe_configs, on::cluster,
                                                       by_rule::any_name};
inline constexpr needed_right idempotent_write{op::idempotent_write, on::cluster,
                                               by_rule::any_name};
/// This right shows the path of the data directory.
inline constexpr needed_right describe_log_dirs{op::describe, on::cluster, by_rule::describe};
/// This right shows users, rules and ACLs. auth.write_only does not open it, nor the next one.
inline constexpr needed_right describe_access{op::describe, on::cluster, by_rule::admin, true};
inline constexpr needed_right describe_quotas{op::describe_configs, on::cluster, by_rule::admin,
                                              true};
inline constexpr needed_right alter_cluster{op::alter, on::cluster, by_rule::admin, true};
inline constexpr needed_right alter_cluster_configs{op::alter_configs, on::cluster, by_rule::admin,
                                                    true};

// In Kafka each of these ACLs on the cluster stands in for one on every topic or group. No rule
// grants them: a rule for `*` matches each name itself, where a DENY of that name comes first.
inline constexpr needed_right create_any_topic{op::create, on::cluster, by_rule::never, true};
inline constexpr needed_right delete_any_topic{op::remove, on::cluster, by_rule::never, true};
inline constexpr needed_right list_all_names{op::describe, on::cluster, by_rule::never, true};
inline constexpr needed_right cluster_action{op::cluster_action, on::cluster, by_rule::never, true};

// Rules treat a transactional id as the name of a group.
inline constexpr needed_right describe_transaction{op::describe, on::transactional_id,
                                                   by_rule::describe};
inline constexpr needed_right write_transaction{op::write, on::transactional_id, by_rule::group,
                                                true};

} // namespace rights

} // namespace lance::cluster
