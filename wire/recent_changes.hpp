// The node report `recent_changes` has the newest entries of the history's list of changes, as
// JSON. Health shows those that precede a problem. The functions are pure, for any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"

namespace lance::wire {

inline constexpr std::string_view recent_changes_report = "recent_changes";

struct recent_change {
  std::uint64_t time_ms = 0;
  std::string text{};
  std::string by{};
  // A change with neither name concerns the whole cluster.
  std::string topic{};
  std::string group{};
  static void layout(auto& self, auto& io) {
    io("time_ms", self.time_ms);
    io("text", self.text);
    io("by", self.by);
    io("topic", self.topic, {.sparse = true});
    io("group", self.group, {.sparse = true});
  }
};

struct recent_changes {
  std::uint64_t now_ms = 0;             ///< The node's clock, which has dated the changes.
  std::vector<recent_change> changes{}; ///< The newest is first.
  static void layout(auto& self, auto& io) {
    io("now_ms", self.now_ms);
    io("changes", self.changes);
  }
};

[[nodiscard]] std::string encode(const recent_changes& report);
[[nodiscard]] result<recent_changes> decode_recent_changes(byte_view body);

} // namespace lance::wire
