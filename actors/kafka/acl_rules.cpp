#include "actors/kafka/acl_rules.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

namespace lance::actors::kafka {

using cluster::access_rule;
using cluster::right;
using wire::acl_operation;
using wire::acl_pattern;
using wire::acl_resource;

namespace {

constexpr std::string_view every_name = "*";
constexpr std::string_view escaped_letters = "*,\\\"'";

constexpr std::uint8_t bits(right which) noexcept {
  return static_cast<std::uint8_t>(which);
}

constexpr std::uint8_t all_of_topic =
    bits(right::produce) | bits(right::consume) | bits(right::admin);

/// What an operation needs here; 0: nothing that authenticated clients lack.
struct granted {
  acl_resource resource;
  acl_operation operation;
  std::uint8_t rights;
};
constexpr std::array operations{
    granted{acl_resource::topic, acl_operation::all, all_of_topic},
    granted{acl_resource::topic, acl_operation::read, bits(right::consume)},
    granted{acl_resource::topic, acl_operation::write, bits(right::produce)},
    granted{acl_resource::topic, acl_operation::create, bits(right::create)},
    granted{acl_resource::topic, acl_operation::remove, bits(right::admin)},
    granted{acl_resource::topic, acl_operation::alter, bits(right::admin)},
    granted{acl_resource::topic, acl_operation::alter_configs, bits(right::admin)},
    granted{acl_resource::topic, acl_operation::describe, bits(right::describe)},
    granted{acl_resource::topic, acl_operation::describe_configs, bits(right::describe)},
    granted{acl_resource::group, acl_operation::all, bits(right::group)},
    granted{acl_resource::group, acl_operation::read, bits(right::group)},
    granted{acl_resource::group, acl_operation::describe, bits(right::describe)},
    granted{acl_resource::cluster, acl_operation::all, bits(right::admin)},
    granted{acl_resource::cluster, acl_operation::create, bits(right::create)},
    granted{acl_resource::cluster, acl_operation::alter, bits(right::admin)},
    granted{acl_resource::cluster, acl_operation::describe, 0},
    granted{acl_resource::cluster, acl_operation::describe_configs, 0},
    granted{acl_resource::cluster, acl_operation::idempotent_write, 0},
};

void add_rights(std::uint8_t& to, std::uint8_t more) noexcept {
  to = static_cast<std::uint8_t>(to | more);
}

std::string escaped(std::string_view name) {
  std::string text;
  for (const char c : name) {
    if (escaped_letters.find(c) != std::string_view::npos)
      text += '\\';
    text += c;
  }
  return text;
}

// A pattern with a `*` before its end has no form in Kafka, and is shown as it is.
std::pair<acl_pattern, std::string> name_of(std::string_view pattern) {
  if (pattern == every_name)
    return {acl_pattern::literal, std::string{pattern}};
  std::string name;
  for (std::size_t at = 0; at < pattern.size(); ++at) {
    if (pattern[at] == '*')
      return at + 1 == pattern.size() ? std::pair{acl_pattern::prefixed, name}
                                      : std::pair{acl_pattern::literal, std::string{pattern}};
    at += pattern[at] == '\\' ? 1 : 0;
    name += pattern[at];
  }
  return {acl_pattern::literal, name};
}

} // namespace

std::optional<access_rule> rule_of(const wire::acl& wanted) {
  const auto identity = cluster::identity_of(wanted.principal);
  const auto* const operation = std::ranges::find_if(operations, [&](const auto& each) {
    return each.resource == wanted.resource && each.operation == wanted.operation;
  });
  if (wanted.permission != wire::acl_permission::allow || wanted.host != wire::acl_wildcard ||
      !identity || wire::is_group_identity(*identity) || operation == operations.end())
    return std::nullopt;
  const bool of_cluster = wanted.resource == acl_resource::cluster;
  const bool prefixed = wanted.pattern == acl_pattern::prefixed;
  const bool every = of_cluster || (wanted.name == every_name && !prefixed);
  // The right admin on `*` would give the whole cluster to a client that is to get all topics.
  if (every && !of_cluster && (operation->rights & bits(right::admin)) != 0)
    return std::nullopt;
  auto pattern = every ? std::string{every_name} : escaped(wanted.name);
  if (prefixed && !of_cluster)
    pattern += '*';
  return access_rule{*identity, operation->rights, {std::move(pattern)}};
}

std::vector<rule_binding> bindings_of(const std::vector<access_rule>& rules) {
  std::map<std::pair<std::string, std::string>, std::uint8_t> rights; // by identity and pattern
  for (const auto& rule : rules)
    for (const auto& pattern : rule.topics)
      add_rights(rights[{rule.identity, pattern}], rule.rights);
  std::vector<rule_binding> bindings;
  for (const auto& [of, has] : rights) {
    const auto& [identity, pattern] = of;
    auto [type, name] = name_of(pattern);
    for (const auto& each : operations) {
      const bool of_cluster = each.resource == acl_resource::cluster;
      if (each.rights == 0 || (has & each.rights) != each.rights ||
          (of_cluster && pattern != every_name))
        continue;
      wire::acl shown{.resource = each.resource,
                      .pattern = type,
                      .name = of_cluster ? std::string{wire::acl_cluster_name} : name,
                      .principal = cluster::principal_of(identity),
                      .operation = each.operation};
      bindings.push_back({std::move(shown), {identity, each.rights, {pattern}}});
    }
  }
  return bindings;
}

} // namespace lance::actors::kafka
