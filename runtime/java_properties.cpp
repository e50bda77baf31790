#include "runtime/java_properties.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <utility>

#include "runtime/characters.hpp"
#include "runtime/saved_text.hpp"

namespace lance::runtime {

namespace {

std::string utf8_or_latin1(std::string_view text) {
  auto rest = text;
  while (!rest.empty() && first_character(rest).bytes > 0)
    rest.remove_prefix(first_character(rest).bytes);
  if (rest.empty())
    return std::string{text};
  std::string converted;
  for (const char each : text)
    append_utf8(converted, static_cast<unsigned char>(each));
  return converted;
}

std::string_view after_property_blanks(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(" \t\f"), text.size()));
}

std::optional<std::uint32_t> take_utf16_escape(std::string_view& text) {
  constexpr std::size_t length = 6;
  std::uint32_t unit = 0;
  if (text.size() < length || !text.starts_with("\\u") ||
      std::from_chars(text.data() + 2, text.data() + length, unit, 16).ptr != text.data() + length)
    return std::nullopt;
  text.remove_prefix(length);
  return unit;
}

std::optional<std::uint32_t> take_unicode_escape(std::string_view& text) {
  const auto high = take_utf16_escape(text);
  if (!high || *high < 0xd800 || *high > 0xdfff)
    return high;
  const auto low = take_utf16_escape(text).value_or(0);
  if (*high >= 0xdc00 || low < 0xdc00 || low > 0xdfff)
    return std::nullopt;
  return 0x10000 + ((*high & 0x3ffU) << 10U) + (low & 0x3ffU);
}

// Decodes the text up to the first of `stops` that is not escaped.
std::optional<std::string> take_property_text(std::string_view& text, std::string_view stops) {
  std::string decoded;
  while (!text.empty() && stops.find(text.front()) == std::string_view::npos) {
    if (text.starts_with("\\u")) {
      const auto code = take_unicode_escape(text);
      if (!code)
        return std::nullopt;
      append_utf8(decoded, *code);
    } else if (text.front() == '\\' && text.size() > 1) {
      const auto known = std::string_view{"tnrf"}.find(text[1]);
      decoded += known == std::string_view::npos ? text[1] : "\t\n\r\f"[known];
      text.remove_prefix(2);
    } else {
      decoded += text.front();
      text.remove_prefix(1);
    }
  }
  return decoded;
}

// Joins continuation lines, and counts them in `lines`. A comment gives an empty text.
std::string take_logical_line(std::string_view& text, std::size_t& lines) {
  std::string joined;
  while (!text.empty()) {
    const auto end = std::min(text.find('\n'), text.size());
    const auto line = after_property_blanks(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    ++lines;
    if (joined.empty() && (line.starts_with('#') || line.starts_with('!')))
      break;
    joined += line;
    const auto last = line.find_last_not_of('\\');
    const auto backslashes = last == std::string_view::npos ? line.size() : line.size() - last - 1;
    if (backslashes % 2 == 0)
      break;
    joined.pop_back();
  }
  return joined;
}

} // namespace

tl::expected<java_properties, std::string> parse_java_properties(std::string_view bytes) {
  const auto plain = plain_text(bytes);
  if (!plain)
    return tl::unexpected{plain.error()};
  const auto text = utf8_or_latin1(*plain);
  java_properties properties;
  std::size_t lines = 0;
  for (std::string_view remaining = text; !remaining.empty();) {
    const auto line = lines + 1;
    const auto before = remaining;
    const auto joined = take_logical_line(remaining, lines);
    if (joined.empty())
      continue;
    std::string_view rest = joined;
    auto key = take_property_text(rest, "=: \t\f");
    rest = after_property_blanks(rest);
    if (rest.starts_with('=') || rest.starts_with(':'))
      rest = after_property_blanks(rest.substr(1));
    auto value = take_property_text(rest, "");
    if (!key || !value)
      return tl::unexpected{"line " + std::to_string(line) +
                            R"(: a \uXXXX escape is malformed: write a backslash as \\)"};
    const auto written = before.substr(0, before.size() - remaining.size());
    properties[*std::move(key)] = {*std::move(value), line,
                                   written.find('\\') != std::string_view::npos};
  }
  return properties;
}

} // namespace lance::runtime
