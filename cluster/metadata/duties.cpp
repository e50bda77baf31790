#include "cluster/metadata/duties.hpp"

#include <algorithm>
#include <map>

#include "cluster/metadata/replication_factor.hpp"

namespace lance::cluster {

std::size_t active_nodes(const topology& places, std::span<const node_id> without) {
  return static_cast<std::size_t>(std::ranges::count_if(places.nodes(), [&](const auto& each) {
    return takes_logs(each.second) && std::ranges::count(without, each.first) == 0;
  }));
}

std::size_t replicas_possible(const topology& places) {
  return places.nodes().empty() ? 1 : active_nodes(places);
}

std::optional<topology_entry> node_to_keep(const topology& places, std::span<const node_row> seen) {
  for (auto row : seen) {
    const auto* known = places.find(row.id);
    row.state = known == nullptr ? node_state::active : known->state;
    // A node with a new disk had only the client address of a peer that it did not know yet.
    if (known != nullptr && row.peer == row.client)
      row.peer = known->peer;
    if (known != nullptr && *known == row)
      continue;
    if (auto planned = places.plan_join(row))
      return std::move(*planned);
  }
  return std::nullopt;
}

std::optional<topology_entry> log_to_place(const topology& places, const topic& row,
                                           std::span<const node_id> away) {
  const auto replicas = std::min<std::size_t>(row.policy.replicas, active_nodes(places));
  for (std::uint32_t partition = 0; partition < row.policy.partitions; ++partition)
    if (places.find(row.id, partition) == nullptr) {
      auto planned = places.plan_topic(row.id, partition, 1, replicas, away);
      if (planned && !planned->empty())
        return std::move(planned->front());
      return std::nullopt;
    }
  return std::nullopt;
}

std::vector<topology_entry> logs_to_place(const topology& places, const topic& row,
                                          std::span<const node_id> away, node_id only) {
  const auto missing = [&](std::uint32_t partition) {
    return partition < row.policy.partitions && places.find(row.id, partition) == nullptr;
  };
  std::uint32_t from = 0;
  while (from < row.policy.partitions && !missing(from))
    ++from;
  auto end = from;
  while (missing(end))
    ++end;
  if (from == end)
    return {};
  const auto replicas = std::min<std::size_t>(row.policy.replicas, active_nodes(places));
  auto planned = places.nodes().empty()
                     ? places.plan_alone(row.id, from, end - from, only)
                     : places.plan_topic(row.id, from, end - from, replicas, away);
  return planned ? std::move(*planned) : std::vector<topology_entry>{};
}

namespace {

bool holds(const log_placement& row, node_id node) {
  return std::ranges::find(row.replicas, node) != row.replicas.end();
}

// Logs that have other replicas go on without that of the node.
std::vector<topology_entry> logs_to_thin_out(const topology& places, node_id node,
                                             std::size_t most) {
  std::vector<topology_entry> planned;
  for (const auto& [log, placed] : places.logs()) {
    if (planned.size() == most)
      break;
    if (holds(placed, node) && placed.replicas.size() > 1) {
      auto others = placed.replicas;
      std::erase(others, node);
      planned.emplace_back(log_placed{with_replicas(placed, std::move(others))});
    }
  }
  return planned;
}

// The log was to recover from its replica on this node, which is lost now, too. It is placed on
// another node, so that the operator can declare this loss as well.
std::optional<topology_entry> log_to_place_elsewhere(const topology& places, node_id node,
                                                     std::span<const node_id> away) {
  for (const auto& [log, placed] : places.logs()) {
    if (placed.lost.empty() || !holds(placed, node))
      continue;
    for (const auto& [id, row] : places.nodes())
      if (takes_logs(row) &&
          std::ranges::count(away, id) + std::ranges::count(placed.lost, id) == 0)
        return log_placed{with_replicas(placed, {id})};
  }
  return std::nullopt;
}

} // namespace

std::vector<topology_entry> replicas_to_give_up(const topology& places, node_id gone,
                                                std::size_t most, std::span<const node_id> away) {
  auto moves = places.plan_moves(gone, most, away);
  for (auto& each : moves) {
    auto& moved = std::get<log_placed>(each).row;
    if (const auto* had = places.find(moved.log); had->replicas.size() + had->leaving.size() == 1) {
      moved.created = moved.replicas; // it was the only copy: the log begins anew
      // The log may wait long for its bucket, which must not keep the node from rejoining.
      moved.leaving.clear();
    }
  }
  if (moves.empty())
    return logs_to_thin_out(places, gone, most);
  return moves;
}

std::optional<topology_entry> node_to_give_up(const topology& places, node_id gone,
                                              std::span<const node_id> away) {
  const auto* row = places.find(gone);
  if (row == nullptr)
    return std::nullopt;
  if (row->state != node_state::draining)
    return *places.plan_drain(gone);
  if (auto fewer = replicas_to_give_up(places, gone, 1, away); !fewer.empty())
    return std::move(fewer.front());
  if (auto elsewhere = log_to_place_elsewhere(places, gone, away))
    return elsewhere;
  for (const auto& [log, placed] : places.logs())
    if (std::ranges::find(placed.leaving, gone) != placed.leaving.end())
      return std::nullopt;
  return node_removed{gone};
}

namespace {

// Counts the logs of which each node is the preferred leader. A node that lost its disk has lost
// these places, too; without new ones the other nodes would lead everything.
class leader_shares {
 public:
  leader_shares(const topology& places, std::size_t nodes) : places_(places), nodes_(nodes) {}

