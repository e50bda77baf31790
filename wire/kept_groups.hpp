// A topic may name consumer groups for which its retention waits (`lnc topic set --keep-for`). The
// list is stored as a setting. Kafka has no such setting, so its clients cannot change it, and see
// it only if they ask for it by name: MirrorMaker would copy it to a broker that rejects it.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "wire/topic_settings.hpp"

namespace lance::wire {

inline constexpr std::string_view keep_for_setting = "keep.for.groups";
/// Each node asks for the offsets of each named group every few seconds.
inline constexpr std::size_t kept_groups_max = 16;

/// Returns the groups for which the topic's retention waits.
[[nodiscard]] std::vector<std::string> kept_groups(const topic_settings& all);
/// Returns whether a list can hold the name. Commas divide the items, and blanks around an item are
/// dropped.
[[nodiscard]] bool can_keep_for(std::string_view group) noexcept;
/// Returns what the setting's value has to be, or an empty text if the value is that.
[[nodiscard]] std::string expected_kept_groups(std::string_view value);
/// Returns whether `before` has a group that `after` lacks. Retention may then delete more.
[[nodiscard]] bool releases_group(const std::vector<std::string>& before,
                                  const std::vector<std::string>& after);

} // namespace lance::wire
