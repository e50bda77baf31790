// Compares a manifest with what a cluster has, and lists the changes in the order in which they
// are safe to make. The function is pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/cli/apply/manifest.hpp"

namespace lance::client::cli {

enum class apply_action : std::uint8_t { create, change, remove };
enum class apply_kind : std::uint8_t { topic, user, acl, rule, quota };

struct apply_change {
  apply_action action{};
  apply_kind kind{};
  std::string name{};
  manifest_line line = 0;
  std::vector<std::string> details{};
  std::string loss{};          ///< The text names the data that a change of a topic deletes.
  wire::topic_policy policy{}; ///< A topic gets these members.
  /// The request is absent for topics, and for passwords, whose keys need a random salt.
  std::optional<wire::access_change> request{};
};

/// `prune` names the lists from which entries that `wanted` lacks are deleted: topics, settings,
/// users, acls, rules, quotas. `caller` is the identity that makes the changes.
[[nodiscard]] tried<std::vector<apply_change>> plan_apply(const manifest& wanted,
                                                          const manifest& current,
                                                          const std::set<std::string>& prune,
                                                          const std::string& caller);

} // namespace lance::client::cli
