#include <catch2/catch.hpp>

#include "client/health/node_problems.hpp"

using namespace lance;

TEST_CASE("problems: nodes and partitions are data, and only released servers' names are parsed") {
  const auto found = client::node_problems(
      {.findings = {{.kind = "node_offline", .concerns = {"the third"}, .nodes = {node_id{3}}},
                    {.kind = "node_offline", .concerns = {"node 2"}},
                    {.kind = "read_only", .concerns = {"--all/7"}}}},
      {}, 0);
  CHECK(found.at(0).title == "Node 3 is offline");
  CHECK(found.at(0).commands.at(1).command == "lnc cluster drain 3 --wait");
  CHECK(found.at(1).nodes == std::vector{node_id{2}});
  CHECK(found.at(2).partitions.at(0).partition == 7);
  CHECK(found.at(2).commands.at(0).command == "lnc topic unfence -- --all");
}

TEST_CASE("problems: a warning of several nodes is shown once, also of an unknown kind") {
  client::cluster_symptoms seen;
  seen.nodes[node_id{1}].warnings = {{.kind = "group_lags", .subject = "g", .age_ms = 4'000},
                                     {.kind = "moon", .subject = "g"}};
  seen.nodes[node_id{2}] = seen.nodes[node_id{1}];
  const auto found = client::node_problems({}, seen, 10'000);
  REQUIRE(found.size() == 2);
  CHECK(found[0].title == "Group g lags");
  CHECK(found[0].since_ms == 6'000U);
  CHECK(found[1].severity == client::problem_severity::warning);
}

TEST_CASE("problems: a clock differs from most nodes, and the caller's only breaks a tie") {
  const auto named = [](std::initializer_list<std::int64_t> ahead_ms) {
    std::map<node_id, std::int64_t> clocks;
    for (const auto each : ahead_ms)
      clocks.emplace(node_id{static_cast<std::uint16_t>(clocks.size() + 1)}, each);
    std::vector<client::problem> found;
    client::add_wrong_clocks(found, clocks);
    std::string text;
    for (const auto& each : found)
      text += each.title;
    return text;
  };
  CHECK(named({}).empty());
  CHECK(named({90'000}).empty());
  CHECK(named({90'000, 88'500, 90'000}).empty());
  CHECK(named({0, -30'000, -20}) == "The clock of node 2 differs");
  CHECK(named({90'000, 90'000, 0}) == "The clock of node 3 differs");
  CHECK(named({120'000, -5}) == "The clock of node 1 differs");
}
