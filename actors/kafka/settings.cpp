// Settings of topics and nodes, as Kafka's administration reads and changes them.
#include <algorithm>

#include "actors/kafka/handlers.hpp"
#include "actors/kafka/topic_settings.hpp"
#include "wire/control_json.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;

namespace {

constexpr std::int8_t of_topic = 2;
constexpr std::int8_t of_broker = 4;

enum class operation : std::int8_t { set, remove, append, subtract };

// Of topics for which nothing else was said, as in Kafka.
wire::topic_policy usual_policy(const options& chosen) {
  wire::topic_policy policy;
  policy.max_age_secs = chosen.retention_s;
  policy.max_bytes = 0;
  return policy;
}

// AlterConfigs: what is not named gets its usual value.
judged<wire::topic_policy> policy_of(const alter_configs_request::alter_configs_resource& asked,
                                     const wire::topic_policy& before, request_context& host) {
  auto policy = usual_policy(host.chosen());
  for (const auto& each : before.settings)
    wire::set(policy.settings, each.name, {});
  for (const auto& each : asked.configs)
    if (const auto taken = take_setting(each.name, each.value, policy); !taken)
      return tl::unexpected{about(each.name, taken.error(), host)};
  return policy;
}

// The items of a list, `a,b`, with or without those of another one.
std::string changed_list(std::string_view list, std::string_view items, bool added) {
  std::vector<std::string_view> all;
  const auto each_of = [](std::string_view text, auto take) {
    while (!text.empty()) {
      auto item = text.substr(0, text.find(','));
      text.remove_prefix(std::min(item.size() + 1, text.size()));
      while (item.starts_with(' '))
        item.remove_prefix(1);
      while (item.ends_with(' '))
        item.remove_suffix(1);
      take(item);
    }
  };
  each_of(list, [&](std::string_view item) { all.push_back(item); });
  each_of(items, [&](std::string_view item) {
    std::erase(all, item);
    if (added)
      all.push_back(item);
  });
  std::string text;
  for (const auto item : all)
    text.append(text.empty() ? "" : ",") += item;
  return text;
}

// IncrementalAlterConfigs: only what changes is there.
judged<wire::topic_policy>
policy_of(const incremental_alter_configs_request::alter_configs_resource& asked,
          const wire::topic_policy& before, request_context& host) {
  const auto now = settings_of(before);
  const auto default_value = settings_of(usual_policy(host.chosen()));
  wire::topic_policy policy;
  for (const auto& each : asked.configs) {
    const auto refuse = [&](std::string_view why) {
      return tl::unexpected{about(each.name, {error_code::invalid_config, why}, host)};
    };
    auto value = each.value;
    const auto how = static_cast<operation>(each.config_operation);
    if (how == operation::remove) {
      value = std::nullopt;
      if (each.name.starts_with("retention."))
        if (const auto found = std::ranges::find(default_value, each.name, &setting::name);
            found != default_value.end())
          value = found->value;
    } else if (!value) {
      return refuse("it needs a value");
    } else if (how != operation::set) {
      const auto found = std::ranges::find(now, each.name, &setting::name);
      if (found == now.end() || found->type != wire::setting_type::list)
        return refuse("only lists are changed in parts");
      value = host.keep(changed_list(found->value, *value, how == operation::append));
      if (value->empty())
        return refuse("the list needs at least one item");
    }
    if (const auto taken = take_setting(each.name, value, policy); !taken)
      return tl::unexpected{about(each.name, taken.error(), host)};
  }
  return policy;
}

template <class Resource>
task<refusal> change(request_context& host, const Resource& asked, bool validate_only) {
  const auto known = co_await find_topic(host, asked.resource_name);
  if (!known)
    co_return refusal{wire::kafka::code_of(known.error().code), host.keep(known.error().sentence)};
  auto wanted = policy_of(asked, known->policy, host);
  if (!wanted)
    co_return wanted.error();
  if (validate_only)
    co_return refusal{};
  // A request without settings changes nothing, and needs the permission all the same.
  if (*wanted == wire::topic_policy{})
    wanted->partitions = known->policy.partitions;
  const wire::topic_change_request request{std::string{asked.resource_name}, *wanted};
  const auto made = co_await host.ask(wire::command::set_topic, bytes_of(encode(request)));
  if (!made)
    co_return refusal{code_of_topic(made.error()), host.keep(made.error().sentence)};
  co_return refusal{};
}

// `kafka-reassign-partitions.sh --verify` removes the limits for copying, which no node has.
bool removes_limits(const incremental_alter_configs_request::alter_configs_resource& asked) {
  return std::ranges::all_of(asked.configs, [](const auto& each) {
    return static_cast<operation>(each.config_operation) == operation::remove &&
           (each.name.ends_with(".throttled.rate") ||
            each.name == "replica.alter.log.dirs.io.max.bytes.per.second");
  });
}
bool removes_limits(const alter_configs_request::alter_configs_resource& /*asked*/) {
  return false;
}

template <class Response, class Request>
task<Response> change_all(request_context& host, const Request& asked) {
  Response answer;
  for (const auto& each : asked.resources) {
    refusal why;
    if (each.resource_type == of_broker && removes_limits(each))
      why = {};
    else if (each.resource_type != of_topic)
      why = {error_code::invalid_request,
             "only settings of topics can be changed; a node has its own in its file"};
    else
      why = co_await change(host, each, asked.validate_only);
    auto& to = answer.responses.emplace_back();
    to.error_code = number_of(why.code);
    to.error_message = std::nullopt;
    if (why.code != error_code::none)
      to.error_message = why.why;
    to.resource_type = each.resource_type;
    to.resource_name = each.resource_name;
  }
  co_return answer;
}

} // namespace

