// A handler with many parameters reads all of them through this class, and then looks once whether
// one was wrong. A wrong parameter is returned as if it were missing.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "actors/console/route.hpp"

namespace lance::actors::console {

class parameters {
 public:
  explicit parameters(const request& asked) : asked_(asked) {}

  /// Returns the text of a string, a number or a boolean. The `name` of each call is a literal.
  [[nodiscard]] std::optional<std::string> text(std::string_view name);
  [[nodiscard]] std::string required(std::string_view name);
  /// Returns a required parameter that names a topic.
  [[nodiscard]] std::string topic(std::string_view name);
  [[nodiscard]] std::optional<std::uint64_t>
  number(std::string_view name, std::uint64_t least = 0,
         std::uint64_t most = std::numeric_limits<std::uint64_t>::max());
  [[nodiscard]] std::uint64_t required_number(std::string_view name, std::uint64_t most);
  [[nodiscard]] std::optional<bool> flag(std::string_view name);
  /// Returns a member of the body that is an array or an object; a missing one is empty.
  [[nodiscard]] json member(std::string_view name, json::value_t type);
  /// Returns what `parse` makes of the text. The error says that the parameter must be `expected`.
  template <class Parse>
  [[nodiscard]] auto parsed(std::string_view name, Parse parse, std::string_view expected) {
    const auto given = text(name);
    auto value = given ? parse(*given) : std::nullopt;
    if (given && !value)
      reject(name, expected);
    return value;
  }

  void reject(std::string_view name, std::string_view expected);
  /// Returns the first error. A parameter that was never read is an error too, because a
  /// misspelled `dry_run` or `partitions` would otherwise change more than the caller meant.
  [[nodiscard]] std::optional<tl::unexpected<client::failure>> error() const;

 private:
  const request& asked_;
  std::set<std::string_view, std::less<>> read_;
  std::string error_;
};

} // namespace lance::actors::console
