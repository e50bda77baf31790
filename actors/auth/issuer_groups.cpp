#include "actors/auth/issuer_groups.hpp"

#include <algorithm>
#include <utility>

#include "actors/auth/trusted_issuers.hpp"

namespace lance::actors {

std::vector<const config::issuer_section*> issuers_with_groups(const access_book& book) {
  std::vector<const config::issuer_section*> found;
  if (book.issuers != nullptr)
    for (const auto& each : book.issuers->statuses())
      if (!each.settings->groups_claim.empty())
        found.push_back(each.settings);
  return found;
}

bool has_issuer_with_groups(const access_book& book, std::string_view identity) {
  const auto prefix = cluster::issuer_prefix_of(identity, book.issuer_prefixes);
  return std::ranges::any_of(issuers_with_groups(book),
                             [&](const auto* each) { return each->prefix == prefix; });
}

wire::missing_groups_policy missing_groups_in_force(const access_book& book) {
  wire::missing_groups_policy policy{book.missing_groups.denies};
  for (const auto* each : issuers_with_groups(book)) {
    const bool denies = each->missing_groups.empty() ? book.missing_groups.denies_for(each->prefix)
                                                     : each->missing_groups == "deny";
    if (denies != policy.denies)
      policy.exceptions.push_back(each->prefix);
  }
  return policy;
}

std::vector<std::string> shown_groups(const access_book& book, const client_login& login) {
  constexpr std::size_t filled_up_to = 16; // A token may have hundreds.
  auto groups = book.with_login({}, login).identities;
  groups.resize(std::min(groups.size() - 1, caller_groups_max)); // The last one is the user.
  for (const auto& each : login.groups) {
    if (groups.size() >= filled_up_to || !book.kafka_principals)
      break;
    if (auto group = wire::group_identity(each); !std::ranges::contains(groups, group))
      groups.push_back(std::move(group));
  }
  return groups;
}

} // namespace lance::actors
