#include "cluster/remote/owner_watch.hpp"

#include <algorithm>

#include "runtime/backoff.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster::remote {

using wire::remote_standing;

owner_watch::owner_watch(runtime::task_scheduler& scheduler, object_store& store,
                         std::uint64_t interval_ns)
    : scheduler_(scheduler), bucket_(scheduler, store, request_class::control),
      interval_ns_(interval_ns), read_due_(scheduler), granted_(scheduler) {}

task<> owner_watch::run() {
  // Uploads wait for the permission, so the first read after an outage must come soon.
  constexpr std::uint64_t retry_max_ns = 10 * s_in_ns;
  runtime::backoff retries{s_in_ns, std::min(retry_max_ns, interval_ns_),
                           scheduler_.clock().steady_ns()};
  while (true) {
    bool failed = false;
    if (state_) {
      const auto response = co_await read();
      failed = !response && response.error().fault != store_fault::missing;
    }
    if (!failed)
      retries.reset();
    const auto pause_ns = failed ? retries.next_ns() : interval_ns_;
    co_await read_due_.wait(pause_ns);
  }
}

void owner_watch::set_state(const std::optional<bucket_state>& state) {
  if (state && (!state_ || state->ownership.store != state_->ownership.store)) {
    // An earlier read may have seen the object before it got this id.
    if (const auto owner = found(); !owner || owner->store != state->ownership.store) {
      last_.reset();
      reads_outdated_ = reads_begun_;
    }
    is_occupied_ = false;
    read_due_.notify();
  }
  state_ = state;
  changed();
}

task<> owner_watch::permission() {
  while (!may_write())
    co_await granted_.wait();
}

task<store_outcome> owner_watch::read() {
  const auto number = ++reads_begun_;
  const auto asked_ns = scheduler_.clock().steady_ns();
  auto request = bucket_.get(owner_key, owner_bytes_max);
  auto response = co_await request;
  if (number > reads_outdated_ && (response || response.error().fault == store_fault::missing)) {
    reads_outdated_ = number;
    last_ = reading{asked_ns, response.has_value(), {}};
    if (response)
      last_->owner = parse_owner(as_text(response->bytes));
  }
  changed();
  co_return response;
}

task<bool> owner_watch::confirm() {
  const auto response = co_await read();
  co_return response.has_value() && may_write();
}

void owner_watch::note_occupied() {
  is_occupied_ = true;
  changed();
}

remote_standing owner_watch::standing() const {
  if (!state_)
    return remote_standing::unknown;
  const auto hold = state_->ownership.hold;
  if (hold == bucket_hold::new_cluster)
    return runtime::planted(runtime::plant::remote_new_cluster_sweeps) ? remote_standing::owner
                                                                       : remote_standing::restored;
  if (hold == bucket_hold::copied || state_->is_copy)
    return remote_standing::copied;
  return last_ ? validate_owner() : remote_standing::unknown;
}

remote_standing owner_watch::validate_owner() const {
  const auto& owner = last_->owner;
  const auto& store = state_->ownership.store;
  const bool names_other = last_->exists && (!owner || owner->cluster != state_->cluster);
  if (is_nil(store))
    return names_other || is_occupied_ ? remote_standing::foreign : remote_standing::unknown;
  if (!last_->exists)
    return remote_standing::missing;
  if ((names_other || owner->store != store) &&
      !runtime::planted(runtime::plant::remote_foreign_owner_ignored))
    return remote_standing::foreign;
  const auto expiry_ns = last_->asked_ns + 2 * interval_ns_ + 60 * s_in_ns;
  return scheduler_.clock().steady_ns() < expiry_ns ? remote_standing::owner
                                                    : remote_standing::unknown;
}

void owner_watch::changed() {
  if (may_write())
    granted_.notify();
  if (listener_)
    listener_();
}

} // namespace lance::cluster::remote
