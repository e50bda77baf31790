#include <algorithm>
#include <utility>

#include "tests/cluster/replica/replica_bench.hpp"

namespace lance::cluster {
namespace {

using replica_testing::replica_bench;

constexpr std::size_t batch_bytes = 16 * KiB;
constexpr std::size_t backlog_batches = 32;

// Each bench takes itself for node 1, and the other one for node 2. The learner has nothing yet.
struct log_with_backlog {
  log_with_backlog() {
    for (auto* each : {&leader, &learner}) {
      auto& chosen = each->environment.chosen;
      chosen.segment_bytes = chosen.allocate_bytes = chosen.preallocate_bytes = 4 * MiB;
      chosen.zeroed_group_bytes = storage::max_segment_bytes;
      each->chosen.append_bytes = 8 * batch_bytes;
      each->start();
    }
    leader.lead_alone();
    for (std::size_t i = 0; i < backlog_batches; ++i)
      leader.append(batch_bytes);
    // In a new term the leader reads the backlog from its segments.
    leader.one->step_down(leader.now());
    leader.settle();
    leader.outbox.clear();
    leader.lead_alone();
  }

  void run() {
    for (int step = 0; step < 10; ++step) {
      leader.pass(100 * ms_in_ns);
      learner.pass(100 * ms_in_ns);
      learner.one->log()->tick(learner.clock.steady_ns());
      learner.settle();
      while (!leader.outbox.empty() || !learner.outbox.empty()) {
        deliver(leader, learner);
        deliver(learner, leader);
      }
    }
    REQUIRE(learner.one->log()->durable_next() == leader.one->log()->durable_next());
  }
  void deliver(replica_bench& from, replica_bench& to) {
    for (auto& each : std::exchange(from.outbox, {})) {
      longest_message = std::max(longest_message, each.beside.size());
      to.receive(each.what.body, each.what.in_term.value, each.beside);
    }
  }

  replica_bench leader{{{node_id{1}}, {node_id{2}}}};
  replica_bench learner{{{node_id{2}}, {node_id{1}}}};
  std::size_t longest_message = 0;
};

} // namespace

TEST_CASE("the backlog of a learner gets no zeros and no cache, but later batches get both") {
  log_with_backlog log;
  log.leader.fetch_limit = 2 * batch_bytes;
  log.run();
  const auto copied = log.learner.door.written_bytes;
  CHECK(copied < backlog_batches * batch_bytes * 3 / 2);
  CHECK(log.learner.cache.held_bytes() <= 2 * batch_bytes);
  for (std::size_t i = 0; i < backlog_batches; ++i) {
    log.leader.append(batch_bytes);
    log.run();
  }
  CHECK(log.learner.door.written_bytes - copied > 2 * backlog_batches * batch_bytes);
  CHECK(log.learner.cache.held_bytes() > 2 * batch_bytes);
}

TEST_CASE("the owner of a replica chooses the size of the reads of a backlog") {
  log_with_backlog log;
  const auto batches = GENERATE(1U, 3U);
  log.leader.fetch_limit = batches * (batch_bytes + KiB);
  log.run();
  CHECK(log.longest_message / batch_bytes == batches);
}

TEST_CASE("a learner from before the election gets its vote only after its backlog") {
  log_with_backlog log;
  REQUIRE(backlog_batches < log.leader.chosen.promote_batches);
  CHECK_FALSE(log.leader.one->core().caught_up(node_id{2}));
  log.run();
  CHECK(log.leader.one->core().caught_up(node_id{2}));
}

} // namespace lance::cluster
