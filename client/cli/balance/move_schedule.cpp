#include "client/cli/balance/move_schedule.hpp"

#include <algorithm>
#include <utility>

namespace lance::client::cli {

bool has_placed_replicas(const wire::cluster_log& log) {
  return log.leader && log.learners.empty() &&
         std::ranges::is_permutation(log.voters, log.replicas);
}

std::string obstacle_to_moves(const wire::cluster_description& cluster) {
  for (const auto& node : cluster.nodes) {
    const auto name = "node " + std::to_string(node.id.value);
    if (node.state == wire::node_state::draining)
      continue;
    if (!node.connected || node.state == wire::node_state::joining)
      return name + " is not connected";
    // A node that gets replicas reports that it catches up, which is no reason to wait.
    const auto unready = node.condition ? node.condition->unready : std::nullopt;
    if (unready && unready != wire::unready_reason::catching_up &&
        unready != wire::unready_reason::withdrawn)
      return name + " is not ready (" + std::string{wire::to_text(*unready)} + ")";
  }
  for (const auto& log : cluster.logs)
    if (!log.damaged.empty())
      return log.topic + "/" + std::to_string(log.partition) + " has a corrupted replica";
  return {};
}

void move_schedule::observe(const wire::cluster_description& cluster, std::uint64_t now_ns) {
  // Leaders report their ends each second, so a cluster counts as busy until they all have.
  constexpr std::uint64_t first_reports_ns = 3 * s_in_ns;
  constexpr std::uint64_t idle_after_ns = 10 * s_in_ns;
  if (logs_.empty())
    busy_until_ns_ = now_ns + first_reports_ns;
  blocked_ = !obstacle_to_moves(cluster).empty();
  const auto before = std::exchange(logs_, {});
  auto moved = std::exchange(moving_, {});
  unfinished_ = 0;
  for (const auto& log : cluster.logs) {
    const auto known = before.find(log.log);
    if (known != before.end() && known->second.leader && log.end > known->second.end) {
      busy_until_ns_ = now_ns + idle_after_ns;
      written_.insert(log.log);
    }
    if (!has_placed_replicas(log))
      moving_[log.log] = moved[log.log];
    if (!has_placed_replicas(log) || log.leader != log.replicas.front())
      ++unfinished_;
    logs_.emplace(log.log, log);
  }
  outdated_ += std::erase_if(waiting_, [&](const partition_move& move) {
    const auto known = logs_.find(move.log);
    return known == logs_.end() || known->second.replicas != move.from;
  });
}

std::optional<partition_move> move_schedule::take(std::uint64_t now_ns) {
  if (blocked_ || moving_.size() >= moving_max ||
      (sees_producers(now_ns) && now_ns < next_move_ns_))
    return std::nullopt;
  const auto large = static_cast<std::size_t>(
      std::ranges::count_if(moving_, [](const auto& each) { return each.second >= large_bytes; }));
  // Each sender paces only its own copies, and their least rates add up at the receiver.
  const auto large_max = large_moving_max / (sees_producers(now_ns) && interval_ns_ > 0 ? 2 : 1);
  const auto next = std::ranges::find_if(waiting_, [&](const partition_move& move) {
    if (sees_producers(now_ns) && now_ns < next_handover_ns_ && interrupts_producers(move))
      return false;
    return !moving_.contains(move.log) && (move.copied_bytes < large_bytes || large < large_max);
  });
  if (next == waiting_.end())
    return std::nullopt;
  auto move = std::move(*next);
  waiting_.erase(next);
  moving_[move.log] = move.copied_bytes;
  ++unfinished_;
  next_move_ns_ = now_ns + interval_ns_;
  if (interrupts_producers(move))
    next_handover_ns_ = now_ns + handover_interval_ns();
  return move;
}

// Any partition may have producers until the first reports have arrived.
bool move_schedule::interrupts_producers(const partition_move& move) const {
  return move.from.front() != move.request.replicas.front() &&
         (written_.empty() || written_.contains(move.log));
}

// Kafka's clients need some tenths of a second to follow a new leader. The fewer partitions they
// write to, the larger is the share of records that one handover delays. With the default interval,
// a delay of 0.5 s hits at most 0.25% of the records of ten or more partitions.
std::uint64_t move_schedule::handover_interval_ns() const {
  constexpr std::size_t few_partitions = 10;
  constexpr std::size_t many_partitions = 200;
  const auto partitions = written_.empty() ? logs_.size() : written_.size();
  return interval_ns_ * many_partitions / std::clamp(partitions, few_partitions, many_partitions);
}

} // namespace lance::client::cli
