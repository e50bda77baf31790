#include "cluster/security/acl_table.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <tuple>

#include "cluster/security/access.hpp"
#include "runtime/ip_address.hpp"

namespace lance::cluster {

using wire::acl;
using wire::acl_operation;
using wire::acl_pattern;
using wire::acl_permission;
using wire::acl_resource;
using wire::acl_wildcard;

namespace {

constexpr std::string_view user_principal = "User:";
constexpr std::string_view group_principal = "Group:";
constexpr std::string_view anonymous_user = "ANONYMOUS";

/// Principals of other types than `User` and `Group` share a key that is no identity.
std::string list_key(const acl& entry) {
  return identity_of(entry.principal).value_or(std::string{});
}

bool is_denial(const acl& entry) noexcept {
  return entry.permission == acl_permission::deny;
}

acl_verdict verdict_of_acl(const acl* deciding) noexcept {
  if (deciding == nullptr)
    return acl_verdict::no_match;
  return is_denial(*deciding) ? acl_verdict::denied : acl_verdict::allowed;
}

bool covers_operation(const acl& entry, acl_operation wanted) noexcept {
  const auto named = entry.operation;
  if (named == acl_operation::all || named == wanted)
    return true;
  if (is_denial(entry))
    return false;
  if (wanted == acl_operation::describe)
    return named == acl_operation::read || named == acl_operation::write ||
           named == acl_operation::remove || named == acl_operation::alter;
  return wanted == acl_operation::describe_configs && named == acl_operation::alter_configs;
}

bool covers_host(const acl& entry, std::string_view address) noexcept {
  if (entry.host == acl_wildcard)
    return true;
  return address.empty() ? is_denial(entry) : runtime::address_matches(entry.host, address);
}

using resource_key = std::tuple<acl_resource, acl_pattern, std::string_view>;

resource_key resource_key_of(const acl& entry) noexcept {
  return {entry.resource, entry.pattern, entry.name};
}

/// Visits the prefixed ACLs whose names are prefixes of `name`. Each search skips all names that
/// have less in common with `name` than the previous one, so the cost does not grow with the list.
template <class Visit>
void each_prefix_of(const acl_list& list, acl_resource resource, std::string_view name,
                    Visit visit) {
  while (!name.empty()) {
    const resource_key key{resource, acl_pattern::prefixed, name};
    auto end = list.partition_point([&](const acl& each) { return resource_key_of(each) <= key; });
    for (; end != list.begin(); --end) {
      const auto& previous = *std::prev(end);
      if (previous.resource != resource || previous.pattern != acl_pattern::prefixed)
        return;
      if (!name.starts_with(previous.name))
        break;
      visit(previous);
    }
    if (end == list.begin())
      return;
    const auto differs = std::ranges::mismatch(name, std::prev(end)->name).in1;
    name = name.substr(0, static_cast<std::size_t>(differs - name.begin()));
  }
}

} // namespace

result<std::string> identity_of(std::string_view principal) {
  if (principal.starts_with(group_principal))
    return wire::group_identity(principal.substr(group_principal.size()));
  if (!principal.starts_with(user_principal))
    return fail(errc::unsupported);
  const auto name = principal.substr(user_principal.size());
  if (name == anonymous_user)
    return std::string{anonymous_identity};
  if (name == acl_wildcard || wire::is_user_identity(name) ||
      name.starts_with(wire::certificate_identity_prefix))
    return std::string{name};
  return wire::user_identity(name);
}

std::string_view issuer_prefix_of(std::string_view identity,
                                  std::span<const std::string> prefixes) noexcept {
  identity.remove_prefix(identity.find(':') + 1);
  for (const auto& each : prefixes)
    if (!each.empty() && identity.starts_with(each))
      return each;
  return {};
}

bool denies_group(const acl& entry) noexcept {
  return is_denial(entry) && entry.principal.starts_with(group_principal);
}

// --- changes -----------------------------------------------------------------------------------

acl_table::acls_by_identity acl_table::select(std::span<const acl> acls, bool stored) const {
  acls_by_identity selected;
  for (const auto& each : acls) {
    const auto key = list_key(each);
    const auto list = lists_.find(key);
    if ((list != lists_.end() && list->second->contains(each)) == stored)
      selected[key].insert(each);
  }
  return selected;
}

bool acl_table::fits(const acls_by_identity& added) const {
  auto size = size_;
  auto bytes = bytes_;
  for (const auto& [key, acls] : added) {
    size += acls.size();
    for (const auto& each : acls)
      bytes += stored_bytes(each);
  }
  return size <= acls_max && bytes <= acls_bytes_max;
}

void acl_table::toggle(const std::string& key, const std::set<acl>& acls) {
  auto& list = lists_[key];
  auto changed = list != nullptr ? *list : acl_list{};
  changed.toggle(acls);
  if (changed.empty())
    lists_.erase(key);
  else
    list = std::make_shared<const acl_list>(std::move(changed));
}

bool acl_table::has_room_for(std::span<const acl> acls) const {
  return fits(select(acls, false));
}

result<> acl_table::add(std::span<const acl> acls) {
  const auto fresh = select(acls, false);
  if (!fits(fresh))
    return fail(errc::throttled);
  for (const auto& [key, added] : fresh) {
    for (const auto& each : added) {
      ++size_;
      bytes_ += stored_bytes(each);
      denials_ += is_denial(each) ? 1 : 0;
      if (denies_group(each))
        ++denied_groups_[key];
    }
    toggle(key, added);
  }
  return {};
}

void acl_table::remove(std::span<const acl> acls) {
  for (const auto& [key, removed] : select(acls, true)) {
    for (const auto& each : removed) {
      --size_;
      bytes_ -= stored_bytes(each);
      denials_ -= is_denial(each) ? 1 : 0;
      if (denies_group(each) && --denied_groups_[key] == 0)
        denied_groups_.erase(key);
    }
    toggle(key, removed);
  }
}

// --- questions ---------------------------------------------------------------------------------

// Calls visit(list, applies) for the lists that name the client. applies(acl, operation) tells
// whether an ACL of that list is about this client and operation.
template <class Visit>
void acl_table::each_list(const acl_client& client, Visit visit) const {
  const auto look_at = [&](std::string_view identity, bool only_denials) {
    if (const auto list = lists_.find(identity); list != lists_.end())
      visit(*list->second, [&](const acl& entry, acl_operation operation) {
        return (!only_denials || is_denial(entry)) && covers_operation(entry, operation) &&
               covers_host(entry, client.address);
      });
  };
  const bool anonymous =
      client.identities.empty() || client.identities.front() == anonymous_identity;
  look_at(acl_wildcard, anonymous && !client.wildcard_allows_anonymous);
  for (const std::string_view each : client.identities) {
    if (!wire::is_unknown_groups(each)) {
      look_at(each, false);
      continue;
    }
    const auto start = each.substr(0, each.size() - 1);
    for (const auto& [group, count] : denied_groups_)
      if (start == wire::group_identity_prefix
              ? issuer_prefix_of(group, client.issuer_prefixes).empty()
              : group.starts_with(start))
        look_at(group, true);
  }
}

// With the pattern `prefixed` the verdict is about all names that begin with `name`.
const acl* acl_table::deciding(const acl_client& client, acl_operation operation,
                               acl_resource resource, std::string_view name,
                               acl_pattern pattern) const noexcept {
  const acl* found = nullptr;
  each_list(client, [&](const acl_list& list, const auto& applies) {
    const auto take = [&](const acl& entry) {
      if (verdict_of_acl(found) != acl_verdict::denied && applies(entry, operation))
        found = &entry;
    };
    const auto take_literal = [&](std::string_view literal) {
      const resource_key key{resource, acl_pattern::literal, literal};
      auto at = list.partition_point([&](const acl& each) { return resource_key_of(each) < key; });
      for (; at != list.end() && resource_key_of(*at) == key; ++at)
        take(*at);
    };
    take_literal(acl_wildcard);
    if (pattern == acl_pattern::literal)
      take_literal(name);
    each_prefix_of(list, resource, name, take);
  });
  return found;
}

acl_verdict acl_table::judge(const acl_client& client, acl_operation operation,
                             acl_resource resource, std::string_view name) const noexcept {
  return verdict_of_acl(deciding(client, operation, resource, name));
}

acl_table acl_table::covered_resources() const {
  std::set<resource_key> resources;
  for (const auto& [identity, list] : lists_)
    for (const auto& each : *list)
      resources.insert(resource_key_of(each));
  std::set<acl> denials;
  for (const auto& [resource, pattern, name] : resources)
    denials.insert({resource, pattern, std::string{name}, "User:*", std::string{acl_wildcard},
                    acl_operation::all, acl_permission::deny});
  acl_table covered;
  covered.toggle(std::string{acl_wildcard}, denials);
  covered.size_ = covered.denials_ = denials.size();
  return covered;
}

bool acl_table::allows_some(const acl_client& client, acl_operation operation,
                            acl_resource resource) const noexcept {
  bool found = false;
  each_list(client, [&](const acl_list& list, const auto& applies) {
    found = found || std::ranges::any_of(list, [&](const acl& entry) {
              return entry.resource == resource && !is_denial(entry) && applies(entry, operation) &&
                     verdict_of_acl(deciding(client, operation, resource, entry.name,
                                             entry.pattern)) == acl_verdict::allowed;
            });
  });
  return found;
}

bool acl_table::denies_some(const acl_client& client, acl_operation operation,
                            acl_resource resource) const noexcept {
  bool found = false;
  each_list(client, [&](const acl_list& list, const auto& applies) {
    found = found || std::ranges::any_of(list, [&](const acl& entry) {
              return entry.resource == resource && is_denial(entry) && applies(entry, operation);
            });
  });
  return found;
}

std::vector<std::string> acl_table::identities(bool (*is_wanted)(std::string_view)) const {
  std::vector<std::string> found;
  for (const auto& [identity, list] : lists_)
    if (is_wanted(identity))
      found.push_back(identity);
  return found;
}

bool acl_table::allows_anonymous() const noexcept {
  const auto list = lists_.find(anonymous_identity);
  return list != lists_.end() && !std::ranges::all_of(*list->second, is_denial);
}

std::vector<acl> acl_table::find(const wire::acl_filter& filter, const std::optional<acl>& after,
                                 std::size_t count) const {
  std::vector<acl> found;
  const auto first_key = after ? list_key(*after) : std::string{};
  for (auto list = lists_.lower_bound(first_key); list != lists_.end(); ++list) {
    const auto& acls = *list->second;
    auto at = after && list->first == first_key
                  ? acls.partition_point([&](const acl& each) { return each <= *after; })
                  : acls.begin();
    for (; at != acls.end(); ++at) {
      if (found.size() == count)
        return found;
      if (matches(filter, *at))
        found.push_back(*at);
    }
  }
  return found;
}

bool operator==(const acl_table& a, const acl_table& b) {
  return std::ranges::equal(a.lists_, b.lists_, [](const auto& one, const auto& other) {
    return std::ranges::equal(*one.second, *other.second);
  });
}

} // namespace lance::cluster
