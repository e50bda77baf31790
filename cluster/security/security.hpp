// Tokens, rules, ACLs and quotas as a replicated table: entries of `__meta` go in, the tables that
// judge callers (credentials.hpp, access.hpp) come out. A cluster's nodes so judge alike, and a
// token is revoked everywhere by one entry. Planned, made safe and applied as topics are
// (metadata.hpp).
//
// Not thread-safe: one owner. Fields of the entries are in cluster/entries.md.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "cluster/entries/entry.hpp"
#include "cluster/security/access.hpp"
#include "cluster/security/acl_table.hpp"
#include "cluster/security/credentials.hpp"
#include "cluster/security/quota.hpp"
#include "wire/missing_groups.hpp"

namespace lance::cluster {

enum class token_form : std::uint8_t { hash, hash_and_keys, passwords };
/// A token as it is: made, or said again by a snapshot.
struct token_kept {
  token_row row;
  static constexpr std::array kinds{entry_kind::token_kept, entry_kind::token_with_keys_kept,
                                    entry_kind::user_kept};
  [[nodiscard]] token_form form() const noexcept {
    if (!row.passwords.empty())
      return token_form::passwords;
    return row.scram ? token_form::hash_and_keys : token_form::hash;
  }
  static void layout(auto& self, auto& io, token_form form = token_form::hash) {
    io.all(self.row.created_s, self.row.expires_s);
    if (form == token_form::passwords)
      io(self.row.passwords, {.count_max = 2, .width = 1});
    else
      io(self.row.hash);
    if (form == token_form::hash_and_keys)
      io.or_none(self.row.scram, runtime::scram_keys{});
    io.rest(self.row.name);
  }
  friend bool operator==(const token_kept&, const token_kept&) = default;
};
struct token_removed {
  std::string name;
  static constexpr auto kind = entry_kind::token_removed;
  static void layout(auto& self, auto& io) { io.rest(self.name); }
  friend bool operator==(const token_removed&, const token_removed&) = default;
};
/// All rules of one identity; none: it has none any more.
struct access_kept {
  std::string identity;
  std::vector<access_rule> rules;
  friend bool operator==(const access_kept&, const access_kept&) = default;
};

/// The rules of one identity go (of none, in a snapshot), and from here on nothing is allowed where
/// there are no rules. Before, it was everything. Written at format level 2.
struct access_closed {
  std::string identity;
  static constexpr auto kind = entry_kind::access_closed;
  static void layout(auto& self, auto& io) { io.rest(self.identity); }
  friend bool operator==(const access_closed&, const access_closed&) = default;
};

/// An empty one: the identity has none any more.
struct quota_kept {
  std::string identity;
  identity_quota quota;
  static constexpr auto kind = entry_kind::quota_kept;
  static void layout(auto& self, auto& io) {
    io.flags({}, self.quota.ingest, self.quota.fetch);
    io.flagged(self.quota.ingest);
    io.flagged(self.quota.fetch);
    io.rest(self.identity);
  }
  friend bool operator==(const quota_kept&, const quota_kept&) = default;
};

/// The first ACL closes the cluster as the first rule does, and it stays closed after the last.
struct acls_added {
  std::vector<wire::acl> acls;
  static constexpr auto kind = entry_kind::acls_added;
  static void layout(auto& self, auto& io) {
    io(self.acls, {.count_min = 1, .count_max = wire::acl_batch_max, .width = 1});
  }
  friend bool operator==(const acls_added&, const acls_added&) = default;
};
struct acls_removed {
  std::vector<wire::acl> acls;
  static constexpr auto kind = entry_kind::acls_removed;
  static void layout(auto& self, auto& io) { acls_added::layout(self, io); }
  friend bool operator==(const acls_removed&, const acls_removed&) = default;
};

/// The choice of the cluster from which a mirror or a restore has copied a DENY for a group.
struct missing_groups_kept {
  wire::missing_groups_policy policy;
  static constexpr auto kind = entry_kind::missing_groups_kept;
  static void layout(auto& self, auto& io) { io(self.policy); }
  friend bool operator==(const missing_groups_kept&, const missing_groups_kept&) = default;
};

using security_entry = std::variant<token_kept, token_removed, access_kept, access_closed,
                                    quota_kept, acls_added, acls_removed, missing_groups_kept>;

/// The format level from which on nodes read this entry.
[[nodiscard]] std::uint32_t level_of(const security_entry& entry) noexcept;

[[nodiscard]] std::vector<std::byte> encode(const security_entry& entry);
/// Everything in a returned entry is within its bounds, and encodes to the same bytes again.
/// Errors: unsupported (format version of a newer build), bad_format.
[[nodiscard]] result<security_entry> decode_security(byte_view bytes);

class security {
 public:
  /// Errors: invalid_name, topic_exists (the name is taken), throttled (tokens_max).
  [[nodiscard]] result<security_entry> plan_token(const token_row& row) const;
  /// Sets a user's password for its hash, and makes the user if it is new. Errors: those of
  /// plan_token(); topic_exists: a token with a secret has the name.
  [[nodiscard]] result<security_entry> plan_password(const std::string& user,
                                                     const runtime::scram_password& password,
                                                     std::uint64_t now_s) const;
  /// With its last password the user is removed. Errors: unknown_member, topic_exists.
  [[nodiscard]] result<security_entry> plan_remove_password(std::string_view user,
                                                            runtime::scram_hash hash) const;
  /// Errors: unknown_member (no such token).
  [[nodiscard]] result<security_entry> plan_remove_token(std::string_view name) const;
  /// Adds a rule to those of its identity. Errors: bad_format with `why`, throttled
  /// (access_rules_max, or more of one identity than an entry holds).
  [[nodiscard]] result<security_entry> plan_allow(const access_rule& rule, std::string& why) const;
  /// The last rules go with an access_closed. Errors: unknown_member (it has no rules).
  [[nodiscard]] result<security_entry> plan_deny(std::string_view identity) const;
  /// Takes these rights on exactly these names from the rules of the identity. Errors:
  /// unknown_member (no rule has any of them).
  [[nodiscard]] result<security_entry> plan_withdraw(const access_rule& rule) const;
  /// Errors: invalid_name, unknown_member (there is none to remove), throttled (quotas_max).
  [[nodiscard]] result<security_entry> plan_quota(const std::string& identity,
                                                  const identity_quota& quota) const;

