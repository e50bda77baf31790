#include "wire/kept_groups.hpp"

#include <algorithm>

#include "wire/group_commands.hpp"

namespace lance::wire {

std::vector<std::string> kept_groups(const topic_settings& all) {
  std::vector<std::string> groups;
  if (const auto value = value_of(all, keep_for_setting); value != empty_list)
    for (const auto name : items_of(value))
      if (std::ranges::find(groups, name) == groups.end())
        groups.emplace_back(name);
  return groups;
}

bool can_keep_for(std::string_view group) noexcept {
  return valid_group_name(group) && group.find(',') == std::string_view::npos &&
         without_blanks(group) == group && group != empty_list;
}

std::string expected_kept_groups(std::string_view value) {
  const auto names = items_of(value);
  const bool has_controls =
      std::ranges::any_of(value, [](char c) { return static_cast<unsigned char>(c) < ' '; });
  if (value == empty_list || (!has_controls && !names.empty() && names.size() <= kept_groups_max &&
                              std::ranges::all_of(names, can_keep_for)))
    return {};
  return "a list of at most " + std::to_string(kept_groups_max) +
         " names of consumer groups, with commas between them";
}

bool releases_group(const std::vector<std::string>& before, const std::vector<std::string>& after) {
  return std::ranges::any_of(
      before, [&](const auto& name) { return std::ranges::find(after, name) == after.end(); });
}

} // namespace lance::wire
