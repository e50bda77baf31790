#include "client/cli/apply/apply_effects.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "client/cli/output/acl_warning.hpp"
#include "client/cli/output/setting_notice.hpp"
#include "cluster/security/acl_flaws.hpp"
#include "cluster/security/acl_table.hpp"
#include "wire/identity.hpp"
#include "wire/known_settings.hpp"
#include "wire/retention_rule.hpp"

namespace lance::client::cli {

namespace {

// Returns the policy that a topic has after a change, by the rules of the leader of `__meta`.
wire::topic_policy policy_after(wire::topic_policy topic, const wire::topic_policy& change) {
  const bool had_compact_policy = wire::is_compacted(topic.settings);
  const auto take = [&](auto... member) {
    ((topic.*member = change.*member ? change.*member : topic.*member), ...);
  };
  using policy = wire::topic_policy;
  take(&policy::partitions, &policy::replicas, &policy::mode, &policy::durability,
       &policy::max_age_secs, &policy::max_bytes);
  wire::merge(topic.settings, change.settings);
  if (change.compact.value_or(false) && !wire::is_compacted(topic.settings))
    wire::set(topic.settings, "cleanup.policy",
              has_own_limit(topic) ? "compact,delete" : "compact");
  topic.compact = wire::is_compacted(topic.settings) &&
                  change.compact.value_or(!had_compact_policy || topic.compact.value_or(false));
  return topic;
}

// Returns the fields in a form in which two topics that behave alike have the same ones.
manifest_fields effective_fields(wire::topic_policy topic) {
  const bool deletes = wire::has_retention(topic.settings);
  topic.max_age_secs = deletes ? topic.max_age_secs.value_or(0) : 0;
  topic.max_bytes = deletes ? topic.max_bytes.value_or(0) : 0;
  std::erase_if(topic.settings, [](const wire::topic_setting& each) {
    const auto* const known = wire::find_setting(each.name);
    return known != nullptr && known->default_value == each.value;
  });
  return fields_of(topic);
}

// Returns the fields of an existing topic that a new topic with the same entry would not have.
std::string fields_left_over(const wire::topic_policy& entry, wire::topic_policy topic,
                             const wire::topic_policy& usual) {
  // A cluster of fewer than three nodes gives its default topic fewer replicas than it asks for.
  const bool has_usual_replicas =
      !usual.replicas ||
      (topic.replicas >= usual.replicas && topic.replicas <= std::max(*usual.replicas, 3U));
  const auto fresh = policy_after({.partitions = 1,
                                   .replicas = has_usual_replicas ? topic.replicas : usual.replicas,
                                   .mode = usual.mode ? usual.mode : topic.mode,
                                   .durability = durability::fsync},
                                  entry);
  if (wire::value_of(entry.settings, wire::retention_rule_setting) == wire::automatic_rule)
    wire::set(topic.settings, wire::retention_rule_setting, wire::automatic_rule); // Any rule fits.
  // Without `delete` in its policy a topic has no limits to compare, and the policy is named.
  const bool compares_limits = wire::has_retention(topic.settings);
  const auto expected = effective_fields(fresh);
  std::string text;
  for (const auto& field : effective_fields(std::move(topic)))
    if (!std::ranges::contains(expected, field) &&
        (compares_limits || !field.first.starts_with("max_")))
      text += (text.empty() ? "" : ", ") + field.first + " = " + field.second;
  return text;
}

void warn_of_inert_keys(std::vector<std::string>& to, const std::string& subject,
                        const wire::topic_policy& entry, const wire::topic_policy& topic) {
  if (has_own_limit(entry) && !wire::has_retention(topic.settings))
    to.push_back(subject + "max_age and max_bytes have no effect until the entry has "
                           "settings.\"cleanup.policy\" with delete, such as \"compact,delete\"");
  for (const auto& each : settings_without_effect(entry.settings, topic))
    to.push_back(subject + each);
}

void warn_of_acl(std::vector<std::string>& to, const std::string& place, const wire::acl& entry) {
  if (const auto warning = warning_of(entry); !warning.empty())
    to.push_back(place + warning);
}

// Tokens in the files of nodes are not listed, so an unknown name is no mistake. The cluster does
// not store the users of certificates and of issuers, whose names have `=` or `:`.
void warn_of_unknown_users(std::vector<std::string>& to, const manifest& wanted,
                           std::set<std::string> known) {
  const auto check = [&](const std::string& identity, manifest_line line) {
    constexpr std::string_view token = "token:";
    if (identity.starts_with(token) &&
        identity.find_first_of("=:", token.size()) == std::string::npos &&
        known.insert(identity).second)
      to.push_back(wanted.place(line) + "the cluster has no user or token '" +
                   wire::unescaped_name(identity.substr(token.size())) +
                   "': check the name, unless it is a token in the files of the nodes");
  };
  for (const auto& [acl, line] : wanted.acls)
    if (cluster::why_never_matches(acl).empty())
      check(cluster::identity_of(acl.principal).value_or(""), line);
  for (const auto& [key, rule] : wanted.rules)
    check(key.first, rule.line);
  for (const auto& [identity, quota] : wanted.quotas) // A client id may follow the identity.
    check(identity.substr(0, identity.find(' ')), quota.line);
}

} // namespace

std::vector<std::string> warnings_of_file(const manifest& wanted) {
  std::vector<std::string> warnings;
  for (const auto& [acl, line] : wanted.acls)
    warn_of_acl(warnings, wanted.place(line), acl);
  for (const auto& [name, topic] : wanted.topics)
    warn_of_inert_keys(warnings, wanted.place(topic.line) + "topic '" + name + "': ", topic.policy,
                       policy_after({}, topic.policy));
  return warnings;
}

std::vector<std::string> warnings_of_run(const manifest& wanted, const manifest& current,
                                         std::span<const apply_change> changes,
                                         const std::string& caller,
                                         const wire::topic_policy& usual) {
  std::set<std::string> identities{caller};
  for (const auto* from : {&wanted, &current})
    for (const auto& [name, user] : from->users)
      identities.insert(wire::user_identity(name));
  std::map<std::string, wire::topic_policy> topic_changes;
  bool prunes_acls = false;
  for (const auto& each : changes)
    if (each.kind == apply_kind::topic)
      topic_changes[each.name] = each.policy;
    else if (each.kind == apply_kind::user && each.action == apply_action::remove)
      identities.erase(wire::user_identity(each.name));
    else if (each.kind == apply_kind::acl && each.action == apply_action::remove)
      prunes_acls = true;

  std::vector<std::string> warnings;
  for (const auto& [acl, line] : wanted.acls)
    warn_of_acl(warnings, wanted.place(line), acl);
  for (const auto& [acl, line] : current.acls)
    if (!prunes_acls && !wanted.acls.contains(acl))
      warn_of_acl(warnings, "the stored ", acl);
  warn_of_unknown_users(warnings, wanted, std::move(identities));
  for (const auto& [name, entry] : wanted.topics) {
    const auto subject = wanted.place(entry.line) + "topic '" + name + "': ";
    const auto stored = current.topics.find(name);
    const bool exists = stored != current.topics.end();
    const auto topic =
        policy_after(exists ? stored->second.policy : wire::topic_policy{}, topic_changes[name]);
    warn_of_inert_keys(warnings, subject, entry.policy, topic);
    if (const auto kept = exists ? fields_left_over(entry.policy, topic, usual) : std::string{};
        !kept.empty())
      warnings.push_back(subject + "it keeps what the entry leaves out: " + kept);
  }
  return warnings;
}

} // namespace lance::client::cli
