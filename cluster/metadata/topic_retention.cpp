#include "cluster/metadata/topic_retention.hpp"

#include <limits>
#include <string>

#include "runtime/formats.hpp"
#include "wire/retention_rule.hpp"

namespace lance::cluster {

namespace {

// Applies to a Kafka client's change of a topic without a rule. Tools write back all the settings
// that they have read, so a size that stays the same also keeps its meaning.
void add_default_rule(const topic_facts& facts, const topic_policy& before,
                      std::uint64_t bytes_before, wire::topic_policy& change) {
  const auto bytes = change.max_bytes.value_or(bytes_before);
  if (bytes == 0 || bytes != bytes_before) {
    if (wire::has_kafka_size_limit(change.settings) && !facts.default_retention_rule.empty())
      wire::set(change.settings, wire::retention_rule_setting, facts.default_retention_rule);
  } else if (bytes > 1 && wire::value_of(before.settings, wire::retention_bytes_setting).empty()) {
    // The limit reads back the same without the setting, and health must not ask about it.
    std::erase_if(change.settings,
                  [](const auto& each) { return each.name == wire::retention_bytes_setting; });
  }
}

void resolve_automatic_rule(std::string_view rule, wire::topic_policy& change) {
  wire::set(change.settings, wire::retention_rule_setting, rule);
  // The setting marks the size as Kafka's, so that health asks the operator for a rule.
  if (const auto bytes = std::to_string(change.max_bytes.value_or(0));
      rule.empty() && wire::number_in(bytes) > 1)
    wire::set(change.settings, wire::retention_bytes_setting, bytes);
}

} // namespace

wire::topic_policy with_retention_rule(const topic_facts& facts, const topic_policy* current,
                                       const wire::topic_change_request& request) {
  auto change = request.policy;
  if (facts.formats < runtime::retention_rule_level)
    return change;
  const auto before = current != nullptr ? *current : topic_policy{};
  const auto stored = wire::value_of(before.settings, wire::retention_rule_setting);
  const bool is_from_kafka = request.kafka_errors;
  if (wire::names_retention_rule(change.settings)) {
    if (wire::value_of(change.settings, wire::retention_rule_setting) == wire::automatic_rule)
      resolve_automatic_rule(stored.empty() ? facts.default_retention_rule : stored, change);
  } else if (!is_from_kafka) {
    if (wire::ends_at_least_rule(before.settings, change))
      wire::set(change.settings, wire::retention_rule_setting, {});
  } else if (stored.empty()) {
    const auto bytes =
        current != nullptr ? before.limits.value_or(facts.usual_limits).max_bytes : 0;
    add_default_rule(facts, before, bytes, change);
  }
  return change;
}

bool awaits_retention_rule(const topic_policy& policy) noexcept {
  const auto& all = policy.settings;
  return wire::number_in(wire::value_of(all, wire::retention_bytes_setting)) > 0 &&
         wire::has_retention(all) && !wire::names_retention_rule(all);
}

storage::retention_policy log_retention_of(const topic_policy& policy, const wire::retention& usual,
                                           bool follows_source) {
  const auto limits = limits_of(policy, usual);
  // The fetcher of a mirror deletes what the source has deleted, and nothing else may.
  auto retention =
      storage::retention_of(follows_source ? 0 : limits.max_age_secs, limits.max_bytes);
  if (limits.max_bytes == 0)
    return retention;
  // In Kafka retention.bytes=0 deletes every segment. The policy has it as a limit of one byte.
  const bool keeps_nothing =
      wire::number_in(wire::value_of(policy.settings, wire::retention_bytes_setting)) == 0;
  if (follows_source) {
    retention.keeps_size = true;
    retention.step_bytes = std::numeric_limits<std::uint64_t>::max();
  } else if (wire::keeps_at_least(policy.settings) && !keeps_nothing) {
    retention.keeps_size = true;
    retention.step_bytes = wire::own_segment_bytes(policy.settings);
  }
  return retention;
}

} // namespace lance::cluster
