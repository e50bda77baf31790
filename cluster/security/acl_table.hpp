// The ACLs that a cluster stores, and what they say about a client. They are evaluated as by
// Kafka's StandardAuthorizer: a DENY comes before every ALLOW; an ALLOW of Read, Write, Delete or
// Alter includes Describe, and one of AlterConfigs includes DescribeConfigs.
//
// The table is a value. Its copies share the ACLs of each principal, so a copy is cheap. Any thread
// may read a table that no thread changes.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/security/acl_list.hpp"
#include "runtime/result.hpp"
#include "wire/acl.hpp"
#include "wire/identity.hpp"

namespace lance::cluster {

/// Every node holds all ACLs in memory: about 25 MB at these bounds.
inline constexpr std::size_t acls_max = 100'000;
inline constexpr std::size_t acls_bytes_max = 8 * 1024 * 1024;

/// Returns the identity that a principal names: `User:shop` is `token:shop`, `User:cert:NAME` is
/// `cert:NAME`, and `Group:ops` is `group:ops`. The error for other types is unsupported.
[[nodiscard]] result<std::string> identity_of(std::string_view principal);
using wire::principal_of;
/// Returns the prefix of the issuer that owns the identity of a user or group, or an empty text.
[[nodiscard]] std::string_view issuer_prefix_of(std::string_view identity,
                                                std::span<const std::string> prefixes) noexcept;
[[nodiscard]] bool denies_group(const wire::acl& entry) noexcept;

struct acl_client {
  std::span<const std::string> identities;
  /// If the address is empty it is not known: then each DENY of a host applies, and no ALLOW.
  std::string_view address;
  bool wildcard_allows_anonymous = false; ///< Kafka's meaning of an ALLOW for `User:*`.
  /// Prefixes of all issuers. The issuer without a prefix owns the groups that have none of them.
  std::span<const std::string> issuer_prefixes{};
};

enum class acl_verdict : std::uint8_t { no_match, allowed, denied };

class acl_table {
 public:
  /// Adds the ACLs that are not stored yet. The error is throttled, beyond acls_max or
  /// acls_bytes_max, and it leaves the table unchanged.
  result<> add(std::span<const wire::acl> acls);
  /// Tells whether add() would succeed.
  [[nodiscard]] bool has_room_for(std::span<const wire::acl> acls) const;
  /// Removes those of the ACLs that are stored.
  void remove(std::span<const wire::acl> acls);

  /// `User:*` stands for every client in a DENY, and for every authenticated client in an ALLOW.
  [[nodiscard]] acl_verdict judge(const acl_client& client, wire::acl_operation operation,
                                  wire::acl_resource resource,
                                  std::string_view name) const noexcept;
  /// Returns the ACL behind the verdict of judge(), or null. It is valid until the table changes.
  [[nodiscard]] const wire::acl*
  deciding(const acl_client& client, wire::acl_operation operation, wire::acl_resource resource,
           std::string_view name,
           wire::acl_pattern pattern = wire::acl_pattern::literal) const noexcept;
  /// Returns a table that denies everything on exactly those resources that an ACL applies to,
  /// whatever its principal. The cost grows with the number of ACLs.
  [[nodiscard]] acl_table covered_resources() const;
  /// Tells whether the client may do this with at least one resource of the type.
  [[nodiscard]] bool allows_some(const acl_client& client, wire::acl_operation operation,
                                 wire::acl_resource resource) const noexcept;
  /// Tells whether a DENY keeps the client from doing this with at least one resource of the type.
  [[nodiscard]] bool denies_some(const acl_client& client, wire::acl_operation operation,
                                 wire::acl_resource resource) const noexcept;

  /// Returns the first `count` ACLs that match and follow `after` in the table's order.
  [[nodiscard]] std::vector<wire::acl> find(const wire::acl_filter& filter,
                                            const std::optional<wire::acl>& after = {},
                                            std::size_t count = acls_max) const;

  /// Tells whether the principal of an ACL names exactly this identity.
  [[nodiscard]] bool names(std::string_view identity) const noexcept {
    return lists_.contains(identity);
  }
  /// Returns those of the identities in the ACLs that are wanted, in ascending order.
  [[nodiscard]] std::vector<std::string> identities(bool (*is_wanted)(std::string_view)) const;

  [[nodiscard]] std::size_t size() const noexcept { return size_; }
  [[nodiscard]] bool empty() const noexcept { return size_ == 0; }
  [[nodiscard]] bool has_denials() const noexcept { return denials_ > 0; }
  /// Returns the number of DENY entries for the identity of each group that has any.
  [[nodiscard]] const std::map<std::string, std::size_t>& denied_groups() const noexcept {
    return denied_groups_;
  }
  /// Tells whether an ACL allows something to `User:ANONYMOUS`.
  [[nodiscard]] bool allows_anonymous() const noexcept;

  friend bool operator==(const acl_table& a, const acl_table& b);

 private:
  /// The keys are those of `lists_`.
  using acls_by_identity = std::map<std::string, std::set<wire::acl>>;

  template <class Visit>
  void each_list(const acl_client& client, Visit visit) const;
  /// Returns those of the ACLs that are stored, or those that are not.
  [[nodiscard]] acls_by_identity select(std::span<const wire::acl> acls, bool stored) const;
  [[nodiscard]] bool fits(const acls_by_identity& added) const;
  /// Adds those of the ACLs that are not stored, and removes those that are.
  void toggle(const std::string& key, const std::set<wire::acl>& acls);

  /// The key is the identity that the principal names.
  std::map<std::string, std::shared_ptr<const acl_list>, std::less<>> lists_;
  std::map<std::string, std::size_t> denied_groups_;
  std::size_t size_ = 0;
  std::size_t bytes_ = 0;
  std::size_t denials_ = 0;
};

} // namespace lance::cluster
