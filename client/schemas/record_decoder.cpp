#include "client/schemas/record_decoder.hpp"

#include "client/records/text.hpp"
#include "client/schemas/registry.hpp"
#include "client/schemas/value_text.hpp"

namespace lance::client::schemas {

namespace {

struct schema_prefix {
  std::string id;
  byte_view rest;
};

// Registries give out positive ids. Small big-endian numbers, which are common keys, have id 0.
std::optional<schema_prefix> read_prefix(byte_view bytes, bool in_header) {
  if (in_header && bytes.size() >= 17 && bytes[0] == std::byte{1})
    return schema_prefix{uuid_text(bytes.subspan(1, 16)), bytes.subspan(17)};
  if (bytes.size() < 5 || bytes[0] != std::byte{0})
    return std::nullopt;
  std::uint32_t id = 0;
  for (const auto each : bytes.subspan(1, 4))
    id = id << 8 | std::to_integer<std::uint32_t>(each);
  if (static_cast<std::int32_t>(id) <= 0)
    return std::nullopt;
  return schema_prefix{std::to_string(id), bytes.subspan(5)};
}

std::optional<schema_prefix> header_prefix(const record& one, std::string_view name) {
  std::optional<byte_view> last;
  if (!one.headers.empty())
    one.headers.each([&](const record_header& each) {
      if (each.name == name)
        last = each.value;
      return true;
    });
  return last ? read_prefix(*last, true) : std::nullopt;
}

} // namespace

decoding decode(const record& one, registry* from, deadline until) {
  decoding result;
  const auto decode_payload = [&](byte_view bytes, std::string_view header,
                                  std::optional<decoded_payload>& to, bool is_key) {
    const auto in_header = header_prefix(one, header);
    const auto prefix = in_header ? in_header : read_prefix(bytes, false);
    if (!prefix)
      return;
    to = decoded_payload{prefix->id};
    if (from == nullptr)
      return;
    const auto found = from->find(prefix->id, until, is_key && !in_header);
    if (!found) {
      to->error = found.error().sentence;
      if (found.error().code != errc::bad_format)
        result.registry_failure = found.error();
      return;
    }
    to->format = (*found)->format();
    auto json = (*found)->decode(in_header ? encoded_payload{bytes, prefix->rest, true}
                                           : encoded_payload{prefix->rest});
    if (json)
      to->json = *std::move(json);
    else
      to->error = std::move(json.error());
  };
  if (!one.tombstone)
    decode_payload(one.value, "__value_schema_id", result.record.value, false);
  if (one.key)
    decode_payload(*one.key, "__key_schema_id", result.record.key, true);
  return result;
}

record with_json(record one, const decoded_record& decoded) {
  if (decoded.key && !decoded.key->json.empty())
    one.key = as_bytes(decoded.key->json);
  if (decoded.value && !decoded.value->json.empty())
    one.value = as_bytes(decoded.value->json);
  return one;
}

bool matches(const record_filter& filter, const record& one, const decoded_record& decoded) {
  if (decoded.text_bytes() == 0)
    return filter.matches(one);
  const auto shown = with_json(one, decoded);
  if (filter.key) {
    if (!one.key)
      return false;
    std::string quoted;
    if (decoded.key && decoded.key->json.starts_with('"'))
      append_json_string(quoted, *filter.key);
    const auto json = as_text(*shown.key);
    if (as_text(*one.key) != *filter.key && json != *filter.key &&
        (quoted.empty() || json != quoted))
      return false;
  }
  const record_filter text{.contains = filter.contains};
  return text.matches(shown) || text.matches(one);
}

std::optional<std::string> error_of(const decoded_record& decoded) {
  if (decoded.value && !decoded.value->error.empty())
    return "value with schema " + decoded.value->schema_id + ": " + decoded.value->error;
  if (decoded.key && !decoded.key->error.empty())
    return "key with schema " + decoded.key->schema_id + ": " + decoded.key->error;
  return std::nullopt;
}

} // namespace lance::client::schemas
