// A pure function decides which settings of a source's topic the mirrored topic gets.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "wire/topic_settings.hpp"

namespace lance::cluster::mirror {

/// The value says how far this cluster can tier the mirrored topic.
enum class tiering_support : std::uint8_t { no_bucket, possible, in_use };

struct selected_settings {
  wire::topic_settings kept{};
  std::vector<std::string> left_out{}; ///< The texts fit into wire::mirror_topic::left_out.
};

/// `effective` has all settings of the source, with its defaults. A value that means the same here
/// without being stored is in neither list. `replicas` is the number of the topic's replicas here,
/// if it is known.
[[nodiscard]] selected_settings
select_settings(const wire::topic_settings& effective, std::optional<std::uint32_t> replicas,
                tiering_support tiering = tiering_support::no_bucket);

/// Adds `keep.for.groups` if the source names a group that the topic here does not keep for yet.
void add_kept_groups(selected_settings& to, const wire::topic_settings& effective,
                     std::vector<std::string> groups);

/// Gives a size limit in `kept` the meaning that it has at the source. LANCE before 0.6.0 reports
/// no rule, so the mirror gets none, and has an upper limit too.
void add_retention_rule(wire::topic_settings& kept, const wire::topic_settings& effective,
                        bool is_from_lance);

} // namespace lance::cluster::mirror
