#include "client/records/scan_cursor.hpp"

#include <array>
#include <charconv>

#include "wire/control_json.hpp"

namespace lance::client {

namespace {

constexpr int cursor_base = 36;

std::string cursor_digits(std::uint64_t number) {
  std::array<char, 13> digits{};
  return {digits.data(), std::to_chars(digits.begin(), digits.end(), number, cursor_base).ptr};
}

bool read_cursor_pair(std::string_view text, std::uint64_t& first, std::uint64_t& second) {
  const auto read = [](std::string_view digits, std::uint64_t& number) {
    const auto [end, fault] = std::from_chars(digits.begin(), digits.end(), number, cursor_base);
    return fault == std::errc{} && end == digits.end();
  };
  const auto dash = text.find('-');
  return dash != text.npos && read(text.substr(0, dash), first) &&
         read(text.substr(dash + 1), second);
}

} // namespace

std::string encode_cursor(const scan_cursor& cursor) {
  std::string text{cursor.backward ? "n" : "o"};
  text += cursor_digits(cursor.topic) + "-" + cursor_digits(cursor.created_at);
  for (const auto& place : cursor.places) {
    text += '_';
    if (place)
      text += cursor_digits(place->offset.value) + "-" + cursor_digits(place->record.value);
  }
  return text;
}

std::optional<scan_cursor> parse_cursor(std::string_view text) {
  scan_cursor cursor{.backward = text.starts_with('n')};
  if (!cursor.backward && !text.starts_with('o'))
    return std::nullopt;
  const auto next_part = [&text] {
    text.remove_prefix(1);
    const auto part = text.substr(0, text.find('_'));
    text.remove_prefix(part.size());
    return part;
  };
  if (!read_cursor_pair(next_part(), cursor.topic, cursor.created_at))
    return std::nullopt;
  while (!text.empty()) {
    const auto part = next_part();
    scan_place place;
    if (cursor.places.size() == wire::topic_partitions_max ||
        (!part.empty() && !read_cursor_pair(part, place.offset.value, place.record.value)))
      return std::nullopt;
    cursor.places.push_back(part.empty() ? std::nullopt : std::optional{place});
  }
  return cursor;
}

} // namespace lance::client