  /// Returns whether `to` becomes the preferred leader of a log in the place of `from`.
  bool take_over(node_id from, node_id to) {
    if (led_.empty())
      for (const auto& [log, placed] : places_.logs())
        ++led_[placed.replicas.front()];
    const auto share = places_.logs().size() / nodes_;
    if (led_[from] <= share || led_[to] >= share)
      return false;
    --led_[from];
    ++led_[to];
    return true;
  }

 private:
  const topology& places_;
  std::size_t nodes_;
  std::map<node_id, std::size_t> led_;
};

bool enough_on_their_way(const topology& places, std::span<const node_id> away) {
  const auto moving = std::ranges::count_if(places.logs(), [&](const auto& each) {
    const auto& row = each.second;
    return !row.leaving.empty() &&
           std::ranges::none_of(away, [&](node_id node) { return holds(row, node); });
  });
  return static_cast<std::size_t>(moving) >= moves_max;
}

} // namespace

std::optional<topology_entry> copy_to_replace(const topology& places, log_id log, node_id damaged,
                                              std::span<const node_id> whole,
                                              std::span<const node_id> away) {
  const auto* placed = places.find(log);
  if (placed == nullptr || !placed->leaving.empty() || !holds(*placed, damaged) ||
      enough_on_their_way(places, away))
    return std::nullopt;
  auto others = placed->replicas;
  std::erase(others, damaged);
  const bool safe = std::ranges::all_of(others, [&](node_id each) {
    return std::ranges::find(whole, each) != whole.end() &&
           std::ranges::find(away, each) == away.end();
  });
  // What is acknowledged meanwhile has to be on two disks, too.
  if (others.size() < 2 || !safe)
    return std::nullopt;
  return log_placed{with_replicas(*placed, std::move(others))};
}

std::optional<topology_entry> log_to_move(const topology& places, std::span<const node_id> away) {
  if (enough_on_their_way(places, away))
    return std::nullopt;
  for (const auto& [id, row] : places.nodes())
    if (row.state == node_state::draining) {
      if (auto moves = places.plan_moves(id, 1, away); !moves.empty())
        return std::move(moves.front());
      if (!places.plan_moves(id, 1).empty())
        continue;
      if (auto fewer = logs_to_thin_out(places, id, 1); !fewer.empty())
        return std::move(fewer.front());
    }
  return std::nullopt;
}

std::optional<topology_entry> log_to_refill(const topology& places, const topic& row,
                                            std::span<const node_id> away) {
  const auto active = active_nodes(places);
  if (active == 0)
    return std::nullopt;
  const auto here = active_nodes(places, away);
  const auto is_away = [&](node_id node) {
    const auto* known = places.find(node);
    return known != nullptr && takes_logs(*known) && std::ranges::count(away, node) > 0;
  };
  for (std::uint32_t partition = 0; partition < row.policy.partitions; ++partition) {
    const auto* placed = places.find(row.id, partition);
    if (placed == nullptr || !placed->leaving.empty())
      continue;
    const auto now = placed->replicas.size();
    const std::size_t factor = replication_factor(row, *placed);
    const auto most = std::min(factor, active);
    const auto least = now > factor ? most : now + 1;
    // A plan looks at all partitions: only what can succeed is tried.
    const auto reached =
        here + static_cast<std::size_t>(std::ranges::count_if(placed->replicas, is_away));
    for (auto wanted = std::min(most, reached); wanted >= least; --wanted)
      if (auto planned = places.plan_replicas(placed->log, wanted, away))
        return std::move(*planned);
  }
  return std::nullopt;
}

std::vector<topology_entry> logs_to_spread(const metadata& topics, const topology& places,
                                           std::size_t most, std::span<const node_id> away) {
  std::vector<node_id> active;
  for (const auto& [id, row] : places.nodes())
    if (takes_logs(row))
      active.push_back(id);
  const auto is_active = [&](node_id node) { return std::ranges::count(active, node) > 0; };
  leader_shares shares{places, active.size()};
  std::vector<topology_entry> planned;
  for (const auto& [log, placed] : places.logs()) {
    if (planned.size() == most)
      break;
    if (placed.replicas.size() >= active.size() || !placed.leaving.empty() ||
        !std::ranges::all_of(placed.replicas, is_active))
      continue;
    const auto* row = topics.find(placed.topic);
    if (row == nullptr || replication_factor(*row, placed) < active.size())
      continue;
    auto replicas = placed.replicas;
    for (const auto node : active)
      if (!holds(placed, node) && std::ranges::count(away, node) == 0) {
        // The logs of a node that ran alone keep their leader while the cluster grows.
        const bool leads = placed.created.size() > 1 && shares.take_over(replicas.front(), node);
        replicas.insert(leads ? replicas.begin() : replicas.end(), node);
      }
    if (replicas.size() > placed.replicas.size())
      planned.emplace_back(log_placed{with_replicas(placed, std::move(replicas))});
  }
  return planned;
}

bool replicas_are_due(const metadata& topics, const topology& places, const node_row& node) {
  const auto* known = places.find(node.id);
  if (known == nullptr || known->uuid != node.uuid)
    return true;
  std::vector<node_id> others; // Taken as away, they leave this node as the only candidate.
  for (const auto& [id, row] : places.nodes())
    if (id != node.id)
      others.push_back(id);
  const auto lacks_replica = [&](const topic& row) {
    return log_to_refill(places, row, others).has_value();
  };
  return takes_logs(*known) && (lacks_replica(topics.default_topic()) ||
                                std::ranges::any_of(topics.topics(), [&](const auto& each) {
                                  return lacks_replica(each.second);
                                }));
}

} // namespace lance::cluster
