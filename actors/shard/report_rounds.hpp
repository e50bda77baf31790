// When a shard reports the logs that it leads, and which ones: each second those that changed, and
// a twentieth of the idle ones, since their report only says that they still have their leader.
//
// Plain; one owner.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <set>
#include <vector>

#include "actors/shard/due_logs.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

class report_rounds {
 public:
  static constexpr std::uint64_t every_ns = 1 * s_in_ns;
  /// CreateTopic is answered when the logs have leaders. Many get theirs together.
  static constexpr std::uint64_t soon_ns = 10 * ms_in_ns;

  /// A log is led that no report has named.
  void has_new(std::uint64_t now_ns) noexcept {
    new_due_ns_ = std::min(new_due_ns_, now_ns + soon_ns);
  }
  [[nodiscard]] std::uint64_t new_due_ns() const noexcept { return new_due_ns_; }
  void told_new() noexcept { new_due_ns_ = never_ns; }

  [[nodiscard]] bool due(std::uint64_t now_ns) const noexcept { return now_ns >= due_ns_; }
  /// The next reports name all logs: another node has become the leader of `__meta`, and has no
  /// reports yet. It takes none until it has read the tables.
  void name_all() noexcept { whole_ = 15; }
  /// A report begins. `all`: idle logs, too.
  void begin(std::uint64_t now_ns, bool all) noexcept {
    due_ns_ = now_ns + every_ns;
    told_new();
    ++round_;
    all_ = all || whole_ > 0;
    whole_ -= whole_ > 0 ? 1 : 0;
  }

  /// Each report names the log from now on. A new log begins with this call.
  void set_active(log_id log) {
    idle_with(log).erase(log);
    active_.insert(log);
  }
  void set_idle(log_id log) {
    active_.erase(log);
    idle_with(log).insert(log);
  }
  void forget(log_id log) {
    active_.erase(log);
    idle_with(log).erase(log);
  }
  /// Returns the logs of the report that has begun. The other idle logs cost nothing.
  [[nodiscard]] std::vector<log_id> named() const {
    std::vector<log_id> logs{active_.begin(), active_.end()};
    for (std::size_t part = 0; part < idle_.size(); ++part)
      if (all_ || part == round_ % idle_.size())
        logs.insert(logs.end(), idle_.at(part).begin(), idle_.at(part).end());
    return logs;
  }

 private:
  [[nodiscard]] std::set<log_id>& idle_with(log_id log) {
    return idle_.at(log.value % idle_.size());
  }

  std::set<log_id> active_;
  std::array<std::set<log_id>, 20> idle_;
  std::uint64_t due_ns_ = 0;
  std::uint64_t new_due_ns_ = never_ns;
  std::uint32_t round_ = 0;
  unsigned whole_ = 0;
  bool all_ = true;
};

} // namespace lance::actors
