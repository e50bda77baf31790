#include "client/schemas/schema.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "client/records/text.hpp"
#include "client/schemas/avro_schema.hpp"
#include "client/schemas/json_writer.hpp"
#include "client/schemas/protobuf_schema.hpp"

namespace lance::client::schemas {

namespace {

// A record of JSON Schema is JSON already. The class checks its syntax, but not its schema, and
// copies its tokens, so that no number is rounded.
class json_schema final : public schema {
 public:
  [[nodiscard]] std::string_view format() const noexcept override { return "json"; }
  [[nodiscard]] std::size_t memory_bytes() const noexcept override { return sizeof(*this); }

 private:
  void write(const encoded_payload& from, json_writer& to,
             decoded_payload& /*about*/) const override {
    auto text = as_text(from.body);
    if (text.starts_with("\xef\xbb\xbf"))
      text.remove_prefix(3);
    // The library would take a zero byte for the end, and would skip a second byte order mark.
    require(text.find('\0') == std::string_view::npos && !text.starts_with('\xef') &&
                nlohmann::json::accept(text),
            "the payload is not JSON");
    bool quoted = false;
    std::size_t begin = 0;
    for (std::size_t at = 0; at < text.size(); ++at) {
      if (text[at] == '\\') {
        ++at;
      } else if (text[at] == '"') {
        quoted = !quoted;
      } else if (!quoted && static_cast<unsigned char>(text[at]) <= ' ') {
        to.raw(text.substr(begin, at - begin));
        begin = at + 1;
      }
    }
    to.raw(text.substr(begin));
  }
};

} // namespace

tl::expected<std::shared_ptr<const schema>, std::string>
schema::parse(std::string_view type, std::span<const std::string> texts) {
  try {
    require(!texts.empty(), "the schema has no text");
    if (type == "AVRO")
      return parse_avro(texts);
    if (type == "PROTOBUF")
      return parse_protobuf(texts);
    if (type == "JSON")
      return std::make_shared<const json_schema>();
    reject("the type is none of AVRO, PROTOBUF and JSON:", type);
  } catch (const malformed& why) {
    return tl::unexpected{std::string{why.what()}};
  }
}

decoded_payload schema::decode(const encoded_payload& from, std::size_t json_bytes_max) const {
  // A few bytes can stand for any amount of JSON, such as an array of 2^60 nulls. A bound that
  // grows with the payload also bounds the time for a batch of many small records.
  json_writer json{std::min<std::size_t>(64 * KiB + 256 * from.body.size(), json_bytes_max)};
  decoded_payload result{.format = format()};
  try {
    write(from, json, result);
  } catch (const malformed& why) {
    return {.format = format(), .error = why.what()};
  }
  if (json.has_replaced_bytes())
    result.warn("a string is not UTF-8, and has U+FFFD in place of the invalid bytes");
  result.json = json.take();
  if (!valid_utf8(as_bytes(result.type))) // A descriptor may have any bytes in a name.
    result.type = excerpt(result.type);
  return result;
}

} // namespace lance::client::schemas
