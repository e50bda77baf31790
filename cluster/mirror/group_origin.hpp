// The state that `__groups` stores for a consumer group that a link has copied or moved.
#pragma once

namespace lance::cluster {

struct group_origin {
  bool own = false;             ///< The group has moved here, so its clients may join and commit.
  bool lowered = false;         ///< An offset was lowered, because the local log lags.
  bool empty_at_source = false; ///< The group had no members at the source at the last copy.
  bool copied = false;          ///< A link has copied the group at least once.
  [[nodiscard]] bool is_copy() const noexcept { return copied && !own; }
  static void layout(auto& self, auto& io) {
    io.all(self.own, self.lowered, self.empty_at_source, self.copied);
  }
  friend bool operator==(const group_origin&, const group_origin&) = default;
};

} // namespace lance::cluster
