#include "actors/compaction/compaction_pace.hpp"

#include <algorithm>

namespace lance::actors {

bool compaction_pace::take_probe(std::uint64_t now_ns) noexcept {
  constexpr std::uint64_t probe_interval_ns = 8 * s_in_ns;
  if (is_idle(now_ns) || now_ns < next_probe_ns_)
    return false;
  next_probe_ns_ = now_ns + probe_interval_ns;
  return true;
}

void compaction_pace::add_undisturbed(const runtime::histogram_snapshot& commits) noexcept {
  // Older commits lose weight, because the load and the disk change.
  constexpr std::uint64_t commits_max = 4'096;
  undisturbed_ += commits;
  while (undisturbed_.count() > commits_max)
    for (auto& count : undisturbed_.counts)
      count /= 2;
}

void compaction_pace::add(const runtime::histogram_snapshot& commits,
                          std::uint64_t now_ns) noexcept {
  // A percentile needs some commits above it. The window of slow producers ends by time instead.
  constexpr std::uint64_t window_commits = 500;
  constexpr std::uint64_t window_ns = 2 * s_in_ns;
  if (commits.count() == 0)
    return;
  last_commit_ns_ = now_ns;
  if (undisturbed_.count() == 0)
    return;
  if (window_.count() == 0)
    window_began_ns_ = now_ns;
  window_ += commits;
  if (window_.count() < window_commits && now_ns < window_began_ns_ + window_ns)
    return;
  const auto exceeds = [this](double percentile, double factor) {
    return static_cast<double>(window_.percentile_ns(percentile)) >
           factor * static_cast<double>(undisturbed_.percentile_ns(percentile));
  };
  // One stall of the disk during a probe raises the usual tail for a long time, but not the median.
  const bool delays = exceeds(0.99, 1.25) || exceeds(0.5, 1.25);
  // A disk with a quota of bandwidth gives no warning before it stalls, so the floor sinks slowly.
  floor_ = std::clamp(exceeds(0.99, 3) ? 2 * ratio_ : 0.98 * floor_, ratio_min, ratio_max);
  ratio_ = std::clamp(ratio_ * (delays ? 2 : 0.8), floor_, ratio_max);
  window_ = {};
}

std::uint64_t compaction_pace::pause_ns(std::uint64_t step_ns, std::uint64_t step_bytes,
                                        std::uint64_t now_ns) const noexcept {
  // The step's own time does not count as idle, because the step may have held up all commits.
  if (is_idle(now_ns - step_ns))
    return 0;
  // The steps of a small partition mostly wait for flushes, and take little of the disk.
  const auto share = std::min(1.0, static_cast<double>(step_bytes) / short_step_bytes);
  const auto ratio = std::max(ratio_min, share * ratio_);
  return std::min(static_cast<std::uint64_t>(ratio * static_cast<double>(step_ns)), pause_max_ns);
}

bool compaction_pace::is_idle(std::uint64_t now_ns) const noexcept {
  constexpr std::uint64_t idle_after_ns = 500 * ms_in_ns;
  return !last_commit_ns_ || now_ns > *last_commit_ns_ + idle_after_ns;
}

} // namespace lance::actors
