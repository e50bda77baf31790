#include "actors/kafka/read_replicas.hpp"

#include <catch2/catch.hpp>

#include "actors/kafka/fetch_answer.hpp"
#include "actors/net/follower_ways.hpp"

namespace lance::actors::kafka {
namespace {

/// Node 1 leads the only partition of the topic `t`. The nodes 1 to 3 are in the racks a, b and c.
struct three_racks {
  static constexpr log_id log{7};

  explicit three_racks(std::uint16_t own = 1) : self(own), leaders(self) {
    nodes.list = {{.id = node_id{1}, .address = "a:1992", .rack = "a"},
                  {.id = node_id{2}, .address = "b:1992", .rack = "b"},
                  {.id = node_id{3}, .address = "c:1992", .rack = "c"}};
    topics.put(topic_id{1}, {"t", {log}});
    const std::vector all{node_id{1}, node_id{2}, node_id{3}};
    leaders.placed(log, all);
    leaders.led(log, term{5}, node_id{1}, own == 1);
    report(all);
  }
  void report(const std::vector<node_id>& in_sync) {
    leaders.take({node_id{1}, {wire::led_log{log, term{5}, in_sync}}});
  }
  [[nodiscard]] node_view view() const { return {self, topics, nodes, leaders}; }

  node_id self;
  topic_directory topics;
  nodes_seen nodes;
  leader_map leaders;
};

} // namespace

TEST_CASE("read replicas: a consumer in the rack of a node waits half a second at most",
          "[kafka]") {
  three_racks node;
  CHECK(wait_ms_in_rack(node.view(), "a", 5000) == 500);
  CHECK(wait_ms_in_rack(node.view(), "b", 5000) == 500);
  CHECK(wait_ms_in_rack(node.view(), "b", 100) == 100);
  CHECK(wait_ms_in_rack(node.view(), "d", 5000) == 5000);
  CHECK(wait_ms_in_rack(node.view(), "", 5000) == 5000);
}

TEST_CASE("read replicas: a leader names only a follower that can serve the rack", "[kafka]") {
  three_racks node;
  CHECK(is_own_rack(node.view(), "a"));
  CHECK_FALSE(is_own_rack(node.view(), "b"));
  CHECK(find_read_replica(node.view(), three_racks::log, "b") == node_id{2});
  CHECK_FALSE(find_read_replica(node.view(), three_racks::log, "d").has_value());
  SECTION("the follower is out of sync") {
    node.report({node_id{1}, node_id{3}});
  }
  SECTION("the follower is not connected") {
    node.nodes.list[1].connected = false;
  }
  SECTION("the follower has no address for clients") {
    node.nodes.list[1].address = "0.0.0.0:1992";
  }
  SECTION("the replica leaves") {
    node.leaders.placed(three_racks::log, std::vector{node_id{1}, node_id{3}});
  }
  SECTION("another node leads") {
    node.leaders.led(three_racks::log, term{6}, node_id{3}, false);
  }
  CHECK_FALSE(find_read_replica(node.view(), three_racks::log, "b").has_value());
}

TEST_CASE("read replicas: a consumer that returns without progress stays, longer each time",
          "[kafka]") {
  read_redirects redirects;
  const auto is_sent_away = [&](std::int64_t offset, std::uint64_t second) {
    return redirects.try_redirect(log_id{7}, offset, second * s_in_ns);
  };
  CHECK(is_sent_away(10, 1));
  CHECK_FALSE(is_sent_away(10, 2));
  CHECK_FALSE(is_sent_away(20, 3));
  CHECK(is_sent_away(30, 4));
  CHECK_FALSE(is_sent_away(30, 5));
  CHECK_FALSE(is_sent_away(40, 12));
  CHECK(is_sent_away(50, 13));
  CHECK(is_sent_away(60, 14));  // The follower has served the consumer.
  CHECK(is_sent_away(60, 314)); // The partition is quiet, and the client's lease has ended.
}

TEST_CASE("read replicas: an incremental response names a redirected partition", "[kafka]") {
  using namespace wire::kafka;
  three_racks node;
  fetch_session session;
  const auto named_replicas = [&](const fetch_request& request, std::uint64_t now_ns) {
    REQUIRE(session.take(request, 11, 77) == error_code::none);
    session.resolve(node.topics, "c");
    const bool redirected = session.redirect(node.view(), "b", now_ns);
    CHECK(session.next().has_value() != redirected);
    const fetch_answer answer{{.key = 1, .version = 11}, session};
    std::vector<std::byte> bytes;
    for (const auto piece : answer.pieces())
      bytes.insert(bytes.end(), piece.begin(), piece.end());
    const auto response =
        read_message<fetch_response>({.key = 1, .version = 11}, byte_view{bytes}.subspan(8));
    REQUIRE(response);
    std::vector<std::int32_t> named;
    for (const auto& topic : response->responses)
      for (const auto& partition : topic.partitions)
        named.push_back(partition.preferred_read_replica);
    return named;
  };
  node.report({node_id{1}});
  fetch_request first;
  first.session_epoch = 0;
  first.topics.emplace_back().topic = "t";
  first.topics.back().partitions.push_back({.partition = 0, .partition_max_bytes = 1000});
  CHECK(named_replicas(first, s_in_ns) == std::vector{-1});

  node.report({node_id{1}, node_id{2}});
  fetch_request next;
  next.session_id = 77;
  next.session_epoch = 1;
  CHECK(named_replicas(next, 3 * s_in_ns) == std::vector{2});
  next.session_epoch = 2; // The client keeps the partition, and the leader serves it.
  CHECK(named_replicas(next, 3 * s_in_ns).empty());
}

TEST_CASE("read replicas: only a follower that is cut off names the leader", "[kafka]") {
  using namespace wire::kafka;
  three_racks node{2};
  fetch_request request;
  request.topics.emplace_back().topic = "t";
  request.topics.back().partitions.push_back({.partition = 0, .partition_max_bytes = 1000});
  fetch_session session;
  REQUIRE(session.take(request, 11, 77) == error_code::none);
  session.resolve(node.topics, "c");
  auto& partition = session.partitions().front();
  node.nodes.list[0].connected = false;
  node.leaders.take({.node = node_id{1}, .unlinked = true});
  CHECK_FALSE(session.redirect_to_leaders(node.view()));
  node.nodes.list[2].connected = false;
  SECTION("the leader is unreachable") {
    CHECK(session.redirect_to_leaders(node.view()));
    CHECK(partition.read_replica == 1);
    CHECK(partition.error == error_code::not_leader_or_follower);
    CHECK_FALSE(session.next().has_value());
  }
  SECTION("the leader is on this side of the cut") {
    node.nodes.list[0].connected = true;
    node.nodes.list.push_back({.id = node_id{4}, .connected = false});
    CHECK_FALSE(session.redirect_to_leaders(node.view()));
  }
  SECTION("this node has become the leader") {
    node.leaders.led(three_racks::log, term{6}, node_id{2}, true);
    CHECK_FALSE(session.redirect_to_leaders(node.view()));
  }
}

TEST_CASE("read replicas: a partition that the follower has refused is forwarded for a moment",
          "[kafka]") {
  three_racks node{2};
  follower_ways ways;
  const auto is_served_at = [&](std::uint64_t now_ns) {
    ways.begin_choice(now_ns);
    return ways.is_served_here(node.leaders, three_racks::log);
  };
  CHECK(is_served_at(s_in_ns));
  CHECK(ways.is_current(s_in_ns));
  ways.note_refusal(three_racks::log, s_in_ns);
  CHECK_FALSE(ways.is_current(s_in_ns));
  CHECK_FALSE(is_served_at(9 * s_in_ns));
  CHECK(is_served_at(9 * s_in_ns));
  node.report({node_id{1}, node_id{3}});
  CHECK_FALSE(ways.is_current(10 * s_in_ns));
  CHECK_FALSE(is_served_at(10 * s_in_ns));
}

} // namespace lance::actors::kafka
