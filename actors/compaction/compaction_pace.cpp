#include "actors/compaction/compaction_pace.hpp"

#include <algorithm>

namespace lance::actors {

void compaction_pace::add_undisturbed(const runtime::histogram_snapshot& commits) noexcept {
  // Older commits lose weight, because the load and the disk change.
  constexpr std::uint64_t commits_max = 16'384;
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
  constexpr double percentile = 0.99;
  if (commits.count() == 0)
    return;
  last_commit_ns_ = now_ns;
  if (window_.count() == 0)
    window_began_ns_ = now_ns;
  window_ += commits;
  if (window_.count() < window_commits && now_ns < window_began_ns_ + window_ns)
    return;
  const auto usual_ns = undisturbed_.percentile_ns(percentile);
  const bool slower = window_.percentile_ns(percentile) > usual_ns + usual_ns / 4;
  ratio_ = std::clamp(ratio_ * (slower ? 2 : 0.8), ratio_min, ratio_max);
  window_ = {};
}

std::uint64_t compaction_pace::pause_ns(std::uint64_t step_ns,
                                        std::uint64_t now_ns) const noexcept {
  // The step's own time does not count as idle, because the step may have held up all commits.
  if (is_idle(now_ns - step_ns))
    return 0;
  return std::min(static_cast<std::uint64_t>(ratio_ * static_cast<double>(step_ns)), pause_max_ns);
}

bool compaction_pace::is_idle(std::uint64_t now_ns) const noexcept {
  constexpr std::uint64_t idle_after_ns = 100 * ms_in_ns;
  return !last_commit_ns_ || now_ns > *last_commit_ns_ + idle_after_ns;
}

} // namespace lance::actors
