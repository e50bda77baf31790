#include "actors/shard/in_sync_replicas.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {
namespace {

/// Node 1 leads a log, and node 2 follows it.
struct followed_log {
  static constexpr node_id follower_id{2};

  followed_log() { follower.node = follower_id; }

  /// Returns whether the follower is in sync after a second.
  bool look() {
    now_ns += s_in_ns;
    replicas.update({.self = node_id{1},
                     .in_term = in_term,
                     .committed_end = batch_number{committed},
                     .followers = {&follower, 1},
                     .eligible = voters,
                     .linked_ns = linked_ns,
                     .opened_ns = 2 * s_in_ns,
                     .idle = idle},
                    now_ns);
    REQUIRE(replicas.list().front() == node_id{1});
    return replicas.list().size() == 2;
  }
  void answer(std::uint64_t durable) {
    follower.how = cluster::feed::streaming;
    follower.durable_end = batch_number{durable};
    follower.heard_ns = now_ns + s_in_ns;
    ++follower.round;
  }

  in_sync_replicas replicas;
  std::uint64_t now_ns = 100 * s_in_ns;
  term in_term{4};
  std::uint64_t committed = 50;
  bool idle = false;
  cluster::follower_view follower;
  std::vector<node_id> voters{node_id{1}, follower_id};
  std::map<node_id, std::uint64_t> linked_ns{{follower_id, s_in_ns}};
};

} // namespace

TEST_CASE("in sync: a follower joins when it has what was committed") {
  followed_log log;
  CHECK_FALSE(log.look());
  CHECK(log.replicas.expects_more());
  log.answer(49);
  CHECK_FALSE(log.look());
  CHECK_FALSE(log.replicas.expects_more());
  log.answer(50);
  log.committed = 70; // Under load the newest batches are always on their way.
  CHECK(log.look());
}

TEST_CASE("in sync: a restarted follower is out until it has answered, whatever it had before") {
  followed_log log;
  log.answer(50);
  REQUIRE(log.look());
  if (GENERATE(true, false)) { // The leader may not look while the node is away.
    log.linked_ns.clear();
    CHECK_FALSE(log.look());
  }
  log.linked_ns[log.follower_id] = log.now_ns + 1;
  CHECK_FALSE(log.look());
  CHECK_FALSE(log.look());
  log.answer(50);
  CHECK(log.look());
}

TEST_CASE("in sync: a slow or silent follower leaves after ten seconds, one of an idle log stays") {
  followed_log log;
  log.answer(50);
  REQUIRE(log.look());
  log.idle = true;
  for (int second = 0; second < 40; ++second)
    REQUIRE(log.look());
  log.idle = false;
  const bool slow = GENERATE(true, false);
  int seconds = 0;
  do {
    if (slow) {
      log.committed += 10;
      log.answer(50);
    }
  } while (log.look() && ++seconds < 20);
  CHECK(seconds == (slow ? 11 : 10));
}

TEST_CASE("in sync: a learner is not, however complete") {
  followed_log log;
  log.voters = {node_id{1}};
  log.answer(50);
  CHECK_FALSE(log.look());
  log.voters.push_back(log.follower_id);
  CHECK(log.look());
  log.voters.pop_back();
  CHECK_FALSE(log.look());
}

TEST_CASE("in sync: a new log begins with the nodes that were connected when it was opened") {
  followed_log log;
  log.in_term = term{1};
  log.committed = 1;
  const bool connected_before = GENERATE(true, false);
  if (!connected_before)
    log.linked_ns[log.follower_id] = 3 * s_in_ns;
  CHECK(log.look() == connected_before);
}

} // namespace lance::actors
