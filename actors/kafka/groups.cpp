// Consumer groups. What their members ask is answered by the group's coordinator, which may be on
// another node; here it only gets its way there.
#include <algorithm>
#include <cctype>
#include <set>

#include "actors/kafka/handlers.hpp"
#include "actors/messages/group_logs.hpp"
#include "actors/messages/mirror_view.hpp"
#include "actors/messages/topic_ids.hpp"
#include "runtime/formats.hpp"
#include "runtime/released_formats.hpp"
#include "wire/group_commands.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;
using wire::command;

namespace {

wire::classic_group_request request_of(request_context& host, std::string_view group,
                                       const request_head& head, byte_view body) {
  wire::classic_group_request request;
  request.group = group;
  request.key = static_cast<std::uint16_t>(head.key);
  request.version = static_cast<std::uint16_t>(head.version);
  request.client = host.client_id().substr(0, wire::group_name_bytes_max);
  request.host = host.client_host();
  request.body = as_text(body);
  return request;
}

/// A type of members (KIP-848).
constexpr std::int8_t speaks_consumer_protocol = 1;

template <class Message>
std::vector<std::byte> body_of(const Message& message, std::int16_t version) {
  std::vector<std::byte> body;
  writer io{body, version, version >= Message::api.flexible};
  io(message);
  return body;
}

template <class Response>
std::vector<std::byte> refusal_frame(const request_head& head, error_code why) {
  Response response;
  response.error_code = number_of(why);
  return response_frame(head, response);
}

// The message as the coordinator wrote it, behind the head that this connection wants.
template <class Response>
std::vector<std::byte> frame_around(const request_head& head, byte_view message) {
  std::vector<std::byte> frame(length_bytes);
  writer io{frame, head.version, head.version >= Response::api.flexible};
  io(head.correlation);
  io.end();
  frame.insert(frame.end(), message.begin(), message.end());
  store_be(frame.data(), static_cast<std::uint32_t>(frame.size() - length_bytes));
  return frame;
}

// A mirrored group gets COORDINATOR_LOAD_IN_PROGRESS until it has left the source, but sarama
// retries that only four times. Clients allow a join their rebalance timeout, or 30 s in sarama's
// case, and the rebalance itself needs a part of that time.
bool join_waits_for_mirror(request_context& host, const request_head& head,
                           const join_group_request& join, byte_view reply) {
  constexpr std::int32_t wait_ms_max = 20'000;
  if (!is_mirrored_group(host.view(), join.group_id))
    return false;
  const auto response =
      read_message<join_group_response>(head, reply, 0); // An error lists no members.
  const auto timeout_ms = head.version == 0 ? join.session_timeout_ms : join.rebalance_timeout_ms;
  const auto wait_ms = static_cast<std::uint64_t>(std::clamp(timeout_ms / 2, 0, wait_ms_max));
  return response && response->error_code == number_of(error_code::coordinator_load_in_progress) &&
         host.client_waits(wait_ms * ms_in_ns);
}

template <class Request, class Response>
task<std::vector<std::byte>> pass(request_context& host, const request_head& head, byte_view body) {
  result<Request> asked;
  if (body.size() < clock_check_bytes)
    asked = read_message<Request>(head, body);
  else
    asked = co_await read_in_turns<Request>(host, head, body);
  if (!asked)
    co_return refusal_frame<Response>(head, error_code::invalid_request);
  if (asked->group_id.empty() || !fits(asked->group_id))
    co_return refusal_frame<Response>(head, error_code::invalid_group_id);
  // A temporary in the next statement would keep a copy of the body for as long as a join waits.
  auto payload = encode(request_of(host, asked->group_id, head, body));
  if (body.size() >= clock_check_bytes)
    co_await host.share_lane(clock_check_bytes);
  const auto reply = co_await host.ask(command::classic_group, std::move(payload));
  if constexpr (Request::api.key == join_group_request::api.key) {
    if (reply && join_waits_for_mirror(host, head, *asked, *reply))
      co_return std::vector<std::byte>{};
  }
  if (reply)
    co_return frame_around<Response>(head, *reply);
  auto why = wire::kafka::code_of(reply.error().code, subject::group);
  // A join may wait for longer than another node is waited for; it is simply repeated.
  if (head.key == join_group_request::api.key && why == error_code::request_timed_out)
    why = error_code::rebalance_in_progress;
  co_return refusal_frame<Response>(head, why);
}

} // namespace

