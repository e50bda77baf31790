// The handlers of the requests that read and change the settings of topics and nodes.
#include <algorithm>
#include <map>
#include <memory_resource>
#include <set>

#include "actors/kafka/handlers.hpp"
#include "actors/kafka/topic_commands.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;

namespace {

constexpr std::int8_t topic_resource_type = 2;
constexpr std::int8_t broker_resource_type = 4;

/// The settings in one response of DescribeConfigs take at most so many bytes, which is enough for
/// all settings of 10,000 topics.
constexpr std::size_t described_bytes_max = 16 * MiB;
/// Beside its name and value, a setting takes at most so many bytes in a response.
constexpr std::size_t described_setting_bytes = 11;

// AlterConfigs gives every setting that it does not name its default.
topic_outcome<> collect(const alter_configs_request::alter_configs_resource& resource,
                        settings_change& change) {
  change.remove_all();
  for (const auto& each : resource.configs)
    if (each.value)
      if (auto taken = change.apply(config_operation::set, each.name, each.value); !taken)
        return taken;
  return {};
}

topic_outcome<> collect(const incremental_alter_configs_request::alter_configs_resource& resource,
                        settings_change& change) {
  std::set<std::string_view> named;
  for (const auto& each : resource.configs) {
    if (wire::find_setting(each.name) != nullptr && !named.insert(each.name).second)
      return tl::unexpected{topic_error{error_code::invalid_request,
                                        "the request names " + std::string{each.name} + " twice"}};
    const auto operation = static_cast<config_operation>(each.config_operation);
    if (auto taken = change.apply(operation, each.name, each.value); !taken)
      return taken;
  }
  return {};
}

template <class Resource>
task<topic_outcome<wire::topic_info>> alter_topic(request_context& node, const Resource& resource,
                                                  bool validate_only) {
  const auto known = co_await find_topic(node, resource.resource_name);
  if (!known)
    co_return known;
  settings_change change{known->policy.settings, node.chosen().retention_s,
                         runtime::level_of(node.chosen().formats)};
  auto members = collect(resource, change).and_then([&] { return change.finish(); });
  if (!members)
    co_return tl::unexpected{members.error()};
  // A request without settings changes nothing, and needs the permission all the same.
  if (*members == wire::topic_policy{})
    members->partitions = known->policy.partitions;
  wire::topic_change_request request{
      .name = known->name, .policy = *std::move(members), .validate_only = validate_only};
  co_return co_await change_topic(node, wire::command::set_topic, std::move(request));
}

// `kafka-reassign-partitions.sh --verify` removes the limits for copying, which no node has.
bool removes_limits(const incremental_alter_configs_request::alter_configs_resource& asked) {
  return std::ranges::all_of(asked.configs, [](const auto& each) {
    return static_cast<config_operation>(each.config_operation) == config_operation::remove &&
           (each.name.ends_with(".throttled.rate") ||
            each.name == "replica.alter.log.dirs.io.max.bytes.per.second");
  });
}
bool removes_limits(const alter_configs_request::alter_configs_resource& /*asked*/) {
  return false;
}

template <class Response, class Request>
task<Response> change_all(request_context& node, const Request& request) {
  Response response;
  response.responses.reserve(request.resources.size());
  for (const auto& each : request.resources) {
    co_await node.share_lane(topic_entry_work_bytes);
    auto& result = response.responses.emplace_back();
    result.error_message = std::nullopt;
    result.resource_type = each.resource_type;
    result.resource_name = each.resource_name;
    if (each.resource_type == topic_resource_type) {
      if (const auto changed = co_await alter_topic(node, each, request.validate_only); !changed)
        set_error(node, result, changed.error());
    } else if (each.resource_type != broker_resource_type || !removes_limits(each)) {
      result.error_code = number_of(error_code::invalid_request);
      result.error_message =
          "only settings of topics can be changed; a node has its own in its file";
    }
  }
  co_return response;
}

std::vector<setting> settings_of_node(request_context& node) {
  const auto& chosen = node.chosen();
  const auto at = node.address_of(node.view().self);
  const std::string host{at.host};
  const bool ip6 = host.find(':') != std::string::npos;
  return settings_of(broker_facts{chosen.num_partitions, chosen.retention_s, chosen.auto_create,
                                  static_cast<std::uint32_t>(node.view().nodes.list.size()),
                                  (ip6 ? "[" + host + "]" : host) + ":" + std::to_string(at.port)});
}

using described_resource = describe_configs_request::describe_configs_resource;
using described_result = describe_configs_response::describe_configs_result;

task<topic_outcome<std::vector<setting>>> settings_of_resource(request_context& node,
                                                               const described_resource& resource) {
  if (resource.resource_type == topic_resource_type) {
    const auto known = co_await find_topic(node, resource.resource_name);
    if (!known)
      co_return tl::unexpected{known.error()};
    co_return settings_of(known->policy, node.chosen().retention_s);
  }
  if (resource.resource_type != broker_resource_type)
    co_return tl::unexpected{
        topic_error{error_code::invalid_request, "only topics and brokers have settings"}};
  if (resource.resource_name.empty()) // An empty name stands for all brokers.
    co_return settings_of_node(node);
  const auto id = wire::number_in(resource.resource_name);
  const auto& nodes = node.view().nodes.list;
  if (id != node.view().self.value &&
      std::ranges::none_of(nodes, [&](const auto& each) { return id == each.id.value; }))
    co_return tl::unexpected{topic_error{error_code::invalid_request, "there is no such broker"}};
  co_return settings_of_node(node);
}

// Returns how many bytes the settings take in the response.
std::size_t add_settings(request_context& node, const described_resource& resource,
                         std::vector<setting> all, described_result& to) {
  if (const auto& keys = resource.configuration_keys; keys && !keys->empty())
    std::erase_if(all, [&](const auto& one) { return std::ranges::count(*keys, one.name) == 0; });
  std::size_t bytes = 0;
  to.configs.reserve(all.size());
  for (const auto& one : all) {
    bytes += one.name.size() + one.value.size() + described_setting_bytes;
    to.configs.push_back({.name = one.name,
                          .value = keep_value(node, one),
                          .read_only = resource.resource_type == broker_resource_type,
                          .config_source = static_cast<std::int8_t>(one.source),
                          .config_type = static_cast<std::int8_t>(one.type),
                          .documentation = std::nullopt});
  }
  return bytes;
}

} // namespace

