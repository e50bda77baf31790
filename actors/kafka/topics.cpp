// Topics as Kafka's administration asks for them.
#include <algorithm>
#include <charconv>

#include "actors/kafka/handlers.hpp"
#include "actors/kafka/topic_settings.hpp"
#include "actors/messages/topic_ids.hpp"
#include "wire/control_json.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;
using wire::command;

namespace {

wire::topic_policy first_policy(request_context& host) {
  wire::topic_policy policy;
  policy.partitions = host.chosen().num_partitions;
  policy.max_age_secs = host.chosen().retention_s;
  // Whoever asks for all acknowledgements of a replicated topic means its replicas.
  if (host.view().nodes.list.size() > 1)
    policy.mode = ack_mode::l2;
  return policy;
}

task<answered<wire::topic_info>> make(request_context& host, std::string_view name,
                                      const wire::topic_policy& policy) {
  const wire::topic_change_request wanted{std::string{name}, policy};
  return ask_for(host, command::create_topic_x, bytes_of(encode(wanted)), wire::decode_topic);
}

constexpr std::string_view places_replicas =
    "the cluster places replicas itself: ask for numbers of partitions and replicas";

// The cluster places replicas itself, so that an assignment is taken only where it leaves no
// choice.
bool names_all_nodes(request_context& host, const std::vector<std::int32_t>& brokers) {
  const auto& nodes = host.view().nodes.list;
  return brokers.size() == nodes.size() && std::ranges::all_of(nodes, [&](const auto& node) {
           return std::ranges::find(brokers, static_cast<std::int32_t>(node.id.value)) !=
                  brokers.end();
         });
}

// How many partitions are assigned; 0: some are missing, or not on all nodes.
std::uint32_t partitions_in(
    request_context& host,
    const std::vector<create_topics_request::creatable_topic::creatable_replica_assignment>&
        assignments) {
  std::vector<bool> seen(assignments.size());
  for (const auto& each : assignments) {
    const auto at = static_cast<std::size_t>(each.partition_index);
    if (at >= seen.size() || seen[at] || !names_all_nodes(host, each.broker_ids))
      return 0;
    seen[at] = true;
  }
  return static_cast<std::uint32_t>(seen.size());
}

// Nothing is wrong with it: the policy has what was asked for.
judged<> judge(request_context& host, const create_topics_request::creatable_topic& request,
               wire::topic_policy& policy) {
  const auto refuse = [](error_code code, std::string_view why) {
    return tl::unexpected{refusal{code, why}};
  };
  if (!request.assignments.empty()) {
    policy.partitions = partitions_in(host, request.assignments);
    policy.replicas = static_cast<std::uint32_t>(host.view().nodes.list.size());
    if (policy.partitions == 0U)
      return refuse(error_code::invalid_replica_assignment, places_replicas);
  }
  if (request.num_partitions < -1 || request.num_partitions == 0 ||
      request.num_partitions > static_cast<std::int32_t>(wire::topic_partitions_max))
    return refuse(error_code::invalid_partitions, "a topic has 1 to 1024 partitions");
  if (request.num_partitions > 0)
    policy.partitions = static_cast<std::uint32_t>(request.num_partitions);
  if (request.replication_factor < -1 || request.replication_factor == 0 ||
      request.replication_factor > static_cast<std::int16_t>(wire::topic_replicas_max))
    return refuse(error_code::invalid_replication_factor, "a topic has 1 to 9 replicas");
  if (request.replication_factor > 0)
    policy.replicas = static_cast<std::uint32_t>(request.replication_factor);
  for (const auto& each : request.configs)
    if (const auto taken = take_setting(each.name, each.value, policy); !taken)
      return tl::unexpected{about(each.name, taken.error(), host)};
  return {};
}

using topic_result = create_topics_response::creatable_topic_result;

void describe(request_context& host, const wire::topic_policy& policy, topic_result& to) {
  to.num_partitions = static_cast<std::int32_t>(policy.partitions.value_or(1));
  to.replication_factor = static_cast<std::int16_t>(policy.replicas.value_or(1));
  to.configs.emplace();
  for (auto& each : settings_of(policy))
    to.configs->push_back({.name = each.name,
                           .value = host.keep(std::move(each.value)),
                           .config_source = static_cast<std::int8_t>(each.source)});
}

} // namespace

refusal about(std::string_view setting, const refusal& why, request_context& host) {
  return {why.code, host.keep(std::string{setting} + ": " + std::string{why.why})};
}

error_code code_of_topic(const refused_command& why) noexcept {
  // What a topic is asked to be is judged here first: what is left are names and numbers.
  return why.code == errc::invalid_request ? error_code::policy_violation
                                           : wire::kafka::code_of(why.code);
}

