// The hosts of the two halves of a simulated shard. Each takes the place of a lane.
#pragma once

#include <caf/actor_cast.hpp>

#include "actors/shard/shard_host.hpp"
#include "tests/sim/node/mailbox.hpp"
#include "tests/sim/node/sim_threads.hpp"

namespace lance::sim {

template <class Interface>
class sim_host : public Interface {
 public:
  sim_host(machine& on, const mailbox& inbox)
      : Interface(*on.clock, caf::actor_cast<caf::actor_control_block*>(inbox.address()), nullptr),
        timers_(on), clock_rate_(on.clock_rate) {}
  virtual ~sim_host() = default;

  /// The process asks each half for work after every event.
  void notify() noexcept override {}

  void arm(runtime::lane_timer& timer, std::uint64_t deadline_ns) override {
    if (std::exchange(timer.deadline_ns, deadline_ns) != deadline_ns)
      await_deadline(timer, 0);
  }

  /// Returns false if the timer is not due.
  bool expire(runtime::lane_timer& timer) {
    const auto now_ns = this->clock().steady_ns();
    if (timer.deadline_ns == 0 || now_ns < timer.deadline_ns)
      return false;
    timer.deadline_ns = 0;
    timer.expired(now_ns);
    return true;
  }

 private:
  // The node's clock may stand still, so each further wait is longer.
  void await_deadline(runtime::lane_timer& timer, std::uint64_t least_ns) {
    const auto deadline_ns = timer.deadline_ns;
    const auto left_ns = deadline_ns - std::min(deadline_ns, this->clock().steady_ns());
    timers_.after(std::max(left_ns * 1000 / clock_rate_, least_ns), [=, this, &timer] {
      if (timer.deadline_ns == deadline_ns && !expire(timer))
        await_deadline(timer, std::min(2 * least_ns + us_in_ns, ms_in_ns));
    });
  }

  process_timers timers_;
  std::uint64_t clock_rate_;
};

/// See storage_host::observe().
using replica_observer = std::function<cluster::replica_owner&(log_id, cluster::replica_owner&)>;

class sim_storage_host final : public sim_host<actors::storage_host> {
 public:
  sim_storage_host(machine& on, const mailbox& inbox)
      : sim_host(on, inbox), machine_(on), helper_(on, [] {}) {}

  /// Each turn has a moment of its own.
  std::uint64_t turns() const noexcept override { return machine_.world.loop.now_ns(); }
  std::uint64_t random_seed() override { return machine_.world.random.next(); }
  sim_thread& helper() noexcept override { return helper_; }
  /// Returns the thread that loads indexes and manifests for the shard.
  [[nodiscard]] sim_thread& loader() noexcept { return *loader_; }
  bool cancels_operations() const noexcept override { return true; }

  std::unique_ptr<runtime::polled_runner>
  start_thread(void (*waker)(void*), void* context,
               const runtime::blocking_options& options) override {
    auto thread = std::make_unique<sim_thread>(machine_, [waker, context] { waker(context); });
    if (std::string_view{options.name} == "lance-load")
      loader_ = thread.get();
    return thread;
  }
  std::unique_ptr<actors::compaction_client> join_compaction(std::function<void()> waker) override {
    return std::make_unique<sim_compaction_thread>(machine_, std::move(waker));
  }
  std::shared_ptr<storage::disk> log_disk(actors::disk_threads&) override {
    return blocking_disk();
  }
  std::shared_ptr<storage::disk> blocking_disk() override {
    return {std::shared_ptr<void>{}, &machine_.disk};
  }
  cluster::replica_owner& observe(log_id log, cluster::replica_owner& owner) override {
    return observer ? observer(log, owner) : owner;
  }

  replica_observer observer;

 private:
  machine& machine_;
  sim_thread helper_;
  sim_thread* loader_ = nullptr;
};

} // namespace lance::sim
