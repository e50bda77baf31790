#include "client/schemas/protobuf_schema.hpp"

#include <algorithm>
#include <bit>
#include <cstdlib>

#include "client/records/text.hpp"
#include "client/schemas/json_writer.hpp"
#include "client/schemas/proto_built_ins.hpp"
#include "client/schemas/proto_types.hpp"
#include "client/schemas/proto_wire.hpp"
#include "client/schemas/value_text.hpp"

namespace lance::client::schemas {

namespace {

/// A field may occur several times. The last scalar counts, and messages are merged.
using occurrences = std::span<const wire_field>;
using message_fields = std::map<std::uint64_t, std::vector<wire_field>>;

wire_type wire_type_of(proto_kind kind) noexcept {
  switch (kind) {
  case proto_kind::float64:
  case proto_kind::fixed64:
  case proto_kind::sfixed64:
    return wire_type::fixed64;
  case proto_kind::float32:
  case proto_kind::fixed32:
  case proto_kind::sfixed32:
    return wire_type::fixed32;
  case proto_kind::string:
  case proto_kind::bytes:
  case proto_kind::message:
    return wire_type::sized;
  default:
    return wire_type::varint;
  }
}

// Protobuf's libraries treat a field with another wire type as unknown.
bool fits_field(const proto_field& field, wire_type type) noexcept {
  return field.kind == proto_kind::named || type == wire_type_of(field.kind) ||
         (type == wire_type::sized && field.repeated) ||
         (type == wire_type::group && field.kind == proto_kind::message);
}

occurrences occurrences_of(const message_fields& fields, std::uint64_t number) {
  const auto found = fields.find(number);
  return found != fields.end() ? occurrences{found->second} : occurrences{};
}

wire_field last_of(occurrences all) {
  return all.empty() ? wire_field{} : all.back();
}

const proto_field& declared_field(const proto_type& type, std::uint64_t number) {
  const auto found = type.fields.find(number);
  if (found == type.fields.end())
    reject("a standard field is missing in the type", type.name);
  return found->second;
}

/// Returns the name without its package for a type that has a JSON form of its own.
std::string_view well_known_name(const proto_type& type) {
  constexpr std::string_view package = ".google.protobuf.";
  if (type.name.starts_with(package))
    for (const std::string_view name :
         {"Any", "Timestamp", "Duration", "FieldMask", "Struct", "ListValue", "Value", "NullValue",
          "DoubleValue", "FloatValue", "Int64Value", "UInt64Value", "Int32Value", "UInt32Value",
          "BoolValue", "StringValue", "BytesValue"})
      if (std::string_view{type.name}.substr(package.size()) == name)
        return name;
  return {};
}

/// Returns the digits of an integer, or the word for a bool.
std::string integer_text(proto_kind kind, std::uint64_t value) {
  switch (kind) {
  case proto_kind::boolean:
    return value != 0 ? "true" : "false";
  case proto_kind::int64:
  case proto_kind::sfixed64:
    return std::to_string(static_cast<std::int64_t>(value));
  case proto_kind::uint64:
  case proto_kind::fixed64:
    return std::to_string(value);
  case proto_kind::uint32:
  case proto_kind::fixed32:
    return std::to_string(static_cast<std::uint32_t>(value));
  case proto_kind::sint32:
    return std::to_string(from_zigzag(static_cast<std::uint32_t>(value)));
  case proto_kind::sint64:
    return std::to_string(from_zigzag(value));
  default:
    return std::to_string(static_cast<std::int32_t>(value));
  }
}

class protobuf_decoder {
 public:
  protobuf_decoder(const proto_types& types, json_writer& to, bool with_defaults)
      : types_(types), to_(to), with_defaults_(with_defaults) {}

  /// Returns the number of fields that the JSON lacks, because they do not fit the schema.
  std::size_t root(const proto_type& type, byte_view bytes) {
    const wire_field whole{.bytes = bytes};
    message(type, {&whole, 1}, 0);
    return unknown_fields_;
  }

