#include "runtime/task_scheduler.hpp"

#include <algorithm>
#include <utility>

namespace lance::runtime {

/// Lives in the frame of a suspended task, and unregisters itself when the frame is destroyed.
struct task_scheduler::waiter {
  waiter(task_scheduler& owner, std::uint64_t due_ns)
      : scheduler(owner), turn(owner.due_.emplace(due_ns, this)) {}
  waiter(const waiter&) = delete;
  ~waiter() {
    scheduler.due_.erase(turn);
    if (event != nullptr)
      event->waiters_.erase(place);
  }

  struct suspension : std::suspend_always {
    void await_suspend(std::coroutine_handle<> suspended) const noexcept { *coroutine = suspended; }
    std::coroutine_handle<>* coroutine;
  };
  suspension suspend() noexcept { return {{}, &coroutine}; }

  task_scheduler& scheduler;
  decltype(due_)::iterator turn;
  std::coroutine_handle<> coroutine;
  task_event* event = nullptr;
  std::list<waiter*>::iterator place;
  bool notified = false;
};

namespace {

class offloaded_job final : public blocking_job {
 public:
  offloaded_job(task_workers& workers, const std::function<void(const stop_flag&)>& work,
                task_event& finished)
      : workers_(workers), work_(work), finished_(finished) {}
  offloaded_job(const offloaded_job&) = delete;
  ~offloaded_job() {
    stop_ = true;
    if (!done_)
      workers_.withdraw(*this);
  }

  void run() override { work_(stop_); }
  void finish() override {
    done_ = true;
    finished_.notify();
  }

 private:
  task_workers& workers_;
  const std::function<void(const stop_flag&)>& work_;
  task_event& finished_;
  stop_flag stop_{false};
  bool done_ = false;
};

} // namespace

void task_scheduler::turn() {
  // The resumed task destroys its waiter, which removes the entry.
  for (const auto now_ns = clock_.steady_ns(); next_turn_ns() <= now_ns;)
    due_.begin()->second->coroutine.resume();
}

task<> task_scheduler::sleep(std::uint64_t duration_ns) {
  task_event never{*this};
  co_await never.wait(duration_ns);
}

task<> task_scheduler::run_on_worker(work_class kind, const work_function& work) {
  task_event finished{*this};
  offloaded_job job{workers_, work, finished};
  workers_.submit(kind, job);
  co_await finished.wait();
}

task_event::~task_event() {
  for (auto* each : waiters_)
    each->event = nullptr;
}

void task_event::notify() {
  pending_ = waiters_.empty();
  for (auto* each : std::exchange(waiters_, {})) {
    each->event = nullptr;
    each->notified = true;
    scheduler_.due_.erase(each->turn);
    each->turn = scheduler_.due_.emplace(scheduler_.clock_.steady_ns(), each);
  }
}

task<bool> task_event::wait(std::uint64_t timeout_ns) {
  const auto now_ns = scheduler_.clock_.steady_ns();
  task_scheduler::waiter own{scheduler_, now_ns + std::min(timeout_ns, forever_ns - now_ns)};
  own.event = this;
  own.place = waiters_.insert(waiters_.end(), &own);
  if (pending_)
    notify();
  co_await own.suspend();
  co_return own.notified;
}

void task_group::spawn(task<> coroutine) {
  const auto place = running_.emplace(running_.end());
  *place = watch(std::move(coroutine), place);
  place->begin();
}

task<> task_group::watch(task<> coroutine, std::list<task<>>::iterator place) {
  co_await scheduler_.sleep(0);
  co_await coroutine;
  coroutine = task<>{}; // The assignment releases the task's parameters.
  ended_ = std::move(*place);
  running_.erase(place);
  changed_.notify();
}

task<> task_group::fewer_than(std::size_t count) {
  while (running_.size() >= count)
    co_await changed_.wait();
}

void task_group::clear() {
  std::exchange(running_, {}).clear();
  changed_.notify();
}

} // namespace lance::runtime
