// A node without a cluster finds the right one, or waits.
#include "cluster/metadata/cluster_search.hpp"

#include <array>

#include <catch2/catch.hpp>

#include "tests/cluster/nodes.hpp"

using namespace lance;
using namespace lance::cluster;

namespace {

constexpr std::array three_nodes_expected{node_id{1}, node_id{2}, node_id{3}};
constexpr std::array only_itself{node_id{1}};
constexpr uuid some_cluster{std::byte{77}};

void pass_seconds(cluster_search& search, int seconds) {
  for (int i = 0; i < seconds; ++i)
    search.tick();
}

} // namespace

TEST_CASE("new nodes form a cluster when each has met all others") {
  cluster_search search{node(1), three_nodes_expected};
  search.tick();
  search.met(node(2), {});
  pass_seconds(search, 100);
  CHECK_FALSE(search.found()); // two of three would be a majority
  search.met(node(3), {});
  const auto found = search.found();
  REQUIRE(found);
  CHECK(found->founders == std::vector{node_id{1}, node_id{2}, node_id{3}});
  CHECK_FALSE(search.is_alone());
}

TEST_CASE("a node that meets a cluster joins it, and is none of its founders") {
  cluster_search search{node(3), three_nodes_expected};
  search.tick();
  search.met(node(1), some_cluster);
  CHECK_FALSE(search.found()); // node 2 may be there in a moment
  pass_seconds(search, 3);
  const auto found = search.found();
  REQUIRE(found);
  CHECK(found->cluster == some_cluster);
  CHECK(found->founders == std::vector{node_id{1}});
}

TEST_CASE("a founder that meets another founder late is still a founder") {
  const auto formed = combine(std::vector{node(1).uuid, node(2).uuid, node(3).uuid});
  cluster_search search{node(3), three_nodes_expected};
  search.met(node(1), {});
  search.met(node(1), formed); // Node 1 has met both others, and greets on its second lane.
  pass_seconds(search, 1'000);
  CHECK_FALSE(search.found());
  search.met(node(2), {});
  REQUIRE(search.found());
  CHECK(search.found()->founders == std::vector{node_id{1}, node_id{2}, node_id{3}});
}

TEST_CASE("two newcomers join a cluster in which a node is down") {
  cluster_search search{node(5), three_nodes_expected};
  search.met(node(4), {});
  search.met(node(4), some_cluster);
  search.met(node(1), some_cluster);
  pass_seconds(search, 59);
  CHECK_FALSE(search.found());
  search.tick();
  REQUIRE(search.found());
  CHECK(search.found()->founders == std::vector{node_id{1}, node_id{4}});
}

TEST_CASE("a node that is configured alone waits for a cluster that may have lost it") {
  cluster_search search{node(1), only_itself};
  search.tick(); // at the start
  pass_seconds(search, 2);
  CHECK_FALSE(search.found());
  SECTION("no other node calls it") {
    search.tick();
    const auto found = search.found();
    REQUIRE(found);
    CHECK(search.is_alone());
    CHECK(found->cluster == node(1).uuid);
    CHECK(found->founders == std::vector{node_id{1}});
  }
  SECTION("its cluster calls it") {
    CHECK(search.missed_by(node(2)));
    CHECK_FALSE(search.missed_by(node(2)));
    pass_seconds(search, 100);
    CHECK_FALSE(search.found());
    CHECK_FALSE(search.is_alone());
    search.met(node(2), some_cluster); // which rejected the empty directory until now
    pass_seconds(search, 3);
    REQUIRE(search.found());
    CHECK(search.found()->cluster == some_cluster);
  }
  SECTION("a follower accepts it before the leader does") {
    CHECK(search.missed_by(node(2)));
    search.met(node(2), some_cluster);
    CHECK_FALSE(search.found());
    CHECK(search.missed_by(node(3)));
    pass_seconds(search, 3);
    REQUIRE(search.found());
    CHECK(search.nodes({node(1), node(2)}) == std::vector{node(1), node(2), node(3)});
  }
}

TEST_CASE("an operator hears of a search that takes long, once a minute") {
  cluster_search search{node(1), three_nodes_expected};
  std::vector<int> reported;
  for (int second = 0; second < 130; ++second) {
    search.tick();
    if (search.is_overdue())
      reported.push_back(second);
  }
  CHECK(reported == std::vector{4, 64, 124});
}
