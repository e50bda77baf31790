#include "wire/retention_rule.hpp"

#include <algorithm>

#include "wire/compaction_settings.hpp"
#include "wire/control_json.hpp"

namespace lance::wire {

bool keeps_at_least(const topic_settings& all) noexcept {
  return value_of(all, retention_rule_setting) == at_least_rule;
}

bool names_retention_rule(const topic_settings& changes) noexcept {
  return std::ranges::count(changes, retention_rule_setting, &topic_setting::name) > 0;
}

bool has_kafka_size_limit(const topic_settings& all) noexcept {
  return number_in(value_of(all, retention_bytes_setting)) > 0 ||
         number_in(value_of(all, "local.retention.bytes")) > 0;
}

std::uint64_t own_segment_bytes(const topic_settings& all) noexcept {
  const auto bytes = number_in(value_of(all, "segment.bytes")).value_or(0);
  return bytes > 0 ? std::max(static_cast<std::uint64_t>(bytes), compacted_segment_bytes_min) : 0;
}

bool ends_at_least_rule(const topic_settings& current, const topic_policy& change) noexcept {
  if (!keeps_at_least(current))
    return false;
  if (!names_retention_rule(change.settings))
    return change.max_bytes.value_or(0) != 0;
  const auto rule = value_of(change.settings, retention_rule_setting);
  return rule.empty() || rule == at_most_rule;
}

} // namespace lance::wire
