#include "client/cli/apply/apply_plan.hpp"

#include <algorithm>

#include "client/cli/input/units.hpp"
#include "client/cli/output/acl_warning.hpp"
#include "cluster/security/access.hpp"
#include "cluster/security/acl_flaws.hpp"
#include "cluster/security/acl_table.hpp"
#include "cluster/security/acl_words.hpp"
#include "runtime/shell_word.hpp"
#include "wire/compaction_settings.hpp"
#include "wire/kept_groups.hpp"
#include "wire/remote_settings.hpp"
#include "wire/retention_rule.hpp"
#include "wire/topic_defaults.hpp"

namespace lance::client::cli {

namespace {

// `before` is absent for a new entry.
std::vector<std::string> field_changes(const std::optional<manifest_fields>& before,
                                       const manifest_fields& after) {
  std::vector<std::string> details;
  for (const auto& [key, value] : after) {
    if (!before) {
      details.push_back(key + " = " + value);
      continue;
    }
    const auto known = std::ranges::find(*before, key, &manifest_fields::value_type::first);
    const auto previous = known != before->end() ? known->second : "default";
    if (previous != value)
      details.push_back(key + " = " + previous + " -> " + (value == "\"\"" ? "default" : value));
  }
  return details;
}

// A size and its rule are sent together, because a size alone is an upper limit. The rule `auto`
// changes nothing while the size stays the same.
void plan_retention_rule(const wire::topic_policy& wanted, const wire::topic_policy& current,
                         wire::topic_policy& change) {
  constexpr auto name = wire::retention_rule_setting;
  auto rule = wire::value_of(wanted.settings, name);
  if (rule == wire::automatic_rule) {
    std::erase_if(change.settings, [&](const auto& each) { return each.name == name; });
    if (wire::names_retention_rule(current.settings))
      rule = wire::value_of(current.settings, name);
  }
  if (change.max_bytes.value_or(0) != 0 &&
      (!rule.empty() || wire::keeps_at_least(current.settings)))
    wire::set(change.settings, name, rule);
}

// A value of the file becomes the topic's own, even if it equals the inherited one: otherwise a
// changed default would replace it. The other inherited settings are not pruned.
void plan_inherited(const wire::topic_policy& wanted, const std::vector<std::string>& inherited,
                    wire::topic_policy& change) {
  for (const auto& name : inherited) {
    if (name == wire::retention_ms_setting)
      change.max_age_secs = wanted.max_age_secs;
    else if (name == wire::retention_bytes_setting)
      change.max_bytes = wanted.max_bytes;
    else if (std::ranges::contains(wanted.settings, name, &wire::topic_setting::name))
      wire::set(change.settings, name, wire::value_of(wanted.settings, name));
    else
      std::erase(change.settings, wire::topic_setting{name, {}});
    if (name == "cleanup.policy")
      change.compact = wanted.compact;
  }
}

wire::topic_policy policy_change_for(const wire::topic_policy& wanted, const manifest_topic& stored,
                                     bool prune_settings) {
  const auto& current = stored.policy;
  wire::topic_policy change;
  const auto compare = [&](auto... member) {
    ((change.*member = wanted.*member == current.*member ? std::nullopt : wanted.*member), ...);
  };
  using policy = wire::topic_policy;
  compare(&policy::partitions, &policy::replicas, &policy::mode, &policy::durability,
          &policy::max_age_secs, &policy::max_bytes);
  for (const auto& each : wanted.settings)
    if (each.value != wire::value_of(current.settings, each.name))
      wire::set(change.settings, each.name, each.value);
  for (const auto& each : current.settings) {
    const bool implied = each.name == "cleanup.policy" && wanted.compact.value_or(false);
    if (prune_settings && !implied && wire::value_of(wanted.settings, each.name).empty())
      wire::set(change.settings, each.name, {});
  }
  plan_inherited(wanted, stored.inherited, change);
  plan_retention_rule(wanted, current, change);
  // A new cleanup.policy with `compact` switches compaction on, unless the request says otherwise.
  if (wanted.compact != current.compact.value_or(false) || wire::is_compacted(change.settings))
    change.compact = wanted.compact;
  // The server would keep the limits of the topic beside compaction, although a new topic with this
  // entry has none. A producer that created the topic first has given it seven days.
  if (wanted.compact.value_or(false) && !wire::is_compacted(wanted.settings) &&
      !wire::is_compacted(current.settings) && !has_own_limit(wanted) && has_own_limit(current))
    wire::set(change.settings, "cleanup.policy", "compact");
  return change;
}

std::string loss_by(const wire::topic_policy& change, const wire::topic_policy& current) {
  const auto shrinks = [](const auto& limit, const auto& before) {
    return limit.value_or(0) != 0 && (before.value_or(0) == 0 || limit < before);
  };
  auto settings = current.settings;
  wire::merge(settings, change.settings);
  std::string loss;
  const auto add = [&](const char* what) {
    loss += (loss.empty() ? "" : ", ") + std::string{what};
  };
  const bool has_stricter_rule =
      (change.max_bytes ? change.max_bytes : current.max_bytes) != 0U &&
      wire::keeps_at_least(current.settings) &&
      (!wire::keeps_at_least(settings) ||
       wire::own_segment_bytes(settings) < wire::own_segment_bytes(current.settings));
  if (wire::has_retention(settings) &&
      (!wire::has_retention(current.settings) || shrinks(change.max_bytes, current.max_bytes) ||
       shrinks(change.max_age_secs, current.max_age_secs) || has_stricter_rule))
    add("records beyond the new retention");
  if (wire::has_retention(settings) &&
      wire::releases_group(wire::kept_groups(current.settings), wire::kept_groups(settings)))
    add("records that retention kept for a group");
  if (!current.compact.value_or(false) &&
      change.compact.value_or(wire::is_compacted(settings) &&
                              !wire::is_compacted(current.settings)))
    add("older values of each key");
  if (wire::ends_tiering(current.settings, change.settings))
    add("records that are only in the bucket");
  if (shrinks(change.replicas, current.replicas))
    add("replicas");
  return loss;
}

// An interrupted run must not leave a client with more rights than it had before or has afterwards.
// The first rule or ACL closes a cluster, so the caller's own rights come before the others.
enum class apply_stage : std::uint8_t {
  topics,
  own_administration,
  denials,
  grants,
  quotas,
  users,
  removed_entries,
  removed_grants,
  removed_denials,
  removed_administration,
};

class apply_planner {
 public:
  apply_planner(const manifest& wanted, const manifest& current, const std::set<std::string>& prune,
                const std::string& caller)
      : wanted_(wanted), current_(current), prune_(prune), caller_(caller) {}

