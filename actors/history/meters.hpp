// The meters turn the counters of this node into the points of a sample. Each call covers the time
// since the previous one. One thread uses a meter.
#pragma once

#include <span>

#include "actors/groups/lag_book.hpp"
#include "actors/history/cluster_watch.hpp"
#include "actors/shard/log_sizes.hpp"
#include "runtime/metrics.hpp"

namespace lance::actors::history {

class node_meter {
 public:
  /// `stop_writes` is the share of the disk at which the node rejects producers.
  [[nodiscard]] std::vector<point> measure(const runtime::metrics_registry& metrics,
                                           double stop_writes, double seconds);

 private:
  std::map<runtime::counter, std::uint64_t> totals_;
  std::array<runtime::histogram_snapshot, stage_names.size()> stages_;
};

class topic_meter {
 public:
  /// Idle topics have no points.
  struct reading {
    std::vector<point> rates;
    std::vector<point> growth;
  };

  /// `logs` ascend, and include the logs of `sizes`.
  [[nodiscard]] reading measure(std::span<const watched_log> logs, std::vector<log_size> sizes,
                                double seconds);

 private:
  std::vector<log_size> previous_;
};

[[nodiscard]] std::vector<point> lag_points(const lag_book::groups& groups);
[[nodiscard]] bool rejects_producers(const runtime::metrics_registry& metrics);

} // namespace lance::actors::history
