// The functions compute series with equal steps, and the trend of a disk, from the timelines of all
// nodes. They are pure.
#pragma once

#include <optional>
#include <vector>

#include "actors/history/store.hpp"

namespace lance::actors::history {

struct window {
  std::uint64_t start_ms = 0;
  std::uint64_t step_ms = sample_step_ms;
  std::size_t steps = 0;
  std::optional<node_id> node{}; ///< Without a node, the window covers the whole cluster.
};

/// Returns the last hour or day. The hour ends with the newest step for which all running nodes
/// have delivered a sample, so that its last sum is not too low.
[[nodiscard]] window last_window(const contents& all, bool day, std::uint64_t now_ms);

/// Returns one of a point's two values for each step, or NaN where no node has measured it. Rates
/// are summed over the nodes, and other values are those of the highest node.
[[nodiscard]] std::vector<double> series_of(const contents& all, const window& shown, subject about,
                                            std::uint64_t key, std::size_t value);

/// Returns the rates of all active topics in the newest samples of the running nodes.
[[nodiscard]] span current_rates(const contents& all, std::uint64_t now_ms);

struct disk_trend {
  std::uint64_t sampled_ms = 0;
  double total_bytes = 0;
  double limit_bytes = 0;
  double bytes_per_s = 0;
  std::optional<std::uint64_t> full_ms{};
  span growth{}; ///< The first value of a point is the mean growth of a topic, in bytes per second.
};

/// Fits a line to the used space in the hour before the node's newest sample.
[[nodiscard]] std::optional<disk_trend> trend_of(const node_history& node);

} // namespace lance::actors::history