  tried<std::vector<apply_change>> plan() {
    for (const auto& [name, topic] : wanted_.topics)
      if (const auto mistake = plan_topic(name, topic); !mistake.empty())
        return gives_up(exit_code::usage,
                        wanted_.place(topic.line) + "topic '" + name + "': " + mistake);
    for (const auto& [name, user] : wanted_.users)
      if (const auto mistake = plan_user(name, user); !mistake.empty())
        return gives_up(exit_code::usage,
                        wanted_.place(user.line) + "user '" + name + "': " + mistake);
    if (const auto mistakes = void_denials(); !mistakes.empty())
      return gives_up(exit_code::usage, mistakes);
    for (const auto& [identity, quota] : wanted_.quotas)
      plan_quota(quota);
    plan_rules(wanted_, current_, create);
    plan_acls(wanted_, current_, create);
    plan_removals();
    std::vector<apply_change> ordered;
    ordered.reserve(changes_.size());
    for (auto& [stage, each] : changes_)
      ordered.push_back(std::move(each));
    return ordered;
  }

 private:
  using enum apply_action;

  apply_change& add(apply_stage stage, apply_change what) {
    return changes_.emplace(stage, std::move(what))->second;
  }

  // Returns a line for each of the first new denials that can never match. A denial that is stored
  // already only gets a warning, so that the export of a cluster can be applied to it.
  [[nodiscard]] std::string void_denials() const {
    constexpr std::size_t shown_max = 20;
    std::string lines;
    std::size_t count = 0;
    for (const auto& [acl, line] : wanted_.acls)
      if (acl.permission == wire::acl_permission::deny && !current_.acls.contains(acl) &&
          !cluster::why_never_matches(acl).empty() && ++count <= shown_max)
        lines +=
            (lines.empty() ? "" : "\n") + printable_in_line(wanted_.place(line) + warning_of(acl));
    return count > shown_max ? lines + "\nand " + show_count(count - shown_max, "more mistake")
                             : lines;
  }