bool is_mirrored_group(const node_view& view, std::string_view group) {
  const auto& mirrors = view.topics.mirrors();
  return mirrors != nullptr && !group.empty() && fits(group) &&
         mirrors->table().link_of_group(group) != nullptr;
}

task<std::vector<std::byte>> pass_to_group(request_context& host, const request_head& head,
                                           byte_view body) {
  switch (head.key) {
  case join_group_request::api.key:
    return pass<join_group_request, join_group_response>(host, head, body);
  case sync_group_request::api.key:
    return pass<sync_group_request, sync_group_response>(host, head, body);
  case leave_group_request::api.key:
    return pass<leave_group_request, leave_group_response>(host, head, body);
  default:
    return pass<heartbeat_request, heartbeat_response>(host, head, body);
  }
}

namespace {

// Adds a coordinator's description of one group to the response, or the reason why there is none.
template <class Response>
void add_description(request_context& host, const request_head& head, std::string_view group,
                     const command_answer& reply, Response& answer) {
  if (reply) {
    const auto kept = host.keep(std::string{as_text(*reply)});
    auto described = read_message<Response>(head, as_bytes(kept));
    if (described && described->groups.size() == 1) {
      answer.groups.push_back(std::move(described->groups.front()));
      return;
    }
  }
  auto& refused = answer.groups.emplace_back();
  refused.group_id = group;
  refused.error_code = number_of(reply ? error_code::unknown_server_error
                                       : wire::kafka::code_of(reply.error().code, subject::group));
}

// Asks the coordinator of each group for the description of this group alone: `one` with its name
// in `names`. The questions of one round overlap.
template <class Response, class Request>
task<Response> describe(request_context& host, std::span<const std::string_view> groups,
                        Request one, std::vector<std::string_view> Request::*names,
                        std::int16_t version) {
  Response answer;
  const request_head head{.key = Request::api.key, .version = version};
  // Kafka answers a name as often as it is repeated. A short request must not multiply a large
  // group in this way, so repetitions are left out once the response has this size.
  constexpr std::size_t repeated_bytes_max = 1 * MiB;
  std::set<std::string_view> seen;
  std::size_t bytes = 0;
  while (!groups.empty()) {
    const auto round = take_round(groups, std::identity{});
    co_await host.share_lane(entry_work_bytes * round.size());
    std::vector<std::string_view> wanted;
    std::vector<std::vector<std::byte>> payloads;
    for (const auto group : round) {
      if (seen.contains(group) && bytes >= repeated_bytes_max)
        continue;
      wanted.push_back(group);
      one.*names = {group};
      if (fits(group))
        payloads.push_back(encode(request_of(host, group, head, body_of(one, version))));
    }
    std::vector<command_answer> replies;
    if (!payloads.empty())
      replies = co_await host.ask_all(command::classic_group, std::move(payloads));
    auto next = replies.begin();
    for (const auto group : wanted) {
      const auto* const reply = fits(group) ? &*next++ : nullptr;
      if (!seen.insert(group).second && bytes >= repeated_bytes_max)
        continue;
      bytes += sizeof(answer.groups.front());
      if (reply == nullptr) {
        answer.groups.push_back(
            {.error_code = number_of(error_code::invalid_group_id), .group_id = group});
        continue;
      }
      bytes += *reply ? (*reply)->size() : 0;
      add_description(host, head, group, *reply, answer);
    }
  }
  co_return answer;
}

} // namespace

task<describe_groups_response> handle_describe_groups(request_context& host,
                                                      const describe_groups_request& asked,
                                                      std::int16_t version) {
  describe_groups_request one;
  one.include_authorized_operations = asked.include_authorized_operations;
  return describe<describe_groups_response>(host, asked.groups, std::move(one),
                                            &describe_groups_request::groups, version);
}

// -- Kafka's consumer protocol (KIP-848) -----------------------------------------------------

