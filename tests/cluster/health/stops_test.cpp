#include <algorithm>
#include <functional>

#include <catch2/catch.hpp>

#include "tests/cluster/health/clusters.hpp"

namespace lance::cluster {
namespace {

using testing::cluster_of;
using testing::take_offline;

/// Three nodes, with a topic on all of them; and `__meta`.
health_facts three_nodes() {
  health_facts facts{{.leader = node_id{1}, .quorum_available = true}, cluster_of(3, 1, 3, 3)};
  facts.internal = cluster_of(3, 1, 3, 3).logs;
  facts.internal[0].topic = "__meta";
  return facts;
}

wire::stop_answer asked(const health_facts& facts, std::uint16_t node) {
  return judge(facts).stops.at(node_id{node});
}

bool says(const wire::stop_answer& answer, std::string_view part) {
  return std::ranges::any_of(answer.findings, [&](const auto& each) {
    return each.problem.find(part) != std::string::npos;
  });
}

} // namespace

TEST_CASE("each node of a healthy cluster may be stopped") {
  for (std::uint16_t node = 1; node <= 3; ++node)
    CHECK(asked(three_nodes(), node) == wire::stop_answer{});
}

TEST_CASE("a node may not be stopped while another one cannot stand in for it") {
  struct row {
    std::string why;
    std::function<void(health_facts&)> change; // something about node 2
  };
  const auto unready = [](wire::unready_reason why) {
    return [why](health_facts& facts) {
      facts.cluster->nodes[1].condition = {{.version = "1", .unready = why}};
    };
  };
  const std::vector<row> rows{
      {"node 2 is offline", [](auto& facts) { take_offline(*facts.cluster, 1); }},
      {"node 2 is starting", unready(wire::unready_reason::starting)},
      {"node 2 is still catching up", unready(wire::unready_reason::catching_up)},
      {"node 2 waits for its disk", unready(wire::unready_reason::disk_hangs)},
      {"node 2 is stopping", unready(wire::unready_reason::stopping)},
      {"node 2 is out of disk space", [](auto& facts) { facts.full = {node_id{2}}; }},
      {"node 2 is still catching up",
       [](auto& facts) {
         facts.cluster->logs[0].lag = {{node_id{2}, 99, true}};
       }},
      {"node 2 has a corrupted replica",
       [](auto& facts) { facts.cluster->logs[0].damaged = {node_id{2}}; }},
      {"the replica on node 2 is not complete",
       [](auto& facts) { std::erase(facts.cluster->logs[0].voters, node_id{2}); }},
      {"the replica on node 2 is not complete",
       [](auto& facts) { std::erase(facts.internal[0].voters, node_id{2}); }},
  };
  for (const auto& each : rows) {
    INFO(each.why);
    auto facts = three_nodes();
    each.change(facts);
    const auto answer = asked(facts, 3);
    CHECK_FALSE(answer.may);
    CHECK(says(answer, each.why));
    CHECK(says(answer, "no majority without node 3: "));
    CHECK(answer.findings[0].degraded);
  }
}

TEST_CASE("a partition without a leader keeps its nodes") {
  auto facts = three_nodes();
  facts.cluster->logs[0].leader.reset();
  CHECK(says(asked(facts, 1), "t0/0; no leader is known yet"));
  facts.cluster->logs[0].voters.clear(); // not reported yet
  CHECK_FALSE(asked(facts, 1).may);
}

TEST_CASE("small lags, and a node that its operator withdrew, are no reason") {
  auto facts = three_nodes();
  facts.cluster->logs[0].lag = {{node_id{1}, 0, true}, {node_id{2}, 3, false}};
  facts.cluster->nodes[1].condition = {
      {.version = "1", .unready = wire::unready_reason::withdrawn}};
  CHECK(asked(facts, 3).may);
}

TEST_CASE("what cannot survive a stop is interrupted, and no reason against it") {
  auto facts = three_nodes();
  facts.cluster->logs.push_back(cluster_of(3, 2, 1, 1).logs[1]);
  const auto answer = asked(facts, 1);
  CHECK(answer.may);
  REQUIRE(answer.findings.size() == 1);
  CHECK(answer.findings[0].kind == "interrupted");
  CHECK_FALSE(answer.findings[0].degraded);
  CHECK(says(answer, "unavailable while node 1 is stopped: t1"));
  CHECK(asked(facts, 2) == wire::stop_answer{});

  // One that is to have more replicas than it has now can survive it later.
  facts.cluster->logs[1].replicas_wanted = 3;
  CHECK_FALSE(asked(facts, 1).may);
  CHECK(says(asked(facts, 1), "more replicas are being created"));
}

TEST_CASE("no node may be stopped while the disk of another one is replaced") {
  auto facts = three_nodes();
  facts.replaced = {node_id{3}};
  facts.cluster->logs = cluster_of(3, 1, 2, 3).logs;
  facts.internal[0] = cluster_of(3, 1, 1, 0).logs[0];
  facts.cluster->nodes[2].connected = false;
  facts.cluster->nodes[2].state = wire::node_state::draining;
  facts.cluster->nodes[2].replicas = 0;
  SECTION("it is drained") {}
  SECTION("it is removed, and about to join again") {
    facts.cluster->nodes.pop_back();
  }
  SECTION("only the default topic exists") {
    facts.cluster->logs[0].log = log_id{0};
    facts.cluster->logs[0].replicas_wanted = 2;
  }
  for (std::uint16_t node = 1; node <= 2; ++node) {
    CHECK_FALSE(asked(facts, node).may);
    CHECK(says(asked(facts, node), "the disk of node 3 is being replaced"));
  }
  CHECK(degraded(judge(facts).findings));
}

TEST_CASE("every topic that a stop interrupts is named") {
  auto facts = three_nodes();
  facts.cluster = cluster_of(3, 200, 2, 2);
  const auto answer = asked(facts, 2);
  CHECK(answer.may);
  for (const auto& log : facts.cluster->logs)
    CHECK((says(answer, " " + log.topic + ",") || says(answer, " " + log.topic + " and")));
}

TEST_CASE("of two nodes each may be stopped: more cannot be had") {
  health_facts facts{{.leader = node_id{1}, .quorum_available = true}, cluster_of(2, 1, 2, 3)};
  facts.internal = cluster_of(2, 1, 2, 2).logs;
  for (std::uint16_t node = 1; node <= 2; ++node) {
    CHECK(asked(facts, node).may);
    CHECK(says(asked(facts, node), "unavailable while"));
  }
}

TEST_CASE("a node that runs alone may be stopped") {
  const auto answer = asked({{.node = node_id{7}, .standalone = true}}, 7);
  CHECK(answer.may);
  CHECK(says(answer, "all topics"));
}

TEST_CASE("a node that is offline changes nothing, and the others are needed") {
  auto facts = three_nodes();
  take_offline(*facts.cluster, 2);
  CHECK(asked(facts, 3).may);
  CHECK(says(asked(facts, 3), "node 3 is offline already"));
  CHECK_FALSE(asked(facts, 1).may);
  // A node without replicas is needed by nobody.
  facts.cluster->nodes.push_back({.id = node_id{4}, .connected = true});
  CHECK(asked(facts, 4).may);
}

TEST_CASE("an older leader does not tell all, which is said") {
  auto facts = three_nodes();
  facts.internal.clear();
  const auto answer = asked(facts, 1);
  CHECK(answer.may);
  CHECK(says(answer, "does not tell whether restarted nodes have caught up"));
}

TEST_CASE("with five nodes one that is offline is no reason") {
  health_facts facts{{.leader = node_id{1}, .quorum_available = true}, cluster_of(5, 1, 5, 5)};
  facts.internal = facts.cluster->logs;
  take_offline(*facts.cluster, 4);
  CHECK(asked(facts, 1).may);
  take_offline(*facts.cluster, 3);
  CHECK_FALSE(asked(facts, 1).may);
}

} // namespace lance::cluster
