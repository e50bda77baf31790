#include "client/cli/balance/balance_plan.hpp"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <random>
#include <set>
#include <tuple>
#include <utility>

#include "runtime/check.hpp"

namespace lance::client::cli {

namespace {

// Nodes, zones and topics are indexes in the planner.
class balance_planner {
 public:
  balance_planner(const std::vector<balance_node>& nodes,
                  const std::vector<balance_partition>& partitions)
      : nodes_(nodes), loads_(nodes.size()) {
    for (std::size_t node = 0; node < nodes.size(); ++node) {
      const auto& zone = nodes[node].zone;
      loads_[node].zone = zone.empty() ? node : index_of(zone, &balance_node::zone);
      if (!nodes[node].leaves)
        staying_.push_back(node);
    }
    LANCE_CHECK(!staying_.empty());
    std::map<std::string_view, std::size_t> topics;
    for (const auto& each : partitions) {
      row added{rows_.size(), topics.emplace(each.topic, topics.size()).first->second,
                static_cast<std::int64_t>(each.bytes)};
      for (const auto id : each.replicas)
        added.replicas.push_back(index_of(id, &balance_node::id));
      added.original = added.replicas;
      rows_.push_back(std::move(added));
    }
    for (auto& each : loads_) {
      each.topic_replicas.resize(topics.size());
      each.topic_leaders.resize(topics.size());
      each.followers_on.resize(nodes.size());
    }
    for (const auto& each : rows_)
      tally(each, 1);
    // Each sample of best_row() is to have partitions of all topics. The seed is fixed.
    std::shuffle(rows_.begin(), rows_.end(), std::minstd_rand{});
  }

  void plan(std::vector<balance_partition>& into) {
    for (auto& each : rows_) {
      empty_leaving_nodes(each);
      spread_over_zones(each);
    }
    // Each step lowers the variance of the replicas, or keeps it and lowers that of the bytes.
    for (bool changed = true; changed;) {
      changed = level(&load::replicas, &balance_planner::shift_replica);
      changed = level(&load::bytes, &balance_planner::shift_bytes) || changed;
    }
    for (auto& each : rows_)
      if (each.has(each.original.front()))
        set_leader(each, each.original.front());
    for (bool changed = true; changed;)
      changed = level(&load::leaders, &balance_planner::shift_leader);
    for (const auto& each : rows_) {
      if (each.replicas.front() == each.original.front() && !each.moves())
        continue;
      into[each.position].replicas.clear();
      for (const auto node : each.replicas)
        into[each.position].replicas.push_back(nodes_[node].id);
    }
  }

 private:
  struct row {
    std::size_t position = 0;
    std::size_t topic = 0;
    std::int64_t bytes = 0;
    std::vector<std::size_t> replicas{};
    std::vector<std::size_t> original{};
    [[nodiscard]] bool has(std::size_t node) const { return std::ranges::contains(replicas, node); }
    [[nodiscard]] bool had(std::size_t node) const { return std::ranges::contains(original, node); }
    [[nodiscard]] bool moves() const { return !std::ranges::is_permutation(replicas, original); }
  };
  struct load {
    std::size_t zone = 0;
    std::int64_t replicas = 0;
    std::int64_t bytes = 0;
    std::int64_t leaders = 0;
    std::vector<int> topic_replicas;
    std::vector<int> topic_leaders;
    std::vector<int> followers_on; // The partitions led here have so many replicas on each node.
  };

  template <class T>
  [[nodiscard]] std::size_t index_of(const T& value, T balance_node::*member) const {
    const auto found = std::ranges::find(nodes_, value, member);
    LANCE_CHECK(found != nodes_.end());
    return static_cast<std::size_t>(found - nodes_.begin());
  }

  void tally(const row& partition, int sign) {
    auto& leader = loads_[partition.replicas.front()];
    leader.leaders += sign;
    leader.topic_leaders[partition.topic] += sign;
    for (const auto node : partition.replicas) {
      leader.followers_on[node] += sign;
      loads_[node].replicas += sign;
      loads_[node].bytes += sign * partition.bytes;
      loads_[node].topic_replicas[partition.topic] += sign;
    }
  }

