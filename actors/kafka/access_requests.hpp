// The two LWP commands with which handlers read and change users, ACLs, rules and quotas.
#pragma once

#include <vector>

#include "actors/kafka/request_context.hpp"
#include "wire/access_commands.hpp"

namespace lance::actors::kafka {

/// Returns Kafka's code for a refusal of either command.
[[nodiscard]] error_code code_of_access(errc why) noexcept;

/// Returns everything but the ACLs.
[[nodiscard]] task<answered<wire::access_description>> describe_access(request_context& node);

/// Returns one page of ACLs.
[[nodiscard]] task<answered<wire::access_description>> describe_acls(request_context& node,
                                                                     const wire::acl_query& query);

[[nodiscard]] task<command_answer> change_access(request_context& node,
                                                 const wire::access_change& change);

} // namespace lance::actors::kafka
