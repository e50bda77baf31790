// An input is a letter for the type (A, P or J), a schema, a zero byte and a payload. With the
// letter D the schema is a Protobuf descriptor, and its length in one byte replaces the zero byte.
// With the letter H the schema is Protobuf's, and the payload is read as with Apicurio's headers.
#include <algorithm>
#include <string>

#include <nlohmann/json.hpp>

#include "client/records/text.hpp"
#include "client/schemas/schema.hpp"
#include "runtime/types.hpp"
#include "tests/fuzz/target.hpp"

namespace lance::fuzz {

const std::uint64_t allocated_bytes_max = 4 * MiB;

void one_input(byte_view input) {
  // Input and JSON are short, so that a build with sanitizers stays far below the time limit.
  decisions parts{input.first(std::min<std::size_t>(input.size(), KiB))};
  const auto letter = parts.byte();
  std::string text;
  if (letter == 'D') {
    client::append_base64(text, parts.bytes(parts.byte()));
  } else {
    text = as_text(parts.bytes(as_text(parts.rest()).find('\0')));
    parts.byte();
  }
  const auto* type = letter == 'A' ? "AVRO" : letter == 'J' ? "JSON" : "PROTOBUF";
  const auto parsed = client::schemas::schema::parse(type, {&text, 1});
  if (!parsed)
    return;
  using client::schemas::id_place;
  const auto decoded = (*parsed)->decode(
      {parts.rest(), letter == 'H' ? id_place::apicurio_header : id_place::payload}, 2 * KiB);
  const auto& json = decoded.json;
  LANCE_CHECK(json.empty() != decoded.error.empty(), json.size());
  if (json.empty())
    return;
  LANCE_CHECK(nlohmann::json::accept(json) && json.find('\n') == std::string::npos, json.size());
  LANCE_CHECK(decoded.branches.empty() || nlohmann::json::accept(decoded.branches), json.size());
  LANCE_CHECK(client::valid_utf8(as_bytes(decoded.type)), decoded.type.size());
  LANCE_CHECK(decoded.unknown_fields == 0 || !decoded.warning.empty(), decoded.unknown_fields);
}

} // namespace lance::fuzz
