// The settings of a Kafka broker by their names in server.properties, with their origins and the
// errors found in them. No message quotes a value, because a stray backslash can append a password
// to any of them.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/load.hpp"

namespace lance::config::kafka {

using words = std::initializer_list<std::string_view>;

[[nodiscard]] bool is_one_of(std::string_view text, words all);
[[nodiscard]] bool contains_any(std::string_view text, words all);
[[nodiscard]] bool starts_with_any(std::string_view text, words all);
[[nodiscard]] bool ends_with_any(std::string_view text, words all);
[[nodiscard]] std::string lower_case(std::string_view text);
[[nodiscard]] std::string upper_case(std::string_view text);
[[nodiscard]] std::optional<std::int64_t> whole_number(std::string_view text);

/// Returns the name in lower case, with one dot for each run of `_`, `-` and `.`. The images spell
/// the names of listeners and mechanisms differently, and all spellings agree in this form.
[[nodiscard]] std::string dotted(std::string_view name);

struct broker_setting {
  std::string value{};
  origin from{};
  bool used = false;
};

/// A setting with an empty value counts as absent.
struct broker_settings {
  std::map<std::string, broker_setting> all{};
  std::vector<std::string> errors{};
  std::vector<std::string> notices{};
  bool of_bitnami = false; ///< True if the defaults of Bitnami's image apply.

  void read_file(const std::string& path);

  [[nodiscard]] std::string peek(const std::string& name) const;
  [[nodiscard]] bool has(const std::string& name) const { return !peek(name).empty(); }
  /// Returns the first name that is set, or else the last one.
  [[nodiscard]] std::string first_of(words names) const;
  [[nodiscard]] origin origin_of(const std::string& name) const;
  /// Returns the variable, or the file's line with the name, as the subject of a sentence.
  [[nodiscard]] std::string subject(const std::string& name) const;

  /// Returns the value, and marks the setting as translated.
  std::string take(const std::string& name);
  /// Also rejects a value that is not a number from `least` on.
  std::optional<std::int64_t> take_number(const std::string& name, std::int64_t least);
  void reject(const std::string& name, const std::string& why);
  void note(const std::string& name, const std::string& what);
};

} // namespace lance::config::kafka
