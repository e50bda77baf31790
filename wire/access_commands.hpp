// What administrators ask about tokens and access rules that a cluster keeps for all its nodes:
// codes 58 and 59. Members are in wire/protocol.md.
//
// JSON, with the rules of wire/control_json.hpp. What names, rights and topics may be is judged by
// the tables they go into. Pure functions, any thread. Errors: invalid_request, too_large.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "wire/acl.hpp"
#include "wire/layout.hpp"
#include "wire/missing_groups.hpp"

namespace lance::wire {

/// Identities and names are far below, topics of a rule at most so many.
inline constexpr std::size_t access_text_bytes_max = 1024;
inline constexpr std::size_t rule_topics_max = 100;

// --- 58 DescribeAccess -------------------------------------------------------------------------

/// Never with its secret, nor the hash of it.
struct token_facts {
  std::string name{};
  std::uint64_t created_s = 0;
  std::uint64_t expires_s = 0;        ///< 0: never
  std::uint32_t scram_iterations = 0; ///< of its keys for SCRAM; 0: it has none
  // Of a user, which has passwords instead of a secret: their iterations; 0: it has no such one.
  std::uint32_t password_256 = 0;
  std::uint32_t password_512 = 0;
  static void layout(auto& self, auto& io) {
    io("name", self.name);
    io("created", self.created_s);
    io("expires", self.expires_s, {.sparse = true});
    io("scram_iterations", self.scram_iterations, {.sparse = true});
    io("password_sha256_iterations", self.password_256, {.sparse = true});
    io("password_sha512_iterations", self.password_512, {.sparse = true});
  }
  friend bool operator==(const token_facts&, const token_facts&) = default;
};

struct rule_facts {
  std::string identity{};
  std::string rights{}; ///< "produce,consume", "all"
  std::vector<std::string> topics{};
  static void layout(auto& self, auto& io) {
    io("identity", self.identity, {.required = true, .bytes_max = access_text_bytes_max});
    io("rights", self.rights, {.required = true, .bytes_max = access_text_bytes_max});
    io("topics", self.topics,
       {.required = true, .bytes_max = access_text_bytes_max, .count_max = rule_topics_max});
  }
  friend bool operator==(const rule_facts&, const rule_facts&) = default;
};

/// How much an identity may produce and consume on each node, in bytes per second; 0 is unlimited.
/// Without either it has no quota of its own.
struct quota_facts {
  std::string identity{}; ///< `*`: each one that has none of its own; or with a client id
  std::optional<std::uint64_t> ingest{};
  std::optional<std::uint64_t> fetch{};
  static void layout(auto& self, auto& io) {
    io("identity", self.identity, {.required = true, .bytes_max = access_text_bytes_max});
    io("ingest_bytes_per_s", self.ingest, {.sparse = true});
    io("fetch_bytes_per_s", self.fetch, {.sparse = true});
  }
  friend bool operator==(const quota_facts&, const quota_facts&) = default;
};

/// A request with this payload is answered with one page of ACLs and nothing else.
struct acl_query {
  acl_filter filter{};
  std::optional<acl> after{}; ///< This is the last ACL of the previous page.
  static void layout(auto& self, auto& io) {
    io("acls", self.filter, {.required = true});
    io("after", self.after, {.sparse = true});
  }
  friend bool operator==(const acl_query&, const acl_query&) = default;
};
inline constexpr std::size_t acl_page_max = 500;

[[nodiscard]] std::string encode(const acl_query& query);
[[nodiscard]] result<acl_query> decode_acl_query(byte_view payload);

struct access_description {
  std::vector<token_facts> tokens{};
  std::vector<rule_facts> rules{};
  std::string caller{}; ///< an identity of the client that asks; empty: not known
  std::vector<quota_facts> quotas{};
  std::vector<acl> acls{};
  bool more_acls = false;
  // Only the reply to a password_query has the following members.
  std::string password_salt{}; ///< The text is that of the stored keys, with zeros for the keys.
  std::optional<bool> password_matches{};
  /// The caller does not see all stored entries of these kinds: topics, quotas.
  std::vector<std::string> hidden{};
  std::vector<rule_facts> file_rules{};      ///< The rules in `auth.acl` of the node that answers.
  std::string authorizer{};                  ///< `kafka` or `none`; empty for LANCE's own.
  std::vector<std::string> group_prefixes{}; ///< Prefixes of the issuers with `groups_claim`.
  missing_groups_policy missing_groups{};    ///< Set only while a DENY names a group.
  static void layout(auto& self, auto& io) {
    io("tokens", self.tokens);
    io("rules", self.rules);
    io("quotas", self.quotas, {.sparse = true});
    io("caller", self.caller, {.sparse = true});
    io("acls", self.acls, {.sparse = true});
    io("more_acls", self.more_acls, {.sparse = true});
    io("password_salt", self.password_salt, {.sparse = true});
    io("password_matches", self.password_matches, {.sparse = true});
    io("hidden", self.hidden, {.sparse = true});
    io("file_rules", self.file_rules, {.sparse = true});
    io("authorizer", self.authorizer, {.sparse = true});
    io("group_prefixes", self.group_prefixes, {.sparse = true});
    io("missing_groups", self.missing_groups, {.sparse = true});
  }
  friend bool operator==(const access_description&, const access_description&) = default;
};

[[nodiscard]] std::string encode(const access_description& description);
[[nodiscard]] result<access_description> decode_access_description(byte_view payload);

// --- 59 ChangeAccess ---------------------------------------------------------------------------

/// The secret stays with who made it.
struct new_token {
  std::string name{};
  std::string sha256{}; ///< of the secret, 64 hexadecimal digits
  std::uint64_t expires_s = 0;
  std::string scram{}; ///< its keys, as runtime/scram.hpp writes them; empty: none
  static void layout(auto& self, auto& io) {
    io("name", self.name, {.required = true, .bytes_max = access_text_bytes_max});
    io("sha256", self.sha256, {.required = true, .bytes_max = access_text_bytes_max});
    io("scram", self.scram, {.sparse = true, .bytes_max = access_text_bytes_max});
    io("expires", self.expires_s, {.sparse = true});
  }
  friend bool operator==(const new_token&, const new_token&) = default;
};
struct revoked_token {
  std::string name{};
  friend bool operator==(const revoked_token&, const revoked_token&) = default;
};
/// All rules of the identity go.
struct denied_identity {
  std::string identity{};
  friend bool operator==(const denied_identity&, const denied_identity&) = default;
};

/// These rights on exactly these names go; what else the identity's rules say stays.
struct withdrawn_rights {
  rule_facts rule{};
  static void layout(auto& self, auto& io) { rule_facts::layout(self.rule, io); }
  friend bool operator==(const withdrawn_rights&, const withdrawn_rights&) = default;
};

/// A user's password for one mechanism of SCRAM.
struct changed_password {
  std::string name{};
  bool sha512 = false; ///< else SHA-256
  std::string keys{};  ///< as runtime/scram.hpp writes them; empty: the password is removed
  static void layout(auto& self, auto& io) {
    io("name", self.name, {.required = true, .bytes_max = access_text_bytes_max});
    io("sha512", self.sha512, {.sparse = true});
    io("keys", self.keys, {.sparse = true, .bytes_max = access_text_bytes_max});
  }
  friend bool operator==(const changed_password&, const changed_password&) = default;
};

/// DescribeAccess with this payload asks whether a user has these keys, and which salt it has.
struct password_query {
  changed_password password{};
  static void layout(auto& self, auto& io) { io("password", self.password, {.required = true}); }
};
[[nodiscard]] std::string encode(const password_query& query);
[[nodiscard]] result<password_query> decode_password_query(byte_view payload);

/// DescribeAccess with this payload asks for a page of the stored tokens and users with their
/// hashes and keys, which a mirror copies. The answer is `exported_users`.
struct export_query {
  std::string after{}; ///< The page begins behind this name.
  static void layout(auto& self, auto& io) {
    io("export_users_after", self.after, {.required = true, .bytes_max = access_text_bytes_max});
  }
};
/// A token has `sha256`, and a user has passwords instead. The texts are those of ChangeAccess.
struct exported_user {
  std::string name{};
  std::string sha256{};
  std::uint64_t expires_s = 0;
  std::string scram{};
  std::string password_256{};
  std::string password_512{};
  static void layout(auto& self, auto& io) {
    constexpr member_rule text{.sparse = true, .bytes_max = access_text_bytes_max};
    io("name", self.name, {.bytes_max = 255});
    io("sha256", self.sha256, text);
    io("expires", self.expires_s, {.sparse = true});
    io("scram", self.scram, text);
    io("password_sha256", self.password_256, text);
    io("password_sha512", self.password_512, text);
  }
  friend bool operator==(const exported_user&, const exported_user&) = default;
};
inline constexpr std::size_t exported_page_max = 200;
struct exported_users {
  bool exported = false; ///< Earlier versions ignore the query, and their answer lacks this member.
  std::vector<exported_user> users{}; ///< The names ascend.
  bool more = false;
  static void layout(auto& self, auto& io) {
    io("exported", self.exported, {.sparse = true});
    io("users", self.users, {.sparse = true, .count_max = exported_page_max});
    io("more", self.more, {.sparse = true});
  }
};
[[nodiscard]] std::string encode(const export_query& query);
[[nodiscard]] result<export_query> decode_export_query(byte_view payload);
[[nodiscard]] std::string encode(const exported_users& page);
[[nodiscard]] result<exported_users> decode_exported_users(byte_view payload);

/// These two changes hold one batch (in_batches()) and need format level 4. An ACL that is stored
/// already, or not at all, is no error.
struct added_acls {
  std::vector<acl> acls{};
  static void layout(auto& self, auto& io) {
    io("acls", self.acls, {.required = true, .count_min = 1, .count_max = acl_batch_max});
  }
  friend bool operator==(const added_acls&, const added_acls&) = default;
};
struct removed_acls {
  std::vector<acl> acls{};
  static void layout(auto& self, auto& io) { added_acls::layout(self, io); }
  friend bool operator==(const removed_acls&, const removed_acls&) = default;
};

/// Answered with `80`, `{}`.
using access_change =
    std::variant<new_token, revoked_token, rule_facts, denied_identity, withdrawn_rights,
                 quota_facts, changed_password, added_acls, removed_acls, missing_groups_policy>;

[[nodiscard]] std::string encode(const access_change& change);
[[nodiscard]] result<access_change> decode_change_access(byte_view payload);

} // namespace lance::wire
