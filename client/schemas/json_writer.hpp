// The writer builds one line of JSON, and throws `json_too_long` when the line exceeds its bound.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "client/schemas/bounds.hpp"
#include "runtime/bytes.hpp"

namespace lance::client::schemas {

struct json_too_long : malformed {
  using malformed::malformed;
};

class json_writer {
 public:
  explicit json_writer(std::size_t bytes_max) noexcept : bytes_max_(bytes_max) {}

  void raw(std::string_view tokens);
  /// Writes a comma, unless an object or an array has just begun.
  void next();
  /// Begins a member of an object.
  void name(std::string_view text);
  /// Writes U+FFFD for each byte that is not part of a UTF-8 character.
  void string(std::string_view text);
  void base64(byte_view bytes);
  /// Writes the shortest digits that give the same number, or "NaN", "Infinity" or "-Infinity".
  void real(float value);
  void real(double value);

  [[nodiscard]] bool has_replaced_bytes() const noexcept { return replaced_; }
  /// Discards the line.
  void clear() { *this = json_writer{bytes_max_}; }
  [[nodiscard]] std::string take() noexcept { return std::move(text_); }

 private:
  void check_room(std::size_t bytes) const;
  void escaped(std::string_view text);

  std::size_t bytes_max_;
  std::string text_;
  bool replaced_ = false;
};

} // namespace lance::client::schemas
