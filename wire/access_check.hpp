// DescribeAccess (58) with an access_check as its payload asks how the node decides for a client.
// Both messages are JSON (wire/json_layout.hpp).
#pragma once

#include <string>
#include <vector>

#include "wire/access_commands.hpp"

namespace lance::wire {

struct access_check {
  std::string identity{};
  std::vector<std::string> groups{}; ///< Identities, as in the list of clients.
  std::string address{};
  std::string rights{}; ///< As in a rule: `produce,consume`.
  std::string name{};
  bool of_group = false; ///< For `describe` and `admin`: the name is that of a consumer group.
  static void layout(auto& self, auto& io) {
    constexpr member_rule text{.bytes_max = access_text_bytes_max};
    io("check_identity", self.identity, {.required = true, .bytes_max = access_text_bytes_max});
    io("groups", self.groups, {.bytes_max = access_text_bytes_max, .count_max = 64});
    io("address", self.address, text);
    io("rights", self.rights, text);
    io("name", self.name, text);
    io("of_group", self.of_group);
  }
};

/// Explains the first operation that is denied, or else the last one that was checked.
struct access_decision {
  bool allowed = false;
  /// A word of docs/api/access.md. Versions before 0.6.0 ignore the query, and leave it empty.
  std::string cause{};
  std::vector<acl> acls{};
  bool has_groups = false; ///< The user belongs to an issuer whose tokens name groups.
  static void layout(auto& self, auto& io) {
    io("allowed", self.allowed);
    io("cause", self.cause);
    io("acls", self.acls, {.sparse = true});
    io("has_groups", self.has_groups, {.sparse = true});
  }
};

} // namespace lance::wire
