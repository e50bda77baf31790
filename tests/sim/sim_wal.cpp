#include "tests/sim/sim_wal.hpp"

#include <string>
#include <utility>

#include "storage/recovery/replay_wal.hpp"

namespace lance::sim {

void choose_wal_options(storage::options& chosen, random_stream& shape) {
  constexpr std::uint64_t thresholds[] = {1 * KiB, 2 * KiB, 6 * KiB, 32 * KiB};
  constexpr std::uint64_t steps[] = {4 * KiB, 16 * KiB, 64 * KiB, 256 * KiB};
  constexpr std::uint64_t caches[] = {0, 16 * KiB, 1 * MiB};
  chosen.wal_group_bytes = shape.pick(thresholds);
  chosen.wal_step_bytes = shape.pick(steps);
  chosen.wal_cache_bytes = shape.pick(caches);
  chosen.wal_age_ns = shape.between(10, 400) * ms_in_ns;
  chosen.wal_turns = static_cast<std::uint32_t>(shape.between(1, 3));
  chosen.wal_company_ns = shape.below(4) == 0 ? shape.between(1, 20) * ms_in_ns : 0;
  chosen.wal_retry_ns = shape.between(5, 100) * ms_in_ns;
}

std::unique_ptr<runtime::buffer_pool> make_wal_pool(random_stream& shape) {
  constexpr std::uint32_t rings[] = {16, 16, 32, 64};
  constexpr std::uint32_t buffers[] = {1, 2, 4};
  const auto ring_blocks = shape.pick(rings);
  const auto buffer_blocks = shape.pick(buffers);
  return *runtime::buffer_pool::make(
      {.count = ring_blocks / buffer_blocks + storage::wal_buffers::spare_buffers,
       .buffer_bytes = buffer_blocks * storage::block_bytes,
       .huge_pages = false});
}

result<> replay(sim_disk& disk) {
  std::string explanation;
  const auto report = storage::replay_wals(disk, data_directory, {}, explanation);
  if (disk.dead())
    disk.counted->note(fault::died_in_replay);
  else if (!report || report->logs_kept > 0)
    disk.counted->note(fault::replay_failed);
  else if (report->logs > 0)
    disk.counted->note(fault::wal_replayed);
  return report ? result<>{} : tl::unexpected(report.error());
}

sim_wal::sim_wal(storage::log_environment shared, std::uint32_t shard, runtime::buffer_pool& pool,
                 event_loop& loop, random_stream& random, fault_counts& counted)
    : environment_(std::move(shared)),
      wal_(environment_, storage::wal_options{data_directory, shard, random.next(), true}, pool),
      timers_(loop), random_(random), counted_(counted) {
  environment_.wal = &wal_;
  tick_later();
}

void sim_wal::end_turn() {
  if (!wal_.has_work() || std::exchange(pump_is_due_, true))
    return;
  timers_.after(random_.between(1 * us_in_ns, 40 * us_in_ns), [this] {
    pump_is_due_ = false;
    wal_.pump(environment_.clock->steady_ns());
    count_progress();
  });
}

void sim_wal::tick_later() {
  timers_.after(environment_.chosen.tick_ns, [this] {
    wal_.tick(environment_.clock->steady_ns());
    count_progress();
    tick_later();
  });
}

void sim_wal::count_progress() {
  const auto progress = wal_.take_progress();
  if (progress.failures > 0)
    counted_.note(fault::wal_failed);
  if (written_bytes_ % wal_.ring_bytes() + progress.bytes >= wal_.ring_bytes())
    counted_.note(fault::wal_lapped);
  written_bytes_ += progress.bytes;
}

} // namespace lance::sim
