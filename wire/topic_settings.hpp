// The settings of a topic as they are stored, under Kafka's names, and what they make the broker
// do. wire/known_settings.hpp says which names and values exist.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lance::wire {

inline constexpr std::size_t setting_name_bytes_max = 64;
inline constexpr std::size_t setting_value_bytes_max = 255;
/// A list of throttled replicas may name three replicas of each of 1,024 partitions. Values above
/// setting_value_bytes_max are stored from format level 4 on.
inline constexpr std::size_t long_setting_bytes_max = 30'000;
inline constexpr std::size_t topic_settings_max = 64; ///< Kafka has fewer names.
/// This value stands for a list without items, because an empty value removes a setting.
inline constexpr std::string_view empty_list = "[]";

/// The topic's policy holds the retention that is in effect. These two settings keep the values
/// that a Kafka client gave, so that the client reads them back unchanged.
inline constexpr std::string_view retention_ms_setting = "retention.ms";
inline constexpr std::string_view retention_bytes_setting = "retention.bytes";

struct topic_setting {
  std::string name{};
  std::string value{}; ///< In a change, an empty value restores the default.
  static void layout(auto& self, auto& io, std::size_t bytes_max = setting_value_bytes_max) {
    io(self.name, {.bytes_max = setting_name_bytes_max});
    io(self.value, {.bytes_max = bytes_max});
  }
  friend bool operator==(const topic_setting&, const topic_setting&) = default;
};
/// The settings ascend by name, and each name occurs once.
using topic_settings = std::vector<topic_setting>;

/// Returns the number if the value is a decimal number and nothing else.
[[nodiscard]] std::optional<std::int64_t> number_in(std::string_view value) noexcept;
/// Returns the items of a list such as `a, b` without the blanks around them.
[[nodiscard]] std::vector<std::string_view> items_of(std::string_view list);
/// Returns the text without the blanks and control characters around it.
[[nodiscard]] std::string_view without_blanks(std::string_view text) noexcept;

/// Returns the value that was set, or an empty one if none was.
[[nodiscard]] std::string_view value_of(const topic_settings& all, std::string_view name) noexcept;
void set(topic_settings& all, std::string_view name, std::string_view value);
/// Sets what `changes` has, and removes the settings that have an empty value there.
void merge(topic_settings& all, const topic_settings& changes);
/// Returns whether a value is longer than setting_value_bytes_max.
[[nodiscard]] bool has_long_value(const topic_settings& all) noexcept;

/// A compacted topic keeps the newest record of each key for ever, so its records need keys.
[[nodiscard]] bool is_compacted(const topic_settings& all) noexcept;
/// Retention deletes records only if the cleanup policy has `delete`.
[[nodiscard]] bool has_retention(const topic_settings& all) noexcept;
/// Returns the size of the largest batch that Kafka's producers may send.
[[nodiscard]] std::uint32_t batch_bytes_max(const topic_settings& all) noexcept;

/// These rules hold for the timestamps of the records that Kafka's producers send.
struct timestamp_rules {
  bool log_append_time = false; ///< The broker's time replaces the producer's.
  /// A timestamp may lie so far before the broker's clock, and so far after it.
  std::int64_t before_max_ms = std::numeric_limits<std::int64_t>::max();
  std::int64_t after_max_ms = 3'600'000;
  friend bool operator==(const timestamp_rules&, const timestamp_rules&) = default;
};
[[nodiscard]] timestamp_rules timestamp_rules_of(const topic_settings& all) noexcept;

} // namespace lance::wire
