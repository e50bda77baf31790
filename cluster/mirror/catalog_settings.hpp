// A pure function decides which settings of a source's topic the mirrored topic gets.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "wire/topic_settings.hpp"

namespace lance::cluster::mirror {

/// Whether this cluster can use tiered storage for the mirrored topic, or already does.
enum class tiering_support : std::uint8_t { no_bucket, possible, in_use };

struct selected_settings {
  wire::topic_settings kept{};
  std::vector<std::string> left_out{}; ///< Reasons, sized for wire::mirror_topic::left_out.
};

/// Selects the settings to copy from `effective`, which has all settings of the source's topic,
/// including defaults. A value that this cluster applies by default anyway is in neither list.
/// `replicas` is the local replication factor, if it is known.
[[nodiscard]] selected_settings
select_settings(const wire::topic_settings& effective, std::optional<std::uint32_t> replicas,
                tiering_support tiering = tiering_support::no_bucket);

/// Adds `keep.for.groups` with the consumer groups of both sides, if the source names one that the
/// local list `groups` lacks.
void add_kept_groups(selected_settings& to, const wire::topic_settings& effective,
                     std::vector<std::string> groups);

/// Sets the retention rule, so that `retention.bytes` in `kept` means the same as at the source.
/// LANCE before 0.6.0 reports no rule. The mirror then gets none, and the size is an upper limit on
/// both sides.
void add_retention_rule(wire::topic_settings& kept, const wire::topic_settings& effective,
                        bool is_from_lance);

} // namespace lance::cluster::mirror
