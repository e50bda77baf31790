#include "actors/ops/http_workers.hpp"

#include <csignal>
#include <system_error>
#include <utility>

#include "runtime/background_thread.hpp"

namespace lance::actors {

std::thread start_http_thread(std::function<void()> body) {
  // The new thread inherits the mask, and so leaves all signals to the main thread.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  auto started = [&] {
    try {
      return std::thread{std::move(body)};
    } catch (const std::system_error&) {
      return std::thread{};
    }
  }();
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return started;
}

http_workers::~http_workers() {
  {
    const std::scoped_lock lock{guard_};
    stopping_ = true;
  }
  changed_.notify_all();
  for (auto& each : threads_)
    each.join();
}

bool http_workers::add_thread() {
  if (threads_.size() == threads_max_)
    return false;
  auto started = start_http_thread([this] { work(); });
  if (!started.joinable())
    return false;
  threads_.push_back(std::move(started));
  return true;
}

void http_workers::start_all() {
  const std::scoped_lock lock{guard_};
  while (add_thread()) {
  }
}

bool http_workers::submit(std::function<void()> job, std::uint64_t key) {
  {
    const std::scoped_lock lock{guard_};
    if (running_ + waiting_.size() >= threads_.size())
      add_thread();
    if (threads_.empty() || waiting_.size() >= waiting_max_)
      return false;
    waiting_.push_back({key, std::move(job)});
  }
  changed_.notify_one();
  return true;
}

void http_workers::cancel(std::uint64_t key) {
  const std::scoped_lock lock{guard_};
  std::erase_if(waiting_, [key](const waiting_job& each) { return each.key == key; });
}

void http_workers::pause(bool paused) {
  const std::scoped_lock lock{guard_};
  if (std::exchange(paused_, paused) && !paused)
    changed_.notify_all();
}

void http_workers::work() {
  if (background_name_ != nullptr)
    runtime::become_background_thread(background_name_);
  std::unique_lock lock{guard_};
  while (true) {
    changed_.wait(lock, [this] { return stopping_ || (!waiting_.empty() && !paused_); });
    if (stopping_)
      return;
    const auto job = std::move(waiting_.front().run);
    waiting_.pop_front();
    ++running_;
    lock.unlock();
    job();
    lock.lock();
    --running_;
  }
}

} // namespace lance::actors
