#include "wire/control.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "runtime/check.hpp"
#include "wire/byte_layout.hpp"

namespace lance::wire {

namespace {

bool name_character(char c) noexcept {
  return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' ||
         c == '_' || c == '.';
}

bool continuation(std::byte b) noexcept {
  return (b & std::byte{0xC0}) == std::byte{0x80};
}

// How many bytes the UTF-8 sequence at the front has; 0 when it is none. Overlong forms,
// surrogates and numbers above U+10FFFF are none.
std::size_t utf8_sequence(byte_view bytes) noexcept {
  const auto first = std::to_integer<unsigned>(bytes[0]);
  if (first < 0x80)
    return 1;
  const std::size_t length = first >= 0xF0 ? 4 : first >= 0xE0 ? 3 : 2;
  if (first < 0xC2 || first > 0xF4 || bytes.size() < length)
    return 0;
  const auto second = std::to_integer<unsigned>(bytes[1]);
  const bool out_of_range = (first == 0xE0 && second < 0xA0) || (first == 0xED && second > 0x9F) ||
                            (first == 0xF0 && second < 0x90) || (first == 0xF4 && second > 0x8F);
  const auto rest = bytes.subspan(1, length - 1);
  return !out_of_range && std::all_of(rest.begin(), rest.end(), continuation) ? length : 0;
}

} // namespace

bool is_utf8(byte_view bytes) noexcept {
  while (!bytes.empty()) {
    const auto length = utf8_sequence(bytes);
    if (length == 0)
      return false;
    bytes = bytes.subspan(length);
  }
  return true;
}

std::string_view name_of(command code) noexcept {
  using enum command;
  constexpr std::pair<command, std::string_view> names[]{
      {create_topic, "create_topic"},
      {delete_topic, "delete_topic"},
      {list_topics, "list_topics"},
      {get_topic, "get_topic"},
      {set_retention, "set_retention"},
      {create_topic_with_retention, "create_topic_with_retention"},
      {get_cluster_status, "get_cluster_status"},
      {authenticate, "authenticate"},
      {authenticate_response, "authenticate_response"},
      {fetch, "fetch"},
      {fetch_response, "fetch_response"},
      {catching_up, "catching_up"},
      {subscribe, "subscribe"},
      {unsubscribe, "unsubscribe"},
      {commit_offset, "commit_offset"},
      {subscribe_ack, "subscribe_ack"},
      {commit_ack, "commit_ack"},
      {hello, "hello"},
      {create_topic_x, "create_topic_x"},
      {describe_topic, "describe_topic"},
      {set_topic, "set_topic"},
      {offset_lookup, "offset_lookup"},
      {offset_reply, "offset_reply"},
      {fetch_batches, "fetch_batches"},
      {batches_reply, "batches_reply"},
      {register_producer, "register_producer"},
      {producer_registered, "producer_registered"},
      {fetch_partitions, "fetch_partitions"},
      {partitions_reply, "partitions_reply"},
      {end_fetch, "end_fetch"},
      {delete_records, "delete_records"},
      {join_group, "join_group"},
      {heartbeat_group, "heartbeat_group"},
      {group_status, "group_status"},
      {commit_group, "commit_group"},
      {leave_group, "leave_group"},
      {list_groups, "list_groups"},
      {describe_group, "describe_group"},
      {set_group_offsets, "set_group_offsets"},
      {delete_group, "delete_group"},
      {remove_group_member, "remove_group_member"},
      {commit_group_positions, "commit_group_positions"},
      {set_group_positions, "set_group_positions"},
      {get_group_positions, "get_group_positions"},
      {classic_group, "classic_group"},
      {commit_classic_group, "commit_classic_group"},
      {group_reply, "group_reply"},
      {unfence_topic, "unfence_topic"},
      {transfer_leadership, "transfer_leadership"},
      {drain_node, "drain_node"},
      {add_node, "add_node"},
      {remove_node, "remove_node"},
      {move_replicas, "move_replicas"},
      {change_bucket, "change_bucket"},
      {set_throttles, "set_throttles"},
      {report_logs, "report_logs"},
      {describe_cluster, "describe_cluster"},
      {describe_access, "describe_access"},
      {finish_upgrade, "finish_upgrade"},
      {change_access, "change_access"},
      {describe_storage, "describe_storage"},
      {get_node_reports, "get_node_reports"},
      {node_reports, "node_reports"},
      {get_group_config, "get_group_config"},
      {set_group_config, "set_group_config"},
      {delete_group_positions, "delete_group_positions"},
      {describe_producers, "describe_producers"},
      {transaction_request, "transaction_request"},
      {join_transaction, "join_transaction"},
      {commit_in_transaction, "commit_in_transaction"},
      {settle_offsets, "settle_offsets"},
      {list_transactions, "list_transactions"},
      {abort_transaction, "abort_transaction"},
      {transaction_reply, "transaction_reply"},
      {describe_transaction, "describe_transaction"},
      {create_tee, "create_tee"},
      {list_tees, "list_tees"},
      {change_tee, "change_tee"},
      {delete_tee, "delete_tee"},
      {report_tee, "report_tee"},
      {change_mirror, "change_mirror"},
      {describe_mirrors, "describe_mirrors"},
      {ask_mirror, "ask_mirror"},
      {report_mirror, "report_mirror"},
      {update_mirror, "update_mirror"},
      {mirror_log, "mirror_log"},
      {mirror_groups, "mirror_groups"},
      {import_transaction, "import_transaction"},
      {topic_response, "topic_response"},
      {cluster_status_response, "cluster_status_response"},
      {error_response, "error_response"}};
  const auto* found = std::ranges::find(names, code, &std::pair<command, std::string_view>::first);
  return found == std::end(names) ? "unknown" : found->second;
}

bool valid_topic_name(std::string_view name) noexcept {
  const auto most = has_dot(name) ? dotted_name_bytes_max : topic_name_bytes_max;
  return !name.empty() && name.size() <= most && name != "0" && name != "." && name != ".." &&
         std::all_of(name.begin(), name.end(), name_character);
}

// --- requests ----------------------------------------------------------------------------------

result<std::string_view> decode_create_topic(byte_view payload) noexcept {
  const auto name = as_text(payload);
  if (!valid_topic_name(name))
    return fail(errc::invalid_name);
  return name;
}

result<topic_id> decode_topic_id(byte_view payload) noexcept {
  return from_fixed<topic_id>(payload);
}

result<set_retention_request> decode_set_retention(byte_view payload) noexcept {
  return from_fixed<set_retention_request>(payload);
}

result<create_with_retention_request> decode_create_with_retention(byte_view payload) noexcept {
  const auto request = from_front<create_with_retention_request>(payload);
  if (request && !valid_topic_name(request->name))
    return fail(errc::invalid_name);
  return request;
}

result<std::string_view> decode_authenticate(byte_view payload) noexcept {
  if (payload.empty())
    return fail(errc::not_authenticated);
  if (payload.size() > token_bytes_max || !is_utf8(payload))
    return fail(errc::invalid_request);
  return as_text(payload);
}

result<fetch_request> decode_fetch(byte_view payload) noexcept {
  return from_fixed<fetch_request>(payload);
}

result<subscribe_request> decode_subscribe(byte_view payload) noexcept {
  return from_fixed<subscribe_request>(payload);
}

result<unsubscribe_request> decode_unsubscribe(byte_view payload) noexcept {
  return from_fixed<unsubscribe_request>(payload);
}

result<commit_offset_request> decode_commit_offset(byte_view payload) noexcept {
  return from_fixed<commit_offset_request>(payload);
}

std::array<std::byte, 4> encode_topic_id(topic_id id) noexcept {
  return to_array(id);
}

std::array<std::byte, 20> encode(const set_retention_request& request) noexcept {
  return to_array(request);
}

std::vector<std::byte> encode(const create_with_retention_request& request) {
  return to_bytes(request);
}

std::array<std::byte, 16> encode(const fetch_request& request) noexcept {
  return to_array(request);
}

std::array<std::byte, 24> encode(const subscribe_request& request) noexcept {
  return to_array(request);
}

std::array<std::byte, 12> encode(const unsubscribe_request& request) noexcept {
  return to_array(request);
}

std::array<std::byte, 20> encode(const commit_offset_request& request) noexcept {
  return to_array(request);
}

// --- replies -----------------------------------------------------------------------------------

fetch_head fetch_head_for(byte_offset start, std::uint32_t bytes) noexcept {
  LANCE_CHECK(bytes <= fetch_data_bytes_max, bytes);
  return {byte_offset{start.value + bytes}, bytes, bytes > 0 ? 1U : 0U};
}

std::vector<std::byte> encode(const authenticate_reply& reply) {
  std::vector<std::byte> payload(1 + reply.message.size());
  payload[0] = reply.accepted ? std::byte{1} : std::byte{0};
  std::ranges::copy(as_bytes(reply.message), payload.begin() + 1);
  return payload;
}

std::array<std::byte, fetch_head_bytes> encode(const fetch_head& head) noexcept {
  return to_array(head);
}

std::array<std::byte, 8> encode_catching_up(byte_offset end) noexcept {
  return to_array(end);
}

std::array<std::byte, 16> encode(const subscribe_ack& reply) noexcept {
  return to_array(reply);
}

std::array<std::byte, 16> encode(const commit_ack& reply) noexcept {
  return to_array(reply);
}

result<authenticate_reply> decode_authenticate_reply(byte_view payload) noexcept {
  if (payload.empty())
    return fail(errc::invalid_request);
  return authenticate_reply{payload[0] == std::byte{1}, as_text(payload.subspan(1))};
}

result<fetch_reply> decode_fetch_reply(byte_view payload) noexcept {
  const auto head = from_fixed<fetch_head>(payload);
  if (!head || head->bytes_returned > payload.size() - fetch_head_bytes)
    return fail(errc::invalid_request);
  return fetch_reply{*head, payload.subspan(fetch_head_bytes, head->bytes_returned)};
}

result<byte_offset> decode_catching_up(byte_view payload) noexcept {
  return from_fixed<byte_offset>(payload);
}

result<subscribe_ack> decode_subscribe_ack(byte_view payload) noexcept {
  return from_fixed<subscribe_ack>(payload);
}

result<commit_ack> decode_commit_ack(byte_view payload) noexcept {
  return from_fixed<commit_ack>(payload);
}

} // namespace lance::wire
