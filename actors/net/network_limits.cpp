// The part of network_actor that bounds what its connections take together: the time of the lane,
// and memory for requests and replies.
#include <algorithm>
#include <limits>
#include <utility>

#include "actors/net/network_actor.hpp"
#include "runtime/log.hpp"

namespace lance::actors {

bool network_actor::turn_is_over() {
  turn_.over = turn_.over || home_lane().time().steady_ns() - turn_.began_ns > turn_limit_ns;
  return turn_.over;
}

// Connections that did not get their turn go before those that were activated meanwhile.
void network_actor::work_connections() {
  working_.swap(active_);
  if (options_.access != nullptr)
    (void)book(); // it says how long frames may be
  auto next = working_.begin();
  do {
    auto& each = **next++;
    each.client.listed = false;
    each.work();
    count_memory(each);
    if (requests_.exceeded())
      close_largest_holders();
  } while (next != working_.end() && !turn_is_over());
  active_.insert(active_.begin(), next, working_.end());
  working_.clear();
}

secure_stream* network_actor::secure_of(const connection& which) const noexcept {
  return which.client.encrypted ? secure_[which.number()].get() : nullptr;
}

void network_actor::count_memory(connection& of) {
  const auto held = of.held_bytes(); // a little is part of the memory of each connection
  requests_.count_held(of.client.counted_bytes, held > pending_bytes_min ? held : 0);
  if (!of.parked() && of.client.counted_parked_bytes == 0)
    return;
  const auto* secure = secure_of(of);
  requests_.count_parked(of.client.counted_parked_bytes,
                         of.inputs().copied_bytes() +
                             (secure != nullptr ? secure->copied_bytes() : 0));
}

// Waiting for memory would let clients that never read stop all others. So the lane closes first
// the connection that has left a reply unread for longest, and if there is none the largest one.
// The last large one stays: a single request or reply has its own limit.
void network_actor::close_largest_holders() {
  const auto rank = [](const connection& of) {
    constexpr auto last = std::numeric_limits<std::uint64_t>::max();
    return std::pair{of.sending_since_ns().value_or(last), last - of.client.counted_bytes};
  };
  while (requests_.exceeded()) {
    connection* first = nullptr;
    std::size_t holders = 0;
    for (const auto& each : connections_) {
      if (each->client.counted_bytes == 0 || each->client.inner)
        continue;
      each->replies().shrink();
      count_memory(*each);
      if (each->client.counted_bytes == 0)
        continue;
      ++holders;
      if (first == nullptr || rank(*each) < rank(*first))
        first = each.get();
    }
    if (holders < 2 || !requests_.exceeded())
      return;
    metrics_.add(runtime::counter::errors_backpressure);
    if (const auto told = memory_lines_.take(now_ns_))
      runtime::log(runtime::log_level::warning, "request_memory_exceeded",
                   {{"identity", quota_name(*first)},
                    {"client", first->client.quota_client},
                    {"bytes", first->client.counted_bytes},
                    {"limit", requests_.held_limit()},
                    {"effect", "the connection is closed"},
                    {"remedy", "clients must read their responses; else raise node.memory_bytes"},
                    {"suppressed", told->held_back}});
    first->close();
    count_memory(*first);
    turn_.over = true; // the memory is free only after the lane has served its sockets
  }
}

bool network_actor::park(connection& which) {
  auto* secure = secure_of(which);
  if (!requests_.can_park(which.inputs().pooled_bytes() +
                          (secure != nullptr ? secure->pooled_bytes() : 0)))
    return false;
  which.park();
  if (secure != nullptr)
    secure->copy_out();
  return true;
}

} // namespace lance::actors
