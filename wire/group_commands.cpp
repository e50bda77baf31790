#include "wire/group_commands.hpp"

#include "wire/byte_layout.hpp"
#include "wire/control.hpp"
#include "wire/json_layout.hpp"

namespace lance::wire {

namespace {

template <class Request, class... Form>
result<Request> decode(byte_view payload, Form... form) {
  if (const auto group = group_of(payload); !group)
    return tl::unexpected{group.error()};
  return from_bytes<Request>(payload, form...);
}

} // namespace

bool valid_group_name(std::string_view name) noexcept {
  // In UTF-8 the control characters U+0080 to U+009F are C2 80 to C2 9F.
  const auto controls = [&](std::size_t at) {
    const auto c = static_cast<unsigned char>(name[at]);
    return c < 0x20 || c == 0x7f ||
           (c == 0xc2 && at + 1 < name.size() && static_cast<unsigned char>(name[at + 1]) < 0xa0);
  };
  if (name.empty() || name.size() > group_name_bytes_max || !is_utf8(as_bytes(name)))
    return false;
  for (std::size_t at = 0; at < name.size(); ++at)
    if (controls(at))
      return false;
  return true;
}

bool plain_group_name(std::string_view name) noexcept {
  return !name.empty() && name.size() <= group_name_bytes_max &&
         std::ranges::all_of(name, [](char c) { return c > ' ' && c <= '~'; });
}

result<std::string_view> group_of(byte_view payload) noexcept {
  if (payload.empty() || payload.size() <= std::to_integer<std::size_t>(payload[0]))
    return fail(errc::invalid_request);
  const auto name = as_text(payload.subspan(1, std::to_integer<std::size_t>(payload[0])));
  if (!valid_group_name(name))
    return fail(errc::invalid_name);
  return name;
}

std::optional<std::uint16_t> classic_key_of(byte_view payload) noexcept {
  const auto name = payload.empty() ? 0 : 1 + std::to_integer<std::size_t>(payload[0]);
  return payload.size() < name + sizeof(std::uint16_t)
             ? std::nullopt
             : std::optional{load_le<std::uint16_t>(payload.data() + name)};
}

// --- members -----------------------------------------------------------------------------------

std::vector<std::byte> encode(const join_group_request& request) {
  return to_bytes(request);
}

result<join_group_request> decode_join_group(byte_view payload) {
  auto request = decode<join_group_request>(payload);
  if (request && !valid_group_name(request->member))
    return fail(errc::invalid_name);
  return request;
}

std::vector<std::byte> encode(const heartbeat_group_request& request) {
  return to_bytes(request);
}

result<heartbeat_group_request> decode_heartbeat_group(byte_view payload) {
  return decode<heartbeat_group_request>(payload);
}

std::vector<std::byte> encode(const group_status& status) {
  return to_bytes(status);
}

result<group_status> decode_group_status(byte_view payload) {
  return from_bytes<group_status>(payload);
}

std::vector<std::byte> encode(const commit_group_request& request) {
  return to_bytes(request);
}

result<commit_group_request> decode_commit_group(byte_view payload) {
  return decode<commit_group_request>(payload);
}

std::vector<std::byte> encode_positions(const commit_group_request& request) {
  return to_bytes(request, offset_form::positions);
}

result<commit_group_request> decode_commit_group_positions(byte_view payload) {
  return decode<commit_group_request>(payload, offset_form::positions);
}

std::vector<std::byte> encode(const leave_group_request& request) {
  return to_bytes(request);
}

result<leave_group_request> decode_leave_group(byte_view payload) {
  return decode<leave_group_request>(payload);
}

// --- Kafka's clients ---------------------------------------------------------------------------

std::vector<std::byte> encode(const get_group_positions_request& request) {
  auto bytes = to_bytes(request);
  if (request.require_stable)
    bytes.push_back(std::byte{1});
  return bytes;
}

result<get_group_positions_request> decode_get_group_positions(byte_view payload) {
  if (!payload.empty() && payload.back() == std::byte{1})
    if (auto request = decode<get_group_positions_request>(payload.first(payload.size() - 1))) {
      request->require_stable = true;
      return request;
    }
  return decode<get_group_positions_request>(payload);
}

std::vector<std::byte> encode(const group_positions& positions) {
  return to_bytes(positions);
}

result<group_positions> decode_group_positions(byte_view payload) {
  return from_bytes<group_positions>(payload);
}

std::vector<std::byte> encode(const classic_group_request& request) {
  return to_bytes(request);
}

result<classic_group_request> decode_classic_group(byte_view payload) {
  return decode<classic_group_request>(payload);
}

std::vector<std::byte> encode(const commit_classic_group_request& request) {
  return to_bytes(request);
}

result<commit_classic_group_request> decode_commit_classic_group(byte_view payload) {
  return decode<commit_classic_group_request>(payload);
}

std::vector<std::byte> encode(const commit_in_transaction_request& request) {
  return to_bytes(request);
}

result<commit_in_transaction_request> decode_commit_in_transaction(byte_view payload) {
  return decode<commit_in_transaction_request>(payload);
}

std::vector<std::byte> encode_kafka_code(std::int16_t code) {
  return to_bytes(code);
}

result<std::int16_t> decode_kafka_code(byte_view payload) noexcept {
  return from_bytes<std::int16_t>(payload);
}

// --- operators ---------------------------------------------------------------------------------

std::vector<std::byte> encode_list_groups(std::uint32_t log) {
  return to_bytes(log);
}

result<std::uint32_t> decode_list_groups(byte_view payload) noexcept {
  return from_bytes<std::uint32_t>(payload);
}

std::vector<std::byte> encode_group_name(std::string_view group) {
  return to_bytes(group);
}

std::vector<std::byte> encode(const set_group_offsets_request& request) {
  return to_bytes(request);
}

result<set_group_offsets_request> decode_set_group_offsets(byte_view payload) {
  return decode<set_group_offsets_request>(payload);
}

std::vector<std::byte> encode_positions(const set_group_offsets_request& request) {
  return to_bytes(request, offset_form::positions);
}

result<set_group_offsets_request> decode_set_group_positions(byte_view payload) {
  return decode<set_group_offsets_request>(payload, offset_form::positions);
}

std::vector<std::byte> encode(const remove_group_member_request& request) {
  return to_bytes(request);
}

result<remove_group_member_request> decode_remove_group_member(byte_view payload) {
  return decode<remove_group_member_request>(payload);
}

std::string encode(const group_list& list) {
  return to_json(list);
}

result<group_list> decode_group_list(byte_view payload) {
  return reply_from_json<group_list>(payload);
}

std::string encode(const group_description& group) {
  return to_json(group);
}

result<group_description> decode_group_description(byte_view payload) {
  return reply_from_json<group_description>(payload);
}

} // namespace lance::wire
