// The writer builds one line of JSON, and throws `malformed` when the line exceeds its bound.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "client/schemas/bounds.hpp"
#include "runtime/bytes.hpp"

namespace lance::client::schemas {

class json_writer {
 public:
  explicit json_writer(std::size_t bytes_max) noexcept : bytes_max_(bytes_max) {}

  void raw(std::string_view tokens);
  /// Writes a comma, unless an object or an array has just begun.
  void next();
  /// Begins a member of an object.
  void name(std::string_view text);
  /// The text must be UTF-8.
  void string(std::string_view text);
  void base64(byte_view bytes);
  /// Writes the shortest digits that give the same number, or "NaN", "Infinity" or "-Infinity".
  void real(float value);
  void real(double value);

  [[nodiscard]] std::string take() noexcept { return std::move(text_); }

 private:
  void check_room(std::size_t bytes) const;

  std::size_t bytes_max_;
  std::string text_;
};

} // namespace lance::client::schemas
