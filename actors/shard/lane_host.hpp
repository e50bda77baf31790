// The hosts of a shard in the server: its lane, real threads and the real disk.
#pragma once

#include "actors/shard/shard_host.hpp"
#include "runtime/lane.hpp"

namespace lance::actors {

class compaction_thread;

template <class Interface>
class lane_host : public Interface {
 public:
  explicit lane_host(runtime::resident_actor<>& actor)
      : Interface(actor.home_lane().time(), actor.ctrl(), &actor.home_lane()),
        lane_(actor.home_lane()) {}

  void notify() noexcept override { lane_.notify(); }
  void arm(runtime::lane_timer& timer, std::uint64_t deadline_ns) override {
    lane_.arm(timer, deadline_ns);
  }

 protected:
  ~lane_host() = default;
  runtime::lane& lane_;
};

class ingestion_lane_host final : public lane_host<shard_host> {
 public:
  struct options {};
  ingestion_lane_host(runtime::resident_actor<>& actor, const options&) : lane_host(actor) {}
};

class storage_lane_host final : public lane_host<storage_host> {
 public:
  struct options {
    compaction_thread& compaction; ///< Outlives the actor.
    bool direct;                   ///< `io.o_direct`
  };
  storage_lane_host(runtime::resident_actor<>& actor, const options& chosen)
      : lane_host(actor), options_(chosen) {}

  std::uint64_t turns() const noexcept override { return lane_.turns(); }
  std::uint64_t random_seed() override;
  runtime::job_runner& helper() noexcept override { return lane_.helper(); }
  std::unique_ptr<runtime::polled_runner>
  start_thread(void (*waker)(void*), void* context, const runtime::blocking_options& how) override;
  std::unique_ptr<compaction_client> join_compaction(std::function<void()> waker) override;
  std::shared_ptr<storage::disk> log_disk(disk_threads& threads) override;
  std::shared_ptr<storage::disk> blocking_disk() override;

 private:
  const options options_;
};

} // namespace lance::actors