 private:
  void message(const proto_type& type, occurrences parts, int depth) {
    check_depth(depth);
    auto fields = split(type, parts);
    const auto known = well_known_name(type);
    if (known.empty()) {
      to_.raw("{");
      members(type, std::move(fields), depth);
      to_.raw("}");
    } else if (known == "Timestamp" || known == "Duration") {
      time(fields, known == "Duration");
    } else if (known == "FieldMask") {
      field_mask(occurrences_of(fields, 1));
    } else if (known == "Any") {
      any(fields, depth);
    } else if (known == "Value" && fields.empty()) {
      to_.raw("null");
    } else { // Wrappers, Struct, ListValue and Value stand for their one field.
      const auto number = known == "Value" ? fields.begin()->first : 1;
      field(declared_field(type, number), occurrences_of(fields, number), depth);
    }
  }

  message_fields split(const proto_type& type, occurrences parts) {
    message_fields fields;
    std::map<std::uint64_t, std::uint64_t> chosen; // The map has the set field of each oneof.
    for (const auto& part : parts)
      for (byte_reader from{part.bytes}; !from.empty();) {
        const auto one = wire_.next(from);
        const auto declared = type.fields.find(one.number);
        if (declared == type.fields.end() || !fits_field(declared->second, one.type)) {
          ++unknown_fields_;
          continue;
        }
        if (const auto oneof = declared->second.oneof; oneof != 0)
          if (const auto other = std::exchange(chosen[oneof], one.number); other != one.number)
            fields.erase(other);
        fields[one.number].push_back(one);
      }
    return fields;
  }

  void members(const proto_type& type, message_fields fields, int depth) {
    if (with_defaults_)
      for (const auto number : type.without_presence)
        fields.try_emplace(number);
    for (const auto& [number, all] : fields) {
      const auto& declared = declared_field(type, number);
      to_.name(declared.name);
      field(declared, all, depth);
    }
  }

  void field(const proto_field& declared, occurrences all, int depth) {
    if (!declared.repeated)
      return value(declared, all, depth);
    if (declared.type != nullptr && declared.type->is_map_entry)
      return map(*declared.type, all, depth);
    const auto type = wire_type_of(declared.kind);
    to_.raw("[");
    for (const auto& each : all) {
      if (each.type != wire_type::sized || type == wire_type::sized ||
          declared.kind == proto_kind::named) {
        to_.next();
        value(declared, {&each, 1}, depth);
        continue;
      }
      for (byte_reader packed{each.bytes}; !packed.empty();) {
        const wire_field item{.value = wire_reader::number(packed, type)};
        to_.next();
        value(declared, {&item, 1}, depth);
      }
    }
    to_.raw("]");
  }

  // The last entry of a key counts. The keys are sorted, because the order on the wire is random.
  void map(const proto_type& entry, occurrences all, int depth) {
    const auto kind = declared_field(entry, 1).kind;
    std::map<std::string, std::vector<wire_field>> entries;
    for (const auto& each : all) {
      auto fields = split(entry, {&each, 1});
      const auto key = last_of(occurrences_of(fields, 1));
      entries[kind == proto_kind::string ? std::string{as_text(key.bytes)}
                                         : integer_text(kind, key.value)] = std::move(fields[2]);
    }
    to_.raw("{");
    for (const auto& [key, values] : entries) {
      to_.name(key);
      value(declared_field(entry, 2), values, depth);
    }
    to_.raw("}");
  }

  void value(const proto_field& declared, occurrences all, int depth) {
    const auto one = last_of(all);
    switch (declared.kind) {
    case proto_kind::named:
    case proto_kind::message:
    case proto_kind::enumeration:
      if (declared.type == nullptr)
        reject("neither the schema nor its references define the type", declared.type_name);
      if (declared.kind == proto_kind::message)
        return message(*declared.type, all, depth + 1);
      return symbol(*declared.type, static_cast<std::int32_t>(one.value));
    case proto_kind::string:
      return to_.string(as_text(one.bytes));
    case proto_kind::bytes:
      return to_.base64(one.bytes);
    case proto_kind::float32:
      return to_.real(std::bit_cast<float>(static_cast<std::uint32_t>(one.value)));
    case proto_kind::float64:
      return to_.real(std::bit_cast<double>(one.value));
    case proto_kind::int64:
    case proto_kind::uint64:
    case proto_kind::sint64:
    case proto_kind::fixed64:
    case proto_kind::sfixed64:
      return to_.string(integer_text(declared.kind, one.value));
    default:
      return to_.raw(integer_text(declared.kind, one.value));
    }
  }

