// The episodes in which a leader stops leading while its node stays connected.
#include <algorithm>

#include "tests/sim/failover/episodes.hpp"

namespace lance::sim::failover {

using cluster::impairment_judge;

namespace {

/// This time allows for an older follower's own timer, and for a split vote.
constexpr std::uint64_t succession_ns = 8 * s_in_ns;
/// All clients of an impaired node are served again after this time.
constexpr std::uint64_t give_up_ns = 20 * s_in_ns;

void resign(model_replica& replica) {
  (void)replica.resign();
}

} // namespace

void episodes::set_paths_from(std::size_t node, const path_faults& faults) {
  for (std::size_t peer = 0; peer < world_.shape.nodes; ++peer)
    nodes_.net.set_faults(node, peer, faults);
}

// The leaders of quiet logs are paused or cut off. Clients turn to them when they have successors.
void episodes::depose_idle_leaders() {
  const auto victim = pick_nodes(1);
  const auto node = victim.front();
  const auto led = logs_led_by(victim);
  nodes_.clients_write = false;
  nodes_.run_for(between_ms(0, 3000));
  guard_all_but(victim);
  if (story_.coin())
    nodes_.machines[node].pause();
  else
    set_paths_from(node, {.cut = true});
  demand_leaders_without(victim, nodes_.net.longest_timeout_ns() + succession_ns);
  nodes_.run_for(between_ms(0, 5000));
  for (const auto log : led) {
    nodes_.shard_of(node, log).look_up_end(log);
    nodes_.shard_of(node, log).submit(log);
  }
  nodes_.machines[node].wake();
  nodes_.run_for(between_ms(0, 500));
  nodes_.clients_write = true;
  recover(succession_ns + work_ns_);
}

// An older leader of a busy log steps down without a word.
void episodes::fence_leader() {
  const auto log = story_.below(world_.shape.logs);
  const auto node = nodes_.leader_of(log);
  if (!node)
    return;
  guard_all_but({});
  nodes_.book.logs[log].guarded = false;
  nodes_.busy_logs = {log};
  nodes_.run_for(between_ms(0, 500));
  nodes_.shard_of(*node, log).post(log, [](model_replica& replica) { replica.set_fit(false); });
  demand_successor(log, *node, succession_ns);
  nodes_.shard_of(*node, log).post(log, [](model_replica& replica) { replica.set_fit(true); });
  recover();
}

void episodes::resign_behind_appends() {
  const auto log = story_.below(world_.shape.logs);
  const auto node = nodes_.leader_of(log);
  if (!node || !nodes_.machines[*node].is_new)
    return;
  guard_all_but({});
  nodes_.book.logs[log].guarded = false;
  set_paths_from(*node, {.bulk_delay_ns = between_ms(0, 300)});
  nodes_.shard_of(*node, log).submit(log);
  nodes_.shard_of(*node, log).post(log, resign);
  demand_successor(log, *node, succession_ns);
  recover();
}

// The leader resigns with a batch that no other node has, and then the others are no majority: some
// of them are dead or fenced.
void episodes::resign_without_heirs() {
  const auto log = story_.below(world_.shape.logs);
  const auto node = nodes_.leader_of(log);
  if (!node || !nodes_.machines[*node].is_new || !is_ample())
    return;
  auto others = nodes_.book.logs[log].voters;
  std::erase(others, *node);
  set_paths_from(*node, {.loses_long_packets = true});
  nodes_.shard_of(*node, log).submit(log);
  nodes_.shard_of(*node, log).post(log, resign);
  nodes_.run_for(defaults.heartbeat_ns);
  others.resize(others.size() / 2);
  const auto set_fit = [&](bool fit) {
    for (const auto other : others)
      nodes_.shard_of(other, log).post(log, [fit](model_replica& replica) {
        replica.set_fit(fit);
      });
  };
  const bool fences = story_.coin();
  if (fences)
    set_fit(false);
  else
    for (const auto other : others)
      nodes_.kill(other);
  for (std::size_t peer = 0; peer < world_.shape.nodes; ++peer)
    nodes_.net.close(peer, *node); // The batch is lost with the connections.
  nodes_.net.heal();
  demand("a leader that alone can win campaigns again", (fences ? 2 : 1) * succession_ns,
         [&](std::size_t each) { return each != log || nodes_.leader_of(log).has_value(); });
  if (fences)
    set_fit(true);
  recover();
}

void episodes::impair_one() {
  const auto victim = pick_nodes(1);
  const auto node = victim.front();
  const auto led = logs_led_by(victim);
  if (!all_are_new() || led.empty())
    return;
  guard_all_but(victim);
  nodes_.may_be_impaired = true;
  nodes_.busy_logs = {led.front()};
  // A disk counts as slow only beside the other nodes, which a CPU limit makes late too.
  if (story_.coin())
    nodes_.machines[node].slow_flush_ns =
        is_ample() ? between_ms(1500, 5000) : between_ms(15'000, 20'000);
  else
    set_paths_from(node, {.loses_long_packets = true});
  demand_leaders_without(victim, is_ample() ? give_up_ns : limited_give_up_ns - work_ns_);
  if (!is_ample())
    return recover(give_up_ns + nodes_.machines[node].slow_flush_ns);
  nodes_.run_for(between_ms(0, impairment_judge::first_pause_ns / ms_in_ns / 4));
  hand_logs_back();
  nodes_.run_for(nodes_.machines[node].slow_flush_ns);
  for (const auto log : led)
    if (nodes_.book.logs[log].leader == node)
      world_.broken.report("an impaired node gets no logs back", nodes_.describe(log));
  recover(give_up_ns);
}

// The first node with a verdict may give up its logs, because it does not know of the others yet.
void episodes::impair_all() {
  if (!all_are_new() || !is_ample())
    return;
  nodes_.may_be_impaired = true;
  for (std::size_t node = 0; node < world_.shape.nodes; ++node) {
    set_paths_from(node, {.loses_long_packets = true});
    if (const auto led = logs_led_by({node}); !led.empty())
      nodes_.busy_logs.push_back(led.front());
  }
  const auto majority_is_impaired = [this] {
    std::size_t impaired = 0;
    for (std::size_t node = 0; node < world_.shape.nodes; ++node)
      impaired += nodes_.is_impaired(node) ? 1 : 0;
    return 2 * impaired > world_.shape.nodes;
  };
  if (nodes_.run_until(give_up_ns / 2, majority_is_impaired)) {
    nodes_.run_for(2 * defaults.heartbeat_ns);
    guard_all_but({});
    nodes_.run_for(3 * defaults.election_ns);
    nodes_.book.unguard_all();
  }
  recover(2 * succession_ns);
}

} // namespace lance::sim::failover
