// Translates between ACLs and access rules. A rule is coarser: it names topics and groups alike,
// and one of its rights stands for several operations. Kafka's tools see each rule of the cluster
// as the ACLs that it amounts to. Before format level 4 a new ACL is stored as a rule.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <optional>
#include <vector>

#include "cluster/security/access.hpp"
#include "cluster/security/acl_table.hpp"

namespace lance::actors::kafka {

struct rule_binding {
  wire::acl acl{};
  /// This rule has the one pattern, and the rights, that grant the ACL.
  cluster::access_rule rule{};
  friend bool operator==(const rule_binding&, const rule_binding&) = default;
};

/// Returns the rule that grants a valid ACL, or nothing if no rule can say it. The rule has no
/// rights where every authenticated client may do what the ACL allows.
[[nodiscard]] std::optional<cluster::access_rule> rule_of(const wire::acl& wanted);

/// Returns everything that the rules grant.
[[nodiscard]] std::vector<rule_binding> bindings_of(const std::vector<cluster::access_rule>& rules);

} // namespace lance::actors::kafka
