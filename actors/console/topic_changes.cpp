// The planners create, change and delete a topic.
#include <utility>

#include "actors/console/change_plan.hpp"
#include "client/admin/replica_change.hpp"
#include "client/admin/retention.hpp"
#include "client/records/units.hpp"
#include "runtime/units.hpp"
#include "wire/compaction_settings.hpp"
#include "wire/kept_groups.hpp"
#include "wire/known_settings.hpp"
#include "wire/retention_rule.hpp"
#include "wire/setting_effects.hpp"
#include "wire/topic_defaults.hpp"

namespace lance::actors::console {

namespace {

wire::topic_policy requested_policy(parameters& given) {
  wire::topic_policy policy;
  if (const auto count = given.number("partitions", 1, wire::topic_partitions_max))
    policy.partitions = static_cast<std::uint32_t>(*count);
  if (const auto count = given.number("replicas", 1, wire::topic_replicas_max))
    policy.replicas = static_cast<std::uint32_t>(*count);
  policy.mode = given.parsed("mode", wire::parse_ack_mode, "L1 or L2");
  policy.durability =
      given.parsed("durability", wire::parse_durability, "fsync, written or memory");
  if (const auto ns = given.parsed("max_age", client::parse_duration_ns, "a duration such as 7d"))
    policy.max_age_secs = client::max_age_secs_of(*ns);
  policy.max_bytes = given.parsed("max_bytes", runtime::parse_bytes, "a size such as 10GiB");
  policy.compact = given.flag("compact");
  const auto settings = given.member("settings", json::value_t::object);
  for (const auto& [name, member] : settings.items()) {
    const auto value = member.is_string() ? member.get<std::string>() : member.dump();
    if (name == wire::retention_ms_setting || name == wire::retention_bytes_setting)
      given.reject("settings", "without " + name + ": use max_age or max_bytes");
    else if (wire::find_setting(name) == nullptr)
      given.reject("settings", "settings of topics, which '" + name + "' is not");
    else if (const auto flaw = value.empty() ? "" : wire::flaw_of(name, value); !flaw.empty())
      given.reject("settings", "valid: " + flaw);
    else
      wire::set(policy.settings, name, value);
  }
  return policy;
}

// Adds each member of the policy to the command, and in words to the description.
void describe_policy(change_plan& plan, const wire::topic_policy& policy) {
  const char* separator = ": ";
  const auto add = [&](const char* option, const std::string& value, const std::string& meaning) {
    plan.command.emplace_back(option);
    if (!value.empty())
      plan.command.push_back(value);
    plan.description.append(std::exchange(separator, "; ")) += meaning;
  };
  if (const auto count = policy.partitions)
    add("--partitions", std::to_string(*count), client::show_count(*count, "partition"));
  if (const auto count = policy.replicas)
    add("--replicas", std::to_string(*count), client::show_count(*count, "replica"));
  if (policy.mode)
    add("--mode", std::string{wire::to_text(*policy.mode)},
        policy.mode == ack_mode::l1 ? "the leader alone acknowledges records"
                                    : "a majority of the replicas acknowledges records");
  if (policy.durability) {
    const std::string word{wire::to_text(*policy.durability)};
    add("--durability", word, "durability " + word);
  }
  if (const auto age = policy.max_age_secs)
    add("--max-age", client::show_seconds(*age),
        *age == 0 ? "no limit of age" : client::retention_text({.max_age_secs = age}));
  auto rule = policy.settings;
  std::erase_if(rule, [](const auto& each) { return each.name != wire::retention_rule_setting; });
  if (const auto bytes = policy.max_bytes)
    add("--max-bytes", std::to_string(*bytes),
        *bytes == 0 ? "no limit of size"
                    : client::retention_text({.max_bytes = bytes, .settings = rule}));
  if (policy.compact)
    add(*policy.compact ? "--compact" : "--no-compact", {},
        *policy.compact ? "compaction keeps the newest value of each key" : "no compaction");
  for (const auto& [name, value] : policy.settings)
    add("--setting", name + "=" + value,
        name + (value.empty() ? " has its default" : " is " + value));
  plan.description += '.';
  if (policy.durability && policy.durability != durability::fsync)
    plan.warnings.emplace_back("A power failure can lose acknowledged records.");
}

// Nodes before format level 4 cannot judge a change without making it.
std::optional<client::failure> refusal_of_topic_change(client::admin& server, wire::command code,
                                                       wire::topic_change_request change) {
  if (!server.offers(wire::compaction_feature))
    return std::nullopt;
  change.validate_only = true;
  const auto payload = wire::encode(change);
  const auto reply = server.call({code, as_bytes(payload), wire::command::topic_response});
  return reply ? std::nullopt : std::optional{reply.error()};
}

void warn_of_retention(change_plan& plan, client::admin& server, wire::topic_info topic,
                       const wire::topic_policy& change, client::deadline until) {
  auto& policy = topic.policy;
  const bool deleted_before = wire::has_retention(policy.settings);
  const auto groups_before = wire::kept_groups(policy.settings);
  const bool ends_rule = wire::ends_at_least_rule(policy.settings, change);
  const auto step_before =
      wire::keeps_at_least(policy.settings) ? wire::own_segment_bytes(policy.settings) : 0;
  wire::merge(policy.settings, change.settings);
  if (ends_rule) {
    wire::set(policy.settings, wire::retention_rule_setting, wire::at_most_rule);
    plan.warnings.emplace_back(
        "The size becomes an upper limit, so a partition may keep less than it.");
  }
  const bool limits = change.max_age_secs.value_or(0) != 0 || change.max_bytes.value_or(0) != 0;
  if (!wire::has_retention(policy.settings)) {
    if (limits)
      plan.warnings.emplace_back("The limit has no effect until cleanup.policy includes delete.");
    return;
  }
  if (!limits && deleted_before && !ends_rule &&
      wire::own_segment_bytes(policy.settings) >= step_before &&
      !wire::releases_group(groups_before, wire::kept_groups(policy.settings)))
    return;
  policy.max_age_secs = change.max_age_secs ? change.max_age_secs : policy.max_age_secs;
  policy.max_bytes = change.max_bytes ? change.max_bytes : policy.max_bytes;
  const auto gone = client::estimate_deletion(server, topic, 0, until);
  if (!gone)
    plan.warnings.emplace_back("Retention may delete records for good; they could not be counted.");
  else if (gone->bytes > 0)
    plan.warnings.push_back("Retention deletes about " +
                            client::show_count(gone->records, "record") + " (" +
                            client::show_bytes(gone->bytes) + ") for good.");
}

void warn_of_policy(change_plan& plan, const wire::topic_description& topic,
                    const wire::topic_policy& change) {
  const auto& before = topic.topic.policy;
  if (change.partitions > topic.partitions.size())
    plan.warnings.emplace_back(
        "The new partitions cannot be removed, and keys may map to other partitions.");
  if (change.replicas && change.replicas < before.replicas)
    plan.warnings.push_back("Each partition loses " +
                            client::show_count(*before.replicas - *change.replicas, "replica") +
                            ".");
  if (change.mode == ack_mode::l1 && before.mode == ack_mode::l2)
    plan.warnings.emplace_back("The failure of a leader can lose acknowledged records.");
  if (change.compact.value_or(wire::is_compacted(change.settings)) &&
      !before.compact.value_or(false))
    plan.warnings.emplace_back(
        "Compaction deletes all values but the newest of each key for good.");
  if (wire::ends_tiering(before.settings, change.settings))
    plan.warnings.emplace_back("The records that are only in the bucket and beyond the local "
                               "retention are deleted for good.");
}

// `topic` is the policy before the change, and is empty for a new topic.
void warn_of_settings(change_plan& plan, wire::topic_policy topic, const wire::topic_policy& change,
                      bool copy_all) {
  const bool had_compact_policy = wire::is_compacted(topic.settings);
  wire::merge(topic.settings, change.settings);
  topic.compact = change.compact.value_or(wire::is_compacted(topic.settings) &&
                                          (!had_compact_policy || topic.compact.value_or(false)));
  for (const auto& [name, value] : change.settings)
    if (const auto why = wire::why_without_effect(name, topic, copy_all);
        !value.empty() && !why.empty())
      plan.warnings.push_back("The setting " + name + " has no effect: " + std::string{why} + ".");
}

client::outcome<> change_topic_policy(const request& asked, const std::string& name,
                                      const wire::topic_policy& policy, change_plan& plan) {
  client::admin server{client::without_retries(asked.node)};
  const auto changed = server.set_topic(name, policy);
  if ((policy.replicas || policy.mode) && client::waits_for_replicas(server, name, policy, changed))
    plan.warnings.emplace_back("The new replicas are completed in the background.");
  else if (!changed)
    return tl::unexpected{changed.error()};
  else if (changed->deletes && changed->deletes->in_secs > 0 && changed->deletes->bytes > 0)
    plan.warnings.push_back("The deletion begins in " +
                            client::spell_seconds(changed->deletes->in_secs) +
                            ". Until then, a longer retention keeps the records.");
  return {};
}

} // namespace

planned_change plan_topic_creation(const request& asked, parameters& given) {
  const auto name = given.topic("name");
  auto policy = requested_policy(given);
  if (const auto wrong = given.error())
    return *wrong;
  if (const auto flaw = wire::compaction_flaw_of({}, policy.settings); !flaw.empty())
    return bad_request(flaw);
  client::admin server{asked.node};
  const bool inherits = server.offers(wire::topic_defaults_feature);
  if (!policy.compact.value_or(true)) {
    if (wire::is_compacted(policy.settings))
      return bad_request(
          "a new topic with cleanup.policy=compact is compacted: omit one of the two");
    policy.compact.reset();
    if (inherits && !wire::names_setting(policy, "cleanup.policy")) // The default may compact.
      wire::set(policy.settings, "cleanup.policy", "delete");
  }
  change_plan plan{.description = "Creates topic '" + name + "'", .command = {"topic", "create"}};
  describe_policy(plan, policy);
  plan.command = with_name(plan.command, name);
  warn_of_settings(plan, {}, policy, asked.configured.remote.copy_all);
  if (inherits) {
    wire::inherit_unnamed(policy);
    plan.description += " It inherits all other settings from the brokers, also its retention.";
  }
  plan.refusal = refusal_of_topic_change(server, wire::command::create_topic_x, {name, policy});
  plan.carry_out = [&asked, name, policy](change_plan&) {
    return client::admin{asked.node}.create_topic(name, policy).map([](const auto&) {});
  };
  return plan;
}

planned_change plan_topic_settings(const request& asked, parameters& given) {
  const auto name = given.topic("name");
  const auto policy = requested_policy(given);
  if (const auto wrong = given.error())
    return *wrong;
  if (policy == wire::topic_policy{})
    return bad_request("the request names nothing to change");
  client::admin server{asked.node};
  const auto topic = server.describe_topic(name);
  if (!topic)
    return tl::unexpected{topic.error()};
  change_plan plan{.description = "Changes topic '" + name + "'", .command = {"topic", "set"}};
  describe_policy(plan, policy);
  plan.command = with_name(plan.command, name);
  plan.refusal = refusal_of_topic_change(server, wire::command::set_topic, {name, policy});
  warn_of_policy(plan, *topic, policy);
  if (topic->topic.settings_hidden)
    plan.warnings.emplace_back("An ACL hides the settings of this topic from you, so the change "
                               "may delete records without a warning.");
  else
    warn_of_settings(plan, topic->topic.policy, policy, asked.configured.remote.copy_all);
  warn_of_retention(plan, server, topic->topic, policy, asked.node.until.half());
  plan.carry_out = [&asked, name, policy](change_plan& made) {
    return change_topic_policy(asked, name, policy, made);
  };
  return plan;
}

planned_change plan_topic_deletion(const request& asked, parameters& given) {
  const auto name = given.topic("name");
  if (const auto wrong = given.error())
    return *wrong;
  const auto topic = client::admin{asked.node}.describe_topic(name);
  if (!topic)
    return tl::unexpected{topic.error()};
  const auto bytes = client::stored_bytes(*topic);
  const auto lost = bytes ? client::show_count(client::stored_records(*topic), "record") + " (" +
                                client::show_bytes(*bytes) + ")"
                          : "all its records";
  return change_plan{.description = "Deletes topic '" + name + "' with " + lost + ".",
                     .warnings = {"The deletion cannot be undone."},
                     .command = with_name({"topic", "delete", "--yes"}, name),
                     .carry_out = [&asked, name](change_plan&) {
                       return client::admin{asked.node}.delete_topic(name);
                     }};
}

} // namespace lance::actors::console