  // Without `to`, the partition loses the replica.
  void move_replica(row& partition, std::size_t from, std::optional<std::size_t> to) {
    tally(partition, -1);
    if (to)
      std::ranges::replace(partition.replicas, from, *to);
    else
      std::erase(partition.replicas, from);
    tally(partition, 1);
    moved_ = true;
  }

  void set_leader(row& partition, std::size_t node) {
    tally(partition, -1);
    std::iter_swap(partition.replicas.begin(), std::ranges::find(partition.replicas, node));
    tally(partition, 1);
  }

  // Returns how many more pairs of the partition's replicas share a zone after the move.
  [[nodiscard]] int zone_cost(const row& partition, std::size_t from, std::size_t to) const {
    int cost = 0;
    for (const auto node : partition.replicas)
      if (node != from && !nodes_[node].leaves)
        cost += (loads_[node].zone == loads_[to].zone ? 1 : 0) -
                (loads_[node].zone == loads_[from].zone ? 1 : 0);
    return cost;
  }

  [[nodiscard]] bool may_move(const row& partition, std::size_t from, std::size_t to) const {
    return partition.has(from) && !partition.has(to) && zone_cost(partition, from, to) <= 0;
  }

  [[nodiscard]] std::optional<std::size_t> best_target(const row& partition,
                                                       std::size_t from) const {
    const auto cost = [&](std::size_t to) {
      return std::tuple{zone_cost(partition, from, to), loads_[to].topic_replicas[partition.topic],
                        loads_[to].replicas, loads_[to].bytes};
    };
    std::optional<std::size_t> best;
    for (const auto to : staying_)
      if (!partition.has(to) && (!best || cost(to) < cost(*best)))
        best = to;
    return best;
  }

  void empty_leaving_nodes(row& partition) {
    for (const auto from : partition.original)
      if (nodes_[from].leaves)
        move_replica(partition, from, best_target(partition, from));
  }

  void spread_over_zones(row& partition) {
    for (bool improved = true; std::exchange(improved, false);) {
      auto sources = partition.replicas;
      std::ranges::sort(sources, {}, [&](std::size_t node) { return -loads_[node].replicas; });
      for (const auto from : sources)
        if (const auto to = best_target(partition, from);
            to && zone_cost(partition, from, *to) < 0) {
          move_replica(partition, from, to);
          improved = true;
        }
    }
  }

  // Calls `shift` for the two nodes that differ most, until it has failed for every pair.
  bool level(std::int64_t load::*measure,
             bool (balance_planner::*shift)(std::size_t, std::size_t)) {
    std::set<std::pair<std::size_t, std::size_t>> pairs;
    for (const auto from : staying_)
      for (const auto to : staying_)
        pairs.emplace(from, to);
    bool changed = false;
    while (!pairs.empty()) {
      const auto widest = std::ranges::max_element(pairs, {}, [&](const auto& pair) {
        return loads_[pair.first].*measure - loads_[pair.second].*measure;
      });
      if ((this->*shift)(widest->first, widest->second))
        changed = true;
      else
        pairs.erase(widest);
    }
    return changed;
  }

  // Returns the cheapest of the next partitions that fit, or null if none fits. A sample keeps the
  // time of a plan from growing with the square of the partitions.
  template <class Fits, class Cost>
  row* best_row(Fits fits, Cost cost, std::size_t sample = 256) {
    row* best = nullptr;
    decltype(cost(*best)) least{};
    for (auto left = rows_.size(); left > 0 && sample > 0; --left) {
      auto& each = rows_[cursor_++ % rows_.size()];
      if (!fits(each))
        continue;
      --sample;
      if (const auto price = cost(each); best == nullptr || price < least)
        std::tie(best, least) = std::pair{&each, price};
    }
    return best;
  }

  // The cost is lowest for the topic that is spread worst, because topics differ in their traffic.
  static double topic_cost(int on_source, int on_target) {
    return static_cast<double>(on_target + 1 - on_source) / (on_source + on_target);
  }