namespace {

// Between nodes topics have the ids of a cluster without a name.
void to_inner_ids(auto& topics, const node_view& node) {
  std::erase_if(topics, [&](auto& each) {
    const auto topic = topic_of(each.topic_id, node.nodes.cluster, node.topics);
    if (topic)
      each.topic_id = uuid_of(*topic, {});
    return !topic; // it was deleted, with its cluster
  });
}

void to_client_ids(auto& topics, const node_view& node) {
  std::erase_if(topics, [&](auto& each) {
    const auto topic = topic_of(each.topic_id, {});
    if (topic)
      each.topic_id = uuid_of(*topic, node.nodes.cluster, node.topics);
    return !topic;
  });
}

// Consumers written in Java end for good at any code that a heartbeat does not know.
error_code code_of_heartbeat(errc why) noexcept {
  switch (const auto code = wire::kafka::code_of(why, subject::group)) {
  case error_code::group_authorization_failed:
  case error_code::not_coordinator:
  case error_code::coordinator_load_in_progress:
  case error_code::invalid_request:
  case error_code::unknown_member_id:
    return code;
  case error_code::rebalance_in_progress:
    return error_code::coordinator_load_in_progress;
  default:
    return why == errc::throttled     ? error_code::group_max_size_reached
           : why == errc::unsupported ? error_code::invalid_request
                                      : error_code::coordinator_not_available;
  }
}

} // namespace

task<consumer_group_heartbeat_response>
handle_consumer_group_heartbeat(request_context& host,
                                const consumer_group_heartbeat_request& asked) {
  // Version 1 has the pattern, which coordinators below format level 4 would ignore.
  const bool has_patterns =
      runtime::level_of(host.chosen().formats) >= runtime::group_extensions_level;
  const request_head head{.key = consumer_group_heartbeat_request::api.key,
                          .version = static_cast<std::int16_t>(has_patterns ? 1 : 0)};
  consumer_group_heartbeat_response answer;
  if (asked.group_id.empty() || !fits(asked.group_id)) {
    answer.error_code = number_of(error_code::invalid_request);
    answer.error_message = "a group.id has 1 to 255 bytes";
    co_return answer;
  }
  if (!has_patterns && !asked.subscribed_topic_regex.value_or("").empty()) {
    answer.error_code = number_of(error_code::invalid_regular_expression);
    answer.error_message = "patterns that the broker evaluates need the new formats: finish the "
                           "upgrade first (lnc cluster upgrade --finish)";
    co_return answer;
  }
  auto reply = asked;
  if (reply.topic_partitions)
    to_inner_ids(*reply.topic_partitions, host.view());
  const auto body = body_of(reply, head.version);
  const auto heard = co_await host.ask(command::classic_group,
                                       encode(request_of(host, asked.group_id, head, body)));
  if (!heard) {
    answer.error_code = number_of(code_of_heartbeat(heard.error().code));
    answer.error_message = host.keep(heard.error().sentence);
    co_return answer;
  }
  const auto kept = host.keep(std::string{as_text(*heard)});
  if (auto read = read_message<consumer_group_heartbeat_response>(head, as_bytes(kept)))
    answer = *std::move(read);
  else
    answer.error_code = number_of(error_code::coordinator_not_available);
  if (answer.assignment)
    to_client_ids(answer.assignment->topic_partitions, host.view());
  co_return answer;
}

task<consumer_group_describe_response>
handle_consumer_group_describe(request_context& host,
                               const consumer_group_describe_request& asked) {
  // Version 1 has the types of members. Coordinators of earlier levels always answer in version 0.
  const bool has_types = runtime::level_of(host.chosen().formats) >= runtime::mixed_groups_level;
  auto answer = co_await describe<consumer_group_describe_response>(
      host, asked.group_ids, consumer_group_describe_request{},
      &consumer_group_describe_request::group_ids, static_cast<std::int16_t>(has_types));
  for (auto& group : answer.groups)
    for (auto& member : group.members) {
      if (!has_types)
        member.member_type = speaks_consumer_protocol;
      to_client_ids(member.assignment.topic_partitions, host.view());
      to_client_ids(member.target_assignment.topic_partitions, host.view());
    }
  co_return answer;
}

// -- of all groups ---------------------------------------------------------------------------

