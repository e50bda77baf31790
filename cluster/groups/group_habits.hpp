// A group's habits say how long its records usually wait. The coordinator learns them from its
// looks at the lag, and stores them so that its successor raises no false alarm. Plain values; any
// thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "cluster/groups/group_entry_kind.hpp"
#include "wire/group_commands.hpp"

namespace lance::cluster {

enum class group_pace : std::uint8_t {
  unknown,
  brief,   ///< The group had one or two members for seconds, as after a look with a tool.
  regular, ///< The group has no members, and has committed more than once.
};

struct topic_wait {
  std::string topic{};
  std::uint32_t usual_s = 0;
  static void layout(auto& self, auto& io) { io.all(self.topic, self.usual_s); }
  friend bool operator==(const topic_wait&, const topic_wait&) = default;
};

struct group_habits {
  group_pace pace = group_pace::unknown;
  std::vector<topic_wait> waits{}; ///< Only waits that exceed the default limit, by topic.

  [[nodiscard]] std::size_t memory_bytes() const noexcept {
    std::size_t bytes = 0;
    for (const auto& each : waits)
      bytes += sizeof each + each.topic.size();
    return bytes;
  }
  static void layout(auto& self, auto& io) {
    io(self.pace, wire::up_to(group_pace::regular));
    io(self.waits, {.count_max = wire::group_topics_max, .width = 1});
  }
  friend bool operator==(const group_habits&, const group_habits&) = default;
};

/// The entry replaces the habits of a group that exists. It is never rejected.
struct habits_noted {
  std::string group;
  group_habits habits;
  static constexpr auto kind = group_entry_kind::habits_noted;
  static void layout(auto& self, auto& io) { io.all(self.group, self.habits); }
  friend bool operator==(const habits_noted&, const habits_noted&) = default;
};

} // namespace lance::cluster
