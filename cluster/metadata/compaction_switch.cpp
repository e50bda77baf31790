#include "cluster/metadata/compaction_switch.hpp"

#include <utility>

#include "wire/compaction_settings.hpp"

namespace lance::cluster {

namespace {

// A topic keeps the limits of age and size that it has or gets.
const char* compacting_policy(const topic_policy& current, const wire::topic_policy& members) {
  const auto limits = limits_of(current, {});
  const bool limited = members.max_age_secs.value_or(limits.max_age_secs) != 0 ||
                       members.max_bytes.value_or(limits.max_bytes) != 0;
  return limited ? "compact,delete" : "compact";
}

} // namespace

wire::topic_policy with_compaction_switch(const topic_policy* current, wire::topic_policy members) {
  const auto before = current != nullptr ? *current : topic_policy{};
  auto wanted = std::exchange(members.compact, std::nullopt);
  auto after = before.settings;
  wire::merge(after, members.settings);
  if (!wire::is_compacted(after)) {
    if (!wanted.value_or(false)) {
      if (wanted || wire::compaction_switch_of(before.settings))
        wire::set(members.settings, wire::compaction_switch_setting, {});
      return members;
    }
    wire::set(members.settings, "cleanup.policy", compacting_policy(before, members));
  }
  // A new topic needs the explicit member, because the restore of an earlier version creates its
  // topics with the policy alone. A tool that repeats the policy of a topic changes nothing.
  if (!wanted && current != nullptr && !wire::is_compacted(before.settings))
    wanted = true;
  if (!wanted)
    return members;
  wire::set(members.settings, wire::compaction_switch_setting, *wanted ? "true" : "false");
  // Invalid values of an earlier version count as their defaults, and now read back as these.
  for (const auto& each : before.settings)
    if (*wanted && wire::is_invalid_for_compaction(each) &&
        wire::value_of(members.settings, each.name).empty())
      wire::set(members.settings, each.name, {});
  return members;
}

} // namespace lance::cluster
