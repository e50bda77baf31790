// CAF's middleman on a lane: where CPUs are too few for a second thread, one lane serves the peers,
// too. On a thread of its own the middleman costs a batch that is copied four wake-ups more on its
// way, each of them dearer than what it wakes for. Where a node has several shards, the I/O lane of
// each runs a further multiplexer in the same way, for the connections of that shard.
#pragma once

#include <future>
#include <memory>
#include <vector>

#include <caf/io/network/default_multiplexer.hpp>

#include "runtime/lane.hpp"

namespace lance::actors {

/// CAF's multiplexer, with a word for whoever runs it. As the middleman it outlives all lanes.
class peer_multiplexer final : public caf::io::network::default_multiplexer,
                               public runtime::operation {
 public:
  using default_multiplexer::default_multiplexer;

  /// Returns a further multiplexer, which lives as long as this one: longer than its lane's
  /// reactor and its brokers. The thread that starts the node calls this.
  peer_multiplexer& make_another();

  // Of the thread that runs it:
  /// What is due, without waiting. False: nothing was, and `home` is asked to say when it changes.
  bool turn(runtime::lane& home);
  [[nodiscard]] bool due() const noexcept { return due_; }

  void exec_later(caf::resumable* what) override;
  void complete(std::int32_t result, bool more) override;

 private:
  bool due_ = true;
  bool awaited_ = false; // home says when something comes from outside
  std::vector<std::unique_ptr<peer_multiplexer>> others_;
};

/// Runs the multiplexer on its lane for as long as it lives, and says when it has begun to.
class peer_loop_actor final : public runtime::resident_actor<> {
 public:
  peer_loop_actor(caf::actor_config& config, peer_multiplexer& loop, std::promise<void>& begun);

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "peer_loop"; }
  bool poll() override;
  [[nodiscard]] bool ready() const override;

 private:
  peer_multiplexer& loop_;
  std::promise<void>& begun_;
  std::uint64_t turn_ = 0; // of the lane
  int looks_ = 0;          // in it
};

} // namespace lance::actors
