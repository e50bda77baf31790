#include "actors/compaction/compaction_thread.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "runtime/background_thread.hpp"
#include "runtime/check.hpp"

namespace lance::actors {

// -- on the threads of shards ----------------------------------------------------------------

compaction_thread::client::~client() {
  {
    std::unique_lock hold{thread_.mutex_};
    if (busy_ && std::exchange(thread_.next_, nullptr))
      busy_ = false;
    thread_.changed_.wait(hold, [this] { return !busy_; });
  }
  end_turn();
}

bool compaction_thread::client::take_turn() {
  const std::lock_guard hold{thread_.mutex_};
  auto& turns = thread_.turns_;
  if (!std::ranges::contains(turns, this))
    turns.push_back(this);
  return turns.front() == this;
}

void compaction_thread::client::end_turn() {
  const std::lock_guard hold{thread_.mutex_};
  LANCE_CHECK(!busy_);
  auto& turns = thread_.turns_;
  const bool had_turn = !turns.empty() && turns.front() == this;
  std::erase(turns, this);
  if (had_turn && !turns.empty())
    turns.front()->waker_();
}

void compaction_thread::client::start(step work, bool urgent) {
  {
    const std::lock_guard hold{thread_.mutex_};
    LANCE_CHECK(!busy_ && !thread_.turns_.empty() && thread_.turns_.front() == this);
    busy_ = true;
    thread_.next_ = std::move(work);
    thread_.urgent_ = urgent;
    if (!thread_.thread_.joinable())
      thread_.thread_ = std::thread{&compaction_thread::loop, &thread_};
  }
  thread_.changed_.notify_all();
}

bool compaction_thread::client::busy() const {
  const std::lock_guard hold{thread_.mutex_};
  return busy_;
}

void compaction_thread::client::skip_pause() {
  const std::lock_guard hold{thread_.mutex_};
  if (!busy_ || !thread_.next_)
    return;
  thread_.skip_pause_ = true;
  thread_.changed_.notify_all();
}

compaction_thread::~compaction_thread() {
  {
    const std::lock_guard hold{mutex_};
    stop_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable())
    thread_.join();
}

// -- on the compaction thread ----------------------------------------------------------------

void compaction_thread::loop() {
  runtime::become_background_thread("lance-compact");
  for (;;) {
    std::unique_lock hold{mutex_};
    changed_.wait(hold, [this] { return next_ || stop_; });
    if (stop_)
      return;
    const auto work = std::exchange(next_, nullptr);
    const bool urgent = urgent_;
    skip_pause_ = false;
    hold.unlock();
    run(work, urgent);
  }
}

void compaction_thread::run(const step& work, bool urgent) {
  (void)take_commits(); // The commits before a step may be those of another load.
  const auto began_ns = clock_.steady_ns();
  const bool unpaced = max_bytes_per_s_ == 0 && (urgent || pace_.is_idle(began_ns));
  const auto bytes =
      work(unpaced ? compaction_pace::long_step_bytes : compaction_pace::short_step_bytes);
  const auto ended_ns = clock_.steady_ns();
  {
    const std::lock_guard hold{mutex_};
    turns_.front()->busy_ = false;
    turns_.front()->waker_();
  }
  changed_.notify_all();

  pace_.add(take_commits(), ended_ns);
  const auto step_ns = ended_ns - began_ns;
  const auto allowed_ns = max_bytes_per_s_ == 0 ? 0 : bytes * s_in_ns / max_bytes_per_s_;
  const auto pause_ns = std::max(urgent ? 0 : pace_.pause_ns(step_ns, bytes, ended_ns),
                                 allowed_ns - std::min(allowed_ns, step_ns));
  if (pause_ns == 0)
    return;
  const bool probes = !urgent && pace_.take_probe(ended_ns);
  sleep(std::max(pause_ns, probes ? compaction_pace::probe_ns / 2 : 0));
  pace_.add(take_commits(), clock_.steady_ns());
  if (!probes)
    return;
  sleep(compaction_pace::probe_ns / 2);
  const auto undisturbed = take_commits();
  pace_.add_undisturbed(undisturbed);
  pace_.add(undisturbed, clock_.steady_ns());
}

void compaction_thread::sleep(std::uint64_t ns) {
  std::unique_lock hold{mutex_};
  changed_.wait_for(hold, std::chrono::nanoseconds{ns}, [this] { return skip_pause_ || stop_; });
}

// The metrics have these latencies anyway, so pacing costs producers nothing. A follower
// acknowledges no batch to a producer, but its leader waits for its flushes.
runtime::histogram_snapshot compaction_thread::take_commits() {
  auto all = metrics_.snapshot(runtime::histogram::ack_latency);
  all += metrics_.snapshot(runtime::histogram::io_flush_latency);
  return all.since(std::exchange(commits_, all));
}

} // namespace lance::actors
