#include "actors/groups/consumer_members.hpp"

#include <algorithm>
#include <deque>
#include <unordered_map>

#include "actors/groups/consumer_protocol.hpp"
#include "actors/groups/kafka_messages.hpp"
#include "actors/messages/topic_ids.hpp"

namespace lance::actors {

using cluster::assignment_strategy;
using cluster::group_row;
using cluster::topic_partition;
using wire::kafka::consumer_group_describe_request;
using wire::kafka::consumer_group_describe_response;
using wire::kafka::consumer_group_heartbeat_request;
using wire::kafka::consumer_group_heartbeat_response;
using wire::kafka::error_code;

namespace {

// Nodes hand heartbeats on in this version, whatever version the client speaks.
constexpr std::int16_t version = 0;

// Kafka's names of server-side assignors, but for the one that it does not have.
constexpr std::string_view uniform = "uniform";
constexpr std::string_view range = "range";

std::string_view assignor_of(assignment_strategy strategy) noexcept {
  return strategy == assignment_strategy::sticky ? uniform : wire::to_text(strategy);
}

/// By topic, as Kafka's messages list them.
template <class Item>
std::vector<Item> by_topic(const std::vector<topic_partition>& partitions) {
  std::vector<Item> items;
  topic_id last{};
  for (const auto& each : partitions) {
    if (items.empty() || each.topic != last)
      items.emplace_back().topic_id = kafka::uuid_of(last = each.topic, {});
    items.back().partitions.push_back(static_cast<std::int32_t>(each.partition));
  }
  return items;
}

std::string_view state_of(const group_row& row) noexcept {
  if (row.members.empty())
    return "Empty";
  return std::ranges::all_of(row.places, [](const auto& at) { return at.owner == at.target; })
             ? "Stable"
             : "Reconciling";
}

} // namespace

std::vector<topic_id> topics_of(const consumer_member& member, const topic_directory& topics) {
  std::vector<topic_id> ids;
  for (const auto& name : member.names)
    if (const auto id = topics.find(name))
      ids.push_back(*id);
  for (const auto id : member.matches)
    if (topics.find(id) != nullptr)
      ids.push_back(id);
  std::ranges::sort(ids);
  ids.erase(std::ranges::unique(ids).begin(), ids.end());
  return ids;
}

std::size_t memory_of_names(const std::vector<std::string>& names) noexcept {
  std::size_t bytes = 0;
  for (const auto& name : names)
    bytes += sizeof(std::string) + name.size();
  return bytes;
}

std::size_t memory_of(const consumer_member& member) noexcept {
  const auto sharers = static_cast<std::size_t>(std::max(member.pattern.use_count(), 1L));
  return sizeof member + member.client.size() + member.host.size() + memory_of_names(member.names) +
         member.matches.capacity() * sizeof(topic_id) +
         (member.pattern ? member.pattern->memory_bytes() / sharers : 0);
}

bool speaks_consumer_protocol(const wire::classic_group_request& asked) noexcept {
  return asked.key == consumer_group_heartbeat_request::api.key ||
         asked.key == consumer_group_describe_request::api.key;
}

// FNV-1a. Never changed: rows have it.
std::uint64_t process_of(std::string_view member_id) noexcept {
  std::uint64_t hash = 0xcbf2'9ce4'8422'2325;
  for (const char c : member_id)
    hash = (hash ^ static_cast<std::uint8_t>(c)) * 0x100'0000'01b3;
  return hash;
}

const cluster::group_member* find_consumer(const group_row& row,
                                           std::string_view member_id) noexcept {
  const auto found =
      std::ranges::find(row.members, process_of(member_id), &cluster::group_member::process);
  return found == row.members.end() ? nullptr : &*found;
}

std::uint64_t classic_process_of(std::string_view member_id) noexcept {
  return ~process_of(member_id);
}

const cluster::group_member* find_classic(const group_row& row,
                                          std::string_view member_id) noexcept {
  const auto found = std::ranges::find(row.members, classic_process_of(member_id),
                                       &cluster::group_member::process);
  return found == row.members.end() ? nullptr : &*found;
}

result<std::optional<assignment_strategy>>
strategy_of(const std::optional<std::string_view>& assignor) noexcept {
  if (!assignor)
    return std::optional<assignment_strategy>{};
  if (*assignor == uniform)
    return std::optional{assignment_strategy::sticky};
  if (*assignor == range)
    return std::optional{assignment_strategy::range};
  return fail(errc::unsupported);
}

std::vector<topic_partition> partitions_of(const consumer_group_heartbeat_request& told) {
  std::vector<topic_partition> all;
  for (const auto& topic : *told.topic_partitions)
    if (const auto id = kafka::topic_of(topic.topic_id, {}))
      for (const auto partition : topic.partitions)
        all.push_back({*id, static_cast<std::uint32_t>(partition)});
  return all;
}

std::vector<std::byte> response_of(const consumer_status& status) {
  consumer_group_heartbeat_response told;
  told.member_id = status.member_id;
  told.member_epoch = status.epoch;
  told.heartbeat_interval_ms = static_cast<std::int32_t>(status.heartbeat_ms);
  if (status.assigned)
    told.assignment = consumer_group_heartbeat_response::assignment_item{
        by_topic<consumer_group_heartbeat_response::topic_partitions_item>(*status.assigned)};
  return kafka_bytes(told, version);
}

std::vector<std::byte> refusal_of(error_code why, std::string_view sentence) {
  return kafka_bytes(
      consumer_group_heartbeat_response{.error_code = kafka_number(why), .error_message = sentence},
      version);
}

std::vector<std::byte> describe_consumers(std::string_view group,
                                          const cluster::group_table::group_state* known,
                                          const consumer_members& members,
                                          const cluster::classic_row& classic,
                                          const topic_directory& topics, std::int16_t in_version) {
  consumer_group_describe_response answer;
  auto& told = answer.groups.emplace_back();
  told.group_id = group;
  if (known == nullptr || known->classic) {
    // Kafka's tools then ask with DescribeGroups.
    told.error_code = kafka_number(error_code::group_id_not_found);
    told.error_message = known == nullptr ? "there is no such consumer group"
                                          : "the members of this consumer group speak Kafka's "
                                            "classic protocol";
    return kafka_bytes(answer, in_version);
  }
  const auto& row = known->row;
  told.group_state = state_of(row);
  told.group_epoch = told.assignment_epoch = static_cast<std::int32_t>(row.generation);
  told.assignor_name = assignor_of(row.strategy);
  std::deque<std::string> names; // that the response refers to
  const auto keep = [&](std::string name) -> std::string_view {
    return names.emplace_back(std::move(name));
  };
  const auto places = [&](cluster::member_number number, auto cluster::group_place::*whose) {
    std::vector<topic_partition> some;
    for (const auto& place : row.places)
      if (place.*whose == number)
        some.push_back(place.at);
    auto items = by_topic<consumer_group_describe_response::topic_partitions_item>(some);
    for (auto& each : items)
      each.topic_name = keep(topics.name_of(*kafka::topic_of(each.topic_id, {})));
    return items;
  };
  std::unordered_map<std::uint64_t, const consumer_members::value_type*> by_process;
  for (const auto& each : members)
    by_process.emplace(process_of(each.first), &each);
  std::unordered_map<std::uint64_t, const cluster::classic_member*> classic_by_process;
  for (const auto& each : classic.members)
    classic_by_process.emplace(classic_process_of(each.id), &each);
  for (const auto& member : row.members) {
    auto& one = told.members.emplace_back();
    one.member_id = one.client_id = member.name;
    one.member_epoch = told.group_epoch;
    const auto known_here = by_process.find(member.process);
    const auto as_classic = classic_by_process.find(member.process);
    const bool is_classic = as_classic != classic_by_process.end();
    one.member_type = is_classic || member.process == classic_process_of(member.name) ? 0 : 1;
    if (is_classic) {
      const auto& each = *as_classic->second;
      for (auto& name : subscribed_topics(each.protocols.front().metadata))
        one.subscribed_topic_names.push_back(keep(std::move(name)));
      one.member_id = each.id;
      one.client_id = each.client;
      one.client_host = each.host;
    } else if (known_here == by_process.end()) {
      for (const auto topic : member.topics)
        one.subscribed_topic_names.push_back(keep(topics.name_of(topic)));
    } else {
      const auto& [id, each] = *known_here->second;
      one.subscribed_topic_names.assign(each.names.begin(), each.names.end());
      if (each.pattern)
        one.subscribed_topic_regex = each.pattern->text();
      one.member_id = id;
      one.client_id = each.client;
      one.client_host = each.host;
    }
    if (member.is_static)
      one.instance_id = member.name;
    one.assignment.topic_partitions = places(member.number, &cluster::group_place::owner);
    one.target_assignment.topic_partitions = places(member.number, &cluster::group_place::target);
  }
  return kafka_bytes(answer, in_version);
}

} // namespace lance::actors
