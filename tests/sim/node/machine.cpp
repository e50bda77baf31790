#include "tests/sim/node/machine.hpp"

#include "runtime/check.hpp"
#include "tests/sim/sim_wal.hpp"

namespace lance::sim {

machine::machine(scenario& in, node_id self)
    : world(in), id(self), disk(in.random.next()), has_wal(in.one_in(4)) {
  disk.hold_requests = false;
  disk.counted = &world.disk_faults;
  disk.later = [this](std::uint64_t delay_ns, event_loop::deed what) {
    after(delay_ns, std::move(what));
  };
  chosen.payload_bytes_max = 4 * KiB;
  chosen.segment_bytes = 8 * KiB;
  chosen.allocate_bytes = 16 * KiB;
  chosen.first_allocate_bytes = 4 * KiB;
  chosen.preallocate_bytes = 0;
  chosen.quiesce_after_ns = world.some_ns(200, 4000);
  chosen.tail_cache_bytes = world.one_in(2) ? 0 : 32 * KiB;
  chosen.read_depth = 2;
  chosen.open_segments = world.one_in(4) ? 2 : 16;
  chosen.tick_ns = 80 * ms_in_ns;
  choose_wal_options(chosen, world.random);
  LANCE_CHECK(storage::validate(chosen).empty());
}

void machine::after(std::uint64_t delay_ns, event_loop::deed what) {
  world.loop.after(delay_ns, [this, run = std::move(what)]() mutable {
    if (is_paused())
      after(paused_until_ns - world.loop.now_ns(), std::move(run));
    else
      run();
  });
}

} // namespace lance::sim
