#include <catch2/catch.hpp>

#include "cluster/health/finding_ages.hpp"

using namespace lance;

TEST_CASE("finding ages: each concern has its own age, which ends with its finding") {
  const auto lost = [](const char* name) {
    return wire::finding{.kind = "no_leader", .concerns = {name}};
  };
  cluster::finding_ages ages;
  ages.note({lost("a/0"), lost("b/0")}, 100);
  ages.note({lost("a/0")}, 110);
  ages.note({lost("a/0"), lost("b/0")}, 120);
  std::vector found{lost("a/0"), lost("b/0"), lost("(hidden)/0")};
  ages.fill(found, 125);
  CHECK(found[0].age_secs == 25U);
  CHECK(found[1].age_secs == 5U);
  CHECK(found[2].age_secs == 25U);
}
