// The leader of `__meta` brings a cluster into the state that its tables ask for, step by step.
#include "cluster/metadata/leader_duties.hpp"

#include <catch2/catch.hpp>

#include "cluster/metadata/duties.hpp"
#include "cluster/metadata/journal_members.hpp"
#include "tests/cluster/nodes.hpp"

using namespace lance;
using namespace lance::cluster;

namespace {

constexpr log_id the_journal{0xffff'ffff};

/// A leader, node 1, with its tables. Entries are applied as soon as they are planned.
struct leading_node {
  metadata topics{{}, {.replicas_max = 3}};
  topology places;
  log_reports reports;
  leader_duties duties{reports, 0};
  greeted_nodes greeted{node(1)};
  std::vector<node_id> founders{node_id{1}, node_id{2}, node_id{3}};
  std::vector<node_id> away{};
  std::vector<log_id> internal{the_journal};
  std::uint32_t formats = runtime::oldest_formats;
  std::uint64_t now_ns = s_in_ns;

  [[nodiscard]] std::vector<topology_entry> next() {
    return duties.next({.topics = topics,
                        .places = places,
                        .self = node_id{1},
                        .founders = founders,
                        .away = away,
                        .internal = internal,
                        .formats = formats,
                        .now_ns = now_ns},
                       greeted);
  }
  void work() {
    for (int steps = 0;; ++steps) {
      REQUIRE(steps < 100);
      const auto entries = next();
      if (entries.empty())
        return;
      for (const auto& each : entries)
        REQUIRE(places.apply(each));
    }
  }
  void report(log_id log, std::vector<node_id> voters, node_id by = node_id{1}) {
    wire::log_report made;
    made.log = log;
    made.voters = std::move(voters);
    (void)reports.add(by, made, now_ns);
  }
  topic_id create(const char* name, std::uint32_t replicas) {
    const auto done = topics.apply(*topics.plan_create({name, {.replicas = replicas}}, 7));
    REQUIRE(done);
    duties.place(done->row.id);
    return done->row.id;
  }
  /// All nodes are known, and the default topic is placed.
  void form() {
    for (const std::uint16_t id : {std::uint16_t{2}, std::uint16_t{3}})
      greeted.let_in(node(id));
    duties.begin(topics);
    work();
  }
};

} // namespace

TEST_CASE("no partition is placed before all founders are known") {
  leading_node one;
  one.duties.begin(one.topics);
  one.greeted.let_in(node(2));
  one.work();
  CHECK(one.places.nodes().size() == 2);
  CHECK(one.places.logs().empty());
  one.greeted.let_in(node(3));
  one.formats = runtime::newest_formats;
  one.work();
  CHECK(one.places.nodes().size() == 3);
  CHECK(one.places.formats() == runtime::newest_formats);
  CHECK(one.places.find(default_topic_id, 0) != nullptr);
}

TEST_CASE("a new topic is placed at once, and a lost node is no reason to repair") {
  leading_node one;
  one.form();
  one.away = {node_id{3}};
  const auto topic = one.create("orders", 2);
  one.work();
  const auto* placed = one.places.find(topic, 0);
  REQUIRE(placed != nullptr);
  CHECK(std::ranges::count(placed->replicas, node_id{3}) == 0);
  one.duties.check_soon();
  CHECK(one.next().empty());
}

TEST_CASE("a damaged replica is replaced when the others are intact") {
  leading_node one;
  one.form();
  const auto topic = one.create("orders", 3);
  one.work();
  const auto log = one.places.find(topic, 0)->log;
  one.report(log, {node_id{1}, node_id{2}, node_id{3}});
  const auto report_damage = [&](node_id node) {
    for (int second = 0; second < 4; ++second, one.now_ns += s_in_ns)
      one.reports.add_damaged(log, node, one.now_ns);
  };
  report_damage(node_id{2});
  SECTION("they are") {
    one.duties.tick(one.greeted);
    const auto entries = one.next();
    REQUIRE(entries.size() == 1);
    CHECK(std::get<log_placed>(entries.front()).row.leaving == std::vector{node_id{2}});
  }
  SECTION("another one is damaged, too") {
    report_damage(node_id{3});
    one.reports.add_damaged(log, node_id{2}, one.now_ns);
    one.duties.tick(one.greeted);
    CHECK(one.next().empty());
  }
}

namespace {

std::vector<node_id> numbered_nodes(std::initializer_list<std::uint16_t> numbers) {
  std::vector<node_id> nodes;
  for (const auto number : numbers)
    nodes.emplace_back(number);
  return nodes;
}

/// A log in a cluster of five that was made on the nodes `from`, and moves to the nodes `to`.
struct moving_log : leading_node {
  using numbers = std::initializer_list<std::uint16_t>;

