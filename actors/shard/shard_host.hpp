// All that a shard takes from its surroundings: clock, timer, messages, threads, disk and seeds. In
// the server the hosts are actors on lanes. In the simulators they are driven by a seed, so that
// those run the server's own shard.
//
// A host outlives its half of the shard, which calls it on one thread unless stated otherwise.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include <caf/actor.hpp>
#include <caf/actor_cast.hpp>
#include <caf/behavior.hpp>
#include <caf/mailbox_element.hpp>

#include "runtime/blocking_thread.hpp"
#include "runtime/clock.hpp"
#include "runtime/lane_timer.hpp"
#include "runtime/types.hpp"

namespace lance::cluster {
class replica_owner;
}
namespace lance::storage {
class disk;
}

namespace lance::actors {

class compaction_client;
class disk_threads;

/// The host of either half of a shard: shard_ingestion or shard_storage.
class shard_host {
 public:
  shard_host(const shard_host&) = delete;
  shard_host& operator=(const shard_host&) = delete;

  [[nodiscard]] const runtime::clock& clock() const noexcept { return clock_; }
  /// Returns the address at which this half receives messages.
  [[nodiscard]] caf::actor address() const { return caf::actor_cast<caf::actor>(address_); }
  [[nodiscard]] caf::execution_unit* unit() const noexcept { return unit_; }
  /// Drops the message if `to` is null.
  template <class What>
  void send(const caf::actor& to, What&& what) const {
    if (to)
      to->enqueue(
          caf::make_mailbox_element(address_, caf::make_message_id(), {}, std::forward<What>(what)),
          unit_);
  }

  /// Makes the host call poll() soon. Any thread may call it.
  virtual void notify() noexcept = 0;
  /// See runtime::lane::arm().
  virtual void arm(runtime::lane_timer& timer, std::uint64_t deadline_ns) = 0;

 protected:
  shard_host(const runtime::clock& time, caf::actor_control_block* self, caf::execution_unit* on)
      : clock_(time), address_(self), unit_(on) {}
  ~shard_host() = default;

 private:
  const runtime::clock& clock_;
  caf::actor_control_block* address_;
  caf::execution_unit* unit_;
};

class storage_host : public shard_host {
 public:
  /// See runtime::lane::turns().
  [[nodiscard]] virtual std::uint64_t turns() const noexcept = 0;
  [[nodiscard]] virtual std::uint64_t random_seed() = 0;

  /// See runtime::lane::helper(). The host finishes these jobs itself.
  [[nodiscard]] virtual runtime::job_runner& helper() noexcept = 0;
  /// The thread calls `waker` with `context` when a job has run.
  [[nodiscard]] virtual std::unique_ptr<runtime::polled_runner>
  start_thread(void (*waker)(void*), void* context, const runtime::blocking_options& options) = 0;
  /// Any thread calls `waker` when the client has got the turn, or when its step has ended.
  [[nodiscard]] virtual std::unique_ptr<compaction_client>
  join_compaction(std::function<void()> waker) = 0;

  /// Returns the disk of the logs, whose reads and writes end later, on the shard's thread.
  [[nodiscard]] virtual std::shared_ptr<storage::disk> log_disk(disk_threads& threads) = 0;
  /// Returns a disk for another thread, whose reads and writes have ended when they return.
  [[nodiscard]] virtual std::shared_ptr<storage::disk> blocking_disk() = 0;
  /// Returns true if no read, write or job touches the shard's memory once its destruction begins.
  /// Otherwise the shard does not free the memory of operations that are under way.
  [[nodiscard]] virtual bool cancels_operations() const noexcept { return false; }
  /// Returns the receiver of a new replica's calls. A simulator puts its checkers between the
  /// replica and `owner`, and passes each call on.
  [[nodiscard]] virtual cluster::replica_owner& observe(log_id, cluster::replica_owner& owner) {
    return owner;
  }

 protected:
  using shard_host::shard_host;
  ~storage_host() = default;
};

} // namespace lance::actors
