#include "actors/kafka/cluster_state.hpp"

#include <catch2/catch.hpp>

#include "actors/kafka/stale_tables.hpp"
#include "actors/messages/group_logs.hpp"
#include "actors/messages/internal_logs.hpp"
#include "actors/net/flapping_links.hpp"

namespace lance::actors::kafka {
namespace {

using broker_ids = std::vector<std::int32_t>;

/// What node `self` knows of four nodes, and of a partition with replicas on nodes 1 to 3.
struct seen_cluster {
  static constexpr log_id log{7};

  explicit seen_cluster(std::uint16_t own) : self(own), leaders(self) {
    for (std::uint16_t id = 1; id <= 4; ++id)
      nodes.list.push_back({.id = node_id{id}});
    leaders.ask_leader_of(meta_log);
    leaders.led(meta_log, term{1}, node_id{2}, false);
    leaders.placed(log, std::vector{node_id{1}, node_id{2}, node_id{3}});
  }

  [[nodiscard]] node_view view() const { return {self, topics, nodes, leaders, 0, tables}; }
  void report(std::uint16_t leader, std::uint64_t in_term,
              const std::vector<std::uint16_t>& in_sync) {
    wire::led_log state{log, term{in_term}};
    for (const auto id : in_sync)
      state.in_sync.emplace_back(id);
    leaders.take({node_id{leader}, {state}});
  }
  void lose(std::uint16_t id) {
    nodes.list[id - 1U].connected = false;
    leaders.take({.node = node_id{id}, .unlinked = true});
  }
  /// Returns the leader and its term, with 0 for what is not known.
  [[nodiscard]] std::pair<int, int> leader() const {
    const auto found = find_leader(view(), log);
    return {found.node.value_or(node_id{}).value,
            static_cast<int>(found.in_term.value_or(term{}).value)};
  }
  [[nodiscard]] partition_replicas replicas() const {
    return find_replicas(view(), log, find_leader(view(), log));
  }

