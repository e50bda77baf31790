// What a network actor or a shard says every second about requests that wait for too long. The
// report is shared memory and not a message, so that it shows a thread that has stopped, too.
#pragma once

#include <array>
#include <cstdint>
#include <mutex>
#include <string>
#include <utility>

#include "runtime/types.hpp"
#include "wire/node_condition.hpp"

namespace lance::actors {

/// A request stalls when it waits for so much longer than its client asked for. The node's own
/// waits, for a quota or for a leader, end after 10 s.
inline constexpr std::uint64_t stall_limit_ns = 12 * s_in_ns;

/// The stalled requests of one cause.
struct stall {
  std::uint32_t count = 0;
  std::uint64_t waited_ns = 0; ///< by the oldest one
  std::string subject{};       ///< what the oldest one is about: `log 7`, `CreateTopic`
};

/// Stalls by cause.
class stall_list {
 public:
  static constexpr std::size_t causes = words_of(wire::stall_cause{}).size();

  /// Counts a request if it has waited for longer than the limit. `subject()` returns its name.
  template <class Subject>
  void note(wire::stall_cause cause, std::uint64_t waited_ns, Subject subject) {
    if (waited_ns > stall_limit_ns)
      add(cause, {1, waited_ns, subject()});
  }
  void add(wire::stall_cause cause, const stall& more) {
    auto& known = by_cause_.at(static_cast<std::size_t>(cause));
    known.count += more.count;
    if (more.waited_ns > known.waited_ns) {
      known.waited_ns = more.waited_ns;
      known.subject = more.subject;
    }
  }
  [[nodiscard]] const stall& of(wire::stall_cause cause) const {
    return by_cause_.at(static_cast<std::size_t>(cause));
  }

 private:
  std::array<stall, causes> by_cause_;
};

/// One actor writes it and the main thread reads it. It outlives the actor.
class stall_report {
 public:
  struct contents {
    std::uint64_t at_ns = 0; ///< steady time of the report; 0: the actor has not begun
    stall_list stalls{};
  };

  void publish(std::uint64_t now_ns, stall_list stalls) {
    const std::lock_guard lock{mutex_};
    last_ = {now_ns, std::move(stalls)};
  }
  [[nodiscard]] contents last() const {
    const std::lock_guard lock{mutex_};
    return last_;
  }

 private:
  mutable std::mutex mutex_;
  contents last_;
};

} // namespace lance::actors
