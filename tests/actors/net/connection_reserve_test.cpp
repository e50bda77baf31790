#include "actors/net/connection_reserve.hpp"

#include <vector>

#include <catch2/catch.hpp>

namespace lance::actors {

TEST_CASE("reserve: the oldest connection of the most common standing and address makes way") {
  using standing = reserve_holder::standing;
  std::vector<reserve_holder> holders{{standing::lnc_with_login, "10.0.0.1", 1},
                                      {standing::lnc_with_login, "10.0.0.1", 2},
                                      {standing::unknown, "127.0.0.1", 3},
                                      {standing::unknown, "10.0.0.2", 4}};
  CHECK(displaced_holder(holders) == 3); // A login wins a tie, and the node's machine comes last.
  holders.push_back({standing::unknown, "10.0.0.3", 6});
  holders.push_back({standing::unknown, "10.0.0.3", 5});
  CHECK(displaced_holder(holders) == 5);
  holders.insert(holders.end(), 3, {standing::lnc_with_login, "10.0.0.9", 7});
  CHECK(displaced_holder(holders) == 6); // Clients with a login cannot keep the reserve either.
}

} // namespace lance::actors
