#include "tests/sim/node/sim_threads.hpp"

namespace lance::sim {

void sim_thread::submit(runtime::blocking_job& job) {
  jobs_.push_back(&job);
  if (jobs_.size() == 1)
    run_next();
}

bool sim_thread::drain() {
  for (auto* const job : std::exchange(jobs_, {})) {
    if (!std::exchange(has_run_first_, false))
      job->run();
    add_done(*job);
  }
  return deliver();
}

std::uint64_t sim_thread::some_time() {
  return world_.fault(12) ? world_.some_ns(1, 20) : world_.random.between(20, 600) * us_in_ns;
}

void sim_thread::run_next() {
  timers_.after(some_time(), [this] {
    auto later = std::exchange(disk_.later, nullptr); // The reads and writes of a job block.
    jobs_.front()->run();
    disk_.later = std::move(later);
    has_run_first_ = true;
    timers_.after(some_time(), [this] {
      add_done(*jobs_.front());
      jobs_.pop_front();
      has_run_first_ = false;
      if (!jobs_.empty())
        run_next();
      waker_();
    });
  });
}

void sim_compaction_thread::start(step work, bool /*urgent*/) {
  auto& world = machine_.world;
  is_busy_ = true;
  timers_.after(world.some_ns(0, world.fault(20) ? 100 : 2), [this, run = std::move(work)] {
    run(storage::block_bytes);
    is_busy_ = false;
    waker_();
  });
}

} // namespace lance::sim
