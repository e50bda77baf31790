#include "runtime/lane.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <future>

#include <pthread.h>
#include <sched.h>
#include <unistd.h>

#include "runtime/check.hpp"
#include "runtime/log.hpp"
#include "runtime/types.hpp"

namespace lance::runtime {

namespace {

thread_local lane* this_lane = nullptr;

// Looking around this long before blocking, where a lane has a CPU of its own: a wake-up of a
// blocked thread costs 10 us and more, and the answer to what was just submitted often comes within
// this time. Elsewhere somebody else may need the CPU, who may be the one that has the answer.
constexpr std::uint64_t look_around_ns = 20 * us_in_ns;
// A parked lane looks up at least this often, so that no lost wake-up can stall it for ever.
constexpr std::uint64_t longest_park_ns = 500 * ms_in_ns;
// Memory that was not needed for so long is given back.
constexpr std::uint64_t release_every_ns = 10 * s_in_ns;
// Rounds of actor work before the kernel is asked again.
constexpr int rounds_per_turn = 8;
constexpr int jobs_per_round = 8;
constexpr std::size_t messages_per_job = 256;

constexpr auto later = [](const auto& a, const auto& b) { return a.deadline_ns > b.deadline_ns; };

} // namespace

lane* lane::current() noexcept {
  return this_lane;
}

lane::lane(caf::actor_system& owner, const lane_options& options)
    : caf::execution_unit(&owner), options_(options) {}

lane::~lane() {
  LANCE_CHECK(!thread_.joinable(), options_.number);
}

result<> lane::start() {
  std::promise<result<>> prepared;
  auto outcome = prepared.get_future();
  thread_ = std::thread{[this, &prepared] {
    this_lane = this;
    pin();
    ::pthread_getcpuclockid(::pthread_self(), &cpu_clock_);
    stat_path_ = "/proc/self/task/" + std::to_string(::gettid()) + "/stat";
    ::pthread_setname_np(::pthread_self(),
                         ("lance-lane" + std::to_string(options_.number)).c_str());
    auto stands = prepare();
    const bool failed = !stands.has_value();
    prepared.set_value(stands);
    if (failed)
      return;
    system().thread_started();
    set_close_policy(close_policy::deferred);
    prefault_pools_with(helper_.get());
    run();
    prefault_pools_with(nullptr);
    system().thread_terminates();
  }};
  auto stands = outcome.get();
  if (!stands)
    thread_.join();
  return stands;
}

// Newer kernels count a ring's own memory against RLIMIT_MEMLOCK: where little may be locked, a
// shallower ring does the same work with more entries into the kernel. Without any, the fallback,
// whatever stands in the way.
result<> lane::prepare_ring() {
  constexpr unsigned least_depth = 64;
  error refusal{errc::io_failed, ENOMEM};
  for (auto depth = options_.submission_depth; depth >= least_depth && refusal.system == ENOMEM;
       depth /= 2) {
    refusal = {};
    auto ring = uring::make(options_.capabilities, {.submission_depth = depth});
    if (!ring) {
      refusal = ring.error();
      continue;
    }
    auto made = make_uring_reactor(std::move(*ring), *receive_pool_);
    if (!made) {
      refusal = made.error();
      continue;
    }
    reactor_ = std::move(*made);
    register_pools();
    if (depth < options_.submission_depth)
      log(log_level::warning, "io_uring_depth_reduced",
          {{"lane", options_.number},
           {"depth", depth},
           {"remedy", "raise the limit of locked memory (RLIMIT_MEMLOCK)"}});
    return {};
  }
  log(log_level::warning, "lane_without_io_uring",
      {{"lane", options_.number},
       {"backend", "pwritev"},
       {"error", std::strerror(refusal.system)},
       {"remedy", refusal.system == ENOMEM
                      ? "raise the limit of locked memory (RLIMIT_MEMLOCK)"
                      : "run 'lance doctor'; Linux 6.1 or newer has all operations"}});
  return {};
}

void lane::register_pools() {
  for (auto* pool : options_.file_pools) {
    if (const auto done = ring()->register_pool(*pool); !done)
      note_unregistered(done.error().system != 0 ? done.error().system : EINVAL);
  }
}

void lane::prefault_pools_with(job_runner* helper) noexcept {
  for (auto* pool : options_.own_pools)
    pool->prefault_with(helper);
}

void lane::release_memory(std::uint64_t now_ns) {
  next_release_ns_ = now_ns + release_every_ns;
  for (auto* pool : options_.own_pools)
    pool->release_unused();
  reactor_->release_memory();
  if (auto* const of = ring())
    of->forget_released();
}

void lane::note_unregistered(int error) {
  if (error == 0 || registration_refusal_ != 0)
    return;
  registration_refusal_ = error;
  log(log_level::warning, "buffers_not_registered",
      {{"lane", options_.number},
       {"error", std::strerror(error)},
       {"remedy", "raise the limit of locked memory (RLIMIT_MEMLOCK) above io.buffer_bytes"}});
}

result<> lane::prepare() {
  auto pool = buffer_pool::make({.count = options_.receive_buffers,
                                 .buffer_bytes = options_.receive_buffer_bytes,
                                 .numa_node = options_.numa_node,
                                 .huge_pages = true});
  if (!pool)
    return tl::unexpected{pool.error()};
  receive_pool_ = std::move(*pool);
  receive_pool_->on_return([](void* self) { static_cast<lane*>(self)->notify(); }, this);
  if (options_.use_uring)
    if (auto made = prepare_ring(); !made)
      return made;
  if (reactor_ == nullptr) {
    auto made = make_epoll_reactor(*receive_pool_);
    if (!made)
      return tl::unexpected{made.error()};
    reactor_ = std::move(*made);
  }
  helper_ =
      std::make_unique<blocking_thread>([](void* self) { static_cast<lane*>(self)->notify(); },
                                        this, blocking_options{.closes = close_policy::bounded});
  return {};
}

void lane::stop() {
  if (!thread_.joinable())
    return;
  stop_.store(true);
  notify();
  thread_.join();
}

void lane::drain() {
  helper_.reset();
  const auto left = std::move(pollables_);
  pollables_.clear();
  for (auto* each : left)
    if (each != nullptr)
      each->lane_ended();
  while (auto* node = next_job())
    caf::scheduler::abstract_coordinator::cleanup_and_release(node->job);
  reactor_.reset();
}

void lane::exec_later(caf::resumable* job) {
  system().scheduler().enqueue(job);
}

void lane::schedule(lane_node& node) noexcept {
  if (this_lane == this) {
    push_local(node);
    return;
  }
  auto* head = inbox_.load(std::memory_order_relaxed);
  do {
    node.next = head;
  } while (!inbox_.compare_exchange_weak(head, &node, std::memory_order_release,
                                         std::memory_order_relaxed));
  notify();
}

void lane::notify() noexcept {
  if (this_lane == this)
    return;
  std::atomic_thread_fence(std::memory_order_seq_cst);
  if (parked_.load(std::memory_order_relaxed) && parked_.exchange(false, std::memory_order_acq_rel))
    reactor_->wake();
}

std::uint64_t lane::cpu_ns() const noexcept {
  timespec used{};
  ::clock_gettime(cpu_clock_, &used);
  return static_cast<std::uint64_t>(used.tv_sec) * s_in_ns +
         static_cast<std::uint64_t>(used.tv_nsec);
}

// The state follows the thread's name, which stands in parentheses.
bool lane::is_runnable() const {
  std::ifstream file{stat_path_};
  std::string line;
  std::getline(file, line);
  return line.find(") R ") != std::string::npos;
}

void lane::add(pollable& target) {
  pollables_.push_back(&target);
}

void lane::remove(pollable& target) {
  for (auto& each : pollables_)
    if (each == &target) {
      each = nullptr; // erased after the round: poll() may remove itself
      sweep_ = true;
    }
}

void lane::arm(lane_timer& timer, std::uint64_t deadline_ns) {
  deadline_ns = std::max<std::uint64_t>(deadline_ns, 1);
  if (timer.deadline_ns == deadline_ns)
    return; // it is in the heap already
  timer.deadline_ns = deadline_ns;
  timers_.push_back({timer.deadline_ns, &timer});
  std::push_heap(timers_.begin(), timers_.end(), later);
}

void lane::forget(lane_timer& timer) {
  timer.deadline_ns = 0;
  std::erase_if(timers_, [&](const due& each) { return each.timer == &timer; });
  std::make_heap(timers_.begin(), timers_.end(), later);
}

bool lane::expire_timers(std::uint64_t now_ns) {
  bool any = false;
  while (!timers_.empty() && timers_.front().deadline_ns <= now_ns) {
    const auto soonest = timers_.front();
    std::pop_heap(timers_.begin(), timers_.end(), later);
    timers_.pop_back();
    if (soonest.timer->deadline_ns != soonest.deadline_ns)
      continue; // disarmed or armed again since
    soonest.timer->deadline_ns = 0;
    soonest.timer->expired(now_ns);
    any = true;
  }
  return any;
}

void lane::pin() {
  if (options_.cpu < 0)
    return;
  cpu_set_t wanted;
  CPU_ZERO(&wanted);
  CPU_SET(static_cast<std::size_t>(options_.cpu), &wanted);
  // Placement only names CPUs this process may use; if one is taken away meanwhile the lane runs
  // on.
  ::sched_setaffinity(0, sizeof wanted, &wanted);
}

void lane::push_local(lane_node& node) noexcept {
  node.next = nullptr;
  if (tail_ != nullptr)
    tail_->next = &node;
  else
    head_ = &node;
  tail_ = &node;
}

void lane::take_inbox() noexcept {
  if (inbox_.load(std::memory_order_relaxed) == nullptr)
    return;
  auto* newest = inbox_.exchange(nullptr, std::memory_order_acquire);
  lane_node* oldest = nullptr;
  while (newest != nullptr) {
    auto* next = newest->next;
    newest->next = oldest;
    oldest = newest;
    newest = next;
  }
  while (oldest != nullptr) {
    auto* next = oldest->next;
    push_local(*oldest);
    oldest = next;
  }
}

lane_node* lane::next_job() noexcept {
  take_inbox();
  auto* node = head_;
  if (node != nullptr) {
    head_ = node->next;
    if (head_ == nullptr)
      tail_ = nullptr;
  }
  return node;
}

bool lane::run_jobs() {
  bool any = false;
  for (int i = 0; i < jobs_per_round; ++i) {
    auto* node = next_job();
    if (node == nullptr)
      break;
    any = true;
    auto* job = node->job;
    if (job->resume(this, messages_per_job) == caf::resumable::resume_later)
      push_local(*node);
    else
      intrusive_ptr_release(job);
  }
  return any;
}

bool lane::work_once() {
  bool any = false;
  // By index: a pollable's work may add further ones.
  for (std::size_t i = 0; i < pollables_.size(); ++i)
    if (pollables_[i] != nullptr)
      any = pollables_[i]->poll() || any;
  if (sweep_) {
    std::erase(pollables_, nullptr);
    sweep_ = false;
  }
  return run_jobs() || any;
}

namespace {

// Tells the processor that this thread spins, so that it leaves the core to its sibling thread.
void pause_in_spin() noexcept {
#if defined(__x86_64__)
  __builtin_ia32_pause();
#elif defined(__aarch64__)
  asm volatile("isb"); // Most cores treat `yield` as no operation.
#endif
}

} // namespace

// Reads the clock once in a turn, and once more where timers expired or the lane slept.
void lane::run() {
  std::uint64_t idle_since = 0;
  auto now_ns = clock_.steady_ns();
  for (;;) {
    const auto began = now_ns;
    turns_.store(turns() + 1, std::memory_order_relaxed); // No other thread writes it.
    bool progress = reactor_->turn();
    bool more = true;
    for (int round = 0; round < rounds_per_turn && more; ++round) {
      more = work_once();
      progress = progress || more;
    }
    more = (helper_->ready() && helper_->deliver()) || more;
    now_ns = clock_.steady_ns();
    if (expire_timers(now_ns)) {
      more = true;
      now_ns = clock_.steady_ns();
    }
    if (progress || more) {
      idle_since = 0;
      const auto took = now_ns - began;
      if (took > longest_turn_ns_.load(std::memory_order_relaxed))
        longest_turn_ns_.store(took, std::memory_order_relaxed);
    }
    if (more)
      continue;
    // Nothing is left to do here: waiting submits what was asked of the kernel, in one call.
    if (stop_.load(std::memory_order_relaxed)) {
      if (progress)
        continue;
      return;
    }
    if (now_ns >= next_release_ns_)
      release_memory(now_ns);
    if (idle_since == 0)
      idle_since = began;
    const auto looks_ns = options_.cpu >= 0 ? look_around_ns : 0;
    if (options_.idle == idle_policy::spin || began - idle_since < looks_ns) {
      pause_in_spin();
      continue;
    }
    now_ns = park(now_ns);
    idle_since = 0;
  }
}

// Returns the time when it ended.
std::uint64_t lane::park(std::uint64_t now_ns) {
  parked_.store(true, std::memory_order_relaxed);
  std::atomic_thread_fence(std::memory_order_seq_cst);
  bool work = stop_.load() || inbox_.load() != nullptr || helper_->ready() || reactor_->ready();
  for (auto* each : pollables_)
    work = work || (each != nullptr && each->ready());
  if (!work) {
    auto limit = longest_park_ns;
    if (!timers_.empty()) {
      const auto soonest = timers_.front().deadline_ns;
      limit = soonest <= now_ns ? 0 : std::min(limit, soonest - now_ns);
    }
    if (limit > 0) {
      parks_.fetch_add(1, std::memory_order_relaxed);
      reactor_->wait(limit);
      if (const auto* of = ring(); of != nullptr)
        note_unregistered(of->registration_refusal());
      now_ns = clock_.steady_ns();
    }
  }
  parked_.store(false, std::memory_order_relaxed);
  return now_ns;
}

} // namespace lance::runtime
