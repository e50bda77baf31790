#include "actors/metadata/throttle_limits.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace lance::actors {

move_throttle::limits
throttle_limits_of(node_id self, const cluster::topology& places,
                   const std::function<const reported_leader*(log_id)>& report_of) {
  move_throttle::limits limits;
  const auto& table = places.throttles();
  if (table.empty())
    return limits;
  if (const auto rate = wire::rate_of(table, self, &wire::throttle_rates::leader))
    limits[std::nullopt] = *rate;
  std::map<node_id, std::set<node_id>> other_senders;
  for (const auto& [log, row] : places.logs())
    if (const auto* report = report_of(log);
        report != nullptr && report->leads() && report->leader != self)
      for (const auto replica : row.replicas)
        if (!std::ranges::contains(report->in_sync, replica))
          other_senders[replica].insert(report->leader);
  for (const auto& [node, row] : places.nodes())
    if (const auto rate = wire::rate_of(table, node, &wire::throttle_rates::follower);
        rate && node != self) {
      const auto others = other_senders[node].size();
      limits[node] = (*rate + others) / (others + 1); // Only a rate of 0 stops a copy.
    }
  return limits;
}

} // namespace lance::actors