task<answered<wire::topic_info>> find_topic(request_context& host, std::string_view name) {
  const wire::describe_topic_request wanted{.name = std::string{name}, .extents = false};
  auto topic = co_await ask_for(host, command::describe_topic, bytes_of(encode(wanted)),
                                wire::decode_topic_description);
  if (!topic)
    co_return tl::unexpected{topic.error()};
  topic->topic.policy.partitions = static_cast<std::uint32_t>(topic->partitions.size());
  co_return std::move(topic->topic);
}

task<error_code> create_topic(request_context& host, std::string_view name) {
  const auto made = co_await make(host, name, first_policy(host));
  co_return made ? error_code::none : code_of_topic(made.error());
}

task<create_topics_response> handle_create_topics(request_context& host,
                                                  const create_topics_request& request) {
  create_topics_response answer;
  for (const auto& each : request.topics) {
    auto& to = answer.topics.emplace_back();
    to.name = each.name;
    auto policy = first_policy(host);
    if (const auto fine = judge(host, each, policy); !fine) {
      to.error_code = number_of(fine.error().code);
      to.error_message = fine.error().why;
      continue;
    }
    if (request.validate_only) {
      if (host.view().topics.find(each.name)) {
        to.error_code = number_of(error_code::topic_already_exists);
        to.error_message = "the topic exists";
      } else {
        to.error_message = std::nullopt;
        describe(host, policy, to);
      }
      continue;
    }
    const auto made = co_await make(host, each.name, policy);
    if (!made) {
      to.error_code = number_of(code_of_topic(made.error()));
      to.error_message = host.keep(made.error().sentence);
      continue;
    }
    to.error_message = std::nullopt;
    to.topic_id = uuid_of(made->id, host.view().nodes.cluster);
    describe(host, made->policy, to);
  }
  co_return answer;
}

task<delete_topics_response> handle_delete_topics(request_context& host,
                                                  const delete_topics_request& request) {
  delete_topics_response answer;
  struct wanted {
    std::optional<std::string_view> name;
    uuid id{};
  };
  std::vector<wanted> all;
  all.reserve(request.topic_names.size() + request.topics.size());
  for (const auto name : request.topic_names)
    all.push_back({name});
  for (const auto& each : request.topics)
    all.push_back({each.name, each.topic_id});
  for (const auto& each : all) {
    auto& to = answer.responses.emplace_back();
    to.name = each.name;
    to.topic_id = each.id;
    const auto node = host.view();
    const auto id =
        each.name ? node.topics.find(*each.name) : topic_of(each.id, node.nodes.cluster);
    if (!id || node.topics.find(*id) == nullptr) {
      to.error_code = number_of(each.name ? error_code::unknown_topic_or_partition
                                          : error_code::unknown_topic_id);
      continue;
    }
    const auto bytes = wire::encode_topic_id(*id);
    const auto gone = co_await host.ask(command::delete_topic, {bytes.begin(), bytes.end()});
    if (gone)
      continue;
    to.error_code = number_of(wire::kafka::code_of(gone.error().code));
    to.error_message = host.keep(gone.error().sentence);
  }
  co_return answer;
}

task<create_partitions_response>
handle_create_partitions(request_context& host, const create_partitions_request& request) {
  create_partitions_response answer;
  for (const auto& each : request.topics) {
    auto& to = answer.results.emplace_back();
    to.name = each.name;
    const auto on_all_nodes = [&](const auto& assigned) {
      return names_all_nodes(host, assigned.broker_ids);
    };
    const auto refuse = [&](error_code code, std::string_view why) {
      to.error_code = number_of(code);
      to.error_message = why;
    };
    const auto known = co_await find_topic(host, each.name);
    const auto before = known ? static_cast<std::int32_t>(known->policy.partitions.value_or(1)) : 0;
    const bool assigns = each.assignments && !each.assignments->empty();
    if (!known) {
      refuse(wire::kafka::code_of(known.error().code), host.keep(known.error().sentence));
    } else if (each.count <= before ||
               each.count > static_cast<std::int32_t>(wire::topic_partitions_max)) {
      refuse(error_code::invalid_partitions,
             "partitions can be added, up to 1024 in a topic, but not removed");
    } else if (assigns &&
               (each.assignments->size() != static_cast<std::size_t>(each.count - before) ||
                known->policy.replicas.value_or(1) != host.view().nodes.list.size() ||
                !std::ranges::all_of(*each.assignments, on_all_nodes))) {
      refuse(error_code::invalid_replica_assignment, places_replicas);
    } else if (!request.validate_only) {
      wire::topic_change_request more{std::string{each.name}, {}};
      more.policy.partitions = static_cast<std::uint32_t>(each.count);
      const auto made = co_await host.ask(command::set_topic, bytes_of(encode(more)));
      if (!made)
        refuse(code_of_topic(made.error()), host.keep(made.error().sentence));
    }
  }
  co_return answer;
}

} // namespace lance::actors::kafka
