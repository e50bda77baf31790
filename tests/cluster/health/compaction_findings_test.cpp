#include "cluster/health/compaction_findings.hpp"

#include <catch2/catch.hpp>

#include "tests/cluster/health/clusters.hpp"

namespace lance::cluster {

TEST_CASE("compaction findings: a blocked replica degrades the cluster, and precedes advice") {
  health_facts facts{};
  facts.compaction.blocked = {
      {node_id{2}, {"users", 3}, {log_id{7}, wire::compaction_state::disk_space, 4}}};
  std::vector<wire::finding> found{{.kind = "one_disk", .degraded = false}};
  find_compaction_problems(facts, found);
  REQUIRE(found.size() == 2);
  CHECK(found[0].degraded);
  CHECK(found[0].count == 4);
  CHECK_THAT(found[0].problem, Catch::StartsWith("node 2 cannot compact users/3: its disk"));
}

TEST_CASE("compaction findings: an offline node holds the tombstones of its compacted partitions") {
  health_facts facts;
  facts.cluster = testing::cluster_of(4, 2, 3, 3);
  facts.compaction.compacted_logs = {1};
  testing::take_offline(*facts.cluster, 2);
  testing::take_offline(*facts.cluster, 3); // Node 4 has no replica.
  std::vector<wire::finding> found;
  find_compaction_problems(facts, found);
  REQUIRE(found.size() == 1);
  CHECK_FALSE(found[0].degraded);
  CHECK_THAT(found[0].problem,
             Catch::StartsWith("tombstones stay in t1/0 while node 3 is offline"));
}

} // namespace lance::cluster
