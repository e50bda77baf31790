// The parts of a history share its time, its random numbers and its verdict.
#pragma once

#include <functional>
#include <string>

#include "runtime/formats.hpp"
#include "runtime/types.hpp"
#include "tests/sim/mirror/mirror_world.hpp"
#include "tests/sim/random_stream.hpp"
#include "tests/sim/trace.hpp"

namespace lance::sim::mirror {

inline constexpr const char* link_name = "old";
/// The operator moves this topic. The source creates the other one later, and it only follows.
inline constexpr const char* main_topic = "orders";
inline constexpr const char* late_topic = "orders.late";
inline constexpr std::uint32_t partition_count = 2;
/// Two nested stalls delay the effect of a task by less than this time.
inline constexpr std::int64_t stall_ms_max = 8'000;

/// A history has one of these hazards at its source, so that the others excuse no loss.
enum class hazard : std::uint8_t { none, compaction, retention, truncation, recreation, crowd };

class environment {
 public:
  explicit environment(std::uint64_t seed) : random(seed, 1) {}

  [[nodiscard]] bool one_in(std::uint64_t times) noexcept { return random.below(times) == 0; }
  /// Returns true once in the given number of calls, as long as the history has faults.
  [[nodiscard]] bool fault(std::uint64_t times) noexcept {
    return has_faults && one_in(times * calmness);
  }
  [[nodiscard]] std::int64_t in_ms(std::uint64_t least, std::uint64_t most) noexcept {
    return now_ms + static_cast<std::int64_t>(random.between(least, most));
  }
  [[nodiscard]] std::uint64_t now_ns() const noexcept {
    return static_cast<std::uint64_t>(now_ms) * ms_in_ns;
  }
  void note(std::string_view event, auto... values) {
    events.now_ns = now_ns();
    events.note(event, {static_cast<std::uint64_t>(values)...});
  }
  void count(counted what) noexcept { ++report.counts[static_cast<std::size_t>(what)]; }
  void require(bool holds, std::string_view otherwise, auto which) {
    if (holds || is_broken())
      return;
    report.violation = std::string{otherwise} + " (" + std::to_string(which) + ")";
    note("broken: " + report.violation);
  }
  [[nodiscard]] bool is_broken() const noexcept { return !report.violation.empty(); }
  [[nodiscard]] bool is_upgraded() const noexcept { return formats >= runtime::migration_level; }

  trace events;
  random_stream random;
  seed_report report{.counts = std::vector<std::uint64_t>(counted_names.size())};
  std::int64_t now_ms = 1'000'000; ///< The steady clock and the wall clock agree.
  bool has_faults = true;
  bool fills_disks = true;
  std::uint64_t calmness = 1;                      ///< Faults are rarer by this factor.
  std::uint32_t formats = runtime::newest_formats; ///< Format level of the cluster.
  std::int64_t upgraded_ms = 0;                    ///< Time of an upgrade within the history.
  hazard at_source = hazard::none;
  /// Each call of a task lets time pass before and after its effect. Clients, faults and other
  /// tasks may act meanwhile, so a caller holds no reference to their state across it.
  std::function<void()> pause;
};

} // namespace lance::sim::mirror
