#include "wire/bucket_commands.hpp"

#include "wire/json_layout.hpp"

namespace lance::wire {

std::string encode(const bucket_change& change) {
  return to_json(change);
}

std::string encode(const bucket_changed& answer) {
  return to_json(answer);
}

result<bucket_change> decode_change_bucket(byte_view payload) {
  return request_from_json<bucket_change>(payload);
}

result<bucket_changed> decode_bucket_changed(byte_view payload) {
  return reply_from_json<bucket_changed>(payload);
}

} // namespace lance::wire