  /// Each of these takes one batch (wire::in_batches()). The errors are bad_format and throttled,
  /// both with a sentence in `why`.
  [[nodiscard]] result<security_entry> plan_add_acls(const std::vector<wire::acl>& acls,
                                                     std::string& why) const;
  [[nodiscard]] static result<security_entry> plan_remove_acls(const std::vector<wire::acl>& acls,
                                                               std::string& why);

  /// Returns the entry that adopts a source's choice, or nothing if the table stays as it is. Once
  /// a DENY names a group, only an adopted choice changes, and it only becomes stricter: an old
  /// backup or a second link must not weaken a DENY.
  [[nodiscard]] std::optional<security_entry>
  plan_missing_groups(const wire::missing_groups_policy& of_source) const;

  /// Errors leave the tables unchanged: unknown_member, invalid_name, throttled, bad_format.
  result<> apply(const security_entry& entry);
  /// As metadata::snapshot().
  [[nodiscard]] std::vector<std::vector<std::byte>> snapshot() const;

  [[nodiscard]] const credentials& tokens() const noexcept { return tokens_; }
  [[nodiscard]] const access_rules& rules() const noexcept { return rules_; }
  [[nodiscard]] const acl_table& acls() const noexcept { return acls_; }
  [[nodiscard]] const identity_quotas& quotas() const noexcept { return quotas_; }
  [[nodiscard]] const std::optional<wire::missing_groups_policy>& missing_groups() const noexcept {
    return missing_groups_;
  }

  /// Nothing is allowed but what rules allow, also where there are none any more.
  [[nodiscard]] bool closed() const noexcept { return closed_ || !rules_.rules().empty(); }

  friend bool operator==(const security& a, const security& b);

 private:
  [[nodiscard]] std::vector<access_rule> rules_of(std::string_view identity) const;
  result<> change(const token_kept& entry);
  result<> change(const token_removed& entry);
  result<> change(const access_kept& entry);
  result<> change(const access_closed& entry);
  result<> change(const quota_kept& entry);
  result<> change(const acls_added& entry);
  result<> change(const acls_removed& entry);
  result<> change(const missing_groups_kept& entry);

  credentials tokens_;
  access_rules rules_;
  acl_table acls_;
  bool closed_ = false;
  identity_quotas quotas_;
  std::optional<wire::missing_groups_policy> missing_groups_;
};

} // namespace lance::cluster
