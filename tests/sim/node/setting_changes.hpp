// Random changes of a topic's settings, with values that take effect within a history. A change
// may contradict the topic's other settings; the product then refuses it.
#pragma once

#include "cluster/metadata/metadata.hpp"
#include "tests/sim/node/scenario.hpp"

namespace lance::sim {

/// The consumer group that `keep.for.groups` names.
inline constexpr const char* kept_group = "kept";

/// Changes the age or size limit, the retention rule, or the keep-for group.
[[nodiscard]] wire::topic_policy some_retention_change(scenario& world);
/// Changes the local retention, the copy lag, or `remote.log.copy.disable`.
[[nodiscard]] wire::topic_policy some_tiering_change(scenario& world);
/// Changes the lags of compaction, its dirty ratio, or the lifetime of tombstones and segments.
[[nodiscard]] wire::topic_policy some_compaction_change(scenario& world);
[[nodiscard]] wire::topic_policy some_cleanup_policy(scenario& world);
[[nodiscard]] wire::topic_policy tiering_switch(bool enables);
/// Returns a change of these settings, which may have any order.
[[nodiscard]] wire::topic_policy change_of(const wire::topic_settings& settings);

} // namespace lance::sim
