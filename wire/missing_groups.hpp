// Says for which issuers a token without its claim of groups matches each DENY for their groups.
// A mirror and a restore carry this value from one cluster to another, along with the ACLs.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "wire/layout.hpp"

namespace lance::wire {

/// The default value describes versions before 0.6.0.
struct missing_groups_policy {
  static constexpr std::size_t exceptions_max = 32;

  bool denies = false;
  std::vector<std::string> exceptions{}; ///< Prefixes of the issuers for which the opposite holds.

  [[nodiscard]] bool denies_for(std::string_view prefix) const noexcept {
    return denies == (std::ranges::find(exceptions, prefix) == exceptions.end());
  }
  static void layout(auto& self, auto& io) {
    io("denies", self.denies);
    io("exceptions", self.exceptions,
       {.sparse = true, .bytes_max = 32, .count_max = exceptions_max, .width = 1});
  }
  friend bool operator==(const missing_groups_policy&, const missing_groups_policy&) = default;
};

} // namespace lance::wire