  // Returns the mistake, or an empty text.
  std::string plan_topic(const std::string& name, const manifest_topic& topic) {
    const auto known = current_.topics.find(name);
    if (known == current_.topics.end()) {
      add(apply_stage::topics, {create,
                                apply_kind::topic,
                                name,
                                topic.line,
                                field_changes({}, fields_of(topic.policy)),
                                {},
                                topic.policy});
      return wire::compaction_flaw_of({}, topic.policy.settings);
    }
    const auto& before = known->second.policy;
    const auto policy = policy_change_for(topic.policy, known->second, prune_.contains("settings"));
    if (policy.partitions && policy.partitions < before.partitions)
      return "the topic has " + std::to_string(*before.partitions) +
             " partitions: partitions can be added, but not removed";
    if (policy == wire::topic_policy{})
      return {};
    auto details = field_changes(fields_of(before), fields_of(policy));
    for (const auto& each : known->second.inherited)
      if (wire::names_setting(policy, each))
        details.push_back(each + " is no longer inherited");
    add(apply_stage::topics, {change, apply_kind::topic, name, topic.line, std::move(details),
                              loss_by(policy, before), policy});
    return {};
  }

  // Returns the mistake, or an empty text.
  std::string plan_user(const std::string& name, const manifest_user& user) {
    const auto known = current_.users.find(name);
    if (known == current_.users.end()) {
      add(apply_stage::users, {create, apply_kind::user, name, user.line});
      return user.password.empty() ? "a new user needs password_file or password_env" : "";
    }
    if (known->second.is_token)
      return "a token has this name: choose another, or run " +
             runtime::lnc_command("token revoke --cluster", name);
    if (!user.password.empty() && user.match != password_match::same)
      add(apply_stage::users, {change, apply_kind::user, name, user.line})
          .details.emplace_back(user.match == password_match::different
                                    ? "password"
                                    : "password (the server did not compare it)");
    return {};
  }

  void plan_quota(const manifest_quota& quota) {
    auto limits = quota.limits;
    std::optional<manifest_fields> before;
    if (const auto known = current_.quotas.find(limits.identity); known != current_.quotas.end()) {
      const auto& stored = known->second.limits;
      if (!prune_.contains("quotas")) {
        limits.ingest = limits.ingest ? limits.ingest : stored.ingest;
        limits.fetch = limits.fetch ? limits.fetch : stored.fetch;
      }
      if (limits == stored)
        return;
      before = fields_of(stored);
    }
    auto after = fields_of(limits);
    if (before && after.size() == 1)
      after.emplace_back(limits.ingest ? "fetch" : "ingest", "default");
    add(apply_stage::quotas, {before ? change : create, apply_kind::quota, limits.identity,
                              quota.line, field_changes(before, after)})
        .request = limits;
  }

  [[nodiscard]] apply_stage stage_of_grant(const std::string& identity, bool administers,
                                           apply_action action) const {
    if (administers && (identity == caller_ || identity == "*"))
      return action == create ? apply_stage::own_administration
                              : apply_stage::removed_administration;
    return action == create ? apply_stage::grants : apply_stage::removed_grants;
  }

  // Plans the action for the ACLs that `from` has and `other` lacks.
  void plan_acls(const manifest& from, const manifest& other, apply_action action) {
    for (const auto& [acl, line] : from.acls) {
      if (other.acls.contains(acl))
        continue;
      auto stage = stage_of_grant(cluster::identity_of(acl.principal).value_or(""),
                                  acl.resource == wire::acl_resource::cluster, action);
      if (acl.permission == wire::acl_permission::deny)
        stage = action == create ? apply_stage::denials : apply_stage::removed_denials;
      add(stage, {action, apply_kind::acl, cluster::acl_arguments(acl), line}).request =
          action == create ? wire::access_change{wire::added_acls{{acl}}}
                           : wire::removed_acls{{acl}};
    }
  }

