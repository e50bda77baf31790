#include "client/cli/commands/cluster_recover.hpp"

#include <catch2/catch.hpp>

namespace lance::client::cli {

TEST_CASE("cluster recover: each partition continues on running nodes, or waits for one") {
  const auto ids = [](std::initializer_list<std::uint16_t> numbers) {
    std::vector<node_id> nodes;
    for (const auto each : numbers)
      nodes.emplace_back(each);
    return nodes;
  };
  wire::cluster_description cluster;
  for (std::uint16_t id = 1; id <= 7; ++id) // Node 7 is offline, and not lost.
    cluster.nodes.push_back({.id = node_id{id}, .connected = id <= 4, .replicas = 10U - id});
  cluster.nodes[3].state = wire::node_state::draining;
  cluster.logs = {{.topic = "both", .replicas = ids({5, 1, 6})},
                  {.topic = "led", .leader = node_id{1}, .replicas = ids({1, 2, 5})},
                  {.topic = "drained", .replicas = ids({1, 2, 6}), .leaving = ids({5})},
                  {.topic = "only", .replicas = ids({3}), .leaving = ids({6})},
                  {.topic = "waits", .replicas = ids({1, 5, 7})},
                  {.topic = "done", .replicas = ids({1}), .leaving = ids({5}), .lost = ids({5})}};
  const auto plan = plan_recovery(cluster, ids({5, 6}));
  CHECK(plan.moves ==
        std::vector<wire::move_replicas_request>{{"both", 0, ids({1, 3, 2}), ids({5, 6})},
                                                 {"drained", 0, ids({1, 2, 3}), ids({5, 6})},
                                                 {"only", 0, ids({3}), ids({6})}});
  CHECK(plan.emptied == 1);
  CHECK(plan.waiting == std::vector<std::string>{"waits/0"});
  CHECK(plan.awaited == ids({7}));
}

} // namespace lance::client::cli
