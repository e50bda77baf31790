#include "actors/kafka/topic_commands.hpp"

#include <algorithm>

#include "runtime/formats.hpp"
#include "wire/topic_defaults.hpp"
#include "wire/topic_names.hpp"

namespace lance::actors::kafka {

bool has_topic_extensions(const request_context& node) noexcept {
  return runtime::level_of(node.chosen().formats) >= runtime::topic_settings_level;
}

task<topic_outcome<wire::topic_info>> find_topic(request_context& node, std::string_view name) {
  if (!wire::valid_topic_name(name))
    co_return tl::unexpected{topic_error{error_code::invalid_topic, "the topic's name is invalid"}};
  if (wire::is_internal_log_name(name)) // LWP describes `__meta` for operators.
    co_return tl::unexpected{
        topic_error{error_code::unknown_topic_or_partition, "an internal log is no topic"}};
  const wire::describe_topic_request request{.name = std::string{name}, .extents = false};
  auto found = co_await ask_for(node, wire::command::describe_topic, bytes_of(encode(request)),
                                wire::decode_topic_description);
  if (!found)
    co_return tl::unexpected{
        topic_error{wire::kafka::code_of(found.error().code), found.error().sentence}};
  co_return std::move(found->topic);
}

task<topic_outcome<wire::topic_info>> change_topic(request_context& node, wire::command code,
                                                   wire::topic_change_request request) {
  request.kafka_errors = has_topic_extensions(node);
  // Until the upgrade is finished, this node's defaults become the topic's own settings.
  if (runtime::level_of(node.chosen().formats) < runtime::inherited_settings_level)
    wire::fill_defaults(request.policy, node.chosen().topic_defaults);
  if (code == wire::command::create_topic_x && wire::is_compacted(request.policy.settings) &&
      node.has_compaction())
    request.policy.compact = true;
  if (request.validate_only && !request.kafka_errors)
    co_return wire::topic_info{.name = request.name, .policy = request.policy};
  const auto reply = co_await node.ask(code, bytes_of(encode(request)));
  if (!reply)
    co_return tl::unexpected{error_of_change(reply.error())};
  if (auto refusal = wire::decode_kafka_topic_error(*reply); refusal && refusal->error_code != 0)
    co_return tl::unexpected{topic_error{static_cast<error_code>(refusal->error_code),
                                         std::move(refusal->error_message)}};
  auto topic = wire::decode_topic(*reply);
  if (!topic)
    co_return tl::unexpected{
        topic_error{error_code::unknown_server_error, "the answer cannot be read"}};
  co_return *std::move(topic);
}

// Tools compare min.insync.replicas with the replicas that Metadata shows, and those are fewer than
// the policy asks for in a small cluster, or where the client sees only this node.
std::vector<setting> shown_settings(request_context& node, const wire::topic_info& topic) {
  auto policy = topic.policy;
  const auto nodes = static_cast<std::uint32_t>(node.view().nodes.list.size());
  policy.replicas = node.stands_alone() ? 1U : std::min(policy.replicas.value_or(1), nodes);
  auto all = settings_of(policy, node.chosen().retention_s, node.chosen().node);
  set_inherited_sources(all, topic.inherited, !node.chosen().topic_defaults.empty());
  return all;
}

std::string_view keep_value(request_context& node, const setting& one) {
  // Most values are defaults, which the table of settings holds for all topics.
  const auto* const known = wire::find_setting(one.name);
  return known != nullptr && known->default_value == one.value ? known->default_value
                                                               : node.keep(one.value);
}

// The leader gives Kafka's code itself where it judges the request. These are the failures on the
// way to it, and the refusals of a cluster whose upgrade is not finished.
topic_error error_of_change(const refused_command& why) {
  switch (why.code) {
  case errc::forward_failed:
  case errc::not_leader:
  case errc::log_opening:
    return {error_code::not_controller, why.sentence}; // Java's admin client retries only this.
  case errc::unsupported: // Of its causes, a Kafka request can only meet too few nodes.
    return {error_code::invalid_replication_factor, why.sentence};
  case errc::invalid_request:
  case errc::too_large:
    return {error_code::policy_violation, why.sentence};
  default:
    return {wire::kafka::code_of(why.code), why.sentence};
  }
}

} // namespace lance::actors::kafka
