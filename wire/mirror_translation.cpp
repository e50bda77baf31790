#include "wire/mirror_translation.hpp"

#include "wire/json_layout.hpp"

namespace lance::wire {

std::string encode(const translated_offset& translated) {
  return to_json(translated);
}

result<translated_offset> decode_translated_offset(byte_view payload) {
  return reply_from_json<translated_offset>(payload);
}

} // namespace lance::wire
