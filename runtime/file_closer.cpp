#include "runtime/file_closer.hpp"

#include <atomic>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>

#include "runtime/background_thread.hpp"
#include "runtime/descriptor.hpp"

namespace lance::runtime {

namespace {

constexpr std::uint64_t bounded_closes_max = 256;

thread_local close_policy own_close_policy = close_policy::direct;

struct close_queue {
  [[noreturn]] void run() {
    become_background_thread("lance-close");
    block_thread_signals();
    std::unique_lock lock{mutex};
    for (;;) {
      changed.wait(lock, [this] { return !waiting.empty(); });
      auto next = std::move(waiting.front());
      waiting.pop_front();
      lock.unlock();
      next.reset();
      lock.lock();
      ++closed;
      changed.notify_all();
    }
  }

  std::once_flag started;
  std::mutex mutex; // It is never held during a close.
  std::condition_variable changed;
  std::deque<std::shared_ptr<void>> waiting;
  std::atomic<std::uint64_t> added{0};
  std::atomic<std::uint64_t> closed{0};
};

// The queue is never destroyed, because its thread runs until the process exits.
close_queue& the_close_queue() {
  static auto& queue = *new close_queue;
  return queue;
}

} // namespace

void set_close_policy(close_policy policy) {
  std::call_once(the_close_queue().started,
                 [] { std::thread{[] { the_close_queue().run(); }}.detach(); });
  own_close_policy = policy;
}

bool defers_closes() noexcept {
  if (own_close_policy != close_policy::bounded)
    return own_close_policy == close_policy::deferred;
  const auto& queue = the_close_queue();
  return queue.added < queue.closed + bounded_closes_max;
}

void close_later(std::shared_ptr<void> owner) {
  auto& queue = the_close_queue();
  {
    const std::lock_guard lock{queue.mutex};
    queue.waiting.push_back(std::move(owner));
    ++queue.added;
  }
  queue.changed.notify_all();
}

void close_file(int number) {
  if (descriptor file{number}; file && defers_closes())
    close_later(std::make_shared<descriptor>(std::move(file)));
}

void await_closes() {
  auto& queue = the_close_queue();
  std::unique_lock lock{queue.mutex};
  queue.changed.wait(lock, [&queue, end = queue.added.load()] { return queue.closed >= end; });
}

} // namespace lance::runtime