  bool shift_replica(std::size_t from, std::size_t to) {
    const auto& source = loads_[from];
    const auto& target = loads_[to];
    const auto surplus = source.replicas - target.replicas;
    if (surplus < 2)
      return false;
    const auto ideal_bytes = (source.bytes - target.bytes) / surplus;
    auto* chosen = best_row([&](const row& each) { return may_move(each, from, to); },
                            [&](const row& each) {
                              // A leader's replica takes the leadership along, which should even
                              // out the leaders, too.
                              const bool wants_leader = source.topic_leaders[each.topic] >
                                                        target.topic_leaders[each.topic] + 1;
                              return std::tuple{each.had(from) && !each.had(to),
                                                topic_cost(source.topic_replicas[each.topic],
                                                           target.topic_replicas[each.topic]),
                                                (each.replicas.front() == from) != wants_leader,
                                                std::abs(each.bytes - ideal_bytes)};
                            });
    if (chosen != nullptr)
      move_replica(*chosen, from, to);
    return chosen != nullptr;
  }

  // Exchanges a large replica for a small one. A plan that moves anything aims at half the
  // tolerance, so that a little growth does not call for the next plan.
  bool shift_bytes(std::size_t from, std::size_t to) {
    const auto surplus = loads_[from].bytes - loads_[to].bytes;
    const auto tolerance = std::max<std::int64_t>(loads_[from].bytes / 10, 2 * MiB);
    if (surplus <= (moved_ ? tolerance / 2 : tolerance))
      return false;
    auto* small = best_row([&](const row& each) { return may_move(each, to, from); },
                           [&](const row& each) {
                             return std::pair{each.bytes, each.had(to)};
                           },
                           rows_.size());
    const auto find_large = [&](std::int64_t returned) {
      return best_row(
          [&](const row& each) {
            const auto gain = each.bytes - returned; // A small gain is not worth two copies.
            return gain > returned / 4 && gain <= surplus / 4 * 3 && may_move(each, from, to);
          },
          [&](const row& each) { return std::abs(each.bytes - returned - surplus / 2); },
          rows_.size());
    };
    auto* large = small != nullptr ? find_large(small->bytes) : nullptr;
    if (large != nullptr)
      move_replica(*small, to, from);
    else if (loads_[from].replicas > loads_[to].replicas)
      large = find_large(0);
    if (large != nullptr)
      move_replica(*large, from, to);
    return large != nullptr;
  }

  // Two nodes may share no partition, so a leadership passes along the shortest chain of nodes.
  bool shift_leader(std::size_t from, std::size_t to) {
    if (loads_[from].leaders - loads_[to].leaders < 2)
      return false;
    std::map<std::size_t, std::size_t> previous{{from, from}};
    std::vector<std::size_t> reached{from};
    for (std::size_t at = 0; at < reached.size(); ++at)
      for (const auto next : staying_)
        if (loads_[reached[at]].followers_on[next] > 0 &&
            previous.emplace(next, reached[at]).second)
          reached.push_back(next);
    if (!previous.contains(to))
      return false;
    for (auto target = to; target != from; target = previous[target]) {
      const auto source = previous[target];
      auto* chosen = best_row(
          [&](const row& each) { return each.replicas.front() == source && each.has(target); },
          [&](const row& each) {
            return std::tuple{topic_cost(loads_[source].topic_leaders[each.topic],
                                         loads_[target].topic_leaders[each.topic]),
                              each.original.front() == source, !each.moves()};
          });
      LANCE_CHECK(chosen != nullptr);
      set_leader(*chosen, target);
    }
    return true;
  }

  const std::vector<balance_node>& nodes_;
  std::vector<load> loads_;
  std::vector<std::size_t> staying_;
  std::vector<row> rows_;
  std::size_t cursor_ = 0;
  bool moved_ = false;
};

} // namespace

std::map<node_id, node_share> shares_of(const std::vector<balance_partition>& partitions) {
  std::map<node_id, node_share> shares;
  for (const auto& each : partitions) {
    ++shares[each.replicas.front()].leaders;
    for (const auto node : each.replicas) {
      ++shares[node].replicas;
      shares[node].bytes += each.bytes;
    }
  }
  return shares;
}

std::vector<balance_partition> plan_balance(const std::vector<balance_node>& nodes,
                                            const std::vector<balance_partition>& partitions) {
  auto planned = partitions;
  balance_planner{nodes, partitions}.plan(planned);
  return planned;
}

} // namespace lance::client::cli
