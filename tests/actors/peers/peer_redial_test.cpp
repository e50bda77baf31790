#include "actors/peers/peer_redial.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {

using redial_line = peer_redial::line;
using wire::peer_lane;

TEST_CASE("a node is dialled at once on both lanes, then with growing pauses") {
  peer_redial given;
  CHECK_FALSE(given.next_due_ns());
  given.want({node_id{2}});
  CHECK(given.take_due(1) ==
        std::vector<redial_line>{{node_id{2}, peer_lane::control}, {node_id{2}, peer_lane::bulk}});
  CHECK_FALSE(given.next_due_ns()); // both are under way
  const redial_line control{node_id{2}, peer_lane::control};
  std::uint64_t now = 1000;
  for (const std::uint64_t pause_ms : {50, 100, 200, 400, 800, 1600, 2000, 2000}) {
    // Chance shortens a pause, by half at most.
    auto luckiest = given;
    luckiest.broke(control, now, 0);
    CHECK(luckiest.next_due_ns() == now + pause_ms * ms_in_ns / 2);
    given.broke(control, now, pause_ms * ms_in_ns / 2);
    CHECK(given.next_due_ns() == now + pause_ms * ms_in_ns);
    now = *given.next_due_ns();
    CHECK(given.take_due(now - 1).empty());
    CHECK(given.take_due(now) == std::vector<redial_line>{control});
  }
}

TEST_CASE("pauses begin anew only after a connection that held") {
  const redial_line control{node_id{2}, peer_lane::control};
  const auto pause_after = [&](std::uint64_t held_ns) {
    peer_redial given;
    given.want({node_id{2}});
    for (int i = 0; i < 3; ++i) {
      static_cast<void>(given.take_due(s_in_ns));
      given.broke(control, 0, 0);
    }
    static_cast<void>(given.take_due(s_in_ns));
    given.held(control, s_in_ns);
    given.broke(control, s_in_ns + held_ns, 0);
    return *given.next_due_ns() - s_in_ns - held_ns;
  };
  CHECK(pause_after(redial_most_ns + 1) == redial_first_ns / 2);
  CHECK(pause_after(redial_most_ns) == 4 * redial_first_ns);
}

TEST_CASE("the pairs for shards are dialled until they are given up") {
  peer_redial given;
  given.want({node_id{2}});
  CHECK(given.take_due(1).size() == 2);
  given.want_shard_pairs(node_id{2}, 3);
  given.want({node_id{2}});
  CHECK(given.take_due(1).size() == 6);
  const redial_line last{node_id{2}, peer_lane::bulk, 3};
  given.broke(last, 1, 0);
  CHECK(given.take_due(s_in_ns) == std::vector<redial_line>{last});
  given.want_shard_pairs(node_id{2}, 0);
  CHECK_FALSE(given.wants(last));
  given.broke(last, s_in_ns, 0);
  CHECK_FALSE(given.next_due_ns());
  given.want_shard_pairs(node_id{2}, 3); // The other five are still under way.
  CHECK(given.take_due(s_in_ns) == std::vector<redial_line>{last});
}

TEST_CASE("who is no longer wanted is not dialled") {
  peer_redial given;
  given.want({node_id{2}, node_id{3}});
  static_cast<void>(given.take_due(0));
  given.want({node_id{3}});
  given.broke({node_id{2}, peer_lane::control}, 0, 0);
  CHECK_FALSE(given.next_due_ns());
  given.want({node_id{3}, node_id{4}});
  CHECK(given.take_due(0).size() == 2);
}

TEST_CASE("who is wanted again is not dialled beside a dial that is under way") {
  peer_redial given;
  given.want({node_id{2}});
  CHECK(given.take_due(0).size() == 2);
  given.want({});
  given.want({node_id{2}});
  CHECK(given.take_due(0).empty());
  const redial_line control{node_id{2}, peer_lane::control};
  given.broke(control, 0, 0);
  CHECK(given.take_due(s_in_ns) == std::vector<redial_line>{control});
}

} // namespace lance::actors
