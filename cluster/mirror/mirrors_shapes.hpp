// A shape is the partition count and the settings of a source's topic. These pure functions turn
// shapes into entries of the table of topics, and build the mirror_tables that the tasks read.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "cluster/metadata/topic_checks.hpp"
#include "cluster/mirror/target_cluster.hpp"

namespace lance::cluster::mirror {

/// A local setting names nodes or groups of this cluster, or duplicates another setting. A shape
/// never removes one. It sets only `keep.for.groups`, when the source has added a group.
[[nodiscard]] bool is_local_setting(std::string_view name) noexcept;

/// Returns the entry that creates or changes the topic, or nothing if the topic has the shape.
[[nodiscard]] tl::expected<std::optional<metadata_entry>, wire::mirror_error>
plan_shape(const mirrors& table, const topic_facts& facts, std::string_view link,
           const wire::mirror_shape& shape, std::uint64_t now_s);

/// Returns the entry that deletes a topic in the step `replacing`, or nothing if it is gone.
[[nodiscard]] tl::expected<std::optional<metadata_entry>, wire::mirror_error>
plan_replacement(const mirrors& table, const metadata& topics, std::string_view link,
                 std::string_view name);

/// Builds the tasks' view. A topic's logs end before its first partition that is not placed yet.
[[nodiscard]] mirror_tables mirror_tables_of(const mirrors& table, const metadata& topics,
                                             const topology& places);

} // namespace lance::cluster::mirror
