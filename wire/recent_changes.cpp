#include "wire/recent_changes.hpp"

#include "wire/json_layout.hpp"

namespace lance::wire {

std::string encode(const recent_changes& report) {
  return to_json(report);
}

result<recent_changes> decode_recent_changes(byte_view body) {
  return reply_from_json<recent_changes>(body);
}

} // namespace lance::wire
