#include "cluster/metadata/replication_factor.hpp"

#include <algorithm>
#include <utility>

namespace lance::cluster {

std::uint32_t replication_factor(const topic& row, const log_placement& placed) {
  return std::max<std::uint32_t>(row.policy.replicas, placed.factor);
}

void resize_partition(const topic& row, const std::vector<node_id>& replaced,
                      log_placement& planned) {
  const auto count = planned.replicas.size();
  planned.factor = static_cast<std::uint8_t>(count > row.policy.replicas ? count : 0);
  if (planned.previous.empty())
    planned.previous = replaced;
  else if (planned.previous == planned.replicas)
    planned.previous.clear();
}

std::optional<topology_entry> factor_to_settle(const metadata& topics, const log_placement& placed,
                                               const std::vector<node_id>& voters) {
  if (placed.factor == 0 && placed.previous.empty())
    return std::nullopt;
  const auto* row = topics.find(placed.topic);
  if (row == nullptr || !placed.leaving.empty() ||
      !std::ranges::is_permutation(placed.replicas, voters))
    return std::nullopt;
  auto settled = placed;
  settled.previous.clear();
  if (settled.factor <= row->policy.replicas)
    settled.factor = 0;
  if (settled == placed)
    return std::nullopt;
  return log_placed{std::move(settled)};
}

std::optional<metadata_entry> topic_to_raise(const metadata& topics, const topology& places) {
  // A topic of a single node has mode L1, which equals L2 only while it has one replica.
  for (const auto& [log, placed] : places.logs())
    if (const auto* row = placed.factor > 1 ? topics.find(placed.topic) : nullptr;
        row != nullptr && row->policy.replicas == 1 && row->policy.mode == ack_mode::l1)
      if (auto planned = topics.plan_set_policy(row->id, {.mode = ack_mode::l2}))
        return *std::move(planned);
  for (const auto& [id, row] : topics.topics()) {
    std::uint32_t lowest = wire::topic_replicas_max;
    for (std::uint32_t at = 0; at < row.policy.partitions && lowest > row.policy.replicas; ++at) {
      const auto* placed = places.find(id, at);
      const bool is_complete = placed != nullptr && placed->previous.empty();
      lowest = is_complete ? std::min<std::uint32_t>(lowest, placed->factor) : 0;
    }
    if (lowest <= row.policy.replicas)
      continue;
    if (auto planned = topics.plan_set_policy(id, {.replicas = lowest})) {
      std::get<policy_changed>(*planned).keeps_factors = true;
      return *std::move(planned);
    }
  }
  return std::nullopt;
}

bool resets_factors(const metadata_entry& entry) noexcept {
  const auto* change = std::get_if<policy_changed>(&entry);
  return change != nullptr && change->members.replicas && !change->keeps_factors;
}

std::vector<log_id> reset_factors(const topic& row, topology& places) {
  std::vector<log_id> logs;
  for (std::uint32_t partition = 0; partition < row.policy.partitions; ++partition) {
    const auto* placed = places.find(row.id, partition);
    if (placed == nullptr || (placed->factor == 0 && placed->previous.empty()))
      continue;
    auto reset = *placed;
    reset.factor = 0;
    reset.previous.clear();
    if (const auto log = reset.log; places.apply(log_placed{std::move(reset)}))
      logs.push_back(log);
  }
  return logs;
}

} // namespace lance::cluster