task<describe_configs_response> handle_describe_configs(request_context& host,
                                                        const describe_configs_request& asked) {
  describe_configs_response answer;
  for (const auto& each : asked.resources) {
    auto& to = answer.results.emplace_back();
    to.resource_type = each.resource_type;
    to.resource_name = each.resource_name;
    std::vector<setting> all;
    if (each.resource_type == of_topic) {
      const auto known = co_await find_topic(host, each.resource_name);
      if (!known) {
        to.error_code = number_of(wire::kafka::code_of(known.error().code));
        to.error_message = host.keep(known.error().sentence);
        continue;
      }
      all = settings_of(known->policy);
    } else if (each.resource_type == of_broker) {
      const auto& chosen = host.chosen();
      const auto at = host.address_of(host.view().self);
      const bool ip6 = at.host.find(':') != std::string_view::npos;
      all =
          settings_of(broker_facts{chosen.num_partitions, chosen.retention_s, chosen.auto_create,
                                   static_cast<std::uint32_t>(host.view().nodes.list.size()),
                                   (ip6 ? "[" + std::string{at.host} + "]" : std::string{at.host}) +
                                       ":" + std::to_string(at.port)});
    } else {
      to.error_code = number_of(error_code::invalid_request);
      to.error_message = "only topics and brokers have settings";
      continue;
    }
    to.error_message = std::nullopt;
    const auto& wanted = each.configuration_keys;
    for (auto& one : all)
      if (!wanted || wanted->empty() || std::ranges::find(*wanted, one.name) != wanted->end())
        to.configs.push_back({.name = one.name,
                              .value = host.keep(std::move(one.value)),
                              .read_only = each.resource_type == of_broker,
                              .config_source = static_cast<std::int8_t>(one.source),
                              .config_type = static_cast<std::int8_t>(one.type),
                              .documentation = std::nullopt});
  }
  co_return answer;
}

// Of what has settings. Version 0 asks for subscriptions to clients' metrics, of which there are
// none.
task<list_config_resources_response>
handle_list_config_resources(request_context& host, const list_config_resources_request& asked) {
  constexpr std::int8_t of_broker_logger = 8;
  constexpr std::int8_t of_client_metrics = 16;
  constexpr std::int8_t of_group = 32;
  list_config_resources_response answer;
  const auto& types = asked.resource_types;
  const bool known = std::ranges::all_of(types, [](std::int8_t type) {
    return type == of_topic || type == of_broker || type == of_broker_logger ||
           type == of_client_metrics || type == of_group;
  });
  if (!known) {
    answer.error_code = number_of(error_code::unsupported_version);
    co_return answer;
  }
  const auto wants = [&](std::int8_t type) {
    return types.empty() || std::ranges::find(types, type) != types.end();
  };
  if (wants(of_topic))
    for (const auto name : shown_topics(host))
      answer.config_resources.push_back({name, of_topic});
  if (wants(of_broker))
    for (const auto& each : host.view().nodes.list)
      if (!host.stands_alone() || each.id == host.view().self)
        answer.config_resources.push_back({host.keep(std::to_string(each.id.value)), of_broker});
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
