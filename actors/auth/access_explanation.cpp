#include "actors/auth/access_explanation.hpp"

#include <algorithm>

#include "actors/auth/issuer_groups.hpp"
#include "cluster/security/acl_words.hpp"

namespace lance::actors {

namespace {

struct access_question {
  const caller& who;
  const cluster::needed_right& right;
  std::string_view name;

  /// The function only saves time: an entry of another identity would decide nothing.
  [[nodiscard]] bool may_concern(const std::string& identity) const {
    return who.known() ? identity == "*" || std::ranges::contains(who.identities, identity)
                       : identity == cluster::anonymous_identity;
  }
};

access_book book_that_allows_nothing() {
  access_book book;
  book.enabled = book.anonymous = true;
  book.rules.emplace();
  return book;
}

bool acl_decides(const access_book& real, const access_question& asked, const wire::acl& entry) {
  auto book = book_that_allows_nothing();
  book.decides_as = real.decides_as;
  book.issuer_prefixes = real.issuer_prefixes;
  if (!book.acls.add({&entry, 1}))
    return false;
  const authorizer alone{book, asked.who};
  return entry.permission == wire::acl_permission::deny ? alone.is_denied(asked.right, asked.name)
                                                        : alone.has(asked.right, asked.name);
}

// With `from_any_host`, the host of each ACL is ignored.
std::vector<wire::acl> deciding_acls(const access_book& book, const access_question& asked,
                                     wire::acl_permission permission, bool from_any_host = false) {
  std::vector<wire::acl> found;
  for (const auto& each : book.acls.find({.resource = asked.right.resource,
                          .pattern = wire::acl_pattern::match,
                          .name = std::string{asked.name},
                          .permission = permission})) {
    if (found.size() == access_explanation::entries_max)
      break;
    const auto identity = cluster::identity_of(each.principal);
    if (!identity ||
        (*identity != "*" && !cluster::denies_group(each) && !asked.may_concern(*identity)))
      continue;
    auto tried = each;
    if (from_any_host)
      tried.host = wire::acl_wildcard;
    if (acl_decides(book, asked, tried))
      found.push_back(each);
  }
  return found;
}

std::vector<cluster::access_rule> granting_rules(const cluster::access_rules& rules,
                                                 const access_question& asked) {
  std::vector<cluster::access_rule> found;
  for (const auto& each : rules.rules()) {
    if (found.size() == access_explanation::entries_max)
      break;
    if (!asked.may_concern(each.identity))
      continue;
    auto book = book_that_allows_nothing();
    std::string why;
    if (book.rules->add(each, why) && authorizer{book, asked.who}.has(asked.right, asked.name))
      found.push_back(each);
  }
  return found;
}

} // namespace

access_explanation explain_access(const access_book& book, const caller& who,
                                  const cluster::needed_right& right, std::string_view name) {
  using enum access_cause;
  if (right.resource == wire::acl_resource::cluster)
    name = wire::acl_cluster_name;
  const access_question asked{who, right, name};
  const authorizer judge{book, who};
  const bool allowed = judge.has(right, name);
  if (!book.enabled)
    return {allowed, no_authentication};
  if (judge.is_unlimited())
    return {allowed, book.allows_everything() ? no_authorizer : super_user};
  if (!judge.can_decide())
    return {allowed, not_known_yet};
  if (judge.is_denied(right, name)) {
    auto as_told = who;
    std::erase_if(as_told.identities, wire::is_unknown_groups);
    return {allowed,
            authorizer{book, as_told}.is_denied(right, name) ? denied_by_acl : groups_unknown,
            deciding_acls(book, asked, wire::acl_permission::deny)};
  }
  if (!allowed) {
    auto elsewhere = deciding_acls(book, asked, wire::acl_permission::allow, true);
    const auto cause = elsewhere.empty() ? not_granted : other_host;
    return {allowed, cause, std::move(elsewhere)};
  }
  if (book.write_only && !right.changes)
    return {allowed, write_only};
  if (!book.rules)
    return {allowed, no_rules};
  if (judge.is_open(right, name))
    return {allowed, no_acl};
  access_explanation made{allowed, granted, deciding_acls(book, asked, wire::acl_permission::allow),
                          granting_rules(*book.rules, asked)};
  if (made.acls.empty() && made.rules.empty())
    made.cause = any_client;
  return made;
}

result<wire::access_decision> decide_access(const access_book& book,
                                            const wire::access_check& asked) {
  const auto wanted = cluster::parse_rights(asked.rights);
  if (!wanted)
    return tl::unexpected{wanted.error()};
  caller who{asked.groups, false, asked.address};
  if (asked.identity != cluster::anonymous_identity)
    who.identities.push_back(asked.identity);
  const auto explain = [&](const cluster::needed_right& needed) {
    auto own = explain_access(book, who, needed, asked.name);
    const bool creates = needed == cluster::rights::create_topic;
    if (own.allowed || (!creates && needed != cluster::rights::delete_topic))
      return own;
    auto on_cluster = explain_access(
        book, who, creates ? cluster::rights::create_any_topic : cluster::rights::delete_any_topic,
        {});
    return on_cluster.allowed ? on_cluster : own;
  };
  access_explanation found{.allowed = true};
  for (unsigned bit = 1; bit <= *wanted; bit <<= 1U)
    if ((*wanted & bit) != 0)
      for (const auto& needed : cluster::operations_of_right(static_cast<cluster::right>(bit),
                                                             asked.name, asked.of_group))
        if (found.allowed)
          found = explain(needed);
  return wire::access_decision{found.allowed, std::string{wire::to_text(found.cause)},
                               std::move(found.acls), may_have_groups(book, asked.identity)};
}

} // namespace lance::actors
