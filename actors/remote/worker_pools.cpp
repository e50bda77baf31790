#include "actors/remote/worker_pools.hpp"

#include <span>
#include <system_error>

#include "runtime/background_thread.hpp"
#include "runtime/log.hpp"

namespace lance::actors::remote {

namespace {

/// One worker computes while the other waits for the disk.
constexpr std::size_t workers_of_a_class = 2;

} // namespace

worker_pools::worker_pools(std::function<void()> wake)
    : wake_(std::move(wake)), work_{{{"remote-verify", workers_of_a_class, false},
                                     {"remote-prepare", workers_of_a_class, true}}},
      requests_{
          {{"remote-load", requests_at_once(cluster::remote::request_class::load), false},
           {"remote-upload", requests_at_once(cluster::remote::request_class::upload), true},
           {"remote-control", requests_at_once(cluster::remote::request_class::control), false}}} {}

worker_pools::~worker_pools() {
  {
    const std::lock_guard lock{mutex_};
    closing_ = true;
  }
  for (const auto pools : {std::span<pool>{work_}, std::span<pool>{requests_}})
    for (auto& each : pools) {
      each.wanted.notify_all();
      for (auto& thread : each.threads)
        thread.join();
    }
}

void worker_pools::submit(runtime::work_class kind, runtime::blocking_job& job) {
  enqueue(work_[static_cast<std::size_t>(kind)], job);
}

void worker_pools::submit(cluster::remote::request_class kind, runtime::blocking_job& job) {
  enqueue(requests_[static_cast<std::size_t>(kind)], job);
}

void worker_pools::enqueue(pool& to, runtime::blocking_job& job) {
  const std::lock_guard lock{mutex_};
  to.waiting.push_back(&job);
  grow(to);
  to.wanted.notify_one();
}

void worker_pools::grow(pool& which) {
  if (which.threads.size() >= std::min(which.threads_max, which.busy + which.waiting.size()))
    return;
  try {
    which.threads.emplace_back([this, &which] { serve(which); });
  } catch (const std::system_error& refusal) {
    if (which.threads.empty())
      runtime::log(runtime::log_level::warning, "remote_worker_not_started",
                   {{"name", which.name}, {"error", refusal.what()}});
  }
}

void worker_pools::serve(pool& own) {
  runtime::block_thread_signals();
  runtime::become_background_thread(own.name);
  if (own.low_priority)
    runtime::lower_thread_priority();
  std::unique_lock lock{mutex_};
  for (;;) {
    own.wanted.wait(lock, [&] { return closing_ || !own.waiting.empty(); });
    if (closing_)
      return;
    auto* const job = own.waiting.front();
    own.waiting.pop_front();
    running_.insert(job);
    ++own.busy;
    lock.unlock();
    job->run();
    lock.lock();
    --own.busy;
    running_.erase(job);
    ran_.push_back(job);
    lock.unlock();
    job_ended_.notify_all();
    wake_();
    lock.lock();
  }
}

void worker_pools::withdraw(runtime::blocking_job& job) {
  std::unique_lock lock{mutex_};
  for (auto& each : work_)
    std::erase(each.waiting, &job);
  job_ended_.wait(lock, [&] { return !running_.contains(&job); });
  std::erase(ran_, &job);
}

void worker_pools::deliver() {
  std::unique_lock lock{mutex_};
  for (const auto pools : {std::span<pool>{work_}, std::span<pool>{requests_}})
    for (auto& each : pools)
      grow(each);
  while (!ran_.empty()) {
    auto* const job = ran_.front();
    ran_.pop_front();
    lock.unlock();
    job->finish();
    lock.lock();
  }
}

} // namespace lance::actors::remote
