// The entry that changes the settings of a consumer group. They belong to the name: the group need
// not exist, and its removal keeps them. The entry is never rejected.
#pragma once

#include <string>

#include "cluster/groups/group_entry_kind.hpp"
#include "wire/group_config.hpp"

namespace lance::cluster {

struct group_configured {
  std::string group;
  wire::group_config change;
  static constexpr auto kind = group_entry_kind::configured;
  static void layout(auto& self, auto& io) { io.all(self.group, self.change); }
  friend bool operator==(const group_configured&, const group_configured&) = default;
};

} // namespace lance::cluster