namespace {

// An empty filter passes everything. Kafka ignores case and surrounding spaces.
bool passes_filter(const std::vector<std::string_view>& filter, std::string_view word) {
  const auto lower = [](char c) { return std::tolower(static_cast<unsigned char>(c)); };
  return filter.empty() || std::ranges::any_of(filter, [&](std::string_view each) {
           each.remove_prefix(std::min(each.find_first_not_of(' '), each.size()));
           each = each.substr(0, each.find_last_not_of(' ') + 1);
           return std::ranges::equal(each, word, {}, lower, lower);
         });
}

// Groups whose partitions LANCE assigns have the type "consumer", also with LWP's members. A group
// that never had a member is "classic", as in Kafka.
std::string_view type_of_group(const wire::group_summary& group) noexcept {
  return group.state.empty() && group.generation > 0 ? "consumer" : "classic";
}

// Adds the groups of one log that pass the filters, or the reason why they are missing.
void add_listed_groups(request_context& host, const list_groups_request& asked,
                       const command_answer& reply, list_groups_response& answer) {
  const auto groups = reply ? wire::decode_group_list(*reply) : fail(errc::invalid_request);
  if (!groups) {
    const auto why = reply ? error_code::unknown_server_error
                           : wire::kafka::code_of(reply.error().code, subject::group);
    // Java's admin client does not retry NOT_COORDINATOR here.
    answer.error_code = number_of(
        why == error_code::not_coordinator ? error_code::coordinator_load_in_progress : why);
    return;
  }
  for (const auto& each : groups->groups) {
    // LWP's groups have no protocol of Kafka's, but are consumers all the same.
    const std::string_view state = !each.state.empty() ? std::string_view{each.state}
                                   : each.members == 0 ? "Empty"
                                   : each.rebalancing  ? "Reconciling"
                                                       : "Stable";
    const auto type = type_of_group(each);
    if (!passes_filter(asked.states_filter, state) || !passes_filter(asked.types_filter, type))
      continue;
    answer.groups.push_back(
        {.group_id = host.keep(each.name),
         .protocol_type = each.protocol_type.empty() ? "consumer" : host.keep(each.protocol_type),
         .group_state = host.keep(std::string{state}),
         .group_type = type});
  }
}

} // namespace

// Clients ask all nodes, and some count a group as often as it is named.
task<list_groups_response> handle_list_groups(request_context& host,
                                              const list_groups_request& asked) {
  list_groups_response answer;
  std::vector<std::uint32_t> led_here;
  for (std::uint32_t log = 0; log < host.view().group_logs; ++log) {
    const auto leader = leader_of(host, group_log_at(log));
    if (!leader) // No node would list these groups, and the client would take them for deleted.
      answer.error_code = number_of(error_code::coordinator_load_in_progress);
    if (leader == host.view().self)
      led_here.push_back(log);
  }
  for (std::span<const std::uint32_t> left{led_here}; !left.empty();) {
    std::vector<std::vector<std::byte>> payloads;
    for (const auto log : take_round(left, std::identity{}))
      payloads.push_back(wire::encode_list_groups(log));
    const auto replies = co_await host.ask_all(command::list_groups, std::move(payloads));
    for (const auto& reply : replies) {
      add_listed_groups(host, asked, reply, answer);
      co_await host.share_lane(reply ? reply->size() : 0);
    }
  }
  co_return answer;
}

task<delete_groups_response> handle_delete_groups(request_context& host,
                                                  const delete_groups_request& asked) {
  delete_groups_response answer;
  answer.results.reserve(asked.groups_names.size());
  for (const auto group : asked.groups_names) {
    co_await host.share_lane();
    auto& to = answer.results.emplace_back();
    to.group_id = group;
    if (!fits(group)) {
      to.error_code = number_of(error_code::invalid_group_id);
      continue;
    }
    const auto gone = co_await host.ask(command::delete_group, wire::encode_group_name(group));
    if (gone)
      continue;
    const auto why = gone.error().code;
    to.error_code =
        number_of(why == errc::unknown_member    ? error_code::group_id_not_found
                  : why == errc::invalid_request ? error_code::non_empty_group
                                                 : wire::kafka::code_of(why, subject::group));
  }
  co_return answer;
}

} // namespace lance::actors::kafka
