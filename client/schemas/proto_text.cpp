// The parser takes types from .proto text: proto2, proto3 and editions. It skips imports, services,
// extensions and most options, which do not change how a field is decoded.
#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "client/schemas/proto_types.hpp"

namespace lance::client::schemas {

namespace {

/// The index of a name is its proto_kind.
constexpr std::array<std::string_view, 19> proto_scalars{
    "", "double", "float", "int64",  "uint64", "int32",    "fixed64",  "fixed32", "bool",  "string",
    "", "",       "bytes", "uint32", "",       "sfixed32", "sfixed64", "sint32",  "sint64"};

bool is_word_character(char each) noexcept {
  return (each >= 'a' && each <= 'z') || (each >= 'A' && each <= 'Z') ||
         (each >= '0' && each <= '9') || each == '_';
}

class proto_parser {
 public:
  proto_parser(proto_types& types, std::string_view text) : types_(types), rest_(text) {
    if (rest_.starts_with("\xef\xbb\xbf"))
      rest_.remove_prefix(3);
    advance();
  }

  std::vector<const proto_type*> file() {
    const auto settings = proto_parser{*this}.file_settings();
    const auto& scope = settings.package;
    implicit_presence_ = settings.implicit_presence;
    std::vector<const proto_type*> messages;
    const auto add_message = [&](std::string_view name) {
      messages.push_back(message(scope, name, 0));
    };
    while (!token_.empty()) {
      accept_visibility();
      if (accept("message"))
        add_message(word());
      else if (accept("enum"))
        enumeration(scope);
      else if (accept("extend"))
        extension(add_message);
      else if (is_any({"syntax", "edition", "package", "import", "option", "service", ";"}))
        skip_statement();
      else
        unexpected("a definition");
    }
    return messages;
  }

 private:
  struct settings_of_file {
    std::string package{};
    bool implicit_presence = false;
  };

  // The package and the options may stand after the messages to which they apply.
  settings_of_file file_settings() {
    settings_of_file found;
    for (; !token_.empty(); skip_statement()) {
      if (accept("package"))
        found.package = '.' + dotted_name();
      else if (accept("syntax"))
        found.implicit_presence = one_of({"proto2", "proto3"}) == "proto3";
      else if (accept("edition"))
        one_of({"2023", "2024", "2026"});
      else if (accept("option"))
        found.implicit_presence = option(found.implicit_presence);
    }
    return found;
  }
  std::string_view one_of(std::initializer_list<std::string_view> editions) {
    expect("=");
    if (!token_.starts_with('"') && !token_.starts_with('\''))
      unexpected("a string");
    const auto quoted = advance();
    const auto edition = quoted.substr(1, quoted.size() - 2);
    if (std::ranges::find(editions, edition) == editions.end())
      reject(unknown_edition, edition);
    return edition;
  }

  void skip_space() {
    while (!rest_.empty()) {
      if (static_cast<unsigned char>(rest_[0]) <= ' ') {
        rest_.remove_prefix(1);
      } else if (rest_.starts_with("//")) {
        rest_.remove_prefix(std::min(rest_.find('\n'), rest_.size()));
      } else if (rest_.starts_with("/*")) {
        const auto end = rest_.find("*/", 2);
        require(end != std::string_view::npos, "a comment does not end");
        rest_.remove_prefix(end + 2);
      } else {
        return;
      }
    }
  }

  // Returns the current token, and reads the next one. The token at the end of the text is empty.
  std::string_view advance() {
    skip_space();
    std::size_t size = rest_.empty() ? 0 : 1;
    if (rest_.starts_with('"') || rest_.starts_with('\'')) {
      while (size < rest_.size() && rest_[size] != rest_[0])
        size += rest_[size] == '\\' ? 2U : 1U;
      require(size < rest_.size(), "a string does not end");
      ++size;
    } else if (size > 0 && is_word_character(rest_[0])) {
      while (size < rest_.size() && is_word_character(rest_[size]))
        ++size;
    }
    const auto next = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return std::exchange(token_, next);
  }

