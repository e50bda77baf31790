// The one thread on which a node compacts. The thread starts with the first step of a pass, so a
// node without compacted topics does not have it.
//
// Shards take turns in the order of their requests, and a turn lasts for one pass. So only one key
// map and one unfinished output file exist at a time. The thread pauses behind each step, as
// compaction_pace and `compaction.max_bytes_per_s` demand.
//
// The node owns the thread, which outlives the storage actors.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>

#include "actors/compaction/compaction_client.hpp"
#include "actors/compaction/compaction_pace.hpp"
#include "runtime/clock.hpp"
#include "runtime/metrics.hpp"

namespace lance::actors {

class compaction_thread {
 public:
  using step = compaction_client::step;

  class client final : public compaction_client {
   public:
    /// Any thread calls `waker` when the client has got the turn, or when its step has ended.
    client(compaction_thread& thread, std::function<void()> waker)
        : thread_(thread), waker_(std::move(waker)) {}
    ~client() override;
    client(const client&) = delete;
    client& operator=(const client&) = delete;

    [[nodiscard]] bool take_turn() override;
    void end_turn() override;
    void start(step work, bool urgent) override;
    [[nodiscard]] bool busy() const override;
    void skip_pause() override;

   private:
    friend class compaction_thread;
    compaction_thread& thread_;
    std::function<void()> waker_;
    bool busy_ = false;
  };

  /// `metrics` has the latencies of commits. A `max_bytes_per_s` of 0 means no limit.
  compaction_thread(const runtime::metrics_registry& metrics, std::uint64_t max_bytes_per_s)
      : metrics_(metrics), max_bytes_per_s_(max_bytes_per_s) {}
  ~compaction_thread();
  compaction_thread(const compaction_thread&) = delete;
  compaction_thread& operator=(const compaction_thread&) = delete;

 private:
  void loop();
  void run(const step& work, bool urgent);
  void sleep(std::uint64_t ns);
  /// Returns the latencies of the commits since the previous call.
  [[nodiscard]] runtime::histogram_snapshot take_commits();

  // Only the thread uses the following members.
  const runtime::metrics_registry& metrics_;
  const std::uint64_t max_bytes_per_s_;
  runtime::real_clock clock_;
  compaction_pace pace_;
  runtime::histogram_snapshot commits_;

  // The mutex guards the following members, and client::busy_.
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<client*> turns_; // The first client has the turn. Each shard has at most one entry.
  step next_;
  bool urgent_ = false;
  bool skip_pause_ = false;
  bool stop_ = false;
  std::thread thread_;
};

} // namespace lance::actors
