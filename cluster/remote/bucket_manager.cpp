#include "cluster/remote/bucket_manager.hpp"

#include "runtime/backoff.hpp"

#include <algorithm>
#include <utility>

namespace lance::cluster::remote {

namespace {

constexpr std::size_t bucket_changes_max = 8;
/// Queue timeout of an admin command, shorter than the client's timeout.
constexpr std::uint64_t bucket_change_wait_ns = 15 * s_in_ns;
/// Intervals after which the sweep checks for delayed PUTs.
constexpr std::uint64_t intervals_of_late_put = 10;

/// A periodic task waits for its interval after a success, and backs off from 1 s after a failure.
class manager_pauses {
 public:
  manager_pauses(std::uint64_t interval_ns, std::uint64_t seed) noexcept
      : interval_ns_(interval_ns), retries_(s_in_ns, interval_ns, seed) {}

  [[nodiscard]] std::uint64_t after(bool succeeded) noexcept {
    if (succeeded)
      retries_.reset();
    return succeeded ? interval_ns_ : retries_.next_ns();
  }

 private:
  std::uint64_t interval_ns_;
  runtime::backoff retries_;
};

tl::unexpected<bucket_refusal> manager_is_busy() {
  return tl::unexpected{bucket_refusal{
      errc::io_failed, "earlier requests still wait for the store: see lnc remote status"}};
}

} // namespace

bucket_manager::bucket_manager(runtime::task_scheduler& scheduler, object_store& store,
                               manager_host& host, std::uint64_t interval_ns)
    : scheduler_(scheduler), store_(store), host_(host), interval_ns_(interval_ns),
      watch_(scheduler, store, interval_ns), states_(scheduler, store, watch_, host),
      ownership_(scheduler, store, watch_, host), meta_due_(scheduler), groups_due_(scheduler),
      sweep_due_(scheduler), tasks_(scheduler) {
  watch_.on_change([this] { watch_changed(); });
  tasks_.spawn(watch_.run());
  tasks_.spawn(manage_meta());
  tasks_.spawn(manage_groups());
  tasks_.spawn(sweep());
}

// A change of leader, epoch or write permission triggers a snapshot immediately.
void bucket_manager::watch_changed() {
  const bool may_write = watch_.may_write();
  if (may_write != could_write_ || watch_.state() != seen_state_) {
    meta_due_.notify();
    groups_due_.notify();
  }
  could_write_ = may_write;
  seen_state_ = watch_.state();
  if (listener_)
    listener_();
}

void bucket_manager::change(wire::bucket_change asked, change_reply reply) {
  if (changes_.size() >= bucket_changes_max)
    return reply(manager_is_busy());
  changes_.push_back({std::move(asked), std::move(reply), scheduler_.clock().steady_ns()});
  meta_due_.notify();
}

task<> bucket_manager::manage_meta() {
  for (manager_pauses pauses{interval_ns_, scheduler_.clock().steady_ns()};;) {
    for (; !changes_.empty(); changes_.pop_front())
      co_await run_change(changes_.front());
    const bool claimed = co_await ownership_.claim();
    const bool stored = co_await states_.store(meta_state_log);
    sweep_due_.notify();
    co_await meta_due_.wait(pauses.after(claimed && stored));
  }
}

// The operator may destroy the previous cluster right after an adoption, so try to upload a
// snapshot before responding.
task<> bucket_manager::run_change(waiting_change change) {
  if (scheduler_.clock().steady_ns() - change.since_ns > bucket_change_wait_ns) {
    change.reply(manager_is_busy());
    co_return;
  }
  auto outcome = co_await ownership_.change(change.asked);
  if (outcome && outcome->done)
    co_await states_.store(meta_state_log);
  change.reply(std::move(outcome));
}

task<> bucket_manager::manage_groups() {
  for (manager_pauses pauses{interval_ns_, scheduler_.clock().steady_ns()};;) {
    bool stored_all = true;
    for (std::uint32_t number = 0; watch_.state() && number < watch_.state()->group_logs;
         ++number) {
      const log_id log{internal_logs + number};
      const bool stored = co_await states_.store(log);
      stored_all = stored_all && stored;
    }
    co_await groups_due_.wait(pauses.after(stored_all));
  }
}

// The sweep is a separate task, so that a long one does not delay snapshots.
task<> bucket_manager::sweep() {
  std::optional<bucket_sweep> current;
  for (std::pair<term, uuid> made_for;;) {
    co_await sweep_due_.wait();
    auto view = states_.stored_view();
    if (view == nullptr || !watch_.state() || !watch_.state()->leads) {
      current.reset();
      host_.kept_folders_counted(0);
      continue;
    }
    const std::pair now{*watch_.state()->leads, view->ownership.store};
    if (std::exchange(made_for, now) != now || !current)
      current.emplace(scheduler_, store_, watch_, host_, intervals_of_late_put * interval_ns_);
    co_await current->round(std::move(view));
  }
}

} // namespace lance::cluster::remote
