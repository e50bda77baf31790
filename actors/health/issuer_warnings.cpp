#include "actors/health/issuer_warnings.hpp"

#include <algorithm>
#include <string>

#include "actors/auth/signing_keys.hpp"

namespace lance::actors {

void add_issuer_warnings(const access_book& book, node_id node, bool names_users,
                         std::uint64_t now_ns, std::vector<wire::warning>& to) {
  if (book.issuers == nullptr)
    return;
  for (const auto& each : book.issuers->statuses()) {
    const bool has_keys = each.keys != nullptr && each.keys->size() > 0;
    if (!each.failure.empty())
      to.push_back({.kind = has_keys ? "issuer_unreached" : "issuer_without_keys",
                    .subject = each.settings->url,
                    .cause = "Node " + std::to_string(node.value) +
                             " has failed to fetch its keys: " + each.failure + ". " +
                             (has_keys ? "Tokens with the known keys are still accepted."
                                       : "The node has no keys, so its users cannot log in."),
                    .remedy =
                        "Check the issuer, the network between it and the node, and url, jwks_url "
                        "and ca in [[auth.issuer]]. The node retries every 10 s.",
                    .age_ms = (now_ns - std::min(now_ns, each.failing_since_ns)) / ms_in_ns,
                    .nodes = {node}});
    std::string shared;
    for (const auto& user : each.local_users)
      if (book.tokens.find(user) != nullptr)
        shared += (shared.empty() ? "" : ", ") + user;
    if (names_users && !shared.empty())
      to.push_back({.kind = "issuer_shares_users",
                    .subject = each.settings->url,
                    .cause = "The issuer has no prefix, and its users have logged in with the "
                             "names and rights of these local users: " +
                             shared + '.',
                    .remedy = "If they are the same users, remove the local ones when their "
                              "clients have moved. Otherwise set auth.issuer.prefix."});
  }
}

} // namespace lance::actors
