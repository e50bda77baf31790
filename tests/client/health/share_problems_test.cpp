#include "client/health/share_problems.hpp"

#include <catch2/catch.hpp>

namespace lance::client {

TEST_CASE("share problems: each share is named once, with its fullest node and largest user") {
  cluster_symptoms seen;
  seen.nodes[node_id{1}].shares.push_back({.kind = "groups", .percent = 81});
  seen.nodes[node_id{2}].shares.push_back(
      {.kind = "groups", .percent = 85, .user = wire::share_user{"job-7", "job-", 900, 97}});
  seen.nodes[node_id{2}].shares.push_back({.kind = "partitions", .percent = 100});
  seen.nodes[node_id{3}].shares.push_back({.kind = "of a newer version", .percent = 90});
  const auto found = share_problems(seen, 0);
  REQUIRE(found.size() == 2);
  CHECK(found[0].title == "The share for consumer groups is 85 % full on node 2");
  CHECK_THAT(found[0].cause, Catch::Contains("900 groups that begin with 'job-'"));
  CHECK(found[0].nodes.size() == 2);
  CHECK_THAT(found[1].cause, !Catch::Contains("largest user"));
}

TEST_CASE("share problems: the holder of the connections is named, and since when") {
  cluster_symptoms seen;
  seen.nodes[node_id{1}].shares.push_back(
      {"connections", 95, wire::share_user{"audit at 10.0.0.7", "audit at ", 1, 90}, 4'000});
  const auto found = share_problems(seen, 10'000).at(0);
  CHECK(found.title == "The share for connections is 95 % full on node 1");
  CHECK(found.clients.names == std::vector<std::string>{"audit at 10.0.0.7"});
  CHECK(found.since_ms == 6'000U);
}

TEST_CASE("share problems: a cluster that keeps all groups is told the setting") {
  cluster_symptoms seen;
  seen.nodes[node_id{1}].keeps_groups = true;
  const auto found = share_problems(seen, 0);
  REQUIRE(found.size() == 1);
  CHECK(found[0].severity == problem_severity::advice);
  CHECK_THAT(found[0].remedy, Catch::Contains("groups.retention_s"));
}

} // namespace lance::client
