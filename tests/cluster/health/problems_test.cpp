#include <algorithm>

#include <catch2/catch.hpp>

#include "runtime/metrics.hpp"
#include "runtime/released_formats.hpp"
#include "tests/cluster/health/clusters.hpp"

namespace lance::cluster {
namespace {

using testing::cluster_of;
using testing::take_offline;
using wire::finding;

// Each kind that is a problem has its gauge.
std::vector<finding> problems_of(const health_facts& facts) {
  auto found = judge(facts).findings;
  for (const auto& each : found)
    CHECK((!each.degraded ||
           std::ranges::any_of(runtime::metric_names().gauge_rows, [&](const auto& row) {
             return row.name == "lance_health_findings" && row.label_value == each.kind;
           })));
  return found;
}

std::vector<finding> found_in(const wire::cluster_description& cluster,
                              std::vector<node_id> full = {}) {
  return problems_of({.status = {.leader = node_id{1}, .quorum_available = true},
                      .cluster = cluster,
                      .full = std::move(full)});
}

bool says(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

// Without a leader for longer than any failover or reboot.
void lose_leaders(wire::cluster_description& cluster, std::uint64_t secs = 3600) {
  for (auto& log : cluster.logs) {
    log.leader.reset();
    log.leaderless_secs = secs;
  }
}

} // namespace

TEST_CASE("a healthy cluster has no problems") {
  CHECK(found_in(cluster_of(3, 5, 3, 3)).empty());
  CHECK(found_in(cluster_of(1, 5, 1, 1)).empty());
  CHECK(problems_of({{.standalone = true}}).empty());
}

TEST_CASE("an unfinished upgrade is advice that names what waits for it") {
  const auto newest = runtime::kafka_level;
  const auto found = problems_of({{.standalone = true, .formats = 2, .newest_formats = newest}});
  REQUIRE(found.size() == 1);
  CHECK_FALSE(found[0].degraded);
  CHECK(says(found[0].problem, "Kafka's clients are refused"));
  CHECK(says(found[0].remedy, "lnc cluster upgrade --finish"));
  const wire::cluster_status of_three{
      .leader = node_id{1}, .quorum_available = true, .formats = 1, .newest_formats = newest};
  CHECK(problems_of({.status = of_three, .cluster = cluster_of(3, 5, 3, 3)}).size() == 1);
  CHECK(problems_of({{.standalone = true, .formats = newest, .newest_formats = newest}}).empty());
  CHECK(
      problems_of({{.standalone = true, .formats = 1, .newest_formats = 2}}).empty()); // older one
  const auto of_level_3 = problems_of({{.standalone = true, .formats = 3, .newest_formats = 4}});
  REQUIRE(of_level_3.size() == 1);
  CHECK(says(of_level_3[0].problem, "ACLs are stored as coarser rules"));
  const auto of_level_4 = problems_of({{.standalone = true, .formats = 4, .newest_formats = 5}});
  REQUIRE(of_level_4.size() == 1);
  CHECK_FALSE(of_level_4[0].degraded);
  CHECK(says(of_level_4[0].problem, "the formats of the previous version are written"));
  CHECK_FALSE(says(of_level_4[0].problem, "refused"));
  CHECK(says(of_level_4[0].problem, "mirrors cannot be created"));
  CHECK_FALSE(says(of_level_3[0].problem, "mirrors"));
}

TEST_CASE("a new cluster is proposed only after ten minutes without a majority") {
  wire::cluster_status status{.node = node_id{3}, .node_count = 3, .no_majority_secs = 599};
  const auto early = problems_of({status});
  REQUIRE_FALSE(early.empty());
  CHECK_FALSE(says(early[0].remedy, "new-cluster"));
  status.no_majority_secs = 600;
  CHECK(says(problems_of({status})[0].remedy, "stop node 3, then run there: lance new-cluster"));
}

TEST_CASE("a full disk comes first, and nothing is taken for lost") {
  const auto alone = problems_of({{.node = node_id{4}, .standalone = true, .disk_full = true}});
  REQUIRE(alone.size() == 1);
  CHECK(alone[0].problem == "disk full: node 4 is read-only until disk space is freed");
  CHECK(says(alone[0].remedy, "lnc topic set TOPIC --max-bytes SIZE"));

  auto cluster = cluster_of(3, 1, 2, 2);
  cluster.logs[0].leader.reset();
  take_offline(cluster, 0);
  const auto found = found_in(cluster, {node_id{2}, node_id{3}});
  REQUIRE(found.size() == 3);
  CHECK(says(found[0].problem, "nodes 2,3 are read-only"));
  CHECK(found[1].kind == "no_leader");
  CHECK_FALSE(says(found[1].remedy, "--lost"));
}

TEST_CASE("a partition without a majority names the nodes to start, and the way without them") {
  auto cluster = cluster_of(4, 3, 2, 2);
  take_offline(cluster, 1);
  lose_leaders(cluster);
  const auto found = found_in(cluster);
  REQUIRE(found.size() == 2);
  CHECK(found[0].problem == "no leader: t0/0, t1/0 and t2/0; node 2 offline");
  CHECK(found[0].remedy == "start node 2. Only if its disk is gone for good (may lose the newest "
                           "records of 3 partitions): lnc cluster recover --lost 2");
  CHECK(found[1].problem == "offline: node 2, which has 1 replica");
  CHECK(says(found[1].remedy, "lnc cluster drain 2 --wait, then lnc cluster remove 2"));

  // The last report shows a majority, but the voters may have changed after it.
  auto three = cluster_of(3, 1, 3, 3);
  take_offline(three, 2);
  lose_leaders(three);
  CHECK(says(found_in(three)[0].remedy, "lnc cluster recover --lost 3"));
  three.logs[0].voters.clear(); // No leader has reported to this leader of the cluster.
  CHECK(says(found_in(three)[0].remedy, "lnc cluster recover --lost 3"));
  auto online = cluster_of(3, 1, 3, 3);
  lose_leaders(online);
  CHECK(says(found_in(online)[0].remedy, "If a node has lost data, stop it"));
  CHECK_FALSE(says(found_in(online)[0].remedy, "--lost"));
  // Before format level 6 no partition continues without any replica.
  auto single = cluster_of(2, 1, 1, 1);
  take_offline(single, 0);
  lose_leaders(single);
  CHECK_FALSE(says(found_in(single)[0].remedy, "--lost"));
  CHECK(says(found_in(single)[0].remedy, "start node 1"));
  const auto upgraded =
      problems_of({.status = {.leader = node_id{2}, .quorum_available = true, .formats = 6},
                   .cluster = single});
  CHECK(says(upgraded[0].remedy,
             "all records outside a bucket of 1 partition): lnc cluster recover"));
}

TEST_CASE("a corrupted replica names what it takes to rebuild it") {
  const auto remedy = [](std::uint16_t nodes, std::uint16_t replicas, bool one_offline = false) {
    auto cluster = cluster_of(nodes, 1, replicas, replicas);
    cluster.logs[0].damaged = {node_id{1}};
    if (one_offline)
      take_offline(cluster, 1);
    const auto found = found_in(cluster);
    CHECK(found[0].problem == "corrupted and not rebuilt yet: t0/0; replica on node 1");
    return found[0].remedy;
  };
  CHECK(says(remedy(3, 3), "automatically"));
  CHECK(says(remedy(3, 3, true), "start node 2"));
  CHECK(remedy(3, 2).starts_with("lnc topic set t0 --replicas 3"));
  CHECK(remedy(3, 2).ends_with("stop node 1, and run: lnc cluster move t0/0 2 --lost 1"));
  CHECK_FALSE(says(remedy(3, 3), "--lost"));
  CHECK_FALSE(says(remedy(3, 2, true), "--lost"));
  CHECK(says(remedy(2, 2), "lnc cluster add"));
  CHECK(says(remedy(2, 1), "lnc segment repair"));
}

TEST_CASE("a corrupted replica is not given up for one that is still being filled") {
  auto cluster = cluster_of(3, 1, 2, 2);
  auto& log = cluster.logs[0];
  log.damaged = {node_id{1}};
  SECTION("a learner") {
    log.voters = {node_id{1}};
    log.learners = {node_id{2}};
  }
  SECTION("the target of a move, whose leader has not reported") {
    log.voters.clear();
    log.leaving = {node_id{3}};
  }
  const auto found = found_in(cluster);
  REQUIRE(found[0].problem.starts_with("corrupted"));
  CHECK_FALSE(says(found[0].remedy, "--lost"));
}

TEST_CASE("without a majority of the nodes, those to start are named") {
  wire::cluster_status status{.node = node_id{1}, .node_count = 3, .healthy_nodes = 1};
  status.peer_states = {{2, wire::peer_state::failed}, {3, wire::peer_state::disconnected}};
  const auto found = problems_of({.status = status});
  REQUIRE(found.size() == 1);
  CHECK(found[0].problem == "no majority: 1 of 3 nodes are healthy");
  CHECK(says(found[0].remedy, "start nodes 2,3"));
}

TEST_CASE("partitions of a lone node that are read-only or corrupted") {
  const auto found = problems_of({.status = {.standalone = true},
                                  .partitions = {{"a", 0, "open"},
                                                 {"b", 0, "fenced"},
                                                 {"b", 1, "fenced"},
                                                 {"c", 0, "corrupt"},
                                                 {"d", 0, "opening"},
                                                 {"e", 3, "incomplete"}}});
  REQUIRE(found.size() == 3);
  CHECK(found[0].problem == "read-only: b/0 and b/1; a write to the disk failed");
  CHECK(says(found[0].remedy, "lnc topic unfence b"));
  CHECK(found[1].problem == "corrupted: c/0");
  CHECK(found[2].kind == "records_missing");
  CHECK(says(found[2].problem, "records missing: e/3"));
  CHECK(says(found[2].remedy, "put the files back"));
}

TEST_CASE("internal logs of a lone node are unfenced by their name, and never repaired") {
  const auto only = [](troubled_partition partition) {
    const auto found =
        problems_of({.status = {.standalone = true}, .partitions = {std::move(partition)}});
    REQUIRE(found.size() == 1);
    return found[0];
  };
  const auto fenced = only({"__groups", 2, "fenced"});
  CHECK(says(fenced.problem, "read-only: __groups/2"));
  CHECK(fenced.remedy.ends_with("lnc topic unfence __groups"));
  CHECK(only({"-t", 0, "not_open"}).remedy.ends_with("lnc topic unfence -- -t"));
  for (const auto* state : {"damaged", "corrupt", "incomplete"}) {
    CAPTURE(state);
    const auto groups = only({"__groups", 2, state}).remedy;
    CHECK(says(groups, "intact copy of segments/__groups"));
    CHECK_FALSE(says(groups, "lnc segment repair"));
    CHECK(says(only({"__meta", 0, state}).remedy, "lnc backup DIR while it runs"));
  }
}

TEST_CASE("a node that was added and never came") {
  auto cluster = cluster_of(2, 1, 2, 2);
  cluster.nodes.push_back({.id = node_id{3}, .state = wire::node_state::joining});
  const auto found = found_in(cluster);
  REQUIRE(found.size() == 2);
  CHECK(found[1].kind == "two_replicas");
  CHECK(found[0].problem == "never connected: node 3, which was added");
  CHECK(says(found[0].remedy, "lnc cluster remove 3"));
}

TEST_CASE("topics on one disk are named where there are more nodes, with the command") {
  const auto one = found_in(cluster_of(3, 1, 1, 1));
  REQUIRE(one.size() == 1);
  CHECK(one[0].problem == "one disk: t0 has a single replica, though the cluster has 3 nodes");
  CHECK(says(one[0].remedy, "lnc topic set t0 --replicas 3 --mode L2"));
  const auto many = found_in(cluster_of(2, 5'000, 1, 1));
  CHECK(says(many[0].problem, "one disk: t0, t1, t10, t100, "));
  CHECK(says(many[0].problem, " and 4000 more have a single replica"));
  CHECK(says(many[0].remedy, "lnc topic set --all --replicas 2 --mode L2"));
  // --all would take replicas from the last one.
  auto mixed = cluster_of(5, 3, 1, 1);
  mixed.logs.push_back(cluster_of(5, 6, 5, 5).logs.back());
  CHECK(says(found_in(mixed)[0].remedy, "lnc topic set t0 --replicas 3 --mode L2, and the same"));
}

TEST_CASE("a topic with fewer replicas than it wants is not all well") {
  const auto cluster = cluster_of(2, 30, 1, 3);
  const auto few = found_in(cluster);
  REQUIRE(few.size() == 1);
  CHECK(few[0].problem ==
        "fewer replicas than wanted: t0 (1 of 3), t1 (1 of 3), t10 (1 of 3) and 27 more");
  CHECK(says(few[0].remedy, "lnc cluster add"));
  CHECK(says(few[0].remedy, "no more than 2 nodes: lnc topic set --all --replicas 2"));
  auto two = cluster_of(2, 1, 2, 3);
  two.logs.push_back(cluster_of(2, 2, 1, 1).logs.back()); // which is to stay on one disk
  CHECK(says(found_in(two)[0].remedy, "lnc topic set t0 --replicas 2"));
  // Enough nodes: they are on their way.
  CHECK(found_in(cluster_of(3, 1, 1, 3))[0].remedy == "the others are being created");
  // Placed, and not there yet.
  auto moving = cluster_of(3, 1, 1, 3);
  moving.logs[0].replicas = {node_id{1}, node_id{2}, node_id{3}};
  REQUIRE(found_in(moving).size() == 1);
  CHECK(found_in(moving)[0].problem == "replica not complete yet: t0/0; on nodes 2,3");
}

TEST_CASE(
    "a move degrades the cluster only if fewer replicas serve than the partition is to have") {
  health_facts facts{{.leader = node_id{1}, .quorum_available = true}, cluster_of(4, 1, 3, 3)};
  auto& log = facts.cluster->logs[0];
  log.leader = node_id{1};
  log.voters = {node_id{1}, node_id{2}, node_id{3}};
  log.replicas = {node_id{1}, node_id{2}, node_id{4}};
  log.lag = {{node_id{4}, 900, true}};
  log.leaving = {node_id{3}};
  REQUIRE(problems_of(facts).size() == 1);
  CHECK(problems_of(facts)[0].problem == "replica is being moved: t0/0; on node 4");
  CHECK_FALSE(degraded(problems_of(facts)));
  log.voters.pop_back();
  CHECK(degraded(problems_of(facts)));
}

TEST_CASE("a partition whose leader has not reported to a new controller is not leaderless") {
  health_facts facts{{.leader = node_id{1}, .quorum_available = true}, cluster_of(3, 2, 3, 3)};
  lose_leaders(*facts.cluster, 0);
  facts.unreported = {facts.cluster->logs[0].log};
  CHECK(problems_of(facts)[0].count == 2);
  facts.cluster->nodes[2].connected = false;
  facts.cluster->nodes[2].state = wire::node_state::lost;
  CHECK(problems_of(facts)[0].problem.starts_with("no leader: t1/0"));
  CHECK(problems_of(facts)[0].count == 1);
}

TEST_CASE("a cluster of one node says what its topics want, and that is no trouble") {
  auto cluster = cluster_of(1, 2, 1, 3); // the other nodes were removed
  const auto told = found_in(cluster);
  REQUIRE(told.size() == 1);
  CHECK(told[0].problem == "fewer replicas than wanted: t0 (1 of 3) and t1 (1 of 3)");
  CHECK(says(told[0].remedy, "no more than 1 node: lnc topic set --all --replicas 1"));
}

TEST_CASE("thousands of partitions with the same problem take two lines") {
  auto cluster = cluster_of(3, 5'000, 2, 2);
  take_offline(cluster, 1);
  lose_leaders(cluster);
  CHECK(found_in(cluster).size() == 2);
  CHECK(found_in(cluster)[0].count == 5'000);
  CHECK(found_in(cluster)[0].concerns.size() == wire::finding_concerns_max);
}

TEST_CASE("partitions that wait for different nodes have one command, and many are counted") {
  auto cluster = cluster_of(9, 8, 2, 2);
  for (std::uint16_t at = 1; at <= 8; ++at) {
    take_offline(cluster, at);
    const std::vector<node_id> on{node_id{1}, node_id{static_cast<std::uint16_t>(at + 1)}};
    cluster.logs[at - 1U].replicas = cluster.logs[at - 1U].voters = on;
  }
  lose_leaders(cluster);
  const auto found = found_in(cluster);
  CHECK(found[0].remedy.ends_with("8 partitions): lnc cluster recover --lost 2,3,4,5,6,7,8,9"));
  CHECK(found[1].remedy == found[0].remedy);
  CHECK(found[5].problem == "no leader: 3 more partitions");
}

TEST_CASE("a command that may lose data is not named during a failover") {
  auto cluster = cluster_of(3, 1, 2, 2);
  take_offline(cluster, 0);
  lose_leaders(cluster, 4);
  CHECK(found_in(cluster)[0].remedy == "start node 1");
  lose_leaders(cluster, 5);
  CHECK(found_in(cluster)[0].remedy.starts_with("start node 1. Only if its disk is gone for good"));
  auto whole = cluster_of(3, 1, 3, 3);
  take_offline(whole, 0);
  lose_leaders(whole, 599);
  CHECK(found_in(whole)[0].remedy == "a leader is elected within seconds");
  whole.logs[0].voters.clear(); // No leader has reported to this leader of the cluster.
  CHECK(found_in(whole)[0].remedy == "a leader is elected within seconds");
}

TEST_CASE("what a small cluster cannot have, and a topic that was given one replica, are healthy") {
  CHECK_FALSE(degraded(found_in(cluster_of(1, 3, 1, 3))));
  CHECK_FALSE(degraded(found_in(cluster_of(2, 3, 2, 3))));
  CHECK_FALSE(degraded(found_in(cluster_of(3, 3, 1, 1))));
  CHECK(degraded(found_in(cluster_of(3, 3, 1, 3)))); // it can have more
  CHECK(degraded(found_in(cluster_of(2, 3, 1, 3))));
}

TEST_CASE("a node that is not ready is named, with the reason") {
  auto cluster = cluster_of(3, 1, 3, 3);
  cluster.nodes[1].condition = {{.version = "1", .unready = wire::unready_reason::catching_up}};
  cluster.nodes[2].condition = {{.version = "1", .disk_full = true}};
  const auto found = found_in(cluster);
  REQUIRE(found.size() == 2);
  CHECK(found[0].kind == "disk_full");
  CHECK(found[0].concerns == std::vector<std::string>{"node 3"});
  CHECK(found[1].kind == "node_unready");
  CHECK(found[1].problem == "not ready: node 2 is catching up with the others");
  // What a node that does not lead, or runs alone, knows of itself.
  const auto own = problems_of({.status = {.node = node_id{2}, .standalone = true},
                                .unready = wire::unready_reason::disk_hangs});
  REQUIRE(own.size() == 1);
  CHECK(own[0].problem == "not ready: node 2 waits for its disk: a write or flush does not return");
  // The operator knows.
  cluster = cluster_of(3, 1, 3, 3);
  cluster.nodes[1].condition = {{.version = "1", .unready = wire::unready_reason::withdrawn}};
  CHECK_FALSE(degraded(found_in(cluster)));
}

TEST_CASE("an impaired node is named, with its disk or its links") {
  auto cluster = cluster_of(3, 1, 3, 3);
  cluster.nodes[1].condition = {{.version = "1", .impaired = wire::impairment::slow_disk}};
  const auto found = found_in(cluster);
  REQUIRE(found.size() == 1);
  CHECK(found[0].kind == "node_impaired");
  CHECK(found[0].degraded);
  CHECK(says(found[0].problem, "slow disk: node 2"));
  // A node that does not lead the cluster knows it of itself.
  const auto own = problems_of({.status = {.node = node_id{3}, .standalone = true},
                                .impaired = wire::impairment::bad_links});
  REQUIRE(own.size() == 1);
  CHECK(says(own[0].problem, "bad links: node 3"));
  CHECK(says(own[0].remedy, "MTU"));
}

TEST_CASE("a node that waits to be added says how, whether the others run or not") {
  health_facts facts{{.node = node_id{4}, .node_count = 4}};
  facts.status.peer_states = {{1, wire::peer_state::disconnected},
                              {2, wire::peer_state::disconnected}};
  facts.joins_at = "d:1993";
  const auto found = problems_of(facts);
  REQUIRE(found.size() == 1);
  CHECK(found[0].kind == "not_joined");
  CHECK(says(found[0].remedy, "lnc cluster add 4 d:1993 --server A_NODE_OF_THE_CLUSTER"));
  CHECK(says(found[0].remedy, "a new cluster forms when nodes 1,2 are started, too"));
}

TEST_CASE("a drained node may be stopped for good, one with replicas may not") {
  auto cluster = cluster_of(4, 1, 3, 3);
  take_offline(cluster, 3);
  cluster.nodes[3].state = wire::node_state::draining;
  cluster.nodes[3].replicas = 0;
  CHECK_FALSE(degraded(found_in(cluster)));
  CHECK(says(found_in(cluster)[0].remedy, "lnc cluster remove 4"));
  cluster.nodes[3].replicas = 5;
  CHECK(degraded(found_in(cluster)));
}

TEST_CASE("the internal logs of a cluster are judged as its topics are") {
  health_facts facts{{.leader = node_id{1}, .quorum_available = true}, cluster_of(3, 1, 3, 3)};
  facts.internal = cluster_of(3, 1, 2, 2).logs;
  facts.internal[0].topic = "__groups";
  facts.internal[0].replicas.push_back(node_id{3});
  CHECK(problems_of(facts)[0].problem == "replica not complete yet: __groups/0; on node 3");
  lose_leaders(*facts.cluster, 0);
  facts.cluster->logs.clear();
  facts.internal[0].leader.reset();
  facts.internal[0].leaderless_secs = 10'000;
  CHECK(problems_of(facts)[0].kind == "no_leader");
  CHECK_FALSE(says(problems_of(facts)[0].remedy, "--lost"));
}

TEST_CASE("topics with two replicas are all named, as advice") {
  auto cluster = cluster_of(3, 200, 2, 2);
  const auto found = found_in(cluster);
  REQUIRE(found.size() == 1);
  CHECK(found[0].kind == "two_replicas");
  CHECK_FALSE(found[0].degraded);
  for (const auto& log : cluster.logs)
    CHECK((says(found[0].problem, " " + log.topic + ",") ||
           says(found[0].problem, " " + log.topic + " ")));
  CHECK(says(found[0].remedy, "lnc topic set --all --replicas 3"));
  CHECK(says(found_in(cluster_of(2, 1, 2, 2))[0].remedy, "add a third one"));
}

TEST_CASE("a replaced disk that took a majority with it is named as lost at once") {
  health_facts facts{{.leader = node_id{1}, .quorum_available = true}, cluster_of(3, 1, 2, 3)};
  auto& log = facts.cluster->logs[0];
  facts.replaced = {node_id{2}};
  facts.cluster->nodes[1].connected = false;
  facts.cluster->nodes[1].state = wire::node_state::draining;
  log.replicas = {node_id{1}, node_id{3}};
  log.leaving = {node_id{2}};
  SECTION("with a report of the last leader") {}
  SECTION("without one") {
    log.voters.clear();
  }
  lose_leaders(*facts.cluster, 1);
  CHECK(problems_of(facts)[0].remedy == "a leader is elected within seconds");
  lose_leaders(*facts.cluster, 5);
  facts.internal = {log};
  facts.internal[0].topic = "__groups";
  facts.internal[0].log = log_id{0xffff'0000};
  const auto all_remedies = [&] {
    std::string text;
    for (const auto& each : problems_of(facts))
      text += each.remedy + "\n";
    return text;
  };
  CHECK(
      says(all_remedies(), "and the newest records of 1 partition): lnc cluster recover --lost 2"));
  CHECK_FALSE(says(all_remedies(), "start "));

  // The election needs every remaining node.
  log.lost = {node_id{2}};
  take_offline(*facts.cluster, 2);
  CHECK(problems_of(facts)[0].remedy.starts_with("start node 3"));
  facts.cluster->nodes[2] = cluster_of(3, 0, 0, 0).nodes[2];

  log.leaving = log.lost = {};
  log.leader = node_id{1};
  CHECK(says(all_remedies(), "transactions of 1 partition): lnc cluster recover --lost 2"));
}

TEST_CASE("replaced disks that took the majority of the metadata lead to a new cluster") {
  health_facts facts{{.node = node_id{1}, .node_count = 3, .no_majority_secs = 15}};
  facts.status.peer_states = {{2, wire::peer_state::disconnected},
                              {3, wire::peer_state::disconnected}};
  facts.replaced = {node_id{2}};
  CHECK(problems_of(facts)[0].remedy.starts_with("start node 3,"));
  CHECK_FALSE(says(problems_of(facts)[0].remedy, "new-cluster"));
  facts.replaced.emplace_back(3);
  CHECK(says(problems_of(facts)[0].remedy, "stop node 1, then run there: lance new-cluster"));

  // Node 3 has joined again, and had no vote yet.
  facts.replaced.pop_back();
  facts.status.peer_states[3] = wire::peer_state::connected;
  facts.status.quorum_available = true;
  CHECK(says(problems_of(facts)[0].remedy, "stop nodes 1,3, choose the one with the most"));
  // Node 1 still takes node 2, whose disk is gone, for the leader.
  facts.status.leader = node_id{2};
  REQUIRE(problems_of(facts).size() == 1);
  CHECK(says(problems_of(facts)[0].remedy, "stop nodes 1,3, choose the one with the most"));
  facts.status.no_majority_secs = 2;
  CHECK_FALSE(says(problems_of(facts)[0].remedy, "new-cluster"));
}

TEST_CASE("a majority without a leader of the metadata is an election") {
  const auto found = problems_of({{.node = node_id{2}, .quorum_available = true}});
  REQUIRE(found.size() == 1);
  CHECK(found[0].kind == "no_leader");
}

TEST_CASE("a cut link is named, and only its ends may be stopped") {
  health_facts facts{.status = {.node = node_id{3}, .leader = node_id{3}, .quorum_available = true},
                     .cluster = cluster_of(3, 1, 3, 3),
                     .cut_links = {{node_id{1}, node_id{2}}}};
  const auto found = problems_of(facts);
  REQUIRE(found.size() == 1);
  CHECK(found[0].kind == "link_cut");
  CHECK(found[0].concerns == std::vector<std::string>{"node 1", "node 2"});
  const auto stops = judge(facts).stops;
  CHECK(stops.at(node_id{1}).may);
  CHECK(stops.at(node_id{2}).may);
  REQUIRE_FALSE(stops.at(node_id{3}).may);
  CHECK(says(stops.at(node_id{3}).findings.at(0).problem, "node 1 has no connection to node 2"));

  // A node that is cut from the leader of the cluster does not say that there is none.
  facts.status = {.node = node_id{1}, .quorum_available = true};
  facts.cluster.reset();
  facts.leader_is_relayed = true;
  const auto own = problems_of(facts);
  REQUIRE(own.size() == 1);
  CHECK(own[0].kind == "link_cut");
}

TEST_CASE("a replica that is leaving still counts for health") {
  auto cluster = cluster_of(4, 1, 3, 3);
  auto& log = cluster.logs[0];
  health_facts facts{.status = {.leader = node_id{1}, .quorum_available = true}};
  const auto finding_of = [&](std::string_view kind) {
    facts.cluster = cluster;
    const auto found = problems_of(facts);
    const auto at = std::ranges::find(found, kind, &finding::kind);
    REQUIRE(at != found.end());
    return *at;
  };
  SECTION("its node is offline") {
    log.replicas = {node_id{1}, node_id{2}, node_id{4}};
    log.leaving = {node_id{3}};
    take_offline(cluster, 2);
    CHECK(finding_of("node_offline").topics == std::vector<std::string>{"t0"});
  }
  SECTION("the only one that stays is corrupted") {
    log.replicas = log.damaged = {node_id{1}};
    log.leaving = {node_id{2}, node_id{3}};
    CHECK_FALSE(says(finding_of("corrupted").remedy, "no replica is intact"));
  }
  SECTION("it is the only voter, and the learner that replaces it is corrupted") {
    log.replicas = log.learners = log.damaged = {node_id{4}};
    log.voters = {node_id{1}};
    log.leaving = {node_id{1}};
    CHECK(finding_of("corrupted").remedy.starts_with("it is rebuilt automatically"));
  }
  SECTION("no leader has reported the voters") {
    log.replicas = {node_id{1}, node_id{2}, node_id{4}};
    log.voters.clear();
    log.leader.reset();
    log.leaving = {node_id{3}};
    facts.cluster = cluster;
    CHECK_FALSE(judge(facts).stops.at(node_id{3}).may);
  }
}

} // namespace lance::cluster
