#include "client/cli/output/acl_warning.hpp"

#include <algorithm>

#include "client/admin/admin.hpp"
#include "client/cli/output/acl_text.hpp"
#include "cluster/security/acl_flaws.hpp"

namespace lance::client::cli {

std::string warning_of(const wire::acl& entry) {
  if (const auto why = cluster::why_never_matches(entry); !why.empty())
    return "ACL " + acl_arguments(entry) + " can never match: " + why;
  if (const auto why = cluster::why_suspicious(entry); !why.empty())
    return "ACL " + acl_arguments(entry) + " matches its name letter by letter: " + why;
  return {};
}

std::string warning_of_principal(admin& server, const wire::acl& entry) {
  if (!cluster::needs_kafka_principals(entry.principal) ||
      server.offers(cluster::kafka_principals_feature))
    return {};
  // The node may have answered the first Hello before it had loaded the state of its cluster.
  if (const auto hello = server.hello();
      hello && std::ranges::count(hello->features, cluster::kafka_principals_feature) > 0)
    return {};
  return "ACL " + acl_arguments(entry) +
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
