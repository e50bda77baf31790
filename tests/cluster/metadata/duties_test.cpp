// What the leader of the metadata does by itself: nodes into the table, places for logs.
#include "cluster/metadata/duties.hpp"

#include <catch2/catch.hpp>

#include "tests/cluster/nodes.hpp"

using namespace lance;
using namespace lance::cluster;

namespace {

std::size_t perform_all(topology& table, std::span<const node_row> seen) {
  std::size_t steps = 0;
  while (const auto entry = node_to_keep(table, seen)) {
    REQUIRE(table.apply(*entry));
    REQUIRE(++steps < 100);
  }
  return steps;
}

// And a topic that all of them have.
std::pair<topology, topic> three_nodes() {
  std::pair<topology, topic> made;
  auto& [table, row] = made;
  perform_all(table, std::vector{node(1), node(2), node(3)});
  row.id = topic_id{4};
  row.policy.replicas = 3;
  REQUIRE(table.apply(*log_to_place(table, row)));
  return made;
}

} // namespace

TEST_CASE("nodes that were seen are kept, and again when they have moved") {
  topology table;
  std::vector<node_row> seen{node(1), node(2)};
  CHECK(perform_all(table, seen) == 2);
  CHECK(perform_all(table, seen) == 0);
  REQUIRE(table.apply(*table.plan_drain(node_id{2})));
  CHECK(perform_all(table, seen) == 0); // greeting does not end a drain
  seen[1].client = "elsewhere:1";
  CHECK(perform_all(table, seen) == 1);
  CHECK(table.find(node_id{2})->client == "elsewhere:1");
  CHECK(table.find(node_id{2})->state == node_state::draining);
  seen[1].peer = seen[1].client; // as a node with a new disk has heard of it
  CHECK(perform_all(table, seen) == 0);
  seen[1].uuid[3] = std::byte{1}; // wiped: not this way
  CHECK(perform_all(table, seen) == 0);
}

TEST_CASE("a node whose data are lost leaves, and comes back as a new one") {
  auto [table, row] = three_nodes();
  topic alone;
  alone.id = topic_id{5};
  REQUIRE(table.apply(
      log_placed{{log_id{5}, topic_id{5}, 0, {node_id{2}}, batch_number{1}, {node_id{2}}, {}}}));
  const auto step = [&] {
    const auto entry = node_to_give_up(table, node_id{2});
    REQUIRE(entry);
    REQUIRE(table.apply(*entry));
  };
  step();
  CHECK(table.find(node_id{2})->state == node_state::draining);
  step(); // the only copy goes where there is another node
  REQUIRE_FALSE(table.find(log_id{5})->on(node_id{2}));
  CHECK(table.find(log_id{5})->created == table.find(log_id{5})->replicas); // it begins anew
  step();
  CHECK(table.find(log_id{4})->leaving == std::vector{node_id{2}});
  CHECK_FALSE(node_to_give_up(table, node_id{2})); // the groups have to go on without it first
  CHECK_FALSE(log_to_refill(table, row));
  REQUIRE(table.apply(*table.plan_left(log_id{4}, {{node_id{1}, node_id{3}}, {}})));
  step();
  CHECK(table.find(node_id{2}) == nullptr);
  CHECK_FALSE(node_to_give_up(table, node_id{2}));
  auto fresh = node(2);
  fresh.uuid[7] = std::byte{1};
  perform_all(table, std::vector{fresh});
  const auto refilled = log_to_refill(table, row);
  REQUIRE(refilled);
  REQUIRE(table.apply(*refilled));
  CHECK(table.find(log_id{4})->replicas.size() == 3);
  CHECK_FALSE(log_to_refill(table, row));
}

TEST_CASE("an only copy waits for its node where there is no other") {
  topology table;
  perform_all(table, std::vector{node(1)});
  topic row;
  row.id = topic_id{4};
  REQUIRE(table.apply(*log_to_place(table, row)));
  REQUIRE(table.apply(*node_to_give_up(table, node_id{1})));
  const auto gone = node_to_give_up(table, node_id{1});
  REQUIRE(gone);
  CHECK(std::holds_alternative<node_removed>(*gone));
  CHECK_FALSE(table.plan_remove(node_id{1})); // no operator does that
  REQUIRE(table.apply(*gone));
  CHECK(table.find(log_id{4})->replicas == std::vector{node_id{1}});
}

TEST_CASE("an only copy that was moved begins anew where its node comes back") {
  auto [table, row] = three_nodes();
  REQUIRE(table.apply(*table.plan_places(log_id{4}, {node_id{1}})));
  REQUIRE(table.apply(*table.plan_left(log_id{4}, {{node_id{1}}, {}})));
  REQUIRE(table.apply(*table.plan_places(log_id{4}, {node_id{2}})));
  REQUIRE(table.apply(*table.plan_left(log_id{4}, {{node_id{2}}, {}})));
  REQUIRE(table.apply(*table.plan_drain(node_id{1})));
  REQUIRE(table.apply(*table.plan_drain(node_id{3})));
  for (std::optional<topology_entry> entry;
       table.find(node_id{2}) != nullptr && (entry = node_to_give_up(table, node_id{2}));)
    REQUIRE(table.apply(*entry));
  CHECK(table.find(node_id{2}) == nullptr);
  CHECK(table.find(log_id{4})->created == std::vector{node_id{2}});
}

