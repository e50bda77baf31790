// A cluster is formed once: by all who are expected, or not at all.
#include "cluster/metadata/formation.hpp"

#include <array>

#include <catch2/catch.hpp>

using namespace lance;
using namespace lance::cluster;

namespace {

constexpr std::array everybody{node_id{1}, node_id{2}, node_id{3}};

uuid directory(int number) {
  return {static_cast<std::byte>(number)};
}

} // namespace

TEST_CASE("all who are expected form one cluster, each by itself") {
  formation first{node_id{1}, directory(1), everybody};
  formation second{node_id{2}, directory(2), everybody};
  CHECK(first.missing() == std::vector{node_id{2}, node_id{3}});
  first.met(node_id{2}, directory(2), {});
  CHECK_FALSE(first.outcome()); // two of three are a majority, and not enough
  first.met(node_id{3}, directory(3), {});
  second.met(node_id{3}, directory(3), {});
  second.met(node_id{1}, directory(1), {});
  REQUIRE(first.outcome());
  CHECK(first.outcome() == second.outcome());
  CHECK(first.missing().empty());
}

TEST_CASE("who meets a cluster belongs to it, however few are there") {
  formation late{node_id{3}, directory(3), everybody};
  late.met(node_id{2}, directory(2), directory(77));
  CHECK(late.outcome() == directory(77));
  late.met(node_id{1}, directory(1), {});
  CHECK(late.outcome() == directory(77));
}

TEST_CASE("a node that was wiped while others waited counts as what it is now") {
  formation one{node_id{1}, directory(1), everybody};
  formation other{node_id{2}, directory(2), everybody};
  one.met(node_id{3}, directory(3), {});
  one.met(node_id{3}, directory(9), {});
  one.met(node_id{2}, directory(2), {});
  other.met(node_id{1}, directory(1), {});
  other.met(node_id{3}, directory(9), {});
  CHECK(one.outcome() == other.outcome());
}

TEST_CASE("formation: a founder of 0.5.0 and the newer ones derive the same uuid") {
  const std::array all{make_uuid(directory(1), 12), make_uuid(directory(2), 12),
                       make_uuid(directory(3), 12)};
  formation one{node_id{1}, all[0], everybody};
  one.met(node_id{2}, all[1], {}, 6);
  one.met(node_id{3}, all[2], {}, 5);
  CHECK(one.outcome() == combine(all, 11));
  one.met(node_id{3}, all[2], {}, 6);
  CHECK(one.outcome() == combine(all, 12));
  one.met(node_id{3}, make_uuid(directory(3), 11), {}, 6);
  CHECK(version_of(one.outcome().value()) == 11);
}

TEST_CASE("formation: the uuid has version 11 only if no older build is among the founders") {
  const auto made_by = [](unsigned version, int number) {
    return make_uuid(directory(number), version);
  };
  const std::array all_new{made_by(11, 1), made_by(11, 2), made_by(11, 3)};
  formation one{node_id{1}, all_new[0], everybody};
  one.met(node_id{2}, all_new[1], {}, 5);
  one.met(node_id{3}, all_new[2], {}, 4);
  CHECK(one.outcome() == combine(all_new, 8)); // Node 3 derives this uuid.
  one.met(node_id{3}, all_new[2], {}, 5);
  CHECK(one.outcome() == combine(all_new, 11));
  one.met(node_id{3}, made_by(10, 3), {}, 5);
  CHECK(version_of(one.outcome().value()) == 8);

  for (const unsigned version : {8U, 11U}) {
    formation late{node_id{3}, all_new[2], everybody};
    late.met(node_id{1}, all_new[0], combine(all_new, version));
    late.met(node_id{2}, all_new[1], {});
    CHECK(late.founders(true) == std::vector<node_id>(everybody.begin(), everybody.end()));
  }
}

TEST_CASE("nobody else is waited for, and a node alone is a cluster") {
  formation one{node_id{1}, directory(1), everybody};
  one.met(node_id{7}, directory(7), {});
  CHECK(one.missing().size() == 2);
  const std::array nobody{node_id{1}};
  CHECK(formation{node_id{1}, directory(1), nobody}.outcome());
}