  [[noreturn]] void unexpected(std::string_view wanted) const {
    reject("the text needs " + std::string{wanted} + " in place of",
           std::string{token_} + std::string{rest_.substr(0, 40)});
  }
  [[nodiscard]] bool is_any(std::initializer_list<std::string_view> tokens) const {
    return std::ranges::find(tokens, token_) != tokens.end();
  }
  bool accept(std::string_view token) {
    const bool found = token_ == token;
    if (found)
      advance();
    return found;
  }
  void accept_visibility() {
    if (is_any({"export", "local"}))
      if (auto ahead = *this; !ahead.advance().empty() && ahead.is_any({"message", "enum"}))
        advance();
  }
  void expect(std::string_view token) {
    if (!accept(token))
      unexpected(token);
  }
  std::string_view word() {
    if (token_.empty() || !is_word_character(token_[0]))
      unexpected("a name or a number");
    return advance();
  }
  std::string dotted_name() {
    std::string name = accept(".") ? "." : "";
    name += word();
    while (accept("."))
      name.append(".").append(word());
    return name;
  }
  std::int64_t integer() {
    const bool negative = accept("-");
    auto digits = word();
    const bool hex = digits.starts_with("0x") || digits.starts_with("0X");
    const int base = hex ? 16 : digits.starts_with('0') ? 8 : 10;
    digits.remove_prefix(hex ? 2 : 0);
    std::uint32_t value = 0;
    const auto* end = digits.data() + digits.size();
    if (const auto read = std::from_chars(digits.data(), end, value, base);
        read.ec != std::errc{} || read.ptr != end)
      reject("the text needs a number of 32 bits in place of", digits);
    return negative ? -std::int64_t{value} : std::int64_t{value};
  }

  // Returns the current token, and counts the brackets that are open after it.
  std::string_view advance_counting(std::size_t& open) {
    const bool closes = is_any({"}", "]"});
    require(!token_.empty() && (!closes || open > 0), "a statement does not end");
    if (closes)
      --open;
    else if (is_any({"{", "["}))
      ++open;
    return advance();
  }
  // Skips up to a semicolon or the end of a block.
  void skip_statement() {
    for (std::size_t open = 0;;)
      if (const auto token = advance_counting(open); open == 0 && (token == "}" || token == ";"))
        return;
  }

  // Reads one option, and returns whether the presence of fields is implicit after it. The feature
  // has the form `features.field_presence = IMPLICIT` or `features = { field_presence: IMPLICIT }`.
  bool option(bool implicit_presence) {
    const bool is_feature = token_ == "features";
    for (std::size_t open = 0; open > 0 || !is_any({",", "]", ";"});)
      if (advance_counting(open) == "field_presence" && is_feature && (accept("=") || accept(":")))
        implicit_presence = token_ == "IMPLICIT";
    return implicit_presence;
  }
  // Reads the options of a field or an enum value, if it has any. Returns the same as option().
  bool options(bool implicit_presence = false) {
    if (!accept("["))
      return implicit_presence;
    for (bool more = true; more; more = accept(","))
      implicit_presence = option(implicit_presence);
    expect("]");
    return implicit_presence;
  }

  // A group defines a message in the scope around `extend`, and message indexes count it.
  template <class AddMessage>
  void extension(const AddMessage& add_message) {
    dotted_name();
    for (expect("{"); !accept("}");) {
      if (is_any({"optional", "required", "repeated"}))
        advance();
      if (accept("group")) {
        const auto name = word();
        expect("=");
        integer();
        options();
        if (token_ == "{") {
          add_message(name);
          continue;
        }
      }
      skip_statement();
    }
  }

