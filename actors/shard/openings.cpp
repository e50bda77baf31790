#include "actors/shard/openings.hpp"

#include <algorithm>

#include "actors/shard/shard_host.hpp"
#include "runtime/log.hpp"
#include "storage/node/set_back_note.hpp"

namespace lance::actors {

void opening::run() {
  // A topic may have been deleted, and created again, while this node was away.
  const auto moved = home.home_.set_aside_other(wanted.policy.directory, wanted.policy.log);
  if (moved && *moved)
    runtime::log(runtime::log_level::warning, "outdated_log_quarantined",
                 {{"log", wanted.policy.log.value}, {"directory", **moved}});
  const auto set_back_ms = [this]() -> std::uint64_t {
    if (!storage::holds_coordinator_log(wanted.policy.directory))
      return 0;
    const auto note = storage::read_set_back_note(*home.environment_.door, home.home_.path());
    return note ? note->wall_ms : 0;
  };
  const auto before_ms = set_back_ms();
  outcome = cluster::open_replica(home.environment_, wanted.policy, identity);
  sets_back = set_back_ms() != before_ms;
}

void opening::finish() {
  home.done(*this);
}

void openings::add(const open_log& wanted) {
  const auto log = wanted.policy.log.value;
  all_.emplace(log, std::make_unique<opening>(*this, wanted));
  waiting_.push_back(log);
  begin_some();
}

opening* openings::find(log_id log) noexcept {
  const auto found = all_.find(log.value);
  return found == all_.end() ? nullptr : found->second.get();
}

void openings::urge(log_id log) {
  if (const auto* one = find(log); one != nullptr && !one->begun)
    waiting_.push_front(log.value);
}

void openings::begin_some() {
  while (!waiting_.empty()) {
    auto* next = find(log_id{waiting_.front()});
    const auto idle = std::ranges::find(busy_, false);
    if (next != nullptr && !next->begun && idle == busy_.end())
      return;
    waiting_.pop_front();
    if (next == nullptr || next->begun)
      continue;
    next->worker = static_cast<std::size_t>(idle - busy_.begin());
    next->begun = *idle = true;
    host_.begins(*next);
    if (next->worker == 0) {
      runners_.helper().submit(*next);
      continue;
    }
    while (threads_.size() < next->worker)
      threads_.push_back(runners_.start_thread(waker_, context_, {}));
    threads_[next->worker - 1]->submit(*next);
  }
}

void openings::done(opening& which) {
  busy_[which.worker] = false;
  auto handed_over = all_.extract(which.wanted.policy.log.value);
  begin_some();
  host_.opened(std::move(handed_over.mapped()));
}

void openings::deliver() {
  for (std::size_t i = 0; i < threads_.size(); ++i) // finish() may add some
    threads_[i]->deliver();
  if (all_.empty())
    threads_.clear();
}

} // namespace lance::actors
