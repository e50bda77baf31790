#include "cluster/raft/term_queries.hpp"

#include <catch2/catch.hpp>

#include "tests/cluster/raft/trio.hpp"

namespace lance::cluster {
namespace {

// Returns whether the leader has its confirmation after this node's response.
bool is_confirmed_by(trio& group, std::uint16_t node) {
  term_queries queries;
  queries.add(log_id{7}, group.leader());
  queries.add(log_id{8}, group.leader());
  const auto response = respond_to_term_query(
      queries.take(node_id{1}, ++group.now_ns).at(node - 2U),
      [&](log_id log) { return log == log_id{7} ? &group.member(node) : nullptr; });
  REQUIRE_FALSE(group.leader().led_at(group.now_ns));
  if (response) {
    const auto& body = std::get<term_query>(response->body);
    REQUIRE(body.logs.size() == 1);
    group.leader().term_confirmed(response->from, body.logs[0].in_term, body.asked_ns);
  }
  CHECK_FALSE(group.leader().led_at(group.now_ns + 1));
  return group.leader().led_at(group.now_ns);
}

TEST_CASE("term queries: only a follower of this term confirms the leader") {
  trio group;
  CHECK(is_confirmed_by(group, 2));
  SECTION("it has entered the next term") {
    const term next{group.leader().current_term().value + 1};
    const vote_request forced{false, true, group.leader().log().terms.last()};
    group.member(2).receive(group.at(2), {log_id{7}, node_id{3}, node_id{2}, next, forced},
                            group.out);
  }
  SECTION("it may have forgotten a vote") {
    group.member(2).set_fit(group.at(2), false, group.out);
  }
  SECTION("the operator has given it up") {
    group.leader().set_losses({.lost = {node_id{2}}, .left = {node_id{1}, node_id{3}}});
  }
  CHECK_FALSE(is_confirmed_by(group, 2));
  CHECK(is_confirmed_by(group, 3));
}

TEST_CASE("term queries: each node gets one message, which it splits for its shards") {
  trio group;
  term_queries queries;
  for (std::uint32_t log = 0; log < 3000; ++log)
    queries.add(log_id{log}, group.leader());
  const auto sent = queries.take(node_id{1}, 5);
  CHECK(queries.empty());
  REQUIRE(sent.size() == 2);
  const auto parts = split_term_query(sent[0], 3);
  REQUIRE(parts.size() == 3);
  for (const auto& part : parts)
    CHECK(std::ranges::count(std::get<term_query>(part.body).logs, part.log.value % 3,
                             [](const log_term& each) { return each.log.value % 3; }) == 1000);

  for (std::uint32_t log = 0; log <= term_query::logs_max; ++log)
    queries.add(log_id{log}, group.leader());
  CHECK(queries.take(node_id{1}, 6).size() == 4);
}

} // namespace
} // namespace lance::cluster
