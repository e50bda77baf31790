// How the actors of a node stop. Each step needs what the following ones end.
#include <algorithm>

#include <caf/send.hpp>

#include "actors/messages/mirror_messages.hpp"
#include "actors/node/system_actors.hpp"
#include "actors/tees/tee_messages.hpp"
#include "runtime/log.hpp"

namespace lance::actors {

namespace {

using steady_time = std::chrono::steady_clock::time_point;
using std::chrono::milliseconds;

milliseconds left_until(steady_time until, milliseconds least = milliseconds{1}) {
  const auto left = until - std::chrono::steady_clock::now();
  return std::max(least, std::chrono::duration_cast<milliseconds>(left));
}

} // namespace

bool node_actors::close(std::uint64_t limit_ms) {
  const auto until = std::chrono::steady_clock::now() + milliseconds{limit_ms};
  caf::scoped_actor self{*system_};
  end_tees(self);
  end_mirrors();
  if (!with_.cluster.alone())
    hand_leadership_over(self, until);
  return close_logs_behind_clients(self, until);
}

// While the log of their cursors is still led. What is not told in time is copied again.
void node_actors::end_tees(caf::scoped_actor& self) const {
  constexpr std::chrono::seconds most{3};
  if (!tees_)
    return;
  self->send(tees_, stop_tees{self});
  self->receive([](const tees_stopped&) {}, caf::after(most) >> [] {});
}

// A mirror has nothing to save, so the wait only keeps its requests out of the drain.
void node_actors::end_mirrors() {
  if (!mirrors_)
    return;
  // A late answer must not reach the actor that waits for the following steps.
  caf::scoped_actor waiting{*system_};
  waiting->send(mirrors_, stop_mirrors{waiting});
  waiting->receive([](const mirrors_stopped&) {}, caf::after(std::chrono::seconds{1}) >> [] {});
}

// Other nodes lead what was led here before clients are sent away: they notice no more than a frame
// that takes a little longer. Without a successor there is no reason to wait.
void node_actors::hand_leadership_over(caf::scoped_actor& self, steady_time until) {
  constexpr std::chrono::seconds most{5};
  const auto deadline = std::min(until, std::chrono::steady_clock::now() + most);
  for (const auto& shard : storage_)
    self->send(shard, hand_over_logs{self});
  bool in_time = true;
  for (auto left = storage_.size(); left > 0 && in_time;)
    self->receive([&](const logs_handed_over&) { --left; },
                  caf::after(left_until(deadline)) >> [&] { in_time = false; });
  runtime::log(runtime::log_level::info, "leadership_handed_over", {{"in_time", in_time}});
}

bool node_actors::close_logs_behind_clients(caf::scoped_actor& self, steady_time until) {
  std::size_t to_drain = networks_.size();
  std::size_t to_close = storage_.size();
  // A lane that drains too late says so while the logs close.
  const auto note_drained = [&](const drained&) { --to_drain; };
  const auto note_closed = [&](const logs_closed&) { --to_close; };
  for (const auto& shard : storage_)
    self->send(shard, stop_waiting{});
  for (const auto& network : networks_)
    self->send(network, stop_serving{self});
  bool in_time = true;
  while (to_drain > 0 && in_time)
    self->receive(
        note_drained, caf::after(left_until(until)) >> [&] { in_time = false; });
  for (const auto& shard : storage_)
    self->send(shard, close_logs{self});
  bool closed = true;
  while (to_close > 0 && closed)
    self->receive(
        note_closed, note_drained,
        caf::after(left_until(until, milliseconds{1000})) >> [&] { closed = false; });
  if (closed)
    (void)with_.disk.extents->save_last();
  return in_time && closed;
}

void node_actors::end() {
  if (remote_ != nullptr)
    remote_->stop(); // Its thread sends messages to the actors.
  if (history_ != nullptr)
    history_->stop();
  reports_.stop(); // The providers use the actors.
  with_.cluster.stop(*system_);
  supervisor_.reset();
  // Some are held by their timers, others by actors that still have something to answer to them;
  // and they hold the rest. Tees end first: their last message goes through the others.
  for (auto* each : {&tees_, &mirrors_, &upkeep_, &groups_, &metadata_}) {
    if (!*each)
      continue;
    caf::anon_send_exit(*each, caf::exit_reason::user_shutdown);
    caf::scoped_actor self{*system_};
    self->wait_for(*each);
    *each = nullptr;
  }
  lag_watch_.reset(); // its thread speaks to the networks
  hold_watch_.reset();
  symptoms_.reset();
  networks_.clear();
  ingestion_.clear();
  storage_.clear();
  system_.reset();
}

} // namespace lance::actors
