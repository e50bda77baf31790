// The resource type GROUP in Kafka's requests for settings. A group's coordinator stores them.
//
// The functions run on the thread of the request's context.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "actors/kafka/request_context.hpp"
#include "actors/kafka/topic_settings.hpp"
#include "wire/group_config.hpp"
#include "wire/kafka/messages.hpp"

namespace lance::actors::kafka {

/// AlterConfigs gives every setting that it does not name its default.
[[nodiscard]] topic_outcome<wire::group_config>
group_change_of(const wire::kafka::alter_configs_request::alter_configs_resource& resource);
[[nodiscard]] topic_outcome<wire::group_config> group_change_of(
    const wire::kafka::incremental_alter_configs_request::alter_configs_resource& resource);

/// Returns whether the change was stored, which `validate_only` prevents.
[[nodiscard]] task<topic_outcome<bool>> alter_group(request_context& node, std::string_view group,
                                                    wire::group_config change, bool validate_only);
[[nodiscard]] task<topic_outcome<std::vector<setting>>> settings_of_group(request_context& node,
                                                                          std::string_view group);
/// Returns the names that have settings, and that the client may see.
[[nodiscard]] task<topic_outcome<std::vector<std::string>>>
configured_groups(request_context& node);

} // namespace lance::actors::kafka
