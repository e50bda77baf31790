#include "actors/kafka/topic_defaults.hpp"

#include <algorithm>

#include "actors/kafka/topic_settings.hpp"
#include "runtime/format_range.hpp"
#include "runtime/saved_text.hpp"

namespace lance::actors::kafka {

std::vector<std::pair<std::string_view, std::string_view>>
split_topic_defaults(std::string_view text) {
  std::vector<std::pair<std::string_view, std::string_view>> all;
  while (!text.empty()) {
    const auto entry = text.substr(0, text.find(';'));
    text.remove_prefix(std::min(entry.size() + 1, text.size()));
    const auto name = entry.substr(0, entry.find('='));
    if (!runtime::trimmed(entry).empty())
      all.emplace_back(runtime::trimmed(name),
                       runtime::trimmed(entry.substr(std::min(name.size() + 1, entry.size()))));
  }
  return all;
}

std::string flaw_of_topic_defaults(std::string_view text) {
  const wire::topic_settings none;
  settings_change change{none, 0, runtime::newest_formats};
  for (const auto& [name, value] : split_topic_defaults(text)) {
    if (value.empty() && name != "cleanup.policy") // An empty policy deletes nothing.
      return "write NAME=VALUE, with semicolons between the settings";
    if (const auto taken = change.apply(config_operation::set, name, value); !taken)
      return taken.error().message;
  }
  const auto members = change.finish();
  return members ? std::string{} : members.error().message;
}

} // namespace lance::actors::kafka