TEST_CASE("a node that was only named gets nothing") {
  topology table;
  perform_all(table, std::vector{node(1)});
  auto named = node(2);
  named.uuid = {};
  REQUIRE(table.apply(*table.plan_join(named)));
  CHECK(active_nodes(table) == 1);
  topic row;
  row.id = topic_id{4};
  row.policy.replicas = 2;
  REQUIRE(table.apply(*log_to_place(table, row)));
  CHECK(table.find(log_id{4})->replicas == std::vector{node_id{1}});
  perform_all(table, std::vector{node(2)});
  const auto more = log_to_refill(table, row);
  REQUIRE(more);
  REQUIRE(table.apply(*more));
  CHECK(table.find(log_id{4})->on(node_id{2}));
}

TEST_CASE("a single node takes topics before the table has its row") {
  topology table;
  CHECK(replicas_possible(table) == 1);
  REQUIRE(table.apply(table.plan_join(node(1)).value()));
  CHECK(replicas_possible(table) == 1);
  REQUIRE(table.apply(table.plan_drain(node_id{1}).value()));
  CHECK(replicas_possible(table) == 0);
}

TEST_CASE("draining nodes give their logs away, a few at a time") {
  topology table;
  perform_all(table, std::vector{node(1), node(2), node(3), node(4)});
  for (std::uint32_t id = 1; id <= 20; ++id) {
    topic row;
    row.id = topic_id{id};
    row.policy.replicas = 3;
    REQUIRE(table.apply(*log_to_place(table, row)));
  }
  CHECK_FALSE(log_to_move(table));
  REQUIRE(table.apply(*table.plan_drain(node_id{1})));
  std::size_t moving = 0;
  for (; const auto entry = log_to_move(table); ++moving)
    REQUIRE(table.apply(*entry));
  CHECK(moving == moves_max);
}

TEST_CASE("where too few nodes are left, a log has fewer replicas, and one in the end") {
  auto [table, row] = three_nodes();
  for (const std::size_t left : {2, 1}) {
    const node_id leaves{static_cast<std::uint16_t>(left + 1)};
    REQUIRE(table.apply(*table.plan_drain(leaves)));
    const auto entry = log_to_move(table);
    REQUIRE(entry);
    REQUIRE(table.apply(*entry));
    const auto now = table.find(log_id{4})->replicas;
    CHECK(now.size() == left);
    CHECK(std::ranges::count(now, leaves) == 0);
    CHECK_FALSE(log_to_refill(table, row));
    REQUIRE(table.apply(*table.plan_left(log_id{4}, {now, {}})));
  }
  REQUIRE(table.apply(*table.plan_drain(node_id{1}))); // the last one keeps what it has
  CHECK_FALSE(log_to_move(table));
}

TEST_CASE("a node that was named is whoever comes first under its number") {
  topology table;
  auto named = node(6);
  named.uuid = {};
  REQUIRE(table.apply(*table.plan_join(named)));
  perform_all(table, std::vector{node(6)});
  CHECK(table.find(node_id{6})->uuid == node(6).uuid);
  auto other = node(6);
  other.uuid[9] = std::byte{1};
  CHECK_FALSE(table.plan_join(other));
}

TEST_CASE("every partition gets a place once, with as many replicas as there can be") {
  topology table;
  topic row;
  row.id = topic_id{4};
  row.policy.partitions = 2;
  row.policy.replicas = 3;
  CHECK_FALSE(log_to_place(table, row)); // nobody is there
  perform_all(table, std::vector{node(1), node(2)});
  for (int i = 0; i < 2; ++i) {
    const auto entry = log_to_place(table, row);
    REQUIRE(entry);
    REQUIRE(table.apply(*entry));
  }
  CHECK_FALSE(log_to_place(table, row));
  CHECK(table.find(topic_id{4}, 1)->replicas.size() == 2);
}

TEST_CASE("a new log does not go to a node that is away, if there are enough others") {
  auto [table, row] = three_nodes();
  const std::vector away{node_id{1}};
  for (std::uint32_t id = 5; id < 9; ++id) {
    row.id = topic_id{id};
    row.policy.replicas = static_cast<std::uint16_t>(1 + id % 2);
    REQUIRE(table.apply(*log_to_place(table, row, away)));
    const auto* placed = table.find(row.id, 0);
    CHECK(placed->replicas.size() == row.policy.replicas);
    CHECK_FALSE(placed->on(away.front()));
  }
  // Where they do not suffice, it is the last to be taken, and is not to lead.
  perform_all(table, std::vector{node(4), node(5)});
  const std::vector three_away{node_id{1}, node_id{4}, node_id{5}};
  for (std::uint32_t id = 9; id < 13; ++id) {
    row.id = topic_id{id};
    row.policy.replicas = 3;
    REQUIRE(table.apply(*log_to_place(table, row, three_away)));
    const auto* placed = table.find(row.id, 0);
    CHECK(placed->replicas.size() == 3);
    CHECK(placed->on(node_id{2}));
    CHECK(placed->on(node_id{3}));
    CHECK(std::ranges::count(three_away, placed->replicas.front()) == 0);
  }
}

