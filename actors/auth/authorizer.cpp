#include "actors/auth/authorizer.hpp"

#include <algorithm>
#include <array>
#include <span>

namespace lance::actors {

using cluster::acl_verdict;
using cluster::by_rule;
using cluster::needed_right;
namespace rights = cluster::rights;

namespace {

/// No topic or group has this name, so only the rules for `*` match it.
constexpr std::string_view name_for_all = "\n";

std::span<const std::string> identities_of(const caller& who) noexcept {
  static const std::array anonymous{std::string{cluster::anonymous_identity}};
  return who.known() ? std::span<const std::string>{who.identities} : anonymous;
}

/// The user of an issuer has no right without an ACL or rule. Other nodes lack the login, and know
/// such a user by a colon before any equals sign. No local name or subject has that.
bool comes_from_issuer(const caller& who) noexcept {
  if (who.login)
    return who.login->origin == login_origin::issuer;
  if (!who.known() || !wire::is_user_identity(who.identities.back()))
    return false;
  const auto name =
      std::string_view{who.identities.back()}.substr(wire::user_identity_prefix.size());
  const auto mark = name.find_first_of(":=");
  return mark != std::string_view::npos && name[mark] == ':';
}

bool passes_every_acl(const access_book& book, const caller& who) noexcept {
  return book.allows_everything() || std::ranges::any_of(identities_of(who), [&](const auto& each) {
           return book.super_users.contains(each);
         });
}

/// These are the operations that Kafka reports for topics, groups and the cluster.
constexpr std::array reported_rights{
    rights::read_topic,
    rights::write_topic,
    rights::create_topic,
    rights::delete_topic,
    rights::alter_topic,
    rights::describe_topic,
    rights::describe_topic_configs,
    rights::alter_topic_configs,
    rights::read_group,
    rights::delete_group,
    rights::describe_group,
    rights::describe_group_configs,
    rights::alter_group_configs,
    needed_right{wire::acl_operation::create, wire::acl_resource::cluster, by_rule::create, true},
    rights::alter_cluster,
    rights::describe_cluster,
    rights::cluster_action,
    rights::describe_cluster_configs,
    rights::alter_cluster_configs,
    rights::idempotent_write,
};

} // namespace

authorizer::authorizer(const access_book& book, const caller& who) noexcept
    : book_(book), who_(who), client_{identities_of(who), who.address, book.follows_kafka(),
                                      book.issuer_prefixes},
      unlimited_(!book.enabled || who.node || (is_admitted() && passes_every_acl(book, who))) {}

bool authorizer::rules_grant(by_rule rule, std::string_view name) const noexcept {
  const auto& rules = *book_.rules;
  const auto allow = [&](cluster::right wanted) {
    return rules.allow(client_.identities, wanted, name);
  };
  switch (rule) {
  case by_rule::never:
    break;
  case by_rule::any_name:
    return (book_.acls.empty() && !book_.follows_kafka() && !comes_from_issuer(who_)) ||
           rules.apply_to(client_.identities);
  case by_rule::describe:
    return rules.allow_any(client_.identities, name);
  case by_rule::produce:
    return allow(cluster::right::produce);
  case by_rule::consume:
    return allow(cluster::right::consume);
  case by_rule::group:
    return allow(cluster::right::group);
  case by_rule::create:
    return allow(cluster::right::create);
  case by_rule::admin:
    return allow(cluster::right::admin);
  }
  return false;
}

permission authorizer::decide(const needed_right& right, std::string_view acl_name,
                              std::string_view rule_name) const noexcept {
  if (unlimited_)
    return permission::allowed;
  if (who_.must_log_in())
    return permission::not_authenticated;
  if (!book_.complete) // A DENY may be among what is not known yet.
    return permission::not_yet;
  const auto verdict = book_.acls.judge(client_, right.operation, right.resource, acl_name);
  if (verdict == acl_verdict::denied)
    return refusal();
  if (book_.write_only && !right.changes)
    return permission::allowed;
  if (!is_admitted())
    return permission::not_authenticated;
  if (!book_.rules)
    return comes_from_issuer(who_) ? refusal() : permission::allowed;
  return verdict == acl_verdict::allowed || rules_grant(right.rule, rule_name) ||
                 is_open(right, acl_name)
             ? permission::allowed
             : refusal();
}

permission authorizer::check(const needed_right& right, std::string_view name) const noexcept {
  return right.resource == wire::acl_resource::cluster
             ? decide(right, wire::acl_cluster_name, name_for_all)
             : decide(right, name, name);
}

bool authorizer::is_denied(const needed_right& right, std::string_view name) const noexcept {
  return !unlimited_ &&
         book_.acls.judge(client_, right.operation, right.resource, name) == acl_verdict::denied;
}

const wire::acl* authorizer::deciding_acl(const needed_right& right,
                                          std::string_view name) const noexcept {
  if (right.resource == wire::acl_resource::cluster)
    name = wire::acl_cluster_name;
  return unlimited_ ? nullptr : book_.acls.deciding(client_, right.operation, right.resource, name);
}

bool authorizer::is_open(const needed_right& right, std::string_view name) const noexcept {
  return book_.allow_if_no_acl &&
         book_.covered.deciding({}, right.operation, right.resource, name) == nullptr;
}

permission authorizer::check_in_group(const needed_right& on_topic, std::string_view topic,
                                      const needed_right& on_group,
                                      std::string_view group) const noexcept {
  if (has(on_topic, topic))
    return permission::allowed;
  return decide({on_topic.operation, on_topic.resource, on_group.rule, on_group.changes}, topic,
                group);
}

bool authorizer::has_on_all(const needed_right& right) const noexcept {
  if (unlimited_)
    return true;
  // The default does not reach the resources that have an ACL for another principal.
  if (is_open(right, {}) && book_.covered.denies_some({}, right.operation, right.resource) &&
      !rules_grant(right.rule, name_for_all))
    return false;
  // No ACL has an empty name, so only those for the wildcard match it.
  return decide(right, {}, name_for_all) == permission::allowed &&
         !book_.acls.denies_some(client_, right.operation, right.resource);
}

bool authorizer::may_be_producer() const noexcept {
  if (has(rights::idempotent_write))
    return true;
  const auto& write = rights::write_topic;
  return is_admitted() && book_.rules &&
         (book_.rules->apply_to(client_.identities) || is_open(write, {}) ||
          book_.acls.allows_some(client_, write.operation, write.resource));
}

std::int32_t authorizer::operations_on(wire::acl_resource resource,
                                       std::string_view name) const noexcept {
  std::int32_t bits = 0;
  for (const auto& each : reported_rights)
    if (each.resource == resource && has(each, name))
      bits |= 1 << static_cast<int>(each.operation);
  return bits;
}

} // namespace lance::actors
