// A manifest lists topics, users, ACLs, rules and quotas: those that a file asks for, or those that
// a cluster has. docs/apply.md describes the file.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/cli/output/trouble.hpp"
#include "wire/access_commands.hpp"
#include "wire/control_json.hpp"

namespace lance::client::cli {

/// Lines count from 1. An entry that comes from a cluster has the line 0.
using manifest_line = std::uint32_t;

struct manifest_topic {
  /// The policy holds retention.ms and retention.bytes as its limits, and not as settings.
  wire::topic_policy policy{};
  manifest_line line = 0;
  std::vector<std::string> inherited{}; ///< Of a stored topic: see wire::topic_info.
};

enum class password_match : std::uint8_t { unknown, same, different };

struct manifest_user {
  std::string password_file{};
  std::string password_env{};
  std::string password{}; ///< An empty password leaves the stored one as it is.
  password_match match = password_match::unknown;
  bool is_token = false; ///< A cluster's tokens share their names with its users.
  manifest_line line = 0;
};

struct manifest_rule {
  std::uint8_t rights = 0; ///< The bits are those of cluster::right.
  manifest_line line = 0;
};

struct manifest_quota {
  wire::quota_facts limits{};
  manifest_line line = 0;
};

struct manifest {
  std::string file{};        ///< Messages name the file in front of a line.
  bool lists_topics = false; ///< The file has the key `topics`, perhaps with an empty list.
  bool blank = false;        ///< The file has no key at all.
  /// The reader of the cluster did not see all entries of these kinds, which --prune names too.
  std::set<std::string> incomplete{};
  std::map<std::string, manifest_topic> topics{};
  std::map<std::string, manifest_user> users{};
  std::map<wire::acl, manifest_line> acls{};
  /// The key is an identity and one pattern, because a cluster merges and splits its rules.
  std::map<std::pair<std::string, std::string>, manifest_rule> rules{};
  std::map<std::string, manifest_quota> quotas{};

  /// Returns `FILE:LINE: `, or an empty text for the line 0.
  [[nodiscard]] std::string place(manifest_line line) const {
    return line == 0 ? "" : file + ":" + std::to_string(line) + ": ";
  }
};

/// Returns whether the policy has a limit of age or size.
[[nodiscard]] inline bool has_own_limit(const wire::topic_policy& policy) noexcept {
  return policy.max_age_secs.value_or(0) != 0 || policy.max_bytes.value_or(0) != 0;
}

/// Parses the bytes of a file. The error lists the first mistakes, each with its line.
[[nodiscard]] tried<manifest> parse_manifest(std::string_view bytes, const std::string& file);

/// Reads the files and variables that the users name. Relative paths begin at `directory`.
[[nodiscard]] tried<> read_passwords(manifest& wanted, const std::string& directory);

/// Returns a file that asks for exactly these entries. The file has no passwords and no tokens.
[[nodiscard]] std::string manifest_text(const manifest& entries);

/// Returns the keys and values of a policy or a quota as a file spells them.
using manifest_fields = std::vector<std::pair<std::string, std::string>>;
[[nodiscard]] manifest_fields fields_of(const wire::topic_policy& policy);
[[nodiscard]] manifest_fields fields_of(const wire::quota_facts& quota);

} // namespace lance::client::cli
