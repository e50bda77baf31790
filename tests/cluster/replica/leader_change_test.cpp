// A former leader follows with the log that it has open, and reopens it only in unusual states.
#include <utility>

#include <catch2/catch.hpp>

#include "tests/cluster/replica/replica_bench.hpp"

namespace lance::cluster::replica_testing {

namespace {

// Each bench takes itself for node 1, and the other one for node 2.
void exchange_messages(replica_bench& first, replica_bench& second) {
  const auto deliver = [](replica_bench& from, replica_bench& to) {
    for (auto& each : std::exchange(from.outbox, {}))
      to.receive(each.what.body, each.what.in_term.value, each.beside);
  };
  for (int rounds = 0; !first.outbox.empty() || !second.outbox.empty(); ++rounds) {
    REQUIRE(rounds < 100);
    deliver(first, second);
    deliver(second, first);
  }
}

storage::producer_verdict verdict_of_leader(replica_bench& node, std::uint64_t sequence) {
  REQUIRE(node.ingestion);
  return node.ingestion->judge({5, 1, sequence}, storage::elapsed_ns(node.clock)).verdict;
}

} // namespace

TEST_CASE("leader change: two replicas hand a log back and forth, and never reopen it") {
  replica_bench first{both};
  replica_bench second{both};
  first.start();
  second.start();
  first.be_elected();
  exchange_messages(first, second);
  auto* leader = &first;
  auto* follower = &second;
  std::uint64_t sequence = 0;
  for (int round = 0; round < 4; ++round) {
    for (int batch = 0; batch < 3; ++batch) {
      leader->append(20'000, {5, 1, ++sequence});
      exchange_messages(first, second);
    }
    leader->take(100, {5, 1, sequence + 1}); // Ingestion drops this batch.
    REQUIRE(leader->one->transfer(leader->now(), node_id{2}));
    exchange_messages(first, second);
    std::swap(leader, follower);
    REQUIRE(leader->one->core().now() == role::leader);
    CHECK(verdict_of_leader(*leader, sequence) == storage::producer_verdict::duplicate);
    CHECK(verdict_of_leader(*leader, sequence + 1) == storage::producer_verdict::fresh);
  }
  for (auto* each : {&first, &second}) {
    CHECK(each->one->counts() == replica_counts{});
    CHECK(each->one->log()->segment_count() > 1);
    each->lose_power();
    each->start();
    CHECK(each->one->log()->durable_records() == record_number{12});
  }
}

TEST_CASE("leader change: a former leader answers before its disk has written its batches") {
  replica_bench here{both};
  here.start();
  here.be_elected();
  here.append(100, {5, 1, 1});
  here.take(100, {5, 1, 2});
  here.collect();
  here.take(100, {5, 1, 3});
  here.hold_log = true; // A reader would delay a reopening.
  here.one->receive(here.now(),
                    {log_id{7}, node_id{2}, node_id{1}, term{8}, beat{batch_number{1}, 1}}, {});
  CHECK(here.last<beat_reply>() != nullptr);
  REQUIRE(here.one->log()->durable_next() == batch_number{3});

  here.settle();
  here.be_elected();
  CHECK(verdict_of_leader(here, 2) == storage::producer_verdict::duplicate);
  CHECK(verdict_of_leader(here, 3) == storage::producer_verdict::fresh);
  here.append(100, {5, 1, 3});
  CHECK(here.one->counts().reopened == 0);
  here.lose_power();
  here.start();
  CHECK(here.one->log()->durable_next() == batch_number{6});
  CHECK(here.one->log()->durable_records() == record_number{3});
}

TEST_CASE("leader change: the leadership ends before the disk has saved the new term") {
  replica_bench here{both};
  here.start();
  here.be_elected();
  here.append(100);
  here.hold_votes = true;
  here.receive(beat{batch_number{1}, 1}, 8);
  CHECK_FALSE(here.ingestion);
  CHECK(here.last<beat_reply>() == nullptr);

  here.one->persisted(here.asked, {});
  here.settle();
  CHECK(here.last<beat_reply>() != nullptr);
  CHECK(here.one->counts().reopened == 0);
}

TEST_CASE("leader change: a log without batches stays open") {
  replica_bench here{both};
  here.start();
  here.one->set_may_idle(true);
  here.be_elected();
  here.take(100);
  here.receive(beat{batch_number{1}, 1}, 8);
  here.be_elected();
  here.append(100);
  CHECK(here.one->counts().reopened == 0);
  CHECK(here.one->log()->durable_next() == batch_number{2});
}

TEST_CASE("leader change: a log in an unusual state is reopened") {
  replica_bench here{both};
  here.environment.chosen.first_allocate_bytes = 4 * KiB;
  here.start();
  here.be_elected();
  here.append(100);
  SECTION("the next leader may continue the segment that this one has ended") {
    here.one->log()->end_segment(here.ingestion->end_segment().value());
    here.settle();
    REQUIRE_FALSE(here.one->log()->has_active());
  }
  SECTION("the log is out of disk space") {
    here.one->log()->hold_space(true);
    here.settle();
    REQUIRE(here.one->log()->state() == storage::log_state::no_space);
  }
  here.receive(beat{batch_number{1}, 1}, 8);
  CHECK(here.one->counts().reopened == 1);
  REQUIRE(here.one->settled());
  CHECK(here.one->log()->has_active());
  CHECK(here.one->log()->durable_next() == batch_number{3});
}

TEST_CASE("leader change: an ended segment continues after a restart on a full disk") {
  replica_bench here{both};
  here.start();
  here.be_elected();
  here.append(100);
  here.one->log()->end_segment(here.ingestion->end_segment().value());
  here.settle();
  REQUIRE_FALSE(here.one->log()->has_active());
  here.stop();
  here.policy.space_held = true;
  here.start();
  REQUIRE(here.one->log()->state() == storage::log_state::no_space);
  CHECK(here.one->log()->has_active());
}

} // namespace lance::cluster::replica_testing
