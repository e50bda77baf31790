#include "actors/kafka/group_resources.hpp"

#include <algorithm>

#include "runtime/formats.hpp"
#include "wire/byte_layout.hpp"
#include "wire/group_commands.hpp"

namespace lance::actors::kafka {

using wire::kafka::error_code;

namespace {

constexpr wire::group_config no_group_change{wire::group_setting_unchanged,
                                             wire::group_setting_unchanged};

tl::unexpected<topic_error> group_config_error(error_code code, std::string_view message) {
  return tl::unexpected{topic_error{code, std::string{message}}};
}

topic_outcome<> add_group_setting(wire::group_config& change, config_operation operation,
                                  std::string_view name, std::optional<std::string_view> value) {
  const auto* const known =
      std::ranges::find(wire::known_group_settings, name, &wire::group_setting::name);
  if (known == wire::known_group_settings.end())
    return group_config_error(error_code::invalid_config,
                              "unknown setting: a group has consumer.session.timeout.ms and "
                              "consumer.heartbeat.interval.ms");
  auto& to = change.*known->value;
  if (to != wire::group_setting_unchanged)
    return group_config_error(error_code::invalid_request,
                              "the request names " + std::string{name} + " twice");
  to = 0;
  if (operation == config_operation::remove)
    return {};
  if (operation != config_operation::set)
    return group_config_error(error_code::invalid_config, std::string{name} + " is no list");
  const auto number = wire::number_in(value.value_or(""));
  if (!number || *number < known->least || *number > known->most)
    return group_config_error(error_code::invalid_config, wire::rule_of(*known));
  to = static_cast<std::uint32_t>(*number);
  return {};
}

bool has_group_configs(request_context& node) {
  return runtime::level_of(node.chosen().formats) >= runtime::group_configs_level;
}

topic_outcome<> validate_group_resource(request_context& node, std::string_view group) {
  if (!has_group_configs(node))
    return group_config_error(error_code::invalid_request, wire::group_configs_need_upgrade);
  if (!wire::valid_group_name(group))
    return group_config_error(error_code::invalid_request,
                              "a group.id is text of 1 to 255 bytes without control characters");
  return {};
}

// Kafka needs no coordinator for these requests, so its clients do not retry them. This function
// waits while the logs of groups are created, or elect a leader.
task<topic_outcome<std::vector<std::byte>>>
ask_group_coordinator(request_context& node, wire::command code, std::vector<std::byte> payload) {
  constexpr std::uint64_t wait_ns_max = 15 * s_in_ns;
  while (true) {
    const auto reply = co_await node.ask(code, payload);
    if (reply)
      co_return *reply;
    const auto& why = reply.error();
    if (why.code == errc::invalid_request)
      co_return group_config_error(error_code::invalid_config, why.sentence);
    if (why.code == errc::throttled)
      co_return group_config_error(error_code::policy_violation, why.sentence);
    // `unsupported`: the coordinator is about to learn that the upgrade is finished.
    const bool is_temporary = why.code == errc::forward_failed || why.code == errc::not_leader ||
                              why.code == errc::log_opening || why.code == errc::unsupported;
    if (!is_temporary || !node.client_waits(wait_ns_max))
      co_return group_config_error(wire::kafka::code_of(why.code, wire::kafka::subject::group),
                                   why.sentence);
    co_await node.wait_before_retry();
  }
}

} // namespace

topic_outcome<wire::group_config>
group_change_of(const wire::kafka::alter_configs_request::alter_configs_resource& resource) {
  auto change = no_group_change;
  for (const auto& each : resource.configs) {
    const auto operation = each.value ? config_operation::set : config_operation::remove;
    if (auto taken = add_group_setting(change, operation, each.name, each.value); !taken)
      return tl::unexpected{std::move(taken.error())};
  }
  return wire::with_change({}, change);
}

topic_outcome<wire::group_config> group_change_of(
    const wire::kafka::incremental_alter_configs_request::alter_configs_resource& resource) {
  auto change = no_group_change;
  for (const auto& each : resource.configs) {
    const auto operation = static_cast<config_operation>(each.config_operation);
    if (auto taken = add_group_setting(change, operation, each.name, each.value); !taken)
      return tl::unexpected{std::move(taken.error())};
  }
  return change;
}

task<topic_outcome<bool>> alter_group(request_context& node, std::string_view group,
                                      wire::group_config change, bool validate_only) {
  if (const auto valid = validate_group_resource(node, group); !valid)
    co_return tl::unexpected{valid.error()};
  const wire::set_group_config_request request{std::string{group}, change, validate_only};
  const auto reply = co_await ask_group_coordinator(node, wire::command::set_group_config,
                                                    wire::to_bytes(request));
  if (!reply)
    co_return tl::unexpected{reply.error()};
  co_return !validate_only;
}

task<topic_outcome<std::vector<setting>>> settings_of_group(request_context& node,
                                                            std::string_view group) {
  if (const auto valid = validate_group_resource(node, group); !valid)
    co_return tl::unexpected{valid.error()};
  const auto reply = co_await ask_group_coordinator(node, wire::command::get_group_config,
                                                    wire::encode_group_name(group));
  if (!reply)
    co_return tl::unexpected{reply.error()};
  const auto config = wire::from_bytes<wire::group_config_reply>(*reply);
  if (!config)
    co_return group_config_error(error_code::unknown_server_error,
                                 "the response of the group's coordinator is malformed");
  std::vector<setting> all;
  all.reserve(wire::known_group_settings.size());
  for (const auto& each : wire::known_group_settings)
    all.push_back(
        {each.name, std::to_string(config->effective.*each.value), wire::setting_type::integer,
         config->own.*each.value == 0 ? setting_source::default_value : setting_source::group});
  co_return all;
}

task<topic_outcome<std::vector<std::string>>> configured_groups(request_context& node) {
  std::vector<std::string> names;
  for (std::uint32_t log = 0; has_group_configs(node) && log < node.view().group_logs; ++log) {
    const auto reply = co_await ask_group_coordinator(node, wire::command::list_groups,
                                                      wire::encode_list_groups(log));
    if (!reply)
      co_return tl::unexpected{reply.error()};
    const auto list = wire::decode_group_list(*reply);
    if (!list)
      co_return group_config_error(error_code::unknown_server_error,
                                   "a coordinator's list of groups is malformed");
    names.insert(names.end(), list->configured.begin(), list->configured.end());
    co_await node.share_lane(reply->size());
  }
  co_return names;
}

} // namespace lance::actors::kafka
