#include "cluster/mirror/grant.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "cluster/security/access.hpp"
#include "runtime/check.hpp"
#include "runtime/shell_word.hpp"
#include "wire/byte_layout.hpp"
#include "wire/identity.hpp"

namespace lance::cluster::mirror {

namespace {

// Each right of a rule includes Describe and DescribeConfigs, of which Kafka implies only the
// first.
std::vector<wire::acl_operation> topic_operations_of(right which) {
  using op = wire::acl_operation;
  switch (which) {
  case right::produce:
    return {op::write, op::describe_configs};
  case right::consume:
    return {op::read, op::describe_configs};
  case right::create:
    return {op::create, op::describe, op::describe_configs};
  case right::admin:
    return {op::create, op::remove, op::alter, op::alter_configs};
  default:
    return {op::describe, op::describe_configs};
  }
}

} // namespace

void add_grants(std::vector<grant>& to, std::span<const wire::rule_facts> rules) {
  for (const auto& rule : rules) {
    const auto bits = parse_rights(rule.rights).value_or(0);
    if (std::string why; !access_rules{}.add({rule.identity, bits, rule.topics}, why))
      continue;
    for (unsigned bit = 1; bit <= known_rights; bit <<= 1U)
      for (const auto& pattern : rule.topics)
        if ((bits & bit) != 0)
          to.emplace_back(rule_grant{rule.identity, static_cast<std::uint8_t>(bit), pattern});
  }
}

std::vector<wire::rule_facts> rules_in(std::span<const grant> grants) {
  std::map<std::pair<std::string, std::string>, unsigned> bits; // by identity and pattern
  for (const auto& each : grants)
    if (const auto* rule = std::get_if<rule_grant>(&each))
      bits[{rule->identity, rule->pattern}] |= rule->right;
  std::multimap<std::pair<std::string, unsigned>, std::string> patterns;
  for (const auto& [key, all] : bits)
    patterns.emplace(std::pair{key.first, all}, key.second);
  std::vector<wire::rule_facts> rules;
  for (const auto& [key, pattern] : patterns) {
    const auto text = text_of_rights(static_cast<std::uint8_t>(key.second));
    if (rules.empty() || rules.back().identity != key.first || rules.back().rights != text ||
        rules.back().topics.size() == wire::rule_topics_max)
      rules.push_back({key.first, text});
    rules.back().topics.push_back(pattern);
  }
  return rules;
}

wire::mirror_mark grant_mark(const grant& one) {
  const auto bytes = std::visit([](const auto& each) { return wire::to_bytes(each); }, one);
  return {std::holds_alternative<wire::acl>(one) ? wire::mirror_mark_kind::acl
                                                 : wire::mirror_mark_kind::rule,
          std::string{as_text(bytes)}};
}

std::optional<grant> marked_grant(const wire::mirror_mark& mark) {
  if (mark.kind == wire::mirror_mark_kind::acl)
    if (auto entry = wire::from_bytes<wire::acl>(as_bytes(mark.key)))
      return *std::move(entry);
  if (mark.kind == wire::mirror_mark_kind::rule)
    if (auto rule = wire::from_bytes<rule_grant>(as_bytes(mark.key)))
      return *std::move(rule);
  return std::nullopt;
}

std::string grantee_of(const grant& one) {
  const auto* entry = std::get_if<wire::acl>(&one);
  return entry != nullptr ? entry->principal
                          : wire::principal_of(std::get<rule_grant>(one).identity);
}

bool is_denial(const grant& one) noexcept {
  const auto* entry = std::get_if<wire::acl>(&one);
  return entry != nullptr && entry->permission == wire::acl_permission::deny;
}

bool makes_administrator(const grant& one) noexcept {
  if (const auto* rule = std::get_if<rule_grant>(&one))
    return right{rule->right} == right::admin &&
           rule->pattern.find_first_not_of('*') == std::string::npos;
  const auto& entry = *std::get_if<wire::acl>(&one);
  return entry.resource == wire::acl_resource::cluster && !is_denial(one) &&
         (entry.operation == wire::acl_operation::alter ||
          entry.operation == wire::acl_operation::all);
}

bool is_on_topics(const grant& one) noexcept {
  if (const auto* rule = std::get_if<rule_grant>(&one))
    return right{rule->right} != right::group;
  return std::get_if<wire::acl>(&one)->resource == wire::acl_resource::topic;
}

bool has_pattern(const grant& one) noexcept {
  if (const auto* rule = std::get_if<rule_grant>(&one))
    return rule->pattern.find('*') != std::string::npos;
  const auto& entry = *std::get_if<wire::acl>(&one);
  return entry.pattern == wire::acl_pattern::prefixed || entry.name == wire::acl_wildcard;
}

std::vector<std::string_view> topics_under(const grant& one, std::span<const std::string> topics) {
  std::vector<std::string_view> found;
  if (!is_on_topics(one))
    return found;
  const auto* rule = std::get_if<rule_grant>(&one);
  const auto* entry = std::get_if<wire::acl>(&one);
  std::string_view prefix;
  if (rule != nullptr)
    prefix = std::string_view{rule->pattern}.substr(0, rule->pattern.find('*'));
  else if (entry->pattern == wire::acl_pattern::prefixed || entry->name != wire::acl_wildcard)
    prefix = entry->name;
  for (auto at = std::lower_bound(topics.begin(), topics.end(), prefix);
       at != topics.end() && (has_pattern(one) ? at->starts_with(prefix) : *at == prefix); ++at)
    if (rule == nullptr || matches(rule->pattern, *at))
      found.emplace_back(*at);
  return found;
}

std::vector<wire::acl> narrowed_to(const grant& one, std::string_view topic) {
  LANCE_CHECK(is_on_topics(one));
  if (const auto* entry = std::get_if<wire::acl>(&one))
    return {{entry->resource, wire::acl_pattern::literal, std::string{topic}, entry->principal,
             entry->host, entry->operation, entry->permission}};
  std::vector<wire::acl> entries;
  for (const auto operation : topic_operations_of(right{std::get<rule_grant>(one).right}))
    entries.push_back({.resource = wire::acl_resource::topic,
                       .name = std::string{topic},
                       .principal = grantee_of(one),
                       .operation = operation});
  return entries;
}

std::string grant_command(const grant& one, bool adds) {
  if (const auto* rule = std::get_if<rule_grant>(&one))
    return runtime::lnc_command(adds ? "acl allow" : "acl withdraw",
                                {rule->identity, name_of(right{rule->right}), rule->pattern},
                                "--cluster");
  const auto& entry = std::get<wire::acl>(one);
  std::string options;
  if (entry.pattern == wire::acl_pattern::prefixed)
    options += " --prefixed";
  if (is_denial(one))
    options += " --deny";
  if (entry.host != wire::acl_wildcard)
    options += " " + runtime::lnc_option("--host", entry.host);
  return runtime::lnc_command(
      adds ? "acl add" : "acl delete",
      {entry.principal, wire::to_text(entry.operation), wire::to_text(entry.resource), entry.name},
      options.erase(0, 1));
}

} // namespace lance::cluster::mirror
