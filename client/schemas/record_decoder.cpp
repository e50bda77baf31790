#include "client/schemas/record_decoder.hpp"

#include "client/records/text.hpp"
#include "client/schemas/registry.hpp"
#include "client/schemas/value_text.hpp"

namespace lance::client::schemas {

namespace {

/// Keys and values differ in these names.
struct payload_role {
  std::string_view subject_suffix;
  std::string_view confluent_header;
  std::string_view apicurio_prefix;
  std::string_view apicurio_message_header;
  id_guess guess;
};
constexpr payload_role value_role{"-value", "__value_schema_id", "apicurio.value.",
                                  "apicurio.protobuf.type", id_guess::in_value};
constexpr payload_role key_role{"-key", "__key_schema_id", "apicurio.key.",
                                "apicurio.protobuf.type.key", id_guess::in_key};

/// The last header of each name counts.
struct schema_headers {
  std::optional<byte_view> confluent{};
  std::optional<byte_view> global_id{};
  std::optional<byte_view> content_id{};
  std::optional<byte_view> encoding{};
  std::optional<byte_view> message{};
};

schema_headers read_schema_headers(const record& one, const payload_role& role) {
  schema_headers found;
  if (one.headers.empty())
    return found;
  one.headers.each([&](const record_header& each) {
    const auto apicurio = each.name.starts_with(role.apicurio_prefix)
                              ? each.name.substr(role.apicurio_prefix.size())
                              : "";
    if (each.name == role.confluent_header)
      found.confluent = each.value;
    else if (each.name == role.apicurio_message_header)
      found.message = each.value;
    else if (apicurio == "globalId")
      found.global_id = each.value;
    else if (apicurio == "contentId")
      found.content_id = each.value;
    else if (apicurio == "encoding")
      found.encoding = each.value;
    return true;
  });
  return found;
}

struct named_payload {
  schema_name name{};
  encoded_payload payload{};
};

std::uint64_t big_endian_id(byte_view bytes) noexcept {
  std::uint64_t id = 0;
  for (const auto each : bytes)
    id = id << 8 | std::to_integer<std::uint64_t>(each);
  return id;
}

// Registries give out positive ids. Small big-endian numbers, which are common keys, have id 0.
std::optional<named_payload> read_prefix(byte_view bytes, std::string_view topic,
                                         const payload_role& role) {
  if (bytes.size() < 5 || bytes[0] != std::byte{0})
    return std::nullopt;
  const auto id = static_cast<std::int32_t>(big_endian_id(bytes.subspan(1, 4)));
  if (id <= 0)
    return std::nullopt;
  return named_payload{
      {.id = std::to_string(id), .subject = std::string{topic}.append(role.subject_suffix)},
      {bytes.subspan(5)}};
}

std::optional<named_payload> read_confluent_header(byte_view header, byte_view body,
                                                   std::string_view topic,
                                                   const payload_role& role) {
  auto found = read_prefix(header, topic, role);
  if (header.size() >= 17 && header[0] == std::byte{1})
    found = {{uuid_text(header.subspan(1, 16)), id_kind::guid}, {header.subspan(17)}};
  if (found)
    found->payload = {body, id_place::confluent_header, found->payload.body};
  return found;
}

std::optional<named_payload> read_apicurio_headers(const schema_headers& headers, byte_view body) {
  const auto id = headers.global_id ? headers.global_id : headers.content_id;
  if (!id || id->size() != 8)
    return std::nullopt;
  schema_name name{std::to_string(big_endian_id(*id)),
                   headers.global_id ? id_kind::apicurio_global : id_kind::apicurio_content};
  if (headers.encoding) // Avro's JSON encoding is shown as it is.
    name.type = as_text(*headers.encoding) == "JSON" ? "JSON" : "AVRO";
  else if (headers.message)
    name.type = "PROTOBUF";
  return named_payload{std::move(name),
                       {body, id_place::apicurio_header, headers.message.value_or(byte_view{})}};
}

class payload_decoder {
 public:
  payload_decoder(const record& one, std::string_view topic, registry* from, deadline until)
      : record_(one), topic_(topic), registry_(from), until_(until) {}

  std::optional<decoded_payload> decode(byte_view bytes, const payload_role& role) {
    const auto headers = read_schema_headers(record_, role);
    if (headers.confluent)
      if (const auto named = read_confluent_header(*headers.confluent, bytes, topic_, role))
        return with_schema(*named, id_guess::none);
    std::optional<decoded_payload> by_header;
    if (const auto named = read_apicurio_headers(headers, bytes)) {
      by_header = with_schema(*named, id_guess::none);
      if (by_header->error.empty() || registry_failure_)
        return by_header;
    }
    // A stream processor may copy Apicurio's headers to a record that it writes in Confluent's
    // format, so the prefix counts if only the prefix fits.
    const auto named = read_prefix(bytes, topic_, role);
    if (!named)
      return by_header;
    auto by_prefix = with_schema(*named, role.guess);
    if (by_header && !by_prefix.error.empty())
      return by_header;
    return by_prefix;
  }

  [[nodiscard]] const std::optional<failure>& registry_failure() const noexcept {
    return registry_failure_;
  }

 private:
  decoded_payload with_schema(const named_payload& named, id_guess guess) {
    if (registry_ == nullptr)
      return {named.name.id};
    const auto found = registry_->find(named.name, until_, guess);
    if (!found) {
      if (found.error().code != errc::bad_format)
        registry_failure_ = found.error();
      return {.schema_id = named.name.id, .error = found.error().sentence};
    }
    auto result = found->parsed->decode(named.payload);
    result.schema_id = named.name.id;
    if (found->warning.empty())
      return result;
    if (result.error.empty())
      result.warn(found->warning);
    else
      result.error += "; " + found->warning;
    return result;
  }

  const record& record_;
  std::string_view topic_;
  registry* registry_;
  deadline until_;
  std::optional<failure> registry_failure_;
};

std::optional<std::string> sentence_of(const decoded_record& decoded,
                                       std::string decoded_payload::*text) {
  if (decoded.value && !(*decoded.value.*text).empty())
    return "value with schema " + decoded.value->schema_id + ": " + *decoded.value.*text;
  if (decoded.key && !(*decoded.key.*text).empty())
    return "key with schema " + decoded.key->schema_id + ": " + *decoded.key.*text;
  return std::nullopt;
}

} // namespace

decoding decode(const record& one, std::string_view topic, registry* from, deadline until) {
  payload_decoder decoder{one, topic, from, until};
  decoding result;
  if (!one.tombstone)
    result.record.value = decoder.decode(one.value, value_role);
  if (one.key)
    result.record.key = decoder.decode(*one.key, key_role);
  result.registry_failure = decoder.registry_failure();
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
  return sentence_of(decoded, &decoded_payload::error);
}

std::optional<std::string> warning_of(const decoded_record& decoded) {
  return sentence_of(decoded, &decoded_payload::warning);
}

} // namespace lance::client::schemas
