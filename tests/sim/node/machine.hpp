// The disk and the configuration of a simulated node, which outlive its processes.
#pragma once

#include <memory>

#include "storage/disk/options.hpp"
#include "storage/node/watermark.hpp"
#include "tests/sim/node/scenario.hpp"
#include "tests/sim/sim_disk.hpp"

namespace lance::sim {

struct machine {
  machine(scenario& in, node_id self);
  machine(const machine&) = delete;
  machine& operator=(const machine&) = delete;

  [[nodiscard]] bool is_paused() const noexcept { return world.loop.now_ns() < paused_until_ns; }
  /// Runs `what` after the delay, or at the end of a pause that has begun by then.
  void after(std::uint64_t delay_ns, event_loop::deed what);

  scenario& world;
  const node_id id;
  sim_disk disk;
  storage::options chosen;
  bool has_wal;
  storage::disk_level disk_level = storage::disk_level::ok;
  std::uint64_t paused_until_ns = 0;
  bool delays_passes = false; ///< The compaction thread is busy with another shard.
  bool has_joined = true;     ///< False: the node has a port for others, but no cluster yet.

  const runtime::clock* clock = &world.loop.clock;
  std::uint64_t clock_rate = 1000; ///< Usual speed of the clock, per thousand.
  std::uint32_t append_buffers = 32;
  std::size_t append_buffer_bytes = 8 * KiB;
  std::uint64_t turn_delay_ns = 300 * us_in_ns; ///< Longest wait of a message for its turn.
  bool delays_runs = false; ///< Other messages to the storage half overtake those of ingestion.
};

/// Timers of a part of a process. None fires after the process has died, or the part is destroyed.
class process_timers {
 public:
  explicit process_timers(machine& on) : machine_(on) {}
  ~process_timers() { *alive_ = false; }
  process_timers(const process_timers&) = delete;
  process_timers& operator=(const process_timers&) = delete;

  template <class Function>
  void after(std::uint64_t delay_ns, Function what) {
    machine_.after(delay_ns, [this, alive = alive_, run = std::move(what)]() mutable {
      if (*alive && !machine_.disk.dead())
        run();
    });
  }

 private:
  machine& machine_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

} // namespace lance::sim
