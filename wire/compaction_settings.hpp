// Shards compact the partitions of a topic by these settings.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/types.hpp"
#include "wire/topic_settings.hpp"

namespace lance::wire {

/// No time of the settings is longer, so that adding one to a clock cannot overflow. A time of this
/// length, 292 years, stands for no limit.
inline constexpr std::uint64_t compaction_ns_max = std::numeric_limits<std::int64_t>::max();
/// A smaller segment.bytes counts as this size, which is the least that Kafka 4 accepts.
inline constexpr std::uint64_t compacted_segment_bytes_min = 1 * MiB;

/// The leader of `__meta` stores this setting as `true` or `false` beside cleanup.policy=compact,
/// from format level 4 on. Clients see it as topic_policy::compact, and cannot set it by its name.
inline constexpr std::string_view compaction_switch_setting = "lance.compact";

/// The defaults are those of wire/known_settings.hpp.
struct compaction_settings {
  std::uint64_t min_lag_ns = 0;
  std::uint64_t max_lag_ns = compaction_ns_max; ///< The value is never below min_lag_ns.
  std::uint64_t delete_retention_ns = 86'400 * s_in_ns;
  std::uint64_t segment_ns = 604'800 * s_in_ns;
  std::uint64_t segment_bytes = 128 * MiB; ///< The node's io.segment_bytes holds if it is smaller.
  double min_dirty_ratio = 0.5;
  friend bool operator==(const compaction_settings&, const compaction_settings&) = default;
};

/// Returns what the stored settings of a topic mean, or nothing if compaction is off. Earlier
/// versions stored numbers outside of Kafka's bounds, and such a number counts as its default.
[[nodiscard]] std::optional<compaction_settings>
compaction_settings_of(const topic_settings& stored) noexcept;

/// Returns whether compaction was switched on or off. A topic that got cleanup.policy=compact below
/// format level 4 has neither, and keeps all its records.
[[nodiscard]] std::optional<bool> compaction_switch_of(const topic_settings& stored) noexcept;

/// Returns whether compaction uses the setting. Copied topics use the two of segments as well.
[[nodiscard]] bool is_for_compaction(std::string_view name) noexcept;
/// Returns whether compaction uses the setting, and Kafka refuses its value.
[[nodiscard]] bool is_invalid_for_compaction(const topic_setting& setting);
/// Returns why Kafka refuses these changes to the settings of compaction, or an empty text.
[[nodiscard]] std::string compaction_flaw_of(const topic_settings& current,
                                             const topic_settings& changes);

} // namespace lance::wire
