// A shard's write-ahead log (WAL) in a simulated process, with what the storage actor does for it:
// ticks, and a pump at the end of each turn. The simulators of the node and of the cluster share
// it.
#pragma once

#include <cstdint>
#include <memory>

#include "storage/wal/write_ahead_log.hpp"
#include "tests/sim/event_loop.hpp"
#include "tests/sim/faults.hpp"
#include "tests/sim/random_stream.hpp"
#include "tests/sim/sim_disk.hpp"

namespace lance::sim {

inline constexpr const char* data_directory = "data";

/// Chooses steps and times so small that a WAL is trimmed, fills up and is made again within the
/// life of a process. The threshold lies among the lengths of the commit groups.
void choose_wal_options(storage::options& chosen, random_stream& shape);
/// Returns the buffers of a ring of 16 to 64 blocks.
[[nodiscard]] std::unique_ptr<runtime::buffer_pool> make_wal_pool(random_stream& shape);

/// Replays the WALs as the start of a node does, and counts what became of that in `disk.counted`.
[[nodiscard]] result<> replay(sim_disk& disk);

class sim_wal {
 public:
  /// The logs of the shard are destroyed before this object.
  sim_wal(storage::log_environment shared, std::uint32_t shard, runtime::buffer_pool& pool,
          event_loop& loop, random_stream& random, fault_counts& counted);

  /// Logs that are opened with this environment use the WAL.
  [[nodiscard]] const storage::log_environment& environment() const noexcept {
    return environment_;
  }
  /// The owner calls this after each event of the loop.
  void end_turn();
  void close() { wal_.close(); }

  [[nodiscard]] const storage::write_ahead_log& wal() const noexcept { return wal_; }
  [[nodiscard]] std::uint64_t written_bytes() const noexcept { return written_bytes_; }

 private:
  void tick_later();
  void count_progress();

  storage::log_environment environment_;
  storage::write_ahead_log wal_;
  mortal_timers timers_;
  random_stream& random_;
  fault_counts& counted_;
  std::uint64_t written_bytes_ = 0;
  bool pump_is_due_ = false;
};

} // namespace lance::sim
