#include "client/schemas/avro_schema.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "client/schemas/byte_reader.hpp"
#include "client/schemas/json_writer.hpp"
#include "client/schemas/value_text.hpp"

namespace lance::client::schemas {

namespace {

// The primitive kinds come first, in the order of their names.
enum class avro_kind : std::uint8_t {
  null,
  boolean,
  int32,
  int64,
  float32,
  float64,
  bytes,
  string,
  record,
  enumeration,
  array,
  map,
  choice,
  fixed
};
constexpr std::array<std::string_view, 8> avro_primitives{"null",  "boolean", "int",   "long",
                                                          "float", "double",  "bytes", "string"};

enum class avro_logic : std::uint8_t {
  none,
  date,
  time,
  timestamp,
  local_timestamp,
  decimal,
  big_decimal,
  uuid,
  duration
};

struct avro_annotation {
  std::string_view name;
  avro_kind kind;
  avro_logic logic;
  std::int64_t per_second = 0;
  std::uint64_t size = 0; ///< A fixed type must have this size, unless it is 0.
};
constexpr std::array<avro_annotation, 14> avro_annotations{{
    {"date", avro_kind::int32, avro_logic::date},
    {"time-millis", avro_kind::int32, avro_logic::time, 1'000},
    {"time-micros", avro_kind::int64, avro_logic::time, 1'000'000},
    {"timestamp-millis", avro_kind::int64, avro_logic::timestamp, 1'000},
    {"timestamp-micros", avro_kind::int64, avro_logic::timestamp, 1'000'000},
    {"timestamp-nanos", avro_kind::int64, avro_logic::timestamp, 1'000'000'000},
    {"local-timestamp-millis", avro_kind::int64, avro_logic::local_timestamp, 1'000},
    {"local-timestamp-micros", avro_kind::int64, avro_logic::local_timestamp, 1'000'000},
    {"local-timestamp-nanos", avro_kind::int64, avro_logic::local_timestamp, 1'000'000'000},
    {"decimal", avro_kind::bytes, avro_logic::decimal},
    {"decimal", avro_kind::fixed, avro_logic::decimal},
    {"big-decimal", avro_kind::bytes, avro_logic::big_decimal},
    {"uuid", avro_kind::fixed, avro_logic::uuid, 0, 16},
    {"duration", avro_kind::fixed, avro_logic::duration, 0, 12},
}};

struct avro_type {
  avro_kind kind = avro_kind::null;
  avro_logic logic = avro_logic::none;
  std::int64_t per_second = 0;
  std::int64_t scale = 0;
  std::uint64_t size = 0;
  std::string full_name{};               ///< Only records, enums and fixed types have a name.
  bool has_alternatives = false;         ///< A union has several branches besides null.
  std::vector<std::string> names{};      ///< The names are those of fields or symbols.
  std::vector<const avro_type*> parts{}; ///< The parts are fields, branches, or one item type.
};

class avro_parser {
 public:
  using json = nlohmann::json;

  avro_parser(std::deque<avro_type>& types, schema_budget& budget)
      : types_(types), budget_(budget) {}

  const avro_type* parse(const json& node, const std::string& space, int depth) {
    check_depth(depth);
    if (node.is_string())
      return find(node.get_ref<const std::string&>(), space);
    if (node.is_array()) {
      auto& type = add(avro_kind::choice);
      for (const auto& each : node) {
        require(!each.is_array(), "a union contains a union");
        type.parts.push_back(parse(each, space, depth + 1));
      }
      type.has_alternatives = std::ranges::count_if(type.parts, [](const avro_type* branch) {
                                return branch->kind != avro_kind::null;
                              }) > 1;
      return &type;
    }
    if (!member(node, "type").is_string())
      return parse(member(node, "type"), space, depth + 1);
    const auto& word = text(member(node, "type"));
    if (word == "array" || word == "map") {
      auto& type = add(word == "map" ? avro_kind::map : avro_kind::array);
      type.parts = {parse(member(node, word == "map" ? "values" : "items"), space, depth + 1)};
      return &type;
    }
    if (word == "record" || word == "error" || word == "enum" || word == "fixed")
      return define(node, word, space, depth);
    if (auto* type = add_primitive(word))
      return annotate(*type, node);
    return find(word, space);
  }

 private:
  static const json& member(const json& node, const char* name) {
    const auto found = node.find(name);
    if (found == node.end())
      reject("a type or field lacks its member", name);
    return *found;
  }
  static const json& list(const json& node, const char* name) {
    if (!member(node, name).is_array())
      reject("a type needs an array as its member", name);
    return member(node, name);
  }
  static const std::string& text(const json& node) {
    require(node.is_string(), "a name is not a string");
    return node.get_ref<const std::string&>();
  }
  static std::string full_name(const std::string& name, const std::string& space) {
    if (name.starts_with('.'))
      return name.substr(1);
    return space.empty() || name.find('.') != std::string::npos ? name : space + '.' + name;
  }

  avro_type& add(avro_kind kind) {
    budget_.charge({});
    return types_.emplace_back(avro_type{kind});
  }
  avro_type* add_primitive(std::string_view name) {
    const auto* found = std::ranges::find(avro_primitives, name);
    if (found == avro_primitives.end())
      return nullptr;
    return &add(static_cast<avro_kind>(found - avro_primitives.begin()));
  }

  const avro_type* find(const std::string& name, const std::string& space) {
    if (const auto* type = add_primitive(name))
      return type;
    budget_.charge(name);
    for (const auto& each : {full_name(name, space), name})
      if (const auto found = named_.find(each); found != named_.end())
        return found->second;
    reject("neither the schema nor its references define the type", name);
  }

  // Several references may each contain the same type, so a later definition replaces the name.
  const avro_type* define(const json& node, std::string_view word, const std::string& outer,
                          int depth) {
    const auto given = node.find("namespace");
    const auto name = full_name(text(member(node, "name")),
                                given != node.end() && given->is_string() ? text(*given) : outer);
    budget_.charge(name);
    auto& type = add(avro_kind::record);
    type.full_name = name;
    named_[name] = &type;
    if (word == "fixed") {
      type.kind = avro_kind::fixed;
      require(member(node, "size").is_number_unsigned(), "the size of a fixed type is no number");
      type.size = member(node, "size").get<std::uint64_t>();
      return annotate(type, node);
    }
    if (word == "enum") {
      type.kind = avro_kind::enumeration;
      for (const auto& each : list(node, "symbols"))
        budget_.charge(type.names.emplace_back(text(each)));
      return &type;
    }
    const auto dot = name.rfind('.');
    const auto space = name.substr(0, dot == std::string::npos ? 0 : dot);
    for (const auto& each : list(node, "fields")) {
      budget_.charge(type.names.emplace_back(text(member(each, "name"))));
      type.parts.push_back(parse(member(each, "type"), space, depth + 1));
    }
    return &type;
  }

  // Avro's specification demands that a logical type which is unknown or invalid is ignored.
  static const avro_type* annotate(avro_type& type, const json& node) {
    const auto name = node.find("logicalType");
    if (name == node.end() || !name->is_string())
      return &type;
    const auto number = [&](const char* key) -> std::int64_t {
      const auto found = node.find(key);
      if (found == node.end())
        return 0;
      return found->is_number_integer() ? found->get<std::int64_t>() : -1;
    };
    type.scale = number("scale");
    const bool valid_decimal =
        number("precision") > 0 && type.scale >= 0 && type.scale <= number("precision");
    for (const auto& each : avro_annotations)
      if (each.name == text(*name) && each.kind == type.kind &&
          (each.size == 0 || each.size == type.size) &&
          (each.logic != avro_logic::decimal || valid_decimal)) {
        type.logic = each.logic;
        type.per_second = each.per_second;
      }
    return &type;
  }

  std::deque<avro_type>& types_;
  schema_budget& budget_;
  std::map<std::string, const avro_type*> named_;
};

// The JSON shows a union as the value of its branch, so two records with the same fields look
// alike. This class collects their names, by the JSON Pointers (RFC 6901) of the values.
class branch_names {
 public:
  /// A step leads to a member of an object, or else to an item of an array.
  struct step {
    std::string_view member{};
    std::optional<std::size_t> item{};
  };

  void enter(step inner) { path_.push_back(inner); }
  void leave() { path_.pop_back(); }
  [[nodiscard]] bool at_root() const noexcept { return path_.empty(); }

  void add(const std::string& name) {
    if (full_)
      return;
    std::string pointer;
    for (const auto& [member, item] : path_) {
      pointer += item ? '/' + std::to_string(*item) : "/";
      for (const char& each : member.substr(0, bytes_max))
        pointer += each == '~' ? "~0" : each == '/' ? "~1" : std::string_view{&each, 1};
    }
    bytes_ += pointer.size() + name.size();
    full_ = bytes_ > bytes_max;
    if (full_)
      return;
    if (std::exchange(empty_, false))
      json_.raw("{");
    json_.name(pointer);
    json_.string(name);
  }

  /// Returns a JSON object, or an empty text without names.
  [[nodiscard]] std::string take() { return empty_ ? "" : json_.take() + '}'; }

 private:
  static constexpr std::size_t bytes_max = 4 * KiB;

  std::vector<step> path_;
  json_writer json_{16 * bytes_max}; ///< Escapes and quotes cannot reach this bound.
  std::size_t bytes_ = 0;
  bool empty_ = true;
  bool full_ = false;
};

// Each step reads or writes at least one byte, so the writer's bound also bounds the time.
class avro_decoder {
 public:
  avro_decoder(byte_reader& from, json_writer& to, decoded_payload& about)
      : from_(from), to_(to), about_(about) {}

  void root(const avro_type& type) {
    about_.type = type.full_name;
    value(type, 0);
    about_.branches = branches_.take();
  }

 private:
  void value(const avro_type& type, int depth) {
    check_depth(depth);
    switch (type.kind) {
    case avro_kind::null:
      return to_.raw("null");
    case avro_kind::boolean:
      return to_.raw(from_.fixed<std::uint8_t>() != 0 ? "true" : "false");
    case avro_kind::int32:
    case avro_kind::int64:
      return integer(type, from_.zigzag());
    case avro_kind::float32:
      return to_.real(std::bit_cast<float>(from_.fixed<std::uint32_t>()));
    case avro_kind::float64:
      return to_.real(std::bit_cast<double>(from_.fixed<std::uint64_t>()));
    case avro_kind::bytes:
      return binary(type, sized(from_));
    case avro_kind::fixed:
      return binary(type, from_.bytes(type.size));
    case avro_kind::string:
      return to_.string(as_text(sized(from_)));
    case avro_kind::enumeration:
      return to_.string(type.names[index(type.names.size(), "an enum has no such symbol")]);
    case avro_kind::choice:
      return branch(type, depth);
    case avro_kind::array:
    case avro_kind::map:
      return blocks(type, depth);
    case avro_kind::record:
      to_.raw("{");
      for (std::size_t at = 0; at < type.parts.size(); ++at) {
        to_.name(type.names[at]);
        part(*type.parts[at], {type.names[at]}, depth);
      }
      return to_.raw("}");
    }
  }

  void part(const avro_type& type, branch_names::step step, int depth) {
    branches_.enter(step);
    value(type, depth + 1);
    branches_.leave();
  }

  void branch(const avro_type& type, int depth) {
    const auto& chosen = *type.parts[index(type.parts.size(), "a union has no such branch")];
    if (branches_.at_root())
      about_.type = chosen.full_name;
    else if (type.has_alternatives && !chosen.full_name.empty())
      branches_.add(chosen.full_name);
    value(chosen, depth + 1);
  }

  static byte_view sized(byte_reader& from) {
    return from.bytes(static_cast<std::uint64_t>(from.zigzag()));
  }

  std::size_t index(std::size_t count, const char* otherwise) {
    const auto at = static_cast<std::uint64_t>(from_.zigzag());
    require(at < count, otherwise);
    return at;
  }

  void blocks(const avro_type& type, int depth) {
    const bool is_map = type.kind == avro_kind::map;
    to_.raw(is_map ? "{" : "[");
    std::size_t items = 0;
    while (auto count = from_.zigzag()) {
      if (count < 0)
        from_.zigzag(); // A negative count is followed by the size of its block.
      for (; count != 0; count += count < 0 ? 1 : -1) {
        if (is_map) {
          const auto key = as_text(sized(from_));
          to_.name(key);
          part(*type.parts[0], {key}, depth);
        } else {
          to_.next();
          part(*type.parts[0], {.item = items++}, depth);
        }
      }
    }
    to_.raw(is_map ? "}" : "]");
  }

  void integer(const avro_type& type, std::int64_t number) {
    require(type.kind == avro_kind::int64 || number == static_cast<std::int32_t>(number),
            "an int has more than 32 bits");
    if (type.logic == avro_logic::date)
      return to_.string(date_text(number));
    if (type.per_second == 0)
      return to_.raw(std::to_string(number));
    const auto rest = number % type.per_second;
    const auto seconds = number / type.per_second - (rest < 0 ? 1 : 0);
    const auto nanoseconds =
        (rest < 0 ? rest + type.per_second : rest) * (1'000'000'000 / type.per_second);
    if (type.logic != avro_logic::time)
      return to_.string(date_time_text(seconds, nanoseconds) +
                        (type.logic == avro_logic::timestamp ? "Z" : ""));
    if (seconds < 0 || seconds >= 86'400) // MySQL's TIME, for one, can exceed a day.
      return to_.raw(std::to_string(number));
    to_.string(clock_text(seconds, nanoseconds));
  }

  void binary(const avro_type& type, byte_view bytes) {
    byte_reader parts{bytes};
    switch (type.logic) {
    case avro_logic::decimal:
      return to_.string(decimal_text(bytes, type.scale));
    case avro_logic::big_decimal:
      bytes = sized(parts);
      return to_.string(decimal_text(bytes, parts.zigzag()));
    case avro_logic::uuid:
      return to_.string(uuid_text(bytes));
    case avro_logic::duration:
      to_.raw("{");
      for (const auto* unit : {"months", "days", "milliseconds"}) {
        to_.name(unit);
        to_.raw(std::to_string(parts.fixed<std::uint32_t>()));
      }
      return to_.raw("}");
    default:
      return to_.base64(bytes);
    }
  }

  byte_reader& from_;
  json_writer& to_;
  decoded_payload& about_;
  branch_names branches_;
};

// Java's and Python's libraries accept the words NaN and Infinity as defaults, although JSON lacks
// them. A decoder needs no defaults, so the function puts the number 0 in their place.
std::string with_finite_numbers(std::string_view text) {
  std::string result;
  while (!text.empty()) {
    std::size_t size = 1;
    if (text.starts_with("NaN") || text.starts_with("Infinity")) {
      text.remove_prefix(text[0] == 'N' ? 3 : 8);
      result += '0';
      continue;
    }
    if (text[0] == '"') {
      while (size < text.size() && text[size] != '"')
        size += text[size] == '\\' ? 2U : 1U;
      ++size;
    } else if (text.starts_with("//")) {
      size = text.find('\n');
    } else if (text.starts_with("/*")) {
      size = std::min(text.find("*/", 2), text.size()) + 2;
    }
    size = std::min(size, text.size());
    result += text.substr(0, size);
    text.remove_prefix(size);
  }
  return result;
}

class avro_schema final : public schema {
 public:
  explicit avro_schema(std::span<const std::string> texts) {
    avro_parser parser{types_, budget_};
    for (const auto& text : texts) {
      require(has_few_brackets(text), "the schema has more than 200,000 opening brackets");
      const auto tree = nlohmann::json::parse(with_finite_numbers(text), nullptr, false, true);
      require(!tree.is_discarded(), "the schema is not JSON");
      root_ = parser.parse(tree, {}, 0);
    }
  }

  [[nodiscard]] std::string_view format() const noexcept override { return "avro"; }
  [[nodiscard]] std::size_t memory_bytes() const noexcept override { return budget_.bytes(); }

 private:
  void write(const encoded_payload& from, json_writer& to, decoded_payload& about) const override {
    // Confluent's serializers write a payload of the plain type "bytes" without its length.
    if (root_->kind == avro_kind::bytes && root_->logic == avro_logic::none &&
        from.id_in != id_place::apicurio_header)
      return to.base64(from.body);
    byte_reader reader{from.body};
    avro_decoder{reader, to, about}.root(*root_);
    require(reader.empty(), "bytes remain behind the value");
  }

  std::deque<avro_type> types_;
  schema_budget budget_;
  const avro_type* root_ = nullptr;
};

} // namespace

std::shared_ptr<const schema> parse_avro(std::span<const std::string> texts) {
  return std::make_shared<const avro_schema>(texts);
}

} // namespace lance::client::schemas
