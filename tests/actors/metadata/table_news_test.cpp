#include "actors/metadata/table_news.hpp"

#include <chrono>
#include <cstdio>

#include <catch2/catch.hpp>

#include "tests/cluster/nodes.hpp"

namespace lance::actors {
namespace {

constexpr std::uint64_t created_s = 1'700'000'000;
constexpr node_id own_id{1};

/// The tables of a node that runs alone, changed as its journal would.
struct changing_tables {
  journal_contents now{cluster::metadata{{}, {}}, cluster::consumer_offsets{}};

  topic_id create(const std::string& name, std::uint32_t partitions) {
    const auto planned =
        now.topics.plan_create({.name = name, .policy = {.partitions = partitions}}, created_s);
    REQUIRE(planned);
    const auto made = now.topics.apply(*planned);
    REQUIRE(made);
    return made->row.id;
  }
  void place(topic_id id, std::uint32_t partition) {
    const auto planned = now.places.plan_alone(id, partition, 1, own_id);
    REQUIRE(planned);
    for (const auto& each : *planned)
      REQUIRE(now.places.apply(each));
  }
  void join(const cluster::node_row& row) { REQUIRE(now.places.apply(cluster::node_kept{row})); }
};

std::vector<std::string> addresses_in(const nodes_seen& news) {
  std::vector<std::string> found;
  found.reserve(news.list.size());
  for (const auto& each : news.list)
    found.push_back(each.address);
  return found;
}

} // namespace

TEST_CASE("a topic is told when all its partitions have a log, and once") {
  changing_tables tables;
  table_news news{tables.now};
  const auto id = tables.create("db.orders", 3);
  tables.place(id, 0);
  tables.place(id, 1);
  CHECK_FALSE(news.topic(id));
  tables.place(id, 2);
  const auto told = news.topic(id);
  REQUIRE(told);
  CHECK_FALSE(told->all);
  REQUIRE(told->list.size() == 1);
  CHECK(told->list[0].name == "db.orders");
  CHECK(told->list[0].logs.size() == 3);
  CHECK(told->list[0].logs[0] == cluster::log_of(id));
  CHECK(told->next.value == id.value + 1);
  CHECK_FALSE(news.topic(id)); // a replica moved

  const auto changed =
      tables.now.topics.plan_set_policy(id, {.settings = {{"cleanup.policy", "compact"}}});
  REQUIRE(changed);
  REQUIRE(tables.now.topics.apply(*changed));
  const auto compacted = news.topic(id);
  REQUIRE(compacted);
  CHECK(compacted->list[0].rules.needs_keys);
  CHECK_FALSE(news.topic(id));

  const auto gone = tables.now.topics.plan_delete(id);
  REQUIRE(gone);
  REQUIRE(tables.now.topics.apply(*gone));
  const auto last = news.topic(id);
  REQUIRE(last);
  CHECK(last->list[0].name.empty());
}

TEST_CASE("as many topics as there can be are one message") {
  constexpr std::uint32_t count = 99'999;
  changing_tables tables;
  for (std::uint32_t i = 0; i < count; ++i)
    tables.create("topic." + std::to_string(i), 1);
  table_news news{tables.now};
  const auto began = std::chrono::steady_clock::now();
  const auto all = news.all_topics();
  const std::chrono::duration<double, std::milli> took = std::chrono::steady_clock::now() - began;
  std::printf("%zu topics told in %.0f ms\n", all.list.size(), took.count());
  CHECK(all.all);
  CHECK(all.list.size() == count + 1); // and the default topic
  CHECK_FALSE(news.topic(topic_id{7}));
  const auto fresh = tables.create("one-more", 1);
  CHECK(news.topic(fresh));
}

TEST_CASE("clients get the addresses of nodes that have connected, when they change") {
  changing_tables tables;
  table_news news{tables.now};
  tables.join(cluster::node(1));
  auto named = cluster::node(2);
  named.uuid = {}; // lnc cluster add, and nobody came
  tables.join(named);
  auto everywhere = cluster::node(3);
  everywhere.client = "0.0.0.0:1992";
  tables.join(everywhere);
  const auto told = news.nodes("c", {}, 0);
  REQUIRE(told);
  CHECK(told->cluster == "c");
  CHECK(addresses_in(*told) == std::vector<std::string>{"10.0.0.1:1992", ""});
  CHECK_FALSE(news.nodes("c", {}, 0));
  tables.join(cluster::node(2));
  REQUIRE(news.nodes("c", {}, 0));
  auto moved = cluster::node(1);
  moved.client = "west:1992";
  tables.join(moved);
  CHECK(addresses_in(*news.nodes("c", {}, 0)).front() == "west:1992");
}

TEST_CASE("the session of a broker ends after nine seconds without a connection") {
  changing_tables tables;
  table_news news{tables.now};
  tables.join(cluster::node(2));
  const std::vector<nodes_seen::node> present{{.id = node_id{2}}};
  const auto ended_at = [&](std::uint64_t seconds, std::span<const nodes_seen::node> connected) {
    const auto told = news.nodes("c", connected, seconds * s_in_ns);
    REQUIRE(told);
    REQUIRE(told->list.size() == 1);
    return told->list[0].session_ended;
  };
  CHECK_FALSE(ended_at(100, {})); // This node has just started.
  CHECK_FALSE(ended_at(101, present));
  CHECK_FALSE(ended_at(200, {}));
  CHECK_FALSE(news.nodes("c", {}, 208 * s_in_ns));
  CHECK(ended_at(209, {}));
  CHECK_FALSE(ended_at(210, present));
  CHECK_FALSE(ended_at(211, {}));
  CHECK_FALSE(ended_at(212, present));
  const std::vector<nodes_seen::node> behind_cut_link{
      {.id = node_id{2}, .connected = false, .reached_by_peer = true}};
  CHECK_FALSE(ended_at(213, behind_cut_link));
  CHECK_FALSE(news.nodes("c", behind_cut_link, 300 * s_in_ns));
  CHECK_FALSE(ended_at(301, {}));
  CHECK(ended_at(310, {}));
}

TEST_CASE("a node that runs alone names itself") {
  changing_tables tables;
  table_news news{tables.now};
  const auto told = news.only_node("uuid", own_id, "");
  REQUIRE(told);
  REQUIRE(told->list.size() == 1);
  CHECK(told->list[0].id == own_id);
  CHECK(told->list[0].address.empty());
  CHECK_FALSE(news.only_node("uuid", own_id, ""));
}

} // namespace lance::actors