task<describe_configs_response> handle_describe_configs(request_context& node,
                                                        const describe_configs_request& request) {
  describe_configs_response response;
  response.results.reserve(request.resources.size());
  std::pmr::monotonic_buffer_resource arena; // The heap would merge all freed nodes in one piece.
  std::pmr::map<std::pair<std::int8_t, std::string_view>, const described_resource*> answered_first{
      &arena};
  std::size_t bytes = 0;
  for (const auto& each : request.resources) {
    co_await node.share_lane(topic_entry_work_bytes);
    // Clients look results up by type and name, so an entry that is repeated is answered once.
    const auto [first, is_new] =
        answered_first.try_emplace({each.resource_type, each.resource_name}, &each);
    if (!is_new && first->second->configuration_keys == each.configuration_keys)
      continue;
    auto& result = response.results.emplace_back();
    result.resource_type = each.resource_type;
    result.resource_name = each.resource_name;
    result.error_message = std::nullopt;
    if (bytes > described_bytes_max) {
      result.error_code = number_of(error_code::policy_violation);
      result.error_message = "a response has at most 16 MiB of settings: ask for fewer";
    } else if (auto all = co_await settings_of_resource(node, each)) {
      bytes += add_settings(node, each, *std::move(all), result);
    } else {
      set_error(node, result, all.error());
    }
  }
  co_await clear_in_turns(node, answered_first);
  co_return response;
}

task<list_config_resources_response>
handle_list_config_resources(request_context& host, const list_config_resources_request& asked,
                             std::int16_t version) {
  constexpr std::int8_t of_broker_logger = 8;
  constexpr std::int8_t of_client_metrics = 16;
  constexpr std::int8_t of_group = 32;
  list_config_resources_response answer;
  if (version == 0) // It asks for subscriptions to clients' metrics, of which there are none.
    co_return answer;
  const auto& types = asked.resource_types;
  const bool known = std::ranges::all_of(types, [](std::int8_t type) {
    return type == topic_resource_type || type == broker_resource_type ||
           type == of_broker_logger || type == of_client_metrics || type == of_group;
  });
  if (!known) {
    answer.error_code = number_of(error_code::unsupported_version);
    co_return answer;
  }
  const auto wants = [&](std::int8_t type) {
    return types.empty() || std::ranges::find(types, type) != types.end();
  };
  if (wants(topic_resource_type))
    for (const auto name : shown_topics(host))
      answer.config_resources.push_back({name, topic_resource_type});
  if (wants(broker_resource_type))
    for (const auto& each : host.view().nodes.list)
      if (!host.stands_alone() || each.id == own_broker_id(host))
        answer.config_resources.push_back(
            {host.keep(std::to_string(each.id.value)), broker_resource_type});
  co_return answer;
}

task<alter_configs_response> handle_alter_configs(request_context& host,
                                                  const alter_configs_request& asked) {
  return change_all<alter_configs_response>(host, asked);
}

task<incremental_alter_configs_response>
handle_incremental_alter_configs(request_context& host,
                                 const incremental_alter_configs_request& asked) {
  return change_all<incremental_alter_configs_response>(host, asked);
}

} // namespace lance::actors::kafka
