#include "client/cli/output/acl_warning.hpp"

#include <algorithm>
#include <set>

#include "client/admin/admin.hpp"
#include "client/admin/clients.hpp"
#include "cluster/security/acl_flaws.hpp"
#include "cluster/security/acl_table.hpp"
#include "cluster/security/acl_words.hpp"
#include "runtime/ip_address.hpp"

namespace lance::client::cli {

namespace {

std::string some_denied_users(const std::set<std::string>& users) {
  constexpr std::size_t shown_max = 20;
  std::string text;
  std::size_t shown = 0;
  for (const auto& each : users) {
    if (shown++ == shown_max)
      return text + " and " + std::to_string(users.size() - shown_max) + " more";
    text += (text.empty() ? "" : ", ") + each;
  }
  return text;
}

std::string stopped_users_text(admin& server, const wire::acl& entry, const std::string& group,
                               std::string_view prefix) {
  const auto all = list_clients(server, {.text = wire::user_identity(prefix), .topics_max = 0});
  if (!all)
    return " The connected users could not be listed: " + to_text(all.error());
  std::set<std::string> members;
  std::set<std::string> unknown;
  for (const auto& each : all->clients) {
    if (each.connections == 0 || (entry.host != wire::acl_wildcard &&
                                  !runtime::address_matches(entry.host, each.key.address)))
      continue;
    auto user = wire::principal_of(each.key.identity.substr(each.key.identity.rfind(' ') + 1));
    if (std::ranges::contains(each.groups, group))
      members.insert(std::move(user));
    else if (std::ranges::contains(each.groups, wire::unknown_groups_identity(prefix)))
      unknown.insert(std::move(user));
  }
  std::string text;
  if (!members.empty())
    text += " It applies to these connected members: " + some_denied_users(members) + ".";
  if (!unknown.empty())
    text += " It applies to these connected users, whose tokens do not tell their groups: " +
            some_denied_users(unknown) +
            ". To exempt services, set auth.issuer.users_without_groups.";
  if (all->truncated || all->own_only || !all->missing.empty())
    text += " Not all connected users could be listed: see lnc client list.";
  return text;
}

} // namespace

std::string warning_of_group_denial(admin& server, const wire::acl& entry) {
  if (!cluster::denies_group(entry))
    return {};
  const auto subject = "ACL " + cluster::acl_arguments(entry);
  const auto described = server.describe_access();
  if (!described)
    return subject + " was not compared with the issuers: " + to_text(described.error());
  const auto& prefixes = described->group_prefixes;
  const auto group = *cluster::identity_of(entry.principal);
  const auto name = wire::name_in(group);
  const auto prefix = cluster::issuer_prefix_of(group, prefixes);
  if (prefixes.empty()) // Versions before 0.6.0 do not tell their prefixes.
    return name.find(':') != std::string::npos
               ? ""
               : subject + " lacks the prefix of an issuer, as in Group:sso:" + name +
                     ", so it may match no client";
  if (!std::ranges::contains(prefixes, prefix))
    return subject +
           " matches no client: it lacks the prefix of an issuer with groups_claim, as in Group:" +
           prefixes.front() + name;
  const auto stopped = stopped_users_text(server, entry, group, prefix);
  return stopped.empty() ? "" : subject + " names a group." + stopped;
}

std::string warning_of(const wire::acl& entry) {
  if (const auto why = cluster::why_never_matches(entry); !why.empty())
    return "ACL " + cluster::acl_arguments(entry) + " can never match: " + why;
  if (const auto why = cluster::why_suspicious(entry); !why.empty())
    return "ACL " + cluster::acl_arguments(entry) + " matches its name letter by letter: " + why;
  return {};
}

std::string warning_of_principal(admin& server, const wire::acl& entry) {
  if (!cluster::needs_kafka_principals(entry.principal) ||
      server.offers(cluster::kafka_principals_feature))
    return {};
  // The node may have answered the first Hello before it had loaded the state of its cluster.
  if (const auto hello = server.hello();
      hello && std::ranges::contains(hello->features, cluster::kafka_principals_feature))
    return {};
  return "ACL " + cluster::acl_arguments(entry) +
         " matches no client in this cluster: subjects and groups need a finished upgrade to "
         "version 0.5.0, and auth.principals = \"kafka\"";
}

std::string notice_of_restored_principal(const wire::acl& entry) {
  if (!cluster::needs_kafka_principals(entry.principal))
    return {};
  return "ACLs for subjects and groups, such as '" + entry.principal +
         "', count in this cluster. Up to version 0.4.0, and with auth.principals = \"legacy\", "
         "they matched no client: check them with lnc acl list --cluster";
}

} // namespace lance::client::cli
