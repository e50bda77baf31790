// This call of a Kafka source reads the settings of consumer groups.
#include <algorithm>

#include "actors/mirror/source_calls.hpp"
#include "wire/kafka/error_code.hpp"

namespace lance::actors::mirror::from_kafka {

namespace {

/// A LANCE asks a coordinator for each group in turn, within the timeout of one request.
constexpr std::size_t group_configs_in_request_max = 100;
constexpr std::int8_t group_as_resource = 32;
constexpr std::int8_t set_on_group = 8; // DYNAMIC_GROUP_CONFIG

using described_resource = protocol::describe_configs_response::describe_configs_result;

// Kafka 4.0 has introduced the settings, and version 1 of ConsumerGroupHeartbeat. An older broker
// would log an error for each request about them.
bool may_have_group_configs(session& source) {
  auto heartbeat = protocol::consumer_group_heartbeat_request::api;
  heartbeat.oldest = 1;
  return source.pool().offers(heartbeat);
}

call_result<wire::group_config> group_config_in(const described_resource& reported) {
  if (reported.error_code != 0) {
    auto refusal = refused_with(reported.error_code, "DescribeConfigs");
    if (refusal.value().cause == mirror_cause::not_authorized)
      refusal.value().detail = "the link's user needs DescribeConfigs on the groups";
    return refusal;
  }
  wire::group_config config;
  for (const auto& each : reported.configs) {
    const auto* const known =
        std::ranges::find(wire::known_group_settings, each.name, &wire::group_setting::name);
    if (known == wire::known_group_settings.end() || each.config_source != set_on_group)
      continue;
    const auto number = wire::number_in(each.value.value_or(""));
    if (!number || *number < known->least || *number > known->most)
      return failed_with(mirror_cause::bad_answer, wire::rule_of(*known));
    config.*known->value = static_cast<std::uint32_t>(*number);
  }
  return config;
}

// A LANCE below format level 6 does not know the type of the resource.
bool rejects_group_resource(const described_resource& reported) {
  return reported.error_code == static_cast<std::int16_t>(protocol::error_code::invalid_request);
}

} // namespace

call_results<wire::group_config> read_group_configs(session& source,
                                                    std::span<const std::string> groups) {
  if (!may_have_group_configs(source))
    return {};
  std::vector<std::string_view> keys;
  keys.reserve(wire::known_group_settings.size());
  for (const auto& each : wire::known_group_settings)
    keys.push_back(each.name);
  call_results<wire::group_config> results(groups.size(), unanswered("DescribeConfigs"));
  for (std::size_t begin = 0; begin < groups.size(); begin += group_configs_in_request_max) {
    const auto end = std::min(groups.size(), begin + group_configs_in_request_max);
    protocol::describe_configs_request request;
    for (auto place = begin; place < end; ++place)
      request.resources.push_back({group_as_resource, groups[place], keys});
    const auto asked = exchange_of(std::move(request));
    source.ask_any(asked);
    const auto response = decoded<protocol::describe_configs_response>(*asked);
    if (!response) {
      for (auto place = begin; place < groups.size(); ++place)
        results[place] = tl::unexpected{response.error()};
      break;
    }
    const auto& reported = response->results;
    if (!reported.empty() && std::ranges::all_of(reported, rejects_group_resource))
      return {};
    for (auto place = begin; place < end; ++place)
      if (const auto found = std::ranges::find(reported, std::string_view{groups[place]},
                                               &described_resource::resource_name);
          found != reported.end())
        results[place] = group_config_in(*found);
  }
  return results;
}

} // namespace lance::actors::mirror::from_kafka
