#include "tests/sim/compaction/compaction_world.hpp"

#include "tests/sim/compaction/compacted_cluster.hpp"

namespace lance::sim::compaction {

seed_report run_history(std::uint64_t seed, bool print) {
  environment world{seed};
  world.told.print = print;
  world.raft.election_ns = 150 * ms_in_ns;
  world.raft.heartbeat_ns = 60 * ms_in_ns;
  world.raft.resend_ns = 100 * ms_in_ns;
  world.raft.idle_heartbeat_ns = 1 * s_in_ns;
  world.raft.append_bytes = world.random.between(400, 2500); // A file takes several messages.
  world.grace_ns = world.some_ns(20, 200);
  world.segment_batches = world.random.between(3, 12);
  compacted_cluster{world}.run();
  return {world.told.hash(), world.told.events(), world.counts, world.broken.first()};
}

} // namespace lance::sim::compaction
