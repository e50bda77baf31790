// Decides how long compaction pauses between its steps, so that producers do not wait for it.
//
// The pace compares the median and the 99th percentile of all commits with those of the commits
// late in a probe, which is a long pause. While either is clearly higher, the pauses grow, and
// fewer commits meet a step. Without commits there are no pauses.
//
// The class is pure: samples and steady time go in. The compaction thread owns it.
#pragma once

#include <cstdint>
#include <optional>

#include "runtime/metrics.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

class compaction_pace {
 public:
  /// A pause is at most so many times as long as its step, so that every pass ends.
  static constexpr double ratio_max = 32;
  static constexpr double ratio_min = 1;
  static constexpr std::uint64_t pause_max_ns = 1 * s_in_ns;
  /// A saturated disk works off its backlog in the first half of a probe.
  static constexpr std::uint64_t probe_ns = 800 * ms_in_ns;
  /// A commit may wait for one step, so steps beside producers are short. Devices read long steps
  /// about twice as fast.
  static constexpr std::size_t short_step_bytes = 256 * KiB;
  static constexpr std::size_t long_step_bytes = 4 * MiB;

  /// Returns whether the next pause is a probe.
  [[nodiscard]] bool take_probe(std::uint64_t now_ns) noexcept;
  /// Takes the latencies of commits that ended in the second half of a probe.
  void add_undisturbed(const runtime::histogram_snapshot& commits) noexcept;
  /// Takes the latencies of all commits that ended during a step or its pause.
  void add(const runtime::histogram_snapshot& commits, std::uint64_t now_ns) noexcept;
  [[nodiscard]] std::uint64_t pause_ns(std::uint64_t step_ns, std::uint64_t step_bytes,
                                       std::uint64_t now_ns) const noexcept;
  /// Returns whether no commit has ended recently.
  [[nodiscard]] bool is_idle(std::uint64_t now_ns) const noexcept;

 private:
  runtime::histogram_snapshot undisturbed_;
  runtime::histogram_snapshot window_; // The window has the commits since the ratio last changed.
  std::optional<std::uint64_t> last_commit_ns_;
  std::uint64_t window_began_ns_ = 0;
  std::uint64_t next_probe_ns_ = 0;
  double ratio_ = 4;
  double floor_ = ratio_min; // The ratio stays above the one that has last saturated the disk.
};

} // namespace lance::actors
