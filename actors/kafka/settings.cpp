// The handlers of the requests that read and change the settings of topics, nodes and groups.
#include <algorithm>
#include <map>
#include <memory_resource>
#include <set>

#include "actors/kafka/group_resources.hpp"
#include "actors/kafka/handlers.hpp"
#include "actors/kafka/topic_commands.hpp"
#include "runtime/released_formats.hpp"
#include "wire/kept_groups.hpp"
#include "wire/producer_expiration.hpp"
#include "wire/retention_rule.hpp"
#include "wire/topic_defaults.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;

namespace {

constexpr std::int8_t topic_resource_type = 2;
constexpr std::int8_t broker_resource_type = 4;
constexpr std::int8_t group_resource_type = 32;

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

// Returns the settings that become inherited if a request removes them. Tools write back what
// DescribeConfigs shows as the topic's own, so AlterConfigs must leave its built-in values alone.
std::vector<std::string> inherited_on_removal(request_context& node, const wire::topic_info& topic,
                                              bool removes_unnamed) {
  auto names = topic.inherited;
  if (node.chosen().topic_defaults.empty()) // Such a node leaves the defaults to the others.
    return names;
  for (const auto& each : shown_settings(node, topic))
    if (wire::is_inheritable(each.name) &&
        (!removes_unnamed || each.source == setting_source::topic))
      names.emplace_back(each.name);
  return names;
}

template <class Resource>
task<topic_outcome<wire::topic_info>> alter_topic(request_context& node, const Resource& resource,
                                                  bool validate_only) {
  const auto known = co_await find_topic(node, resource.resource_name);
  if (!known)
    co_return known;
  settings_change change{known->policy.settings, node.chosen().retention_s,
                         runtime::level_of(node.chosen().formats)};
  change.inherit_removed(inherited_on_removal(
      node, *known, std::is_same_v<Resource, alter_configs_request::alter_configs_resource>));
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

// AlterConfigs removes every throttle that it does not name.
topic_outcome<> collect(const alter_configs_request::alter_configs_resource& resource,
                        wire::throttle_change& change) {
  for (const auto& each : resource.configs)
    if (each.value)
      if (auto taken = change_throttle(change, config_operation::set, each.name, each.value);
          !taken)
        return taken;
  for (const auto& each : wire::throttle_settings)
    change.rates.*each.rate = (change.rates.*each.rate).value_or(wire::throttle_removed);
  return {};
}

topic_outcome<> collect(const incremental_alter_configs_request::alter_configs_resource& resource,
                        wire::throttle_change& change) {
  for (const auto& each : resource.configs) {
    const auto operation = static_cast<config_operation>(each.config_operation);
    if (auto taken = change_throttle(change, operation, each.name, each.value); !taken)
      return taken;
  }
  return {};
}

// The result has no node for an empty name, which stands for all brokers.
topic_outcome<std::optional<node_id>> broker_of_resource(request_context& node,
                                                         std::string_view name) {
  if (name.empty())
    return std::optional<node_id>{};
  const auto id = wire::number_in(name);
  const auto view = node.view();
  if (id == view.self.value)
    return std::optional{view.self};
  for (const auto& each : view.nodes.list)
    if (id == each.id.value)
      return std::optional{each.id};
  return tl::unexpected{topic_error{error_code::invalid_request, "there is no such broker"}};
}

// Returns the change to store, or nothing if the request leaves all throttles as they are.
// `kafka-reassign-partitions.sh --verify` removes throttles also where none can be stored.
template <class Resource>
topic_outcome<std::optional<wire::throttle_change>> throttle_change_of(request_context& node,
                                                                       const Resource& resource) {
  wire::throttle_change change;
  if (auto taken = collect(resource, change); !taken)
    return tl::unexpected{std::move(taken.error())};
  const auto broker = broker_of_resource(node, resource.resource_name);
  const bool upgraded = runtime::level_of(node.chosen().formats) >= runtime::move_throttles_level;
  if (broker && upgraded) {
    change.node = *broker;
    return std::optional{change};
  }
  if (!wire::sets_rate(change))
    return std::optional<wire::throttle_change>{};
  if (!broker)
    return tl::unexpected{broker.error()};
  return tl::unexpected{topic_error{error_code::policy_violation,
                                    "nodes of the previous version cannot throttle moves: finish "
                                    "the upgrade first (lnc cluster upgrade --finish)"}};
}

// Returns whether the cluster was asked to store a change.
template <class Resource>
task<topic_outcome<bool>> alter_broker(request_context& node, const Resource& resource,
                                       bool validate_only) {
  const auto change = throttle_change_of(node, resource);
  if (!change)
    co_return tl::unexpected{change.error()};
  if (!change->has_value() || validate_only)
    co_return false;
  const auto reply = co_await node.ask(wire::command::set_throttles, bytes_of(encode(**change)));
  if (reply)
    co_return true;
  auto refusal = error_of_change(reply.error());
  if (reply.error().code == errc::unsupported)
    refusal.code = error_code::policy_violation;
  co_return tl::unexpected{std::move(refusal)};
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
    } else if (each.resource_type == broker_resource_type) {
      if (const auto stored = co_await alter_broker(node, each, request.validate_only); !stored)
        set_error(node, result, stored.error());
    } else if (each.resource_type == group_resource_type) {
      const auto change = group_change_of(each);
      if (!change) {
        set_error(node, result, change.error());
        continue;
      }
      const auto altered =
          co_await alter_group(node, each.resource_name, *change, request.validate_only);
      if (!altered)
        set_error(node, result, altered.error());
    } else {
      result.error_code = number_of(error_code::invalid_request);
      result.error_message = "only topics, brokers and groups have settings";
    }
  }
  co_return response;
}

