#include "actors/groups/classic_requests.hpp"

#include <algorithm>
#include <random>
#include <utility>

#include "actors/groups/consumer_protocol.hpp"
#include "actors/groups/kafka_messages.hpp"
#include "wire/kafka/messages.hpp"

namespace lance::actors {

using cluster::classic_answer;
using cluster::classic_group;
using cluster::error_code;
using wire::kafka::describe_groups_request;
using wire::kafka::describe_groups_response;
using wire::kafka::heartbeat_request;
using wire::kafka::heartbeat_response;
using wire::kafka::join_group_request;
using wire::kafka::join_group_response;
using wire::kafka::leave_group_request;
using wire::kafka::leave_group_response;
using wire::kafka::sync_group_request;
using wire::kafka::sync_group_response;

namespace {

std::optional<std::string> copy_of_text(const std::optional<std::string_view>& text) {
  return text ? std::optional<std::string>{*text} : std::nullopt;
}

std::optional<std::string_view> view_of_text(const std::optional<std::string>& text) {
  return text ? std::optional<std::string_view>{*text} : std::nullopt;
}

std::uint32_t at_least_zero(std::int32_t ms) noexcept {
  return ms < 0 ? 0 : static_cast<std::uint32_t>(ms);
}

cluster::classic_join join_of(const join_group_request& told,
                              const wire::classic_group_request& asked) {
  cluster::classic_join join;
  join.member.id = told.member_id;
  join.member.instance = copy_of_text(told.group_instance_id);
  join.member.client = asked.client;
  join.member.host = asked.host;
  join.member.session_timeout_ms = at_least_zero(told.session_timeout_ms);
  // The first version knows one time for both; without any no member could join in time.
  join.member.rebalance_timeout_ms = at_least_zero(
      told.rebalance_timeout_ms <= 0 ? told.session_timeout_ms : told.rebalance_timeout_ms);
  for (const auto& each : told.protocols)
    join.member.protocols.push_back({std::string{each.name}, std::string{as_text(each.metadata)}});
  join.protocol_type = told.protocol_type;
  join.announces_id = asked.version >= 4;
  return join;
}

cluster::classic_sync sync_of(const sync_group_request& told) {
  cluster::classic_sync sync;
  sync.member = told.member_id;
  sync.instance = copy_of_text(told.group_instance_id);
  sync.generation = told.generation_id;
  sync.protocol_type = copy_of_text(told.protocol_type);
  sync.protocol = copy_of_text(told.protocol_name);
  for (const auto& each : told.assignments)
    sync.assignments[std::string{each.member_id}] = as_text(each.assignment);
  return sync;
}

cluster::classic_leave leave_of(const leave_group_request& told, std::uint16_t version) {
  cluster::classic_leave leave;
  if (version < 3)
    leave.members.push_back({std::string{told.member_id}, std::nullopt});
  for (const auto& each : told.members)
    leave.members.push_back({std::string{each.member_id}, copy_of_text(each.group_instance_id)});
  return leave;
}

// --- answers -------------------------------------------------------------------------------------

std::vector<std::byte> join_response(std::int16_t version, const classic_answer& answer) {
  join_group_response told{.error_code = kafka_number(answer.error),
                           .generation_id = answer.generation,
                           .protocol_name = answer.protocol,
                           .leader = answer.leader,
                           .skip_assignment = answer.skip_assignment,
                           .member_id = answer.member};
  if (answer.error == error_code::none)
    told.protocol_type = answer.protocol_type;
  for (const auto& each : answer.everyone) {
    const auto says =
        std::ranges::find(each.protocols, answer.protocol, &cluster::classic_protocol::name);
    told.members.push_back(
        {.member_id = each.id,
         .group_instance_id = view_of_text(each.instance),
         .metadata = says == each.protocols.end() ? byte_view{} : as_bytes(says->metadata)});
  }
  return kafka_bytes(told, version);
}

std::vector<std::byte> sync_response(std::int16_t version, const classic_answer& answer) {
  sync_group_response told{.error_code = kafka_number(answer.error),
                           .assignment = as_bytes(answer.assignment)};
  if (answer.error == error_code::none) {
    told.protocol_type = answer.protocol_type;
    told.protocol_name = answer.protocol;
  }
  return kafka_bytes(told, version);
}

std::vector<std::byte> leave_response(std::int16_t version, const classic_answer& answer) {
  leave_group_response told{.error_code = kafka_number(answer.error)};
  if (version < 3 && answer.error == error_code::none && !answer.left.empty())
    told.error_code = kafka_number(answer.left.front().error);
  for (const auto& each : answer.left)
    told.members.push_back({.member_id = each.who.member,
                            .group_instance_id = view_of_text(each.who.instance),
                            .error_code = kafka_number(each.error)});
  return kafka_bytes(told, version);
}

using described_group = describe_groups_response::described_group;

void describe_classic(described_group& told, const cluster::classic_row& row,
                      classic_group::phase state) {
  const bool stable = state == classic_group::phase::stable;
  told.group_state = name_of(state);
  told.protocol_type = row.protocol_type;
  told.protocol_data = stable ? std::string_view{row.protocol} : std::string_view{};
  for (const auto& each : row.members) {
    auto& one = told.members.emplace_back();
    one.member_id = each.id;
    one.group_instance_id = view_of_text(each.instance);
    one.client_id = each.client;
    one.client_host = each.host;
    if (!stable) // as Kafka: what members say belongs to a generation
      continue;
    one.member_assignment = as_bytes(each.assignment);
    for (const auto& says : each.protocols)
      if (says.name == row.protocol)
        one.member_metadata = as_bytes(says.metadata);
  }
}

} // namespace

classic_form form_of(const wire::classic_group_request& asked) noexcept {
  return {static_cast<std::int16_t>(asked.key), static_cast<std::int16_t>(asked.version)};
}

result<classic_request> read_classic(const wire::classic_group_request& asked) {
  const auto read = [&]<class Message>(const Message&, auto make) -> result<classic_request> {
    const auto told = kafka_message<Message>(asked);
    if (!told)
      return tl::unexpected{told.error()};
    return classic_request{make(*told)};
  };
  switch (static_cast<std::int16_t>(asked.key)) {
  case join_group_request::api.key:
    return read(join_group_request{}, [&](const auto& told) { return join_of(told, asked); });
  case sync_group_request::api.key:
    return read(sync_group_request{}, [](const auto& told) { return sync_of(told); });
  case leave_group_request::api.key:
    return read(leave_group_request{},
                [&](const auto& told) { return leave_of(told, asked.version); });
  case heartbeat_request::api.key:
    return read(heartbeat_request{}, [](const auto& told) {
      return classic_heartbeat{std::string{told.member_id}, copy_of_text(told.group_instance_id),
                               told.generation_id};
    });
  case describe_groups_request::api.key:
    return read(describe_groups_request{}, [](const auto&) { return classic_describe{}; });
  default:
    return fail(errc::unsupported);
  }
}

std::string random_digits() {
  constexpr std::string_view digits = "0123456789abcdef";
  std::random_device source;
  std::string text;
  for (int word = 0; word < 4; ++word)
    for (auto [bits, left] = std::pair{source(), 8}; left > 0; --left, bits >>= 4U)
      text += digits[bits & 0xfU];
  return text;
}

std::string new_member_id(std::string_view client, std::string_view chance) {
  const auto most = wire::group_name_bytes_max - 1 - chance.size();
  auto name = wire::valid_group_name(client) ? client : std::string_view{"client"};
  if (name.size() > most) { // between two characters of UTF-8
    auto end = most;
    while (end > 0 && (static_cast<unsigned char>(name[end]) & 0xc0U) == 0x80U)
      --end;
    name = name.substr(0, end);
  }
  return std::string{name}.append("-").append(chance);
}

std::vector<std::byte> response_of(const classic_form& form, const classic_answer& answer) {
  switch (form.key) {
  case join_group_response::api.key:
    return join_response(form.version, answer);
  case sync_group_response::api.key:
    return sync_response(form.version, answer);
  case leave_group_response::api.key:
    return leave_response(form.version, answer);
  default:
    return kafka_bytes(heartbeat_response{.error_code = kafka_number(answer.error)}, form.version);
  }
}

std::string_view name_of(classic_group::phase state) noexcept {
  switch (state) {
  case classic_group::phase::joining:
    return "PreparingRebalance";
  case classic_group::phase::assigning:
    return "CompletingRebalance";
  case classic_group::phase::stable:
    return "Stable";
  case classic_group::phase::empty:
    break;
  }
  return "Empty";
}

std::vector<std::byte> describe_response(std::int16_t version, std::string_view group,
                                         const cluster::group_table::group_state* known,
                                         const classic_group* led, const topic_directory& topics) {
  describe_groups_response answer;
  auto& told = answer.groups.emplace_back();
  told.group_id = group;
  std::vector<std::pair<std::string, std::string>> said; // by LWP's members
  if (led != nullptr) {
    describe_classic(told, led->row(), led->now());
  } else if (known == nullptr) {
    told.group_state = "Dead";
  } else if (known->classic) {
    describe_classic(told, *known->classic, classic_group::phase::empty);
  } else {
    const auto& row = known->row;
    told.group_state =
        name_of(row.members.empty() ? classic_group::phase::empty : classic_group::phase::stable);
    told.protocol_type = consumer_protocol_type;
    told.protocol_data = wire::to_text(row.strategy);
    for (const auto& member : row.members) {
      std::vector<std::string> wanted;
      wanted.reserve(member.topics.size());
      for (const auto topic : member.topics)
        wanted.push_back(topics.name_of(topic));
      named_partitions given;
      for (const auto& place : row.places)
        if (place.owner == member.number)
          given[topics.name_of(place.at.topic)].push_back(place.at.partition);
      said.emplace_back(subscription_of(wanted), assignment_of(given));
    }
    for (std::size_t at = 0; at < row.members.size(); ++at)
      told.members.push_back({.member_id = row.members[at].name,
                              .client_id = row.members[at].name,
                              .member_metadata = as_bytes(said[at].first),
                              .member_assignment = as_bytes(said[at].second)});
  }
  return kafka_bytes(answer, version);
}

} // namespace lance::actors