TEST_CASE("a log with records does not go to a node that is away") {
  auto [table, row] = three_nodes();
  perform_all(table, std::vector{node(4), node(5)});
  const std::vector away{node_id{4}};
  const std::vector both{node_id{4}, node_id{5}};
  REQUIRE(table.apply(*table.plan_drain(node_id{3})));
  CHECK_FALSE(log_to_move(table, both)); // there are places, when they are back
  const auto moved = log_to_move(table, away);
  REQUIRE(moved);
  REQUIRE(table.apply(*moved));
  CHECK(table.find(log_id{4})->on(node_id{5}));
  REQUIRE(table.apply(*table.plan_left(log_id{4}, {{node_id{1}, node_id{2}, node_id{5}}, {}})));

  // A wiped node has no copy that would be worth waiting for.
  REQUIRE(table.apply(*table.plan_drain(node_id{2})));
  const auto without = node_to_give_up(table, node_id{2}, away);
  REQUIRE(without);
  REQUIRE(table.apply(*without));
  const std::vector left{node_id{1}, node_id{5}};
  CHECK(table.find(log_id{4})->replicas == left);
  REQUIRE(table.apply(*table.plan_left(log_id{4}, {left, {}})));
  CHECK_FALSE(log_to_refill(table, row, away));
  CHECK(log_to_refill(table, row));
}

TEST_CASE("as many replicas as nodes are there for, and those that are away go first") {
  auto [table, row] = three_nodes();
  perform_all(table, std::vector{node(4), node(5)});
  row.policy.replicas = 5;
  const auto more = log_to_refill(table, row, std::vector{node_id{4}});
  REQUIRE(more);
  REQUIRE(table.apply(*more));
  CHECK(table.find(log_id{4})->replicas.size() == 4);
  const auto first = table.find(log_id{4})->replicas.front();
  row.policy.replicas = 3;
  const auto fewer = log_to_refill(table, row, std::vector{first});
  REQUIRE(fewer);
  REQUIRE(table.apply(*fewer));
  CHECK(table.find(log_id{4})->replicas.size() == 3);
  CHECK(std::ranges::count(table.find(log_id{4})->replicas, first) == 0);
}

TEST_CASE("logs that wait for a node that went away keep no others from moving") {
  topology table;
  perform_all(table, std::vector{node(1), node(2)});
  topic row;
  for (std::uint32_t id = 1; id <= 4 * moves_max; ++id) {
    row.id = topic_id{id};
    REQUIRE(table.apply(*log_to_place(table, row)));
  }
  perform_all(table, std::vector{node(3)});
  REQUIRE(table.apply(*table.plan_drain(node_id{1})));
  const auto move_all = [&, &places = table](std::span<const node_id> away) {
    std::size_t moving = 0;
    for (; const auto entry = log_to_move(places, away); ++moving)
      REQUIRE(places.apply(*entry));
    return moving;
  };
  CHECK(move_all({}) == moves_max);
  CHECK(move_all({}) == 0);
  CHECK(move_all(std::vector{node_id{3}}) > 0);
}

TEST_CASE("a damaged copy is replaced where all others are whole") {
  auto [table, row] = three_nodes();
  const auto log = log_id{4};
  const std::vector<node_id> others{node_id{1}, node_id{3}};
  CHECK_FALSE(copy_to_replace(table, log, node_id{2}, std::span{others}.first(1)));
  CHECK_FALSE(copy_to_replace(table, log, node_id{7}, others)); // it has none
  CHECK_FALSE(copy_to_replace(table, log_id{99}, node_id{2}, others));
  const auto without = copy_to_replace(table, log, node_id{2}, others);
  REQUIRE(without);
  REQUIRE(table.apply(*without));
  CHECK(table.find(log)->leaving == std::vector{node_id{2}});
  CHECK_FALSE(copy_to_replace(table, log, node_id{1}, others)); // one after the other
  REQUIRE(table.apply(*table.plan_left(log, {others, {}})));
  const auto refilled = log_to_refill(table, row);
  REQUIRE(refilled);
  REQUIRE(table.apply(*refilled));
  CHECK(table.find(log)->on(node_id{2}));

  // With one other copy, what comes meanwhile would be on one disk.
  const std::vector<node_id> two{node_id{1}, node_id{2}};
  REQUIRE(table.apply(log_placed{{log_id{5}, topic_id{5}, 0, two, batch_number{1}, two, {}}}));
  CHECK_FALSE(copy_to_replace(table, log_id{5}, node_id{2}, others));
}
