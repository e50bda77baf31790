#include "actors/health/principal_warnings.hpp"

#include <set>
#include <string>

#include "actors/auth/issuer_groups.hpp"
#include "cluster/security/acl_flaws.hpp"

namespace lance::actors {

namespace {

bool is_subject_or_group(std::string_view identity) {
  return wire::is_group_identity(identity) ||
         (wire::is_user_identity(identity) &&
          cluster::needs_kafka_principals("User:" + std::string{identity}));
}

std::string some_principals(const std::set<std::string>& identities) {
  constexpr std::size_t shown_max = 10;
  std::string text;
  std::size_t shown = 0;
  for (const auto& each : identities) {
    if (shown++ == shown_max)
      return text + " and " + std::to_string(identities.size() - shown_max) + " more";
    text += (text.empty() ? "'" : ", '") + wire::principal_of(each) + "'";
  }
  return text;
}

void add_group_warnings(const access_book& book, std::vector<wire::warning>& to) {
  for (const auto* each : issuers_with_groups(book))
    if (each->missing_groups.empty() && !book.missing_groups.denies_for(each->prefix))
      to.push_back({.kind = "group_deny_skipped",
                    .subject = each->url,
                    .cause = "A token without the claim '" + each->groups_claim +
                             "' passes each DENY for a group. This cluster, or the source of its "
                             "ACLs, keeps that behaviour of version 0.5.0.",
                    .remedy = "Set missing_groups = \"deny\" in the issuer's table on all nodes, "
                              "or \"empty\" if the issuer omits only empty lists."});
  std::set<std::string> unowned;
  for (const auto& [group, count] : book.acls.denied_groups())
    if (!has_issuer_with_groups(book, group))
      unowned.insert(group);
  if (!unowned.empty())
    to.push_back(
        {.kind = "group_deny_skipped",
         .subject = "groups without an issuer",
         .cause = "The DENY for " + some_principals(unowned) +
                  " matches no client, because no issuer with groups_claim has such a prefix.",
         .remedy = "Write the issuer's prefix before the group, as in Group:sso:NAME, and set the "
                   "issuer's groups_claim."});
}

} // namespace

void add_principal_warnings(const access_source& access, std::vector<wire::warning>& to) {
  const auto book = access.current();
  if (book->issuers != nullptr && book->complete && book->age != cluster_age::unknown &&
      !book->allows_everything())
    add_group_warnings(*book, to);
  if (!book->enabled || !book->complete || book->kafka_principals ||
      book->age == cluster_age::unknown || !book->wants_kafka_principals.value_or(true))
    return;
  const std::string remedy =
      book->wants_kafka_principals
          ? "The setting takes effect when the upgrade is finished."
          : "Check the ACLs, finish the upgrade, and set auth.principals = \"kafka\" on all nodes. "
            "With \"legacy\" the old meaning stays, without this warning.";
  const auto warn = [&](std::string subject, std::string cause) {
    to.push_back({.kind = "principals_off",
                  .subject = std::move(subject),
                  .cause = std::move(cause),
                  .remedy = remedy});
  };
  const auto of_acls = book->acls.identities(is_subject_or_group);
  std::set<std::string> named{of_acls.begin(), of_acls.end()};
  if (book->rules)
    for (const auto& each : book->rules->rules())
      if (is_subject_or_group(each.identity))
        named.insert(each.identity);
  if (!named.empty())
    warn("ACLs", "The ACLs and rules for " + some_principals(named) +
                     " match no client. With Kafka's principals they would allow and deny.");
  const std::string rights =
      book->rules ? "its own ACLs, and those for User:*" : "every right, since there is no ACL yet";
  for (const auto& subject : access.unused_subjects())
    if (const auto user = book->subject_rules.user_of(subject))
      warn(subject, "A client has shown this certificate, which is no login. With Kafka's "
                    "principals it would be '" +
                        wire::principal_of(wire::user_identity(*user)) +
                        "' without a password, and have " + rights + ".");
}

} // namespace lance::actors
