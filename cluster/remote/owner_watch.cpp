#include "cluster/remote/owner_watch.hpp"

#include <algorithm>

#include "runtime/plant.hpp"

namespace lance::cluster {

using wire::remote_standing;

owner_watch::owner_watch(course_loop& loop, object_store& store, std::uint64_t interval_ns)
    : loop_(loop), bucket_(loop, store, request_class::control), interval_ns_(interval_ns),
      read_due_(loop), granted_(loop) {}

task<> owner_watch::run() {
  // Uploads wait for the permission, so the first read after an outage must come soon.
  constexpr std::uint64_t retry_max_ns = 10 * s_in_ns;
  for (std::uint64_t retry_ns = s_in_ns;;) {
    bool failed = false;
    if (facts_) {
      const auto answer = co_await read();
      failed = !answer && answer.error().fault != store_fault::missing;
    }
    const auto pause_ns = failed ? std::min(retry_ns, interval_ns_) : interval_ns_;
    retry_ns = failed ? std::min(2 * retry_ns, retry_max_ns) : s_in_ns;
    co_await read_due_.wait(pause_ns);
  }
}

void owner_watch::set_facts(const std::optional<bucket_facts>& facts) {
  if (facts && (!facts_ || facts->ownership.store != facts_->ownership.store)) {
    // An earlier read may have seen the object before it got this id.
    if (const auto owner = found(); !owner || owner->store != facts->ownership.store) {
      last_.reset();
      reads_outdated_ = reads_begun_;
    }
    is_occupied_ = false;
    read_due_.notify();
  }
  facts_ = facts;
  changed();
}

task<> owner_watch::permission() {
  while (!may_write())
    co_await granted_.wait();
}

task<store_outcome> owner_watch::read() {
  const auto number = ++reads_begun_;
  const auto asked_ns = loop_.clock().steady_ns();
  auto request = bucket_.get(owner_key, owner_bytes_max);
  auto answer = co_await request;
  if (number > reads_outdated_ && (answer || answer.error().fault == store_fault::missing)) {
    reads_outdated_ = number;
    last_ = reading{asked_ns, answer.has_value(), {}};
    if (answer)
      last_->owner = parse_owner(as_text(answer->bytes));
  }
  changed();
  co_return answer;
}

task<bool> owner_watch::confirm() {
  const auto answer = co_await read();
  co_return answer.has_value() && may_write();
}

void owner_watch::note_occupied() {
  is_occupied_ = true;
  changed();
}

remote_standing owner_watch::standing() const {
  if (!facts_)
    return remote_standing::unknown;
  const auto hold = facts_->ownership.hold;
  if (hold == bucket_hold::new_cluster)
    return runtime::planted(runtime::plant::remote_new_cluster_sweeps) ? remote_standing::owner
                                                                       : remote_standing::restored;
  if (hold == bucket_hold::copied || facts_->is_copy)
    return remote_standing::copied;
  return last_ ? judge_reading() : remote_standing::unknown;
}

remote_standing owner_watch::judge_reading() const {
  const auto& owner = last_->owner;
  const auto& store = facts_->ownership.store;
  const bool names_other = last_->exists && (!owner || owner->cluster != facts_->cluster);
  if (is_nil(store))
    return names_other || is_occupied_ ? remote_standing::foreign : remote_standing::unknown;
  if (!last_->exists)
    return remote_standing::missing;
  if ((names_other || owner->store != store) &&
      !runtime::planted(runtime::plant::remote_foreign_owner_ignored))
    return remote_standing::foreign;
  const auto expiry_ns = last_->asked_ns + 2 * interval_ns_ + 60 * s_in_ns;
  return loop_.clock().steady_ns() < expiry_ns ? remote_standing::owner : remote_standing::unknown;
}

void owner_watch::changed() {
  if (may_write())
    granted_.notify();
  if (listener_)
    listener_();
}

} // namespace lance::cluster
