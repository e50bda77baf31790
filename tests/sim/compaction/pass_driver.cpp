#include "tests/sim/compaction/pass_driver.hpp"

#include "storage/compaction/key_map.hpp"
#include "storage/compaction/plan.hpp"
#include "tests/sim/compaction/replica_reads.hpp"

namespace lance::sim::compaction {

void pass_driver::plan(cluster::replica& of) {
  if (running() || of.copies_compacted())
    return;
  auto& log = *of.log();
  const auto now = log.now();
  const auto segments = log.dirty_segments(now);
  std::size_t closed = 0;
  while (closed < segments.size() && log.is_closed_segment(segments[closed].facts.id))
    ++closed;
  const storage::compaction_bounds bounds{of.compaction_limit(), of.compaction_horizon(),
                                          deleted_before(of.core().log(), log)};
  const auto planned = storage::plan_compaction(log.compacted_or_empty(), segments, closed, bounds,
                                                world_.settings, now);
  if (!planned.due())
    return;
  auto input = log.input_of_pass();
  input.limit = planned.limit;
  input.horizon = bounds.horizon;
  input.deleted_before = bounds.deleted_before;
  input.file_bytes = 1 * KiB << world_.random.below(4);
  input.seed = {world_.random.next(), world_.random.next()};
  if (world_.one_in(4))
    input.key_map_bytes = world_.random.between(1, 5) * storage::key_map::bytes_per_key;
  world_.told.note("pass: limit, horizon", {input.limit.value, input.horizon.value});
  pass_ = std::make_unique<storage::compaction_pass>(disk_, std::move(input));
  timers_.emplace(world_.loop);
  step_later();
}

void pass_driver::go_on(cluster::replica& of) {
  if (change_ && (of.copies_compacted() || world_.fault(100))) {
    of.discard_switch(*change_);
    return drop();
  }
  if (change_) {
    const auto change = *change_; // The replica may close its log within the call.
    const auto begun = of.switch_compacted({world_.loop.now_ns(), world_.random.next()}, change);
    if (!begun && begun.error().code == errc::throttled)
      return;
    if (!begun)
      return drop();
    change_.reset();
    switching_ = true;
  }
  const auto outcome = switching_ ? of.take_switch_outcome() : std::nullopt;
  if (!outcome)
    return;
  switching_ = false;
  if (*outcome && !pass_->done())
    return step_later();
  world_.count(*outcome ? counted::pass : counted::failed_pass);
  if (pass_->counts().key_map_full)
    world_.count(counted::full_key_map);
  drop();
}

void pass_driver::drop() {
  pass_.reset();
  timers_.reset();
  change_.reset();
  switching_ = false;
}

void pass_driver::step_later() {
  timers_->after(world_.some_ns(0, world_.fault(20) ? 100 : 2), [this] { step(); });
}

// Retention does not wait for a pass here, so an input may vanish.
void pass_driver::step() {
  const auto stepped = pass_->step(storage::block_bytes);
  if (!stepped) {
    world_.require(stepped.error().code == errc::io_failed,
                   "a pass fails with " + describe_error(stepped.error()), 0);
    world_.count(counted::failed_pass);
    return drop();
  }
  change_ = *stepped;
  if (!change_)
    return step_later();
  world_.told.note("switch: from, to, last",
                   {change_->from.record.value, change_->to.record.value, pass_->done()});
  if (change_->removed_tombstones_end > change_->from.record)
    world_.count(counted::removed_tombstones);
  if (world_.fault(12)) // The node dies at one of the steps of this switch, or of the next file.
    disk_.die_in(world_.random.below(60));
  wake_();
}

} // namespace lance::sim::compaction