  moving_log(numbers from, numbers to) : wanted(numbered_nodes(to)) {
    form();
    greeted.let_in(node(4));
    greeted.let_in(node(5));
    const auto topic = create("orders", static_cast<std::uint32_t>(from.size()));
    work();
    auto row = *places.find(topic, 0);
    log = row.log;
    row.replicas = row.created = numbered_nodes(from);
    REQUIRE(places.apply(log_placed{with_replicas(row, wanted)}));
  }
  /// The log's leader reports these members, while the nodes `damaged` report their corruption.
  /// Returns the placements that the duties give the log.
  std::vector<log_placement> hear(numbers voters, numbers learners, numbers damaged) {
    wire::log_report made;
    made.log = log;
    made.voters = numbered_nodes(voters);
    made.learners = numbered_nodes(learners);
    (void)reports.add(made.voters.front(), made, now_ns);
    for (int second = 0; second < 4; ++second, now_ns += s_in_ns)
      for (const auto each : numbered_nodes(damaged))
        reports.add_damaged(log, each, now_ns);
    duties.check_soon();
    std::vector<log_placement> rows;
    for (auto entries = next(); !entries.empty(); entries = next())
      for (const auto& each : entries) {
        REQUIRE(places.apply(each));
        if (const auto* one = std::get_if<log_placed>(&each);
            one != nullptr && one->row.log == log) {
          duties.placed(log, false);
          rows.push_back(one->row);
          REQUIRE(rows.size() < 10);
        }
      }
    return rows;
  }
  /// The replica on `damaged` leaves while `staying` stay, and then the move resumes.
  void check_rebuilding(numbers voters, numbers learners, std::uint16_t damaged, numbers staying) {
    const auto paused = hear(voters, learners, {damaged});
    REQUIRE(paused.size() == 1);
    CHECK(paused[0].replicas == numbered_nodes(staying));
    CHECK(paused[0].on(node_id{damaged})); // Its files stay while it is a member.
    CHECK(hear(voters, learners, {damaged}).empty());
    const auto resumed = hear(staying, {}, {damaged});
    REQUIRE(resumed.size() == 2);
    CHECK_FALSE(resumed[0].on(node_id{damaged}));
    CHECK(resumed[1].replicas == wanted);
    CHECK((!resumed[1].on(node_id{damaged}) ||
           std::ranges::count(resumed[1].created, node_id{damaged}) == 0));
  }