  void symbol(const proto_type& type, std::int32_t number) {
    if (well_known_name(type) == "NullValue")
      return to_.raw("null");
    if (const auto found = type.symbols.find(number); found != type.symbols.end())
      return to_.string(found->second);
    to_.raw(std::to_string(number));
  }

  void time(const message_fields& fields, bool is_duration) {
    const auto seconds = static_cast<std::int64_t>(last_of(occurrences_of(fields, 1)).value);
    const std::int64_t nanos = static_cast<std::int32_t>(last_of(occurrences_of(fields, 2)).value);
    require(std::abs(nanos) < 1'000'000'000 && (is_duration || nanos >= 0),
            "the nanoseconds of a Timestamp or Duration are out of range");
    if (!is_duration)
      return to_.string(date_time_text(seconds, nanos) + 'Z');
    require(seconds == 0 || nanos == 0 || (seconds < 0) == (nanos < 0),
            "the parts of a Duration have different signs");
    to_.string((seconds == 0 && nanos < 0 ? "-0" : std::to_string(seconds)) +
               fraction_text(std::abs(nanos)) + 's');
  }

  void field_mask(occurrences paths) {
    std::string text;
    for (const auto& path : paths) {
      if (!text.empty())
        text += ',';
      bool capital = false;
      for (const char each : as_text(path.bytes))
        if (const bool raise = std::exchange(capital, each == '_'); !capital)
          text += raise && each >= 'a' && each <= 'z' ? static_cast<char>(each - 'a' + 'A') : each;
    }
    to_.string(text);
  }

  // The content stays base64 if the schema and its references do not have its type.
  void any(const message_fields& fields, int depth) {
    if (fields.empty())
      return to_.raw("{}");
    const auto url = as_text(last_of(occurrences_of(fields, 1)).bytes);
    const auto content = last_of(occurrences_of(fields, 2));
    to_.raw("{");
    to_.name("@type");
    to_.string(url);
    const auto* type = types_.find('.' + std::string{url.substr(url.rfind('/') + 1)});
    if (type == nullptr || type->is_enum) {
      to_.name("value");
      to_.base64(content.bytes);
    } else if (well_known_name(*type).empty()) {
      members(*type, split(*type, {&content, 1}), depth + 1);
    } else {
      to_.name("value");
      message(*type, {&content, 1}, depth + 1);
    }
    to_.raw("}");
  }

  const proto_types& types_;
  json_writer& to_;
  const bool with_defaults_;
  wire_reader wire_;
  std::size_t unknown_fields_ = 0;
};

struct built_in_files {
  built_in_files() {
    for (const auto text : proto_built_ins)
      types.add_text(text);
    types.link();
  }
  proto_types types;
};

const proto_types& built_in_types() {
  static const built_in_files files;
  return files.types;
}

class protobuf_schema final : public schema {
 public:
  explicit protobuf_schema(std::span<const std::string> texts) : types_(&built_in_types()) {
    for (const auto& text : texts) {
      const auto descriptor = parse_base64(text);
      messages_ = descriptor ? types_.add_descriptor(*descriptor) : types_.add_text(text);
    }
    types_.link();
  }

  [[nodiscard]] std::string_view format() const noexcept override { return "protobuf"; }
  [[nodiscard]] std::size_t memory_bytes() const noexcept override { return types_.memory_bytes(); }

