#include "wire/issuer_list.hpp"

#include "wire/json_layout.hpp"

namespace lance::wire {

std::string encode(const issuer_list& list) {
  return to_json(list);
}

result<issuer_list> decode_issuer_list(byte_view payload) {
  return read_json<issuer_list>(parse_object(payload), report_rules);
}

} // namespace lance::wire
