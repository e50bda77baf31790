// The outbox has a node's reports of its logs on their way to the leader of `__meta`. Shards report
// each second, also while that leader is late. Only a few requests are under way, and a newer
// report of a log replaces one that still waits. So the outbox has at most one report for each log.
//
// The class is plain, and the metadata actor owns it.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>

#include "wire/cluster_commands.hpp"

namespace lance::actors {

class report_outbox {
 public:
  /// So many requests can name 3,584 logs in one round trip.
  static constexpr std::size_t under_way_max = 16;

  explicit report_outbox(node_id self) : self_(self) {}

  void add(std::span<const wire::log_report> logs, std::span<const log_id> damaged,
           std::span<const wire::start_report> starts = {});
  /// Returns a request that the owner has to send now. The longest waiting logs come first.
  [[nodiscard]] std::optional<wire::logs_report> take();
  /// So many requests have ended. A failed one is not repeated, because shards keep reporting.
  void answered(std::size_t requests) noexcept { under_way_ -= requests; }
  /// Drops the reports that wait.
  void clear() noexcept;

 private:
  node_id self_;
  std::map<log_id, wire::log_report> logs_;
  std::deque<log_id> order_; // Each key of `logs_` is here once.
  std::set<log_id> damaged_;
  std::map<log_id, wire::start_report> starts_;
  std::size_t under_way_ = 0;
};

} // namespace lance::actors