  void enumeration(const std::string& scope) {
    auto& type = types_.add_type(scope, word());
    type.is_enum = true;
    for (expect("{"); !accept("}");) {
      if (is_any({"option", "reserved", ";"})) {
        skip_statement();
        continue;
      }
      const auto name = word();
      expect("=");
      types_.add_symbol(type, static_cast<std::int32_t>(integer()), name);
      options();
      expect(";");
    }
  }

  proto_type* message(const std::string& scope, std::string_view name, int depth) {
    check_depth(depth);
    auto& type = types_.add_type(scope, name);
    std::uint64_t oneofs = 0;
    std::size_t maps = 0;
    for (expect("{"); !accept("}");) {
      accept_visibility();
      if (accept("message")) {
        nested_message(type, word(), maps, depth);
      } else if (accept("enum")) {
        enumeration(type.name);
      } else if (accept("oneof")) {
        oneof(type, ++oneofs, maps, depth);
      } else if (accept("option")) {
        if (accept("map_entry") && accept("="))
          type.is_map_entry = token_ == "true";
        skip_statement();
      } else if (accept("extend")) {
        extension([&](std::string_view group) { nested_message(type, group, maps, depth); });
      } else if (is_any({"reserved", "extensions", ";"})) {
        skip_statement();
      } else {
        field(type, 0, maps, depth);
      }
    }
    return &type;
  }

  // The parameter `maps` counts the maps that the text of `in` has had so far.
  const proto_type& nested_message(proto_type& in, std::string_view name, std::size_t& maps,
                                   int depth) {
    auto* type = message(in.name, name, depth + 1);
    type->maps_before = maps;
    if (type->is_map_entry)
      ++maps;
    else
      in.messages.push_back(type);
    return *type;
  }

  void oneof(proto_type& in, std::uint64_t number, std::size_t& maps, int depth) {
    word();
    for (expect("{"); !accept("}");) {
      if (is_any({"option", ";"}))
        skip_statement();
      else
        field(in, number, maps, depth);
    }
  }

  static proto_field field_of(std::string type_name) {
    const auto* scalar = std::ranges::find(proto_scalars, type_name);
    if (scalar == proto_scalars.end())
      return {.type_name = std::move(type_name)};
    return {.kind = static_cast<proto_kind>(scalar - proto_scalars.begin())};
  }

  void field(proto_type& in, std::uint64_t oneof_number, std::size_t& maps, int depth) {
    const bool repeated = accept("repeated");
    const bool labelled = !repeated && (accept("optional") || accept("required"));
    auto made = field_of(dotted_name());
    made.repeated = repeated;
    made.oneof = oneof_number;
    if (made.type_name == "map" && accept("<")) {
      made.type_name = map_entry(in);
      made.repeated = true;
      ++maps;
    }
    const auto name = word();
    made.name = name;
    expect("=");
    const auto number = static_cast<std::uint64_t>(integer());
    made.implicit_presence = options(implicit_presence_ && !labelled);
    if (made.type_name == "group" && token_ == "{") {
      made.type_name = nested_message(in, name, maps, depth).name;
      for (auto& each : made.name)
        if (each >= 'A' && each <= 'Z')
          each = static_cast<char>(each - 'A' + 'a');
    } else {
      expect(";");
    }
    types_.add_field(in, number, std::move(made));
  }

  // The entry gets a name that no text can have.
  std::string map_entry(const proto_type& in) {
    auto key = field_of(dotted_name());
    expect(",");
    auto value = field_of(dotted_name());
    expect(">");
    auto& entry = types_.add_type(in.name, std::string{token_} + " entry");
    entry.is_map_entry = true;
    key.name = "key";
    value.name = "value";
    types_.add_field(entry, 1, std::move(key));
    types_.add_field(entry, 2, std::move(value));
    return entry.name;
  }

  proto_types& types_;
  std::string_view rest_;
  std::string_view token_;
  bool implicit_presence_ = false; ///< The default of the file.
};

} // namespace

std::vector<const proto_type*> proto_types::add_text(std::string_view text) {
  return proto_parser{*this, text}.file();
}

} // namespace lance::client::schemas
