#include "cluster/remote/bucket_keeper.hpp"

#include <algorithm>
#include <utility>

namespace lance::cluster {

namespace {

constexpr std::size_t bucket_changes_max = 8;
/// A command that has waited so long is dropped, because its client is about to give up.
constexpr std::uint64_t bucket_change_wait_ns = 15 * s_in_ns;
/// The sweep looks for late PUTs after so many intervals.
constexpr std::uint64_t intervals_of_late_put = 10;

/// A course waits for a whole interval, but after failures for 1 s, 2 s, 4 s and so on.
class keeper_pauses {
 public:
  explicit keeper_pauses(std::uint64_t interval_ns) noexcept : interval_ns_(interval_ns) {}

  [[nodiscard]] std::uint64_t after(bool succeeded) noexcept {
    retry_ns_ = succeeded ? 0 : std::min(std::max(2 * retry_ns_, s_in_ns), interval_ns_);
    return succeeded ? interval_ns_ : retry_ns_;
  }

 private:
  std::uint64_t interval_ns_;
  std::uint64_t retry_ns_ = 0;
};

tl::unexpected<bucket_refusal> keeper_is_busy() {
  return tl::unexpected{bucket_refusal{
      errc::io_failed, "earlier requests still wait for the store: see lnc remote status"}};
}

} // namespace

bucket_keeper::bucket_keeper(course_loop& loop, object_store& store, keeper_host& host,
                             std::uint64_t interval_ns)
    : loop_(loop), store_(store), host_(host), interval_ns_(interval_ns),
      watch_(loop, store, interval_ns), states_(loop, store, watch_, host),
      ownership_(loop, store, watch_, host), meta_due_(loop), groups_due_(loop), sweep_due_(loop),
      courses_(loop) {
  watch_.on_change([this] { watch_changed(); });
  courses_.spawn(watch_.run());
  courses_.spawn(keep_meta());
  courses_.spawn(keep_groups());
  courses_.spawn(sweep());
}

// A new leader, a new history and a new permission are stored at once.
void bucket_keeper::watch_changed() {
  const bool may_write = watch_.may_write();
  if (may_write != could_write_ || watch_.facts() != seen_facts_) {
    meta_due_.notify();
    groups_due_.notify();
  }
  could_write_ = may_write;
  seen_facts_ = watch_.facts();
  if (listener_)
    listener_();
}

void bucket_keeper::change(wire::bucket_change asked, change_reply reply) {
  if (changes_.size() >= bucket_changes_max)
    return reply(keeper_is_busy());
  changes_.push_back({asked, std::move(reply), loop_.clock().steady_ns()});
  meta_due_.notify();
}

task<> bucket_keeper::keep_meta() {
  for (keeper_pauses pauses{interval_ns_};;) {
    for (; !changes_.empty(); changes_.pop_front())
      co_await run_change(changes_.front());
    const bool claimed = co_await ownership_.claim();
    const bool stored = co_await states_.store(meta_state_log);
    sweep_due_.notify();
    co_await meta_due_.wait(pauses.after(claimed && stored));
  }
}

// The operator may destroy the previous cluster after an adoption, so its state is stored before
// the answer if the store allows that.
task<> bucket_keeper::run_change(waiting_change change) {
  if (loop_.clock().steady_ns() - change.since_ns > bucket_change_wait_ns) {
    change.reply(keeper_is_busy());
    co_return;
  }
  auto outcome = co_await ownership_.change(change.asked);
  if (outcome && outcome->done)
    co_await states_.store(meta_state_log);
  change.reply(std::move(outcome));
}

task<> bucket_keeper::keep_groups() {
  for (keeper_pauses pauses{interval_ns_};;) {
    bool stored_all = true;
    for (std::uint32_t number = 0; watch_.facts() && number < watch_.facts()->group_logs;
         ++number) {
      const log_id log{internal_logs + number};
      const bool stored = co_await states_.store(log);
      stored_all = stored_all && stored;
    }
    co_await groups_due_.wait(pauses.after(stored_all));
  }
}

// A long sweep runs beside the states, which therefore stay recent.
task<> bucket_keeper::sweep() {
  std::optional<bucket_sweep> current;
  for (std::pair<term, uuid> made_for;;) {
    co_await sweep_due_.wait();
    auto view = states_.stored_view();
    if (view == nullptr || !watch_.facts() || !watch_.facts()->leads) {
      current.reset();
      host_.kept_folders_counted(0);
      continue;
    }
    const std::pair now{*watch_.facts()->leads, view->ownership.store};
    if (std::exchange(made_for, now) != now || !current)
      current.emplace(loop_, store_, watch_, host_, intervals_of_late_put * interval_ns_);
    co_await current->round(std::move(view));
  }
}

} // namespace lance::cluster