std::vector<setting> settings_of_node(request_context& node) {
  const auto& chosen = node.chosen();
  const auto at = node.address_of(node.view().self);
  const std::string host{at.host};
  const bool ip6 = host.find(':') != std::string::npos;
  auto all = settings_of(broker_facts{
      chosen.num_partitions, chosen.retention_s, chosen.auto_create,
      static_cast<std::uint32_t>(node.view().nodes.list.size()),
      (ip6 ? "[" + host + "]" : host) + ":" + std::to_string(at.port), chosen.group_retention_s(),
      chosen.node.remote.has_bucket, std::string{node.view().listener}});
  for (auto& each : all) {
    if (each.name == "default.replication.factor" && chosen.replicas != 0)
      each.value = std::to_string(chosen.replicas);
    if (each.name == "message.max.bytes")
      each.value = std::to_string(chosen.node.max_frame_bytes);
    for (const auto& [name, value] : chosen.topic_defaults)
      if (each.name == (name == "max.message.bytes" ? "message.max.bytes" : "log." + name))
        each.value = value == wire::empty_list ? std::string{} : value;
  }
  return all;
}

setting shown_retention_rule(const wire::topic_settings& all) {
  return {wire::retention_rule_setting,
          std::string{wire::keeps_at_least(all) ? wire::at_least_rule : wire::at_most_rule},
          wire::setting_type::text,
          wire::names_retention_rule(all) ? setting_source::topic : setting_source::default_value};
}

using described_resource = describe_configs_request::describe_configs_resource;
using described_result = describe_configs_response::describe_configs_result;

task<topic_outcome<std::vector<setting>>> settings_of_resource(request_context& node,
                                                               const described_resource& resource) {
  if (resource.resource_type == topic_resource_type) {
    const auto known = co_await find_topic(node, resource.resource_name);
    if (!known)
      co_return tl::unexpected{known.error()};
    auto shown = shown_settings(node, *known);
    if (const auto& keys = resource.configuration_keys; keys && !keys->empty()) {
      shown.push_back(shown_retention_rule(known->policy.settings));
      if (const auto kept = wire::value_of(known->policy.settings, wire::keep_for_setting);
          !kept.empty())
        shown.push_back({wire::keep_for_setting, std::string{kept}, wire::setting_type::text,
                         setting_source::topic});
      if (const auto ms = wire::value_of(known->policy.settings, wire::producer_expiration_setting);
          !ms.empty())
        shown.push_back({wire::producer_expiration_setting, std::string{ms},
                         wire::setting_type::integer, setting_source::topic});
    }
    co_return shown;
  }
  if (resource.resource_type == group_resource_type)
    co_return co_await settings_of_group(node, resource.resource_name);
  if (resource.resource_type != broker_resource_type)
    co_return tl::unexpected{
        topic_error{error_code::invalid_request, "only topics, brokers and groups have settings"}};
  const auto broker = broker_of_resource(node, resource.resource_name);
  if (!broker)
    co_return tl::unexpected{broker.error()};
  auto all = settings_of_node(node);
  for (auto& each : throttle_settings_of(node.view().nodes.throttles, *broker))
    all.push_back(std::move(each));
  co_return all;
}

// Returns how many bytes the settings take in the response.
std::size_t add_settings(request_context& node, const described_resource& resource,
                         std::vector<setting> all, described_result& to) {
  if (const auto& keys = resource.configuration_keys; keys && !keys->empty())
    std::erase_if(all, [&](const auto& one) { return !std::ranges::contains(*keys, one.name); });
  std::size_t bytes = 0;
  to.configs.reserve(all.size());
  for (const auto& one : all) {
    bytes += one.name.size() + one.value.size() + described_setting_bytes;
    to.configs.push_back({.name = one.name,
                          .value = keep_value(node, one),
                          .read_only = resource.resource_type == broker_resource_type &&
                                       one.source == setting_source::broker,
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
  list_config_resources_response answer;
  if (version == 0) // It asks for subscriptions to clients' metrics, of which there are none.
    co_return answer;
  const auto& types = asked.resource_types;
  const bool known = std::ranges::all_of(types, [](std::int8_t type) {
    return type == topic_resource_type || type == broker_resource_type ||
           type == of_broker_logger || type == of_client_metrics || type == group_resource_type;
  });
  if (!known) {
    answer.error_code = number_of(error_code::unsupported_version);
    co_return answer;
  }
  const auto wants = [&](std::int8_t type) {
    return types.empty() || std::ranges::find(types, type) != types.end();
  };
  if (wants(group_resource_type)) {
    const auto groups = co_await configured_groups(host);
    if (!groups) {
      answer.error_code = number_of(groups.error().code);
      co_return answer;
    }
    for (const auto& name : *groups)
      answer.config_resources.push_back({host.keep(name), group_resource_type});
  }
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
