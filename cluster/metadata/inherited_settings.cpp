#include "cluster/metadata/inherited_settings.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "cluster/metadata/compaction_switch.hpp"
#include "cluster/metadata/topic_retention.hpp"
#include "runtime/formats.hpp"
#include "wire/remote_settings.hpp"
#include "wire/retention_rule.hpp"
#include "wire/topic_defaults.hpp"

namespace lance::cluster {

namespace {

std::vector<std::string> inherited_by(const topic_policy* current) {
  return current != nullptr ? wire::inherited_names(current->settings) : std::vector<std::string>{};
}

// Returns the value in the form of a node's default.
std::string present_value(const topic_policy& policy, std::string_view name) {
  const auto limits = policy.limits.value_or(wire::retention{});
  if (name == wire::retention_ms_setting)
    return limits.max_age_secs == 0 ? "-1" : std::to_string(limits.max_age_secs) + "000";
  const auto stored = wire::value_of(policy.settings, name);
  if (name == wire::retention_bytes_setting && stored.empty() && limits.max_bytes != 0)
    return std::to_string(limits.max_bytes);
  return std::string{stored};
}

// Returns an empty change if the inherited settings have the values that are due.
wire::topic_policy change_to_defaults(const topic_policy& policy,
                                      const cluster_defaults& defaults) {
  wire::topic_policy change;
  for (const auto& name : wire::inherited_names(policy.settings)) {
    const auto present = present_value(policy, name);
    auto due = wire::value_of(defaults.values, name);
    if (!defaults.complete)
      due = wire::value_keeping_more(name, present, due);
    if (name == "cleanup.policy" && wire::is_tiered(policy.settings)) // It excludes compaction.
      due = wire::value_keeping_more(name, due, "delete");
    if (due != present)
      wire::set_default(change, name, due);
  }
  return change;
}

} // namespace

cluster_defaults combine_defaults(std::span<const std::optional<wire::topic_settings>> nodes) {
  cluster_defaults all{.complete = true};
  const wire::topic_settings* first = nullptr;
  for (const auto& each : nodes) {
    all.complete = all.complete && each && !each->empty();
    if (!each)
      continue;
    first = first != nullptr ? first : &*each;
    all.differ = all.differ || *each != *first;
    if (each->empty())
      continue;
    wire::topic_settings kept;
    for (const auto name : wire::inheritable_settings) {
      auto value = wire::value_of(*each, name);
      if (!all.values.empty())
        value = wire::value_keeping_more(name, wire::value_of(all.values, name), value);
      if (!value.empty())
        wire::set(kept, name, value);
    }
    all.values = std::move(kept);
  }
  return all;
}

tl::expected<wire::topic_change_request, topic_refusal>
with_defaults(const topic_facts& facts, const topic_policy* current,
              wire::topic_change_request request) {
  auto& policy = request.policy;
  // The value may keep more than the default, because a node is down.
  for (const auto& name : inherited_by(current))
    std::erase(policy.settings, wire::topic_setting{name, std::string{wire::inherit_value}});
  if (!wire::asks_to_inherit(policy))
    return request;
  const auto refuse = [](const char* why) {
    return tl::unexpected{
        topic_refusal{errc::invalid_request, wire::kafka::error_code::policy_violation, why}};
  };
  if (facts.defaults.values.empty())
    return refuse("there are no defaults to inherit: set kafka.inherit_defaults on the nodes");
  if (facts.formats < runtime::inherited_settings_level)
    return refuse("topics can inherit settings only after lnc cluster upgrade --finish");
  const auto inherits = [&](std::string_view name) {
    return wire::value_of(policy.settings, name) == wire::inherit_value;
  };
  const bool inherits_cleanup = inherits("cleanup.policy");
  // A default size has Kafka's meaning, whichever client asks for it (with_retention_rule()).
  const bool inherits_size = inherits(wire::retention_bytes_setting);
  request.kafka_errors = request.kafka_errors || inherits_size;
  wire::fill_defaults(policy, facts.defaults.values);
  // That function would take a default that equals the topic's size for a tool's write-back.
  if (inherits_size && current != nullptr && !wire::names_retention_rule(current->settings) &&
      !wire::names_retention_rule(policy.settings) && wire::has_kafka_size_limit(policy.settings) &&
      !facts.default_retention_rule.empty())
    wire::set(policy.settings, wire::retention_rule_setting, facts.default_retention_rule);
  if (inherits_cleanup)
    policy.compact = wire::is_compacted(policy.settings) ? std::optional{true} : std::nullopt;
  if (current == nullptr) {
    policy.partitions = policy.partitions ? policy.partitions : facts.defaults.partitions;
    policy.replicas = policy.replicas ? policy.replicas : facts.defaults.replicas;
  }
  return request;
}

void mark_inherited(const topic_policy* current, const wire::topic_policy& asked,
                    wire::topic_policy& members) {
  const auto before = inherited_by(current);
  auto after = before;
  for (const auto name : wire::inheritable_settings)
    if (wire::value_of(asked.settings, name) == wire::inherit_value)
      after.emplace_back(name);
    else if (wire::names_setting(asked, name))
      std::erase(after, name);
  // A repeated inherit_value gets the mark too, because its entry may have no other member.
  if (after != before)
    wire::set(members.settings, wire::inherited_setting, wire::inherited_mark(after));
}

topic keeping_own_defaults(topic row, const wire::topic_settings& own) {
  if (!own.empty())
    row.policy = merged(row.policy, change_to_defaults(row.policy, {.values = own}));
  return row;
}

std::vector<metadata_entry> default_updates::next(const topic_facts& facts) {
  if (std::exchange(defaults_, facts.defaults) != facts.defaults)
    restart();
  std::vector<metadata_entry> entries;
  if (!next_ || defaults_.values.empty())
    return entries;
  const auto& topics = facts.topics.topics();
  auto at = topics.lower_bound(*next_);
  for (; at != topics.end() && entries.size() < entries_max; ++at) {
    const auto& policy = at->second.policy;
    const wire::topic_change_request request{.policy = change_to_defaults(policy, defaults_),
                                             .kafka_errors = true};
    if (request.policy == wire::topic_policy{})
      continue;
    // Nothing is validated: a default that contradicts a topic's own setting must not hold back a
    // longer retention. The readers of the settings resolve such contradictions.
    auto members = with_compaction_switch(&policy, with_retention_rule(facts, &policy, request));
    if (merged(policy, members) != policy)
      entries.emplace_back(policy_changed{at->first, std::move(members)});
  }
  next_ = at != topics.end() ? std::optional{at->first} : std::nullopt;
  return entries;
}

} // namespace lance::cluster
