#include "client/schemas/json_writer.hpp"

#include <array>
#include <charconv>
#include <cmath>

#include "client/records/text.hpp"

namespace lance::client::schemas {

namespace {

void write_real(json_writer& to, auto value) {
  if (std::isnan(value))
    return to.string("NaN");
  if (std::isinf(value))
    return to.string(value < 0 ? "-Infinity" : "Infinity");
  std::array<char, 32> digits{};
  to.raw({digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr});
}

/// Returns the length of the UTF-8 character at the front, or 0 if there is none.
std::size_t character_bytes(std::string_view text) noexcept {
  const auto first = static_cast<unsigned char>(text[0]);
  const std::size_t length = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : first >= 0xc0 ? 2 : 1;
  return valid_utf8(as_bytes(text.substr(0, length))) ? length : 0;
}

} // namespace

void json_writer::check_room(std::size_t bytes) const {
  if (text_.size() + bytes > bytes_max_)
    throw json_too_long{"the JSON would be longer than " + std::to_string(bytes_max_) + " bytes"};
}

void json_writer::raw(std::string_view tokens) {
  check_room(tokens.size());
  text_ += tokens;
}

void json_writer::next() {
  if (!text_.ends_with('{') && !text_.ends_with('['))
    raw(",");
}

void json_writer::name(std::string_view text) {
  next();
  string(text);
  raw(":");
}

void json_writer::string(std::string_view text) {
  raw("\"");
  std::size_t begin = 0;
  if (!valid_utf8(as_bytes(text))) {
    replaced_ = true;
    for (std::size_t at = 0; at < text.size();) {
      if (const auto length = character_bytes(text.substr(at)); length > 0) {
        at += length;
        continue;
      }
      escaped(text.substr(begin, at - begin));
      raw("\xef\xbf\xbd");
      begin = ++at;
    }
  }
  escaped(text.substr(begin));
  raw("\"");
}

// Escapes can make a text six times as long, so the bound is checked after each piece.
void json_writer::escaped(std::string_view text) {
  for (std::size_t at = 0; at < text.size(); at += 4 * KiB) {
    const auto opening_quote = text_.size();
    append_json_string(text_, text.substr(at, 4 * KiB));
    text_.erase(opening_quote, 1).pop_back();
    check_room(0);
  }
}

void json_writer::base64(byte_view bytes) {
  check_room(bytes.size() / 3 * 4);
  raw("\"");
  append_base64(text_, bytes);
  raw("\"");
}

void json_writer::real(float value) {
  write_real(*this, value);
}

void json_writer::real(double value) {
  write_real(*this, value);
}

} // namespace lance::client::schemas
