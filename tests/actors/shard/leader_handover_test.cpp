#include "actors/shard/leader_handover.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {
namespace {

using handover_action = leader_handover::action;
using blocked_action = blocked_leader::decision::action;

constexpr node_id second{2};
constexpr node_id third{3};
constexpr std::uint64_t deadline_ns = 10 * s_in_ns;
constexpr std::uint64_t election_ns = s_in_ns;

} // namespace

// -- the table of stages in the header, row by row

TEST_CASE("a handover waits until ingestion has handed on all batches that it took") {
  leader_handover handover{second, deadline_ns};
  CHECK(handover.successor() == second);
  CHECK(handover.next(1, false) == handover_action::wait);
  handover.producers_held();
  CHECK(handover.next(2, false) == handover_action::transfer);
}

TEST_CASE("a handover asks Raft again while it is busy") {
  leader_handover handover{second, deadline_ns};
  handover.producers_held();
  CHECK(handover.next(1, false) == handover_action::transfer);
  CHECK(handover.next(2, false) == handover_action::transfer);
  handover.transfer_begun();
  CHECK(handover.next(3, true) == handover_action::wait);
}

TEST_CASE("producers resume when Raft gives up a transfer") {
  leader_handover handover{second, deadline_ns};
  handover.producers_held();
  handover.transfer_begun();
  CHECK(handover.next(1, true) == handover_action::wait);
  CHECK(handover.next(2, false) == handover_action::resume_producers);
}

TEST_CASE("producers resume at the deadline of a handover, whatever its stage") {
  leader_handover handover{second, deadline_ns};
  CHECK(handover.next(deadline_ns - 1, false) == handover_action::wait);
  CHECK(handover.next(deadline_ns, false) == handover_action::resume_producers);
  handover.producers_held();
  CHECK(handover.next(deadline_ns, false) == handover_action::resume_producers);
  handover.transfer_begun();
  CHECK(handover.next(deadline_ns, true) == handover_action::resume_producers);
}

TEST_CASE("a late answer of ingestion does not repeat a transfer") {
  leader_handover handover{second, deadline_ns};
  handover.producers_held();
  handover.transfer_begun();
  handover.producers_held();
  CHECK(handover.next(1, true) == handover_action::wait);
}

TEST_CASE("the successor is the replica with most of the log") {
  const std::vector<candidate> replicas{{second, batch_number{7}}, {third, batch_number{9}}};
  CHECK(most_complete(replicas) == third);
  CHECK(most_complete(replicas, {third}) == second);
  CHECK_FALSE(most_complete(replicas, {second, third}));
  CHECK_FALSE(most_complete({}));
}

// -- a leader whose disk takes no more batches

TEST_CASE("a leader without room offers the log to each follower once, then without its tail") {
  blocked_leader blocked;
  const std::vector<candidate> others{{second, batch_number{5}}, {third, batch_number{4}}};
  const batch_number own_end{5};
  const auto at = [&](std::uint64_t now_ns) {
    const auto next = blocked.next(now_ns, election_ns, others, own_end);
    if (next.what == blocked_action::transfer)
      blocked.offered(next.to);
    return next;
  };
  using cluster::successor_needs;
  const auto offer = [](node_id to, successor_needs needs) {
    return blocked_leader::decision{blocked_action::transfer, to, needs};
  };
  CHECK(at(1).what == blocked_action::wait); // it may have room again at once
  CHECK(at(election_ns).what == blocked_action::wait);
  CHECK(at(1 + election_ns) == offer(second, successor_needs::everything));
  CHECK(at(2 + election_ns) == offer(third, successor_needs::everything));
  CHECK(at(3 + election_ns).what == blocked_action::wait);
  CHECK(at(1 + 3 * election_ns) == offer(second, successor_needs::what_is_durable));
  CHECK(at(2 + 3 * election_ns) == offer(third, successor_needs::what_is_durable));
  CHECK(at(3 + 3 * election_ns).what == blocked_action::wait);
}

TEST_CASE("a leader without room steps down when others have what its disk will never have") {
  blocked_leader blocked;
  const std::vector<candidate> others{{second, batch_number{6}}};
  CHECK(blocked.next(1, election_ns, others, batch_number{5}).what == blocked_action::wait);
  CHECK(blocked.next(1 + election_ns, election_ns, others, batch_number{5}).what ==
        blocked_action::transfer);
  CHECK(blocked.next(1 + 3 * election_ns, election_ns, others, batch_number{5}).what ==
        blocked_action::step_down);
}

TEST_CASE("a log that comes back is not offered to the same follower while the disk is full") {
  blocked_leader blocked;
  const std::vector<candidate> others{{second, batch_number{5}}};
  (void)blocked.next(1, election_ns, others, batch_number{5});
  CHECK(blocked.next(1 + election_ns, election_ns, others, batch_number{5}).to == second);
  blocked.offered(second);
  blocked.begin_term();
  const auto again_ns = 10 * election_ns;
  (void)blocked.next(again_ns, election_ns, others, batch_number{5});
  CHECK(blocked.next(again_ns + election_ns, election_ns, others, batch_number{5}).what ==
        blocked_action::wait);
  blocked.unblocked(); // there was room
  (void)blocked.next(2 * again_ns, election_ns, others, batch_number{5});
  CHECK(blocked.next(2 * again_ns + election_ns, election_ns, others, batch_number{5}).to ==
        second);
}

} // namespace lance::actors
