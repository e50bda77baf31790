#include "cluster/remote/course_loop.hpp"

#include <algorithm>
#include <utility>

namespace lance::cluster {

/// A waiter lies in the frame of a suspended course, and leaves both lists when that is destroyed.
struct course_loop::waiter {
  waiter(course_loop& owner, std::uint64_t due_ns)
      : loop(owner), turn(owner.due_.emplace(due_ns, this)) {}
  waiter(const waiter&) = delete;
  ~waiter() {
    loop.due_.erase(turn);
    if (event != nullptr)
      event->waiters_.erase(place);
  }

  struct suspension : std::suspend_always {
    void await_suspend(std::coroutine_handle<> suspended) const noexcept { *course = suspended; }
    std::coroutine_handle<>* course;
  };
  suspension suspend() noexcept { return {{}, &course}; }

  course_loop& loop;
  decltype(due_)::iterator turn;
  std::coroutine_handle<> course;
  course_event* event = nullptr;
  std::list<waiter*>::iterator place;
  bool notified = false;
};

namespace {

class offloaded_job final : public runtime::blocking_job {
 public:
  offloaded_job(course_workers& workers, const std::function<void(const stop_flag&)>& work,
                course_event& finished)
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
  course_workers& workers_;
  const std::function<void(const stop_flag&)>& work_;
  course_event& finished_;
  stop_flag stop_{false};
  bool done_ = false;
};

} // namespace

void course_loop::turn() {
  // The resumed course destroys its waiter, which removes the entry.
  for (const auto now_ns = clock_.steady_ns(); next_turn_ns() <= now_ns;)
    due_.begin()->second->course.resume();
}

task<> course_loop::sleep(std::uint64_t duration_ns) {
  course_event never{*this};
  co_await never.wait(duration_ns);
}

task<> course_loop::run_on_worker(work_class kind, const work_function& work) {
  course_event finished{*this};
  offloaded_job job{workers_, work, finished};
  workers_.submit(kind, job);
  co_await finished.wait();
}

course_event::~course_event() {
  for (auto* each : waiters_)
    each->event = nullptr;
}

void course_event::notify() {
  pending_ = waiters_.empty();
  for (auto* each : std::exchange(waiters_, {})) {
    each->event = nullptr;
    each->notified = true;
    loop_.due_.erase(each->turn);
    each->turn = loop_.due_.emplace(loop_.clock_.steady_ns(), each);
  }
}

task<bool> course_event::wait(std::uint64_t timeout_ns) {
  const auto now_ns = loop_.clock_.steady_ns();
  course_loop::waiter own{loop_, now_ns + std::min(timeout_ns, forever_ns - now_ns)};
  own.event = this;
  own.place = waiters_.insert(waiters_.end(), &own);
  if (pending_)
    notify();
  co_await own.suspend();
  co_return own.notified;
}

void course_group::spawn(task<> course) {
  const auto place = running_.emplace(running_.end());
  *place = watch(std::move(course), place);
  place->begin();
}

task<> course_group::watch(task<> course, std::list<task<>>::iterator place) {
  co_await loop_.sleep(0);
  co_await course;
  course = task<>{}; // The assignment releases the course's parameters.
  ended_ = std::move(*place);
  running_.erase(place);
  changed_.notify();
}

task<> course_group::fewer_than(std::size_t count) {
  while (running_.size() >= count)
    co_await changed_.wait();
}

void course_group::clear() {
  std::exchange(running_, {}).clear();
  changed_.notify();
}

} // namespace lance::cluster