  log_id log;
  std::vector<node_id> wanted;
};

} // namespace

TEST_CASE("a corrupted replica is rebuilt during a move, which then resumes") {
  SECTION("a learner") {
    moving_log one{{1, 2, 3}, {1, 2, 4}};
    if (GENERATE(false, true))
      REQUIRE(one.places.apply(*one.places.plan_drain(node_id{3})));
    one.check_rebuilding({1, 2, 3}, {4}, 4, {1, 2, 3});
  }
  SECTION("the learner of a log with one replica") {
    moving_log{{1}, {4}}.check_rebuilding({1}, {4}, 4, {1});
  }
  SECTION("a learner, while another learner continues and a voter is offline") {
    moving_log one{{1, 2, 3}, {1, 4, 5}};
    one.away = {node_id{3}};
    one.check_rebuilding({1, 2, 3}, {4, 5}, 4, {1, 2, 5});
  }
  SECTION("a voter that stays") {
    moving_log{{1, 2, 3}, {1, 2, 4}}.check_rebuilding({1, 2, 3}, {4}, 1, {2, 3});
  }
  SECTION("a leaving leader whose successor is a learner") {
    moving_log{{1, 2, 3}, {4, 2, 3}}.check_rebuilding({1, 2, 3}, {4}, 1, {2, 3});
  }
}

TEST_CASE("a move keeps a corrupted replica that may have the only intact copy of a batch") {
  moving_log one{{1, 2, 3}, {1, 2, 4}};
  CHECK(one.hear({1, 2, 3}, {4}, {1, 2, 4}).empty());
  one.reports.clear();
  one.away = {node_id{3}};
  CHECK(one.hear({1, 2, 3}, {4}, {2}).empty());
  CHECK(moving_log{{1, 2}, {1, 4}}.hear({1, 2}, {4}, {1}).empty());
}

TEST_CASE("a paused move does not resume against a newer placement") {
  moving_log one{{1, 2, 3}, {1, 2, 4}};
  REQUIRE(one.hear({1, 2, 3}, {4}, {4}).size() == 1);
  const auto newer = numbered_nodes({1, 2, 5});
  REQUIRE(one.places.apply(*one.places.plan_places(one.log, newer, {})));
  REQUIRE(one.hear({1, 2, 3}, {5}, {}).size() == 1);
  CHECK(one.places.find(one.log)->replicas == newer);
}

TEST_CASE("a node with an empty directory joins again when no Raft group counts on it") {
  leading_node one;
  one.form();
  auto wiped = node(3);
  wiped.uuid[5] = std::byte{9};
  REQUIRE(one.greeted.kept_out(wiped));
  const auto work = [&] {
    one.duties.tick(one.greeted);
    one.work();
  };
  one.report(the_journal, {node_id{1}, node_id{2}, node_id{3}});
  for (const auto& [log, placed] : one.places.logs())
    one.report(log, placed.replicas);
  work();
  REQUIRE(one.places.find(node_id{3}) != nullptr); // it drains, and still has votes
  CHECK(one.places.find(node_id{3})->state == node_state::draining);
  CHECK(one.places.find(node_id{3})->uuid == node(3).uuid);

  for (const auto& [log, placed] : one.places.logs()) { // the groups have continued without it
    one.reports.placed(log, false);
    one.report(log, placed.replicas);
  }
  work();
  CHECK(one.places.find(node_id{3}) != nullptr);
  one.report(the_journal, {node_id{1}, node_id{2}});
  work();
  REQUIRE(one.places.find(node_id{3}) != nullptr);
  CHECK(one.places.find(node_id{3})->uuid == wiped.uuid);
  CHECK(one.greeted.strangers().empty());
}

TEST_CASE("a node that cannot be joined repairs nothing") {
  leading_node one;
  one.founders = {node_id{1}};
  one.duties.begin(one.topics);
  one.duties.check_soon();
  const auto entries = one.duties.next({.topics = one.topics,
                                        .places = one.places,
                                        .self = node_id{1},
                                        .alone = true,
                                        .founders = one.founders,
                                        .away = {},
                                        .internal = {},
                                        .now_ns = 1},
                                       one.greeted);
  CHECK(entries.size() <= 1); // itself, at most
}

TEST_CASE("replicas are due for a node until every log that lacks one has got it") {
  leading_node one;
  one.form();
  const auto topic = one.create("orders", 3);
  one.create("pair", 2);
  one.work();
  const auto due = [&](const node_row& row) {
    return replicas_are_due(one.topics, one.places, row);
  };
  for (std::uint16_t id = 1; id <= 3; ++id)
    CHECK_FALSE(due(node(id)));
  auto wiped = node(3);
  wiped.uuid[5] = std::byte{9};
  CHECK(due(wiped));
  CHECK(due(node(4)));

  const auto log = one.places.find(topic, 0)->log;
  const std::vector others{node_id{1}, node_id{2}};
  REQUIRE(one.places.apply(*one.places.plan_places(log, others)));
  REQUIRE(one.places.apply(*one.places.plan_left(log, {others, {}})));
  CHECK(due(node(3)));
  CHECK_FALSE(due(node(1)));
  one.duties.check_soon();
  one.work();
  CHECK_FALSE(due(node(3)));
}

TEST_CASE("a node that was declared lost stays out until the internal logs have recovered") {
  leading_node one;
  one.form();
  REQUIRE(one.places.apply(node_kept{node(4)}));
  REQUIRE(one.places.apply(node_removed{node_id{4}}));
  const std::vector rows{node(1), node(2), node(3)};
  CHECK(group_log_losses(one.places, journal_members_of(one.places, rows, one.founders)) ==
        group_losses{{node_id{4}}, one.founders});
  auto wiped = node(4);
  wiped.uuid[5] = std::byte{9};
  one.greeted.let_in(wiped);
  one.report(the_journal, {node_id{1}, node_id{4}});
  one.work();
  CHECK(one.places.find(node_id{4}) == nullptr);
  CHECK(one.greeted.replaced(one.places) == std::vector{node_id{4}});
  one.report(the_journal, {node_id{1}});
  one.work();
  CHECK(one.places.find(node_id{4}) != nullptr);
  CHECK(one.greeted.replaced(one.places).empty());
}

TEST_CASE("a partition that loses the replica it was to recover from can be declared lost again") {
  leading_node one;
  one.form();
  const auto topic = one.create("pair", 2);
  one.work();
  const auto before = *one.places.find(topic, 0);
  const auto first = before.replicas[0];
  const auto second = before.replicas[1];
  REQUIRE(one.places.apply(*one.places.plan_places(before.log, {second}, {first})));
  while (const auto entry = node_to_give_up(one.places, second))
    REQUIRE(one.places.apply(*entry));
  const auto replicas = one.places.find(topic, 0)->replicas;
  CHECK(one.places.plan_places(before.log, replicas, {second}));
}

TEST_CASE("a disk with a thousand partitions is replaced in a few commits") {
  leading_node one;
  one.form();
  const auto done =
      one.topics.apply(*one.topics.plan_create({"wide", {.partitions = 1000, .replicas = 3}}, 7));
  REQUIRE(done);
  one.duties.place(done->row.id);
  one.work();
  auto wiped = node(3);
  wiped.uuid[5] = std::byte{9};
  REQUIRE(one.greeted.kept_out(wiped));
  one.report(the_journal, {node_id{1}});
  one.duties.tick(one.greeted);
  int commits = 0;
  for (auto entries = one.next(); !entries.empty(); entries = one.next()) {
    REQUIRE(++commits < 20);
    for (const auto& each : entries) {
      REQUIRE(one.places.apply(each));
      if (const auto* placed = std::get_if<log_placed>(&each))
        one.report(placed->row.log, placed->row.replicas);
    }
  }
  CHECK(one.places.find(node_id{3})->uuid == wiped.uuid);
  CHECK(std::ranges::all_of(one.places.logs(), [&](const auto& each) {
    return each.second.topic != done->row.id ||
           (each.second.replicas.size() == 3 && each.second.leaving.empty());
  }));
  for (const auto id : one.founders) {
    const auto led = std::ranges::count_if(
        one.places.logs(), [&](const auto& each) { return each.second.replicas.front() == id; });
    CHECK(led >= 330);
  }
}