  // Plans the action for the rights that `from` has and `other` lacks. Patterns share a rule where
  // they can, because a cluster limits the bytes of each identity's rules.
  void plan_rules(const manifest& from, const manifest& other, apply_action action) {
    std::map<std::pair<std::string, std::uint8_t>, std::vector<std::string>> grouped;
    for (const auto& [key, rule] : from.rules) {
      const auto known = other.rules.find(key);
      const auto rights = static_cast<std::uint8_t>(
          rule.rights & ~(known != other.rules.end() ? known->second.rights : 0));
      if (rights == 0)
        continue;
      auto& patterns = grouped[{key.first, rights}];
      if (patterns.size() == wire::rule_topics_max)
        add_rule(from, {key.first, rights, std::exchange(patterns, {})}, action);
      patterns.push_back(key.second);
    }
    for (const auto& [key, patterns] : grouped)
      add_rule(from, {key.first, key.second, patterns}, action);
  }

  void add_rule(const manifest& from, const cluster::access_rule& rule, apply_action action) {
    const wire::rule_facts facts{rule.identity, cluster::text_of_rights(rule.rights), rule.topics};
    auto name = facts.identity + " " + facts.rights;
    for (const auto& pattern : rule.topics)
      name += " " + pattern;
    const bool administers = (rule.rights & static_cast<unsigned>(cluster::right::admin)) != 0 &&
                             std::ranges::contains(rule.topics, "*");
    const auto line = from.rules.at({rule.identity, rule.topics.front()}).line;
    add(stage_of_grant(rule.identity, administers, action), {action, apply_kind::rule, name, line})
        .request = action == create ? wire::access_change{facts} : wire::withdrawn_rights{facts};
  }

  void plan_removals() {
    constexpr auto stage = apply_stage::removed_entries;
    for (const auto& [name, topic] : current_.topics)
      if (prune_.contains("topics") && !wanted_.topics.contains(name))
        add(stage, {remove, apply_kind::topic, name}).loss = "all its records";
    for (const auto& [name, user] : current_.users)
      if (prune_.contains("users") && !user.is_token && !wanted_.users.contains(name))
        add(stage, {remove, apply_kind::user, name}).request = wire::revoked_token{name};
    for (const auto& [identity, quota] : current_.quotas)
      if (prune_.contains("quotas") && !wanted_.quotas.contains(identity))
        add(stage, {remove, apply_kind::quota, identity}).request = wire::quota_facts{identity};
    if (prune_.contains("rules"))
      plan_rules(current_, wanted_, remove);
    if (prune_.contains("acls"))
      plan_acls(current_, wanted_, remove);
  }

  const manifest& wanted_;
  const manifest& current_;
  const std::set<std::string>& prune_;
  const std::string& caller_;
  std::multimap<apply_stage, apply_change> changes_;
};

} // namespace

tried<std::vector<apply_change>> plan_apply(const manifest& wanted, const manifest& current,
                                            const std::set<std::string>& prune,
                                            const std::string& caller) {
  // A generator that fails leaves an empty file, which must not delete every topic.
  if (prune.contains("topics") && !wanted.lists_topics && !current.topics.empty())
    return gives_up(exit_code::usage, wanted.file + ": the file has no topics, so --prune would "
                                                    "delete all; if you mean that, write "
                                                    "topics = [] in its first line");
  if (!prune.empty() && wanted.blank)
    return gives_up(exit_code::usage,
                    wanted.file + ": the file is empty, so --prune would delete all; if you mean "
                                  "that, write an empty list such as users = []");
  auto changes = apply_planner{wanted, current, prune, caller}.plan();
  if (!changes)
    return changes;
  for (const auto& each : *changes) {
    const std::string kind = each.kind == apply_kind::topic   ? "topics"
                             : each.kind == apply_kind::quota ? "quotas"
                                                              : "";
    if (each.action == apply_action::remove && wanted.incomplete.contains(kind))
      return gives_up(
          exit_code::usage,
          printable_in_line(wanted.file + ": the user who exported the file did not see all " +
                            kind + ", and --prune would delete '" + each.name +
                            "'; export it as an administrator, or remove the key incomplete if you "
                            "mean that"));
  }
  return changes;
}

} // namespace lance::client::cli
