// The parsers and decoders of this room descend recursively, and leave bad input by an exception.
// The functions of `schema` catch it and return it as a value.
#pragma once

#include <algorithm>
#include <cstddef>
#include <stdexcept>
#include <string>
#include <string_view>

#include "runtime/types.hpp"

namespace lance::client::schemas {

struct malformed : std::runtime_error {
  using std::runtime_error::runtime_error;
};

inline void require(bool condition, const char* otherwise) {
  if (!condition)
    throw malformed{otherwise};
}

/// Returns the beginning of a foreign text in printable ASCII, for an error message.
[[nodiscard]] inline std::string excerpt(std::string_view text, std::size_t most = 200) {
  std::string shown{text.substr(0, most)};
  for (auto& each : shown)
    if (each < ' ' || each > '~')
      each = '?';
  return shown;
}

[[noreturn]] inline void reject(std::string_view sentence, std::string_view name) {
  throw malformed{std::string{sentence} + " '" + excerpt(name) + "'"};
}

/// The bound protects the stack. Protobuf's libraries have the same one.
inline void check_depth(int depth) {
  require(depth <= 100, "the nesting is deeper than 100 levels");
}

/// Tells whether a JSON text may be parsed into a tree, where a bracket takes about 80 bytes.
[[nodiscard]] inline bool has_few_brackets(std::string_view text) noexcept {
  return std::ranges::count(text, '[') + std::ranges::count(text, '{') <= 200'000;
}

/// The budget counts about the memory of a parsed schema, which can be far more than its text,
/// because each full name repeats its namespace.
class schema_budget {
 public:
  /// Counts one type, field or symbol.
  void charge(std::string_view name) {
    if (name.size() > 1024)
      reject("a name is longer than 1,024 bytes:", name);
    bytes_ += 192 + name.size();
    require(bytes_ <= 8 * MiB, "the schema needs more than 8 MiB of memory");
  }
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

 private:
  std::size_t bytes_ = 0;
};

} // namespace lance::client::schemas
