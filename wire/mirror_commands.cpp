#include "wire/mirror_commands.hpp"

#include "wire/json_layout.hpp"

namespace lance::wire {

std::string encode(const change_mirror_request& request) {
  return to_json(request);
}

std::string encode(const mirror_changed& answer) {
  return to_json(answer);
}

std::string encode(const describe_mirrors_request& request) {
  return to_json(request);
}

std::string encode(const mirror_list& answer) {
  return to_json(answer);
}

std::string encode(const ask_mirror_request& request) {
  return to_json(request);
}

std::string encode(const mirror_survey& answer) {
  return to_json(answer);
}

std::vector<std::byte> encode(const missing_page& answer) {
  std::vector<std::byte> bytes;
  append_bytes(bytes, answer.next);
  append_bytes(bytes, answer.end);
  bytes.insert(bytes.end(), answer.batches.begin(), answer.batches.end());
  return bytes;
}

result<change_mirror_request> decode_change_mirror(byte_view payload) {
  return request_from_json<change_mirror_request>(payload);
}

result<mirror_changed> decode_mirror_changed(byte_view payload) {
  return reply_from_json<mirror_changed>(payload);
}

result<describe_mirrors_request> decode_describe_mirrors(byte_view payload) {
  return request_from_json<describe_mirrors_request>(payload);
}

result<mirror_list> decode_mirror_list(byte_view payload) {
  return reply_from_json<mirror_list>(payload);
}

result<ask_mirror_request> decode_ask_mirror(byte_view payload) {
  return request_from_json<ask_mirror_request>(payload);
}

result<mirror_survey> decode_mirror_survey(byte_view payload) {
  return reply_from_json<mirror_survey>(payload);
}

result<missing_page> decode_missing_page(byte_view payload) {
  missing_page page;
  byte_reader io{payload};
  io.all(page.next, page.end);
  if (!io.good())
    return fail(errc::invalid_request);
  const auto batches = payload.subspan(sizeof page.next + sizeof page.end);
  page.batches.assign(batches.begin(), batches.end());
  return page;
}

} // namespace lance::wire
