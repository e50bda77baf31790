// The table of the settings that a topic can have: those of Kafka 4.4, with their types, defaults
// and possible values. Most of them have no effect. They are stored and shown all the same, because
// tools fail, or fall back to automatic topics, when a setting is refused.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "wire/topic_settings.hpp"

namespace lance::wire {

/// The types are numbered as in Kafka's responses.
enum class setting_type : std::int8_t {
  boolean = 1,
  text = 2,
  integer = 3,
  long_integer = 5,
  real = 6,
  list = 7,
};

struct known_setting {
  std::string_view name;
  std::string_view default_value;
  setting_type type;
  /// Kafka refuses a number outside of these bounds.
  std::int64_t least = std::numeric_limits<std::int64_t>::min();
  std::int64_t most = std::numeric_limits<std::int64_t>::max();
  /// If this list is not empty, a text or each item of a list has to be one of its items.
  std::string_view choices{};
  bool internal = false; ///< Kafka shows the setting only where it is set.
};

/// Returns all settings of Kafka in the order of their names. find_setting() also knows LANCE's
/// own.
[[nodiscard]] std::span<const known_setting> known_settings() noexcept;
/// Returns null if topics have no setting with this name.
[[nodiscard]] const known_setting* find_setting(std::string_view name) noexcept;

/// Returns why a topic cannot store this value, or an empty text if it can. Numbers are not
/// compared with Kafka's bounds, because backups hold numbers that earlier versions accepted.
[[nodiscard]] std::string flaw_of(std::string_view name, std::string_view value);

/// Returns why Kafka refuses the value of a numeric setting, or an empty text if it is in bounds.
[[nodiscard]] std::string bounds_flaw_of(const known_setting& setting, std::string_view value);

/// Returns the format level from which all nodes understand this value.
[[nodiscard]] std::uint32_t level_of_setting(std::string_view name,
                                             std::string_view value) noexcept;

/// Returns the policy's max_age_secs for retention.ms, and its max_bytes for retention.bytes. There
/// 0 means no limit, and the age has whole seconds. Returns nothing if the value is no number.
[[nodiscard]] std::optional<std::uint64_t> retention_limit_of(std::string_view name,
                                                              std::string_view value) noexcept;

/// Returns the number if the value is a decimal number, with or without a fraction, and nothing
/// else.
[[nodiscard]] std::optional<double> real_in(std::string_view value) noexcept;

} // namespace lance::wire
