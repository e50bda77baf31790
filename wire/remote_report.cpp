#include "wire/remote_report.hpp"

#include "wire/json_layout.hpp"

namespace lance::wire {

std::string encode(const remote_report& report) {
  return to_json(report);
}

result<remote_report> decode_remote_report(byte_view body) {
  return reply_from_json<remote_report>(body);
}

} // namespace lance::wire