 private:
  void write(const encoded_payload& from, json_writer& to, decoded_payload& about) const override {
    byte_reader body{from.body};
    const auto& type = read_type(from, body);
    about.type = type.name.substr(1);
    try {
      about.unknown_fields = protobuf_decoder{types_, to, true}.root(type, body.rest());
    } catch (const json_too_long&) { // Many wide messages with few set fields reach the bound.
      to.clear();
      about.unknown_fields = protobuf_decoder{types_, to, false}.root(type, body.rest());
      about.warn("default values are left out, because the JSON would be too long");
    }
    if (const auto count = about.unknown_fields; count > 0)
      about.warn(std::to_string(count) + (count == 1
                                              ? " field does not fit the schema, and is left out"
                                              : " fields do not fit the schema, and are left out"));
  }

  // Leaves only the message itself in `body`.
  const proto_type& read_type(const encoded_payload& from, byte_reader& body) const {
    if (from.id_in == id_place::confluent_header) {
      byte_reader indexes{from.message};
      return read_indexes(indexes);
    }
    if (const auto* type = read_name(body))
      return *type;
    if (from.id_in == id_place::payload)
      return read_indexes(body);
    const auto name = as_text(from.message);
    if (name.empty() && messages_.size() == 1)
      return *messages_[0];
    const auto* type = top_level_message(name);
    if (type == nullptr)
      reject("the schema lacks the message that Apicurio's header names:", name);
    return *type;
  }

  // In place of indexes, Apicurio's serializers write the length of a small message, whose only
  // field is the name of the type. Read as indexes, its letters would need dozens of nested
  // messages at each level.
  const proto_type* read_name(byte_reader& from) const {
    const auto bytes = as_text(from.rest());
    if (bytes.size() < 3 || bytes[1] != '\x0a')
      return nullptr;
    const std::size_t size = static_cast<unsigned char>(bytes[2]);
    if (static_cast<unsigned char>(bytes[0]) != size + 2)
      return nullptr;
    const auto* type = top_level_message(bytes.substr(3, size));
    if (type != nullptr)
      from.bytes(3 + size);
    return type;
  }

  // The name lacks the package.
  [[nodiscard]] const proto_type* top_level_message(std::string_view name) const {
    if (messages_.empty())
      return nullptr;
    const auto& first = messages_[0]->name;
    const auto* type = types_.find(first.substr(0, first.rfind('.') + 1).append(name));
    return type != nullptr && !type->is_enum ? type : nullptr;
  }

  // The indexes are a path through the nested messages. An empty path means the first message.
  // Behind a map an index can fit several messages (README.md), so the function follows them all.
  const proto_type& read_indexes(byte_reader& from) const {
    auto count = from.zigzag();
    require(count >= 0, "the count of message indexes is negative");
    std::vector<const proto_type*> found;
    add_indexed(found, messages_, count == 0 ? 0 : from.zigzag());
    while (--count > 0 && !found.empty()) {
      const auto index = from.zigzag();
      std::vector<const proto_type*> inner;
      for (const auto* outer : found)
        add_indexed(inner, outer->messages, index);
      found = std::move(inner);
    }
    require(!found.empty(), "the message indexes name no message of the schema");
    if (found.size() > 1)
      throw malformed{"the message indexes can mean '" + excerpt(found[0]->name.substr(1)) +
                      "' or '" + excerpt(found[1]->name.substr(1)) +
                      "', because only some serializers count the maps in front of them"};
    return *found[0];
  }

  static void add_indexed(std::vector<const proto_type*>& to,
                          const std::vector<const proto_type*>& among, std::int64_t index) {
    require(index >= 0, "a message index is negative");
    const auto wanted = static_cast<std::size_t>(index);
    for (auto at = std::min(wanted + 1, among.size());
         at-- > 0 && at + among[at]->maps_before >= wanted;)
      to.push_back(among[at]);
  }

  proto_types types_;
  std::vector<const proto_type*> messages_;
};

} // namespace

std::shared_ptr<const schema> parse_protobuf(std::span<const std::string> texts) {
  return std::make_shared<const protobuf_schema>(texts);
}

} // namespace lance::client::schemas
