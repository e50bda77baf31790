// The tests cover the plan of `lnc cluster balance`, its refusals, and the order of its moves.
#include <algorithm>
#include <random>

#include <catch2/catch.hpp>

#include "client/cli/balance/balance_survey.hpp"

namespace lance::client::cli::balance_tests {

using partitions = std::vector<balance_partition>;

node_id id(std::size_t number) {
  return node_id{static_cast<std::uint16_t>(number)};
}

// Each letter is the zone of a node, and `-` is a node without a zone.
std::vector<balance_node> nodes_in(std::string_view zones) {
  std::vector<balance_node> nodes;
  for (const char zone : zones)
    nodes.push_back({id(nodes.size()), zone == '-' ? "" : std::string{zone}});
  return nodes;
}

void add_on_three(partitions& to, const std::string& topic, std::size_t count,
                  std::uint64_t bytes) {
  for (std::size_t at = 0; at < count; ++at)
    to.push_back({topic, bytes, {id(at % 3), id((at + 1) % 3), id((at + 2) % 3)}});
}

std::size_t copies(const partitions& before, const partitions& after) {
  std::size_t count = 0;
  for (std::size_t at = 0; at < before.size(); ++at)
    for (const auto node : after[at].replicas)
      count += std::ranges::count(before[at].replicas, node) == 0 ? 1 : 0;
  return count;
}

wire::cluster_description cluster_with(std::size_t nodes, std::uint32_t logs) {
  wire::cluster_description cluster;
  for (std::size_t at = 0; at < nodes; ++at)
    cluster.nodes.push_back({.id = id(at), .connected = true});
  for (std::uint32_t at = 0; at < logs; ++at)
    cluster.logs.push_back({.topic = "orders",
                            .partition = at,
                            .log = log_id{at},
                            .leader = id(0),
                            .replicas = {id(0), id(1)},
                            .voters = {id(0), id(1)}});
  return cluster;
}

move_schedule schedule_for(const wire::cluster_description& cluster, std::uint64_t bytes) {
  std::vector<partition_move> moves;
  moves.reserve(cluster.logs.size());
  for (const auto& log : cluster.logs)
    moves.push_back({log.log, log.replicas, {log.topic, log.partition, {id(2), id(1)}}, bytes});
  move_schedule schedule{moves, s_in_ns};
  schedule.observe(cluster, 0);
  return schedule;
}

std::size_t take_all(move_schedule& schedule, std::uint64_t seconds) {
  std::size_t count = 0;
  while (schedule.take(seconds * s_in_ns))
    ++count;
  return count;
}

TEST_CASE("balance: two new nodes get their share of each topic with the fewest copies") {
  partitions before;
  add_on_three(before, "large", 10, GiB);
  add_on_three(before, "wide", 990, MiB);
  const auto after = plan_balance(nodes_in("-----"), before);
  CHECK(copies(before, after) == 1'200);
  auto large = shares_of({after.begin(), after.begin() + 10});
  for (const auto& [node, share] : shares_of(after)) {
    CHECK(share.replicas == 600);
    CHECK(share.leaders == 200);
    CHECK(large[node].replicas == 6);
    CHECK(large[node].leaders == 2);
  }
}

TEST_CASE("balance: nodes with equally many replicas exchange large ones for small ones") {
  partitions before(4, {"large", GiB, {id(0)}});
  before.resize(8, {"small", 0, {id(1)}});
  const auto after = plan_balance(nodes_in("--"), before);
  CHECK(shares_of(after)[id(1)].bytes == 2 * GiB);
  CHECK(copies(before, after) == 4);
  const partitions indivisible{{"large", GiB, {id(0)}}, {"small", MiB, {id(1)}}};
  CHECK(plan_balance(nodes_in("--"), indivisible) == indivisible);
}

TEST_CASE("balance: the only node of a zone keeps a replica of every partition") {
  partitions before;
  add_on_three(before, "orders", 100, MiB);
  for (const auto& [node, share] : shares_of(plan_balance(nodes_in("abcab"), before))) {
    CHECK(share.replicas == (node == id(2) ? 100 : 50));
    CHECK(share.leaders == 20);
  }
}

TEST_CASE("balance: random clusters keep their replicas, use all zones, and need one plan") {
  const auto seed = GENERATE(range(0U, 200U));
  CAPTURE(seed);
  std::mt19937 random{seed};
  std::string zones(1 + random() % 9, '-');
  if (seed % 2 == 1)
    std::ranges::generate(zones, [&] { return "abcd"[random() % 4]; });
  auto nodes = nodes_in(zones);
  std::vector<node_id> used;
  std::vector<balance_node> staying;
  std::set<std::string> staying_zones;
  for (auto& node : nodes) {
    node.leaves = !staying.empty() && random() % 4 == 0;
    if (used.empty() || random() % 3 != 0)
      used.push_back(node.id);
    if (!node.leaves) {
      staying.push_back(node);
      staying_zones.insert(node.zone);
    }
  }
  partitions before(seed < 4 ? 1'000 : random() % 60);
  for (auto& each : before) {
    std::ranges::shuffle(used, random);
    each = {std::to_string(random() % 5), random() >> random() % 24, used};
    each.replicas.resize(std::min<std::size_t>(used.size(), 1 + random() % 5));
  }
  const auto after = plan_balance(nodes, before);
  auto shares = shares_of(after);
  for (std::size_t at = 0; at < after.size(); ++at) {
    const auto& replicas = after[at].replicas;
    std::set<node_id> distinct;
    std::set<std::string> spanned;
    for (const auto node : replicas) {
      REQUIRE((!nodes[node.value].leaves && distinct.insert(node).second));
      REQUIRE(shares[replicas.front()].leaders <= shares[node].leaders + 1);
      spanned.insert(nodes[node.value].zone);
    }
    REQUIRE(replicas.size() == std::min(before[at].replicas.size(), staying.size()));
    REQUIRE(spanned.size() == std::min(replicas.size(), staying_zones.size()));
  }
  for (const auto& one : staying)
    for (const auto& other : staying)
      REQUIRE((one.zone != other.zone || shares[one.id].replicas <= shares[other.id].replicas + 1));
  REQUIRE((plan_balance(nodes, after) == after));
}

TEST_CASE("balance: refuses to drain every node, to lose replicas unasked, and to fill a disk") {
  const auto cluster = cluster_with(3, 1);
  cluster_sizes sizes{{{log_id{0}, 5 * GiB}}};
  const auto refusal = [&](const std::set<node_id>& drain, bool allow_fewer) {
    const auto proposal = propose_balance(cluster, sizes, drain, allow_fewer);
    return proposal ? "" : proposal.error().what;
  };
  CHECK(refusal({id(0), id(1), id(2)}, true).starts_with("no node would remain"));
  CHECK(refusal({id(0), id(1)}, false).starts_with("only 1 node would remain"));
  CHECK(refusal({id(0), id(1)}, true).empty());
  sizes.disks[id(2)] = {.total_bytes = 10 * GiB, .free_bytes = 6 * GiB};
  CHECK(refusal({id(0)}, false).empty());
  --sizes.disks[id(2)].free_bytes;
  CHECK(refusal({id(0)}, false).starts_with("node 2 would get 5 GiB"));
}

TEST_CASE(
    "balance: moves begin one by one while producers write, and in bounded numbers otherwise") {
  auto cluster = cluster_with(3, 200);
  auto large = schedule_for(cluster, GiB);
  CHECK(take_all(large, 60) == move_schedule::large_moving_max);
  auto small = schedule_for(cluster, KiB);
  cluster.logs[7].end = byte_offset{100};
  small.observe(cluster, 60 * s_in_ns);
  CHECK(take_all(small, 60) == 1);
  CHECK(take_all(small, 61) == 1);
  CHECK(take_all(small, 120) == move_schedule::moving_max - 2);
  CHECK(small.remaining() == 200);
  auto beside_producers = schedule_for(cluster, GiB);
  cluster.logs[7].end = byte_offset{200};
  beside_producers.observe(cluster, 60 * s_in_ns);
  CHECK(take_all(beside_producers, 60) == 1);
  CHECK(take_all(beside_producers, 61) == 1);
  CHECK(take_all(beside_producers, 62) == 0);
}

TEST_CASE("balance: leaders change more slowly where producers write to few partitions") {
  auto cluster = cluster_with(3, 40);
  auto schedule = schedule_for(cluster, 0);
  for (auto& log : cluster.logs)
    log.end = byte_offset{100};
  schedule.observe(cluster, 60 * s_in_ns);
  CHECK(take_all(schedule, 60) == 1);
  CHECK(take_all(schedule, 64) == 0);
  CHECK(take_all(schedule, 65) == 1);
}

TEST_CASE("balance: no move begins while a node is down, or against a newer placement") {
  auto cluster = cluster_with(3, 3);
  auto schedule = schedule_for(cluster, 0);
  cluster.nodes[2].connected = false;
  schedule.observe(cluster, 0);
  CHECK(take_all(schedule, 60) == 0);
  cluster.nodes[2].connected = true;
  cluster.logs[0].replicas = {id(1), id(0)};
  cluster.logs[1].leader.reset();
  schedule.observe(cluster, 0);
  CHECK(schedule.outdated() == 1);
  CHECK(schedule.take(60 * s_in_ns).value().log == log_id{2});
  CHECK(take_all(schedule, 60) == 0);
}

} // namespace lance::client::cli::balance_tests
