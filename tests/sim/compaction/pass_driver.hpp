// The driver plays the part of the shard and of the compaction thread in one replica's passes. It
// plans a pass, runs its steps among the other events, and gives the switches to the replica.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "cluster/replica/replica.hpp"
#include "storage/compaction/pass.hpp"
#include "tests/sim/compaction/environment.hpp"
#include "tests/sim/sim_disk.hpp"

namespace lance::sim::compaction {

class pass_driver {
 public:
  /// After `wake` the owner settles the replica, and calls go_on().
  pass_driver(environment& world, sim_disk& disk, std::function<void()> wake)
      : world_(world), disk_(disk), wake_(std::move(wake)) {}

  /// Begins a pass if one is due. The replica is settled.
  void plan(cluster::replica& of);
  void go_on(cluster::replica& of);
  /// The log is about to be closed.
  void drop();

  [[nodiscard]] bool running() const noexcept { return pass_ != nullptr; }

 private:
  void step_later();
  void step();

  environment& world_;
  sim_disk& disk_;
  std::function<void()> wake_;
  std::unique_ptr<storage::compaction_pass> pass_;
  std::optional<mortal_timers> timers_;
  std::optional<storage::compaction_switch> change_; // The replica has not accepted the switch yet.
  bool switching_ = false;
};

} // namespace lance::sim::compaction
