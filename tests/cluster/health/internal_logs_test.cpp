#include <catch2/catch.hpp>

#include "tests/cluster/health/clusters.hpp"

namespace lance::cluster {
namespace {

TEST_CASE("a corrupted replica of an internal log is emptied only if the others have everything") {
  health_facts facts{.status = {.standalone = true}, .cluster = testing::cluster_of(3, 1, 3, 3)};
  facts.internal = facts.cluster->logs;
  facts.internal[0].topic = "__groups";
  facts.internal[0].damaged = {node_id{3}};
  const auto corrupted = [&] { return judge(facts).findings.at(0); };
  CHECK(corrupted().problem == "corrupted: __groups/0; replica on node 3");
  CHECK_THAT(corrupted().remedy, Catch::Contains("Stop node 3, and start it on an empty"));
  facts.cluster->logs[0].replicas = facts.cluster->logs[0].voters = {node_id{3}};
  CHECK_THAT(corrupted().remedy, Catch::Contains("First give each topic on node 3"));
  testing::take_offline(*facts.cluster, 1);
  CHECK_THAT(corrupted().remedy, !Catch::Contains("empty data directory"));
}

} // namespace
} // namespace lance::cluster
