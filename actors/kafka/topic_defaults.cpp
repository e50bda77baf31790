#include "actors/kafka/topic_defaults.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "actors/kafka/topic_settings.hpp"
#include "runtime/format_range.hpp"
#include "runtime/saved_text.hpp"
#include "wire/topic_defaults.hpp"

namespace lance::actors::kafka {

namespace {

std::string why_no_default(std::string_view name, std::string_view value) {
  if (value.empty() && name != "cleanup.policy") // An empty policy deletes nothing.
    return "write NAME=VALUE, with semicolons between the settings";
  if (name == wire::retention_ms_setting)
    return "retention.ms: set kafka.retention_s instead";
  if (wire::find_setting(name) != nullptr && !wire::is_inheritable(name))
    return std::string{name} + ": this setting has no default of the broker; set it on each topic";
  return {};
}

} // namespace

tl::expected<wire::topic_settings, std::string> read_topic_defaults(std::uint64_t retention_s,
                                                                    std::string_view text) {
  const wire::topic_settings none;
  settings_change change{none, 0, runtime::newest_formats};
  while (!text.empty()) {
    const auto entry = text.substr(0, text.find(';'));
    text.remove_prefix(std::min(entry.size() + 1, text.size()));
    if (runtime::trimmed(entry).empty())
      continue;
    const auto equals = std::min(entry.find('='), entry.size());
    const auto name = runtime::trimmed(entry.substr(0, equals));
    const auto value = runtime::trimmed(entry.substr(std::min(equals + 1, entry.size())));
    if (auto why = why_no_default(name, value); !why.empty())
      return tl::unexpected{std::move(why)};
    if (const auto taken = change.apply(config_operation::set, name, value); !taken)
      return tl::unexpected{taken.error().message};
  }
  auto members = change.finish();
  if (!members)
    return tl::unexpected{members.error().message};
  constexpr std::uint64_t seconds_max = std::numeric_limits<std::int64_t>::max() / 1000;
  wire::set(members->settings, wire::retention_ms_setting,
            retention_s == 0 ? "-1" : std::to_string(std::min(retention_s, seconds_max) * 1000));
  return std::move(members->settings);
}

} // namespace lance::actors::kafka