  node_id self;
  topic_directory topics;
  nodes_seen nodes;
  leader_map leaders;
  tables_status tables = tables_status::current;
};

} // namespace

TEST_CASE("Metadata: a node without a replica follows leaders and their epochs", "[kafka]") {
  seen_cluster node{4};
  CHECK(node.leader() == std::pair{0, 0});
  node.report(1, 5, {1, 3, 2});
  CHECK(node.leader() == std::pair{1, 5});
  CHECK(node.replicas().in_sync == broker_ids{1, 2, 3});
  node.report(3, 6, {3, 2});
  node.report(1, 5, {1});
  node.report(1, 5, {});
  CHECK(node.leader() == std::pair{3, 6});
  CHECK(node.leaders.where(node.log) == whereabouts{place::node, node_id{3}});
  CHECK(node.replicas().in_sync == broker_ids{2, 3});

  node.lose(3); // The others have a majority, and forward to whichever node leads.
  CHECK(node.leader() == std::pair{1, 6});
  CHECK(node.replicas().in_sync == broker_ids{1});
  node.lose(2);
  CHECK(node.leader() == std::pair{0, 6});
  CHECK(node.replicas().in_sync.empty());
  CHECK(node.replicas().offline == broker_ids{2, 3});
  node.report(1, 1, {1}); // The log was lost, and has begun anew.
  CHECK(node.leader() == std::pair{1, 1});
}

TEST_CASE("Metadata: a replica is in sync only by the report of the present leader", "[kafka]") {
  seen_cluster node{2};
  CHECK(node.leader() == std::pair{0, 0}); // The leader of `__meta` does not stand in.
  node.leaders.led(node.log, term{5}, node_id{1}, false);
  node.report(1, 5, {1, 2, 3});
  CHECK(node.replicas().in_sync == broker_ids{1, 2, 3});
  node.nodes.list[2].lags = true;
  CHECK(node.replicas().in_sync == broker_ids{1, 2});
  node.nodes.list[2].lags = false;
  node.leaders.led(node.log, term{6}, node_id{2}, true);
  CHECK(node.leader() == std::pair{2, 6});
  CHECK(node.replicas().in_sync == broker_ids{2});
  node.report(2, 6, {2, 1, 3});
  node.lose(1);
  CHECK(node.replicas().in_sync == broker_ids{2, 3});
  CHECK(node.replicas().offline == broker_ids{1});
  CHECK(node.replicas().all == broker_ids{1, 2, 3});
}

TEST_CASE("Metadata: the replicas that leave are listed while they serve", "[kafka]") {
  seen_cluster node{GENERATE(as<std::uint16_t>{}, 1, 2, 3, 4)};
  node.leaders.led(node.log, term{5}, node_id{1}, node.self == node_id{1});
  node.report(1, 5, {1, 2, 3});
  node.leaders.placed(node.log, std::vector{node_id{4}, node_id{3}});
  CHECK(node.leader() == std::pair{1, 5});
  CHECK(node.replicas().all == broker_ids{4, 3, 1, 2});
  CHECK(node.replicas().in_sync == broker_ids{3, 1, 2});
  node.leaders.led(node.log, term{6}, node_id{4}, node.self == node_id{4});
  node.report(4, 6, {4, 3});
  CHECK(node.replicas().all == broker_ids{4, 3});
}

TEST_CASE("Metadata: a leader that is not connected is not named", "[kafka]") {
  seen_cluster node{2};
  node.leaders.led(node.log, term{5}, node_id{1}, false);
  node.lose(1);
  CHECK(node.leader() == std::pair{0, 5});
}

TEST_CASE("Metadata: a leader that another node relays is named", "[kafka]") {
  seen_cluster node{2};
  node.leaders.led(node.log, term{5}, node_id{1}, false);
  node.lose(1);
  node.nodes.list[0] = {.id = node_id{1}, .started = false, .relayed = true};
  CHECK(node.leader() == std::pair{0, 5}); // The replica here would not hear of a resignation.
  node.report(1, 5, {1, 3});
  CHECK(node.leader() == std::pair{1, 5});
  node.leaders.led(node.log, term{5}, std::nullopt, false); // The replica here asks for votes.
  CHECK(node.leader() == std::pair{1, 5});
  CHECK(node.replicas().in_sync == broker_ids{1, 3});
  CHECK(node.replicas().offline.empty());
}

TEST_CASE("Metadata: under a leader of an older version, ready nodes are in sync", "[kafka]") {
  seen_cluster node{4};
  node.nodes.list[0].reports_leaders = false;
  node.nodes.list[2].started = false;
  CHECK(node.leader() == std::pair{1, 0});
  CHECK(node.replicas().in_sync == broker_ids{1, 2});
}

TEST_CASE("Metadata: a node that reaches no majority declares no broker dead", "[kafka]") {
  seen_cluster node{4};
  node.tables = tables_status::unconfirmed;
  node.lose(1);
  CHECK(knows_who_is_down(node.view()));
  node.lose(2);
  CHECK_FALSE(knows_who_is_down(node.view()));
}

TEST_CASE("stale tables: which requests are answered, wait, or lose their connection", "[kafka]") {
  using namespace wire::kafka;
  seen_cluster node{4};
  std::uint64_t now_ns = 10 * s_in_ns;
  const auto judge = [&](std::int16_t key, bool all_topics = false) {
    const std::vector<std::byte> body(4, all_topics ? std::byte{0xff} : std::byte{});
    return judge_by_tables(node.view(), {.key = key, .version = 1}, body, now_ns);
  };
  constexpr auto metadata = metadata_request::api.key;
  node.tables = tables_status::incomplete;
  CHECK(judge(api_versions_request::api.key) == tables_verdict::answer);
  CHECK(judge(metadata) == tables_verdict::wait_or_close);
  CHECK(judge(offset_fetch_request::api.key) == tables_verdict::wait_or_close);

  node.tables = tables_status::unconfirmed;
  CHECK(judge(metadata) == tables_verdict::answer);
  CHECK(judge(metadata, true) == tables_verdict::wait_or_close);
  node.report(1, 5, {1, 2});
  CHECK(judge(metadata, true) == tables_verdict::answer);

  node.tables = tables_status::behind;
  node.topics.set_lease({tables_status::behind, now_ns});
  CHECK(judge(metadata) == tables_verdict::wait);
  CHECK(judge(heartbeat_request::api.key) == tables_verdict::answer);
  now_ns += tables_wait_ns;
  CHECK(judge(metadata) == tables_verdict::answer);
  CHECK(judge(metadata, true) == tables_verdict::wait_or_close);
}

TEST_CASE("Metadata: waits briefly for the leaders at the other end of a flapping link",
          "[kafka]") {
  seen_cluster node{4};
  node.leaders.placed(node.log, std::vector{node_id{1}});
  node.topics.take(topics_seen{.list = {{topic_id{7}, "orders", {node.log}}}});
  node.report(1, 5, {1});
  flapping_links links;
  links.ended(node_id{1}, 0);
  links.ended(node_id{2}, 0);
  const auto waits = [&](std::uint64_t now_ns) {
    auto view = node.view();
    view.awaits_link = links.awaits_return(now_ns);
    return judge_by_tables(view, {.key = wire::kafka::metadata_request::api.key}, {}, now_ns) ==
           tables_verdict::wait;
  };
  const auto lose = [&](std::uint16_t id, std::uint64_t now_ns) {
    node.lose(id);
    links.ended(node_id{id}, now_ns);
  };
  constexpr auto soon_ns = 3 * s_in_ns;
  CHECK_FALSE(waits(0));
  SECTION("the link returns") {
    lose(1, soon_ns);
    CHECK(waits(soon_ns));
    node.nodes.list[0].connected = true;
    CHECK(waits(soon_ns + 1));
    node.report(1, 5, {1});
    CHECK_FALSE(waits(soon_ns + 2));
  }
  SECTION("the link stays down") {
    lose(1, soon_ns);
    CHECK(waits(soon_ns));
    CHECK_FALSE(waits(soon_ns + flapping_links::return_ns));
  }
  SECTION("the link was stable") {
    lose(1, flapping_links::period_max_ns);
    CHECK_FALSE(waits(flapping_links::period_max_ns));
  }
  SECTION("the other node leads nothing") {
    lose(2, soon_ns);
    CHECK_FALSE(waits(soon_ns));
  }
}

TEST_CASE("stale tables: ListGroups waits while a log of groups has no leader", "[kafka]") {
  seen_cluster node{4};
  auto view = node.view();
  view.group_logs = 1;
  const wire::kafka::request_head head{.key = wire::kafka::list_groups_request::api.key};
  node.leaders.led(group_log_at(0), term{1}, node_id{3}, false);
  CHECK(judge_by_tables(view, head, {}, 0) == tables_verdict::answer);
  node.lose(3);
  CHECK(judge_by_tables(view, head, {}, 0) == tables_verdict::wait);
}

} // namespace lance::actors::kafka
