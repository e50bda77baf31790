// A topic can inherit settings from the brokers, as in Kafka. Its policy then stores the present
// value, so that all readers of a policy see what is in effect, and a mark says that the value is
// inherited. cluster/metadata/inherited_settings.hpp keeps such values up to date.
//
// A node's defaults are a list of settings, in which a missing one has its built-in value. The list
// always has retention.ms, and is empty on a node without kafka.inherit_defaults.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "wire/topic_settings.hpp"

namespace lance::wire {

struct topic_policy;

/// A node offers this feature in Hello if new topics can inherit its defaults.
inline constexpr std::string_view topic_defaults_feature = "topic_defaults";
/// In a request, this value makes a setting inherited. It is never stored.
inline constexpr std::string_view inherit_value = "inherit";
/// The stored mark: a decimal number with a bit for each inherited setting. Clients see it as
/// topic_info::inherited, and cannot set it.
inline constexpr std::string_view inherited_setting = "lance.inherited";

/// The position of a name is its bit in the mark, so new names go to the end.
inline constexpr auto inheritable_settings = std::to_array<std::string_view>(
    {"cleanup.policy", "delete.retention.ms", "local.retention.bytes", "local.retention.ms",
     "max.compaction.lag.ms", "max.message.bytes", "message.timestamp.after.max.ms",
     "message.timestamp.before.max.ms", "message.timestamp.type", "min.cleanable.dirty.ratio",
     "min.compaction.lag.ms", "retention.bytes", "retention.ms", "segment.bytes", "segment.ms"});

[[nodiscard]] bool is_inheritable(std::string_view name) noexcept;
/// Returns the names that the mark among the stored settings has.
[[nodiscard]] std::vector<std::string> inherited_names(const topic_settings& stored);
/// Returns the mark for these names, which is empty if there are none.
[[nodiscard]] std::string inherited_mark(const std::vector<std::string>& names);

/// Returns whether a change sets or removes the setting, also through a member such as `compact`.
[[nodiscard]] bool names_setting(const topic_policy& change, std::string_view name) noexcept;
/// Returns whether a change makes any setting inherited.
[[nodiscard]] bool asks_to_inherit(const topic_policy& change) noexcept;
/// Lets a new topic inherit all settings that its policy does not name.
void inherit_unnamed(topic_policy& creation);

/// Writes a default into a change. An empty value is the built-in one.
void set_default(topic_policy& change, std::string_view name, std::string_view value);
/// Replaces each inherit_value of a change with the default.
void fill_defaults(topic_policy& change, const topic_settings& defaults);

/// Returns the value of a setting that keeps and admits all records that `first` or `second` does.
/// That is `first` if the two are equivalent. An empty value is the built-in one.
[[nodiscard]] std::string_view value_keeping_more(std::string_view name, std::string_view first,
                                                  std::string_view second) noexcept;

} // namespace lance::wire
