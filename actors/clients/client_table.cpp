#include "actors/clients/client_table.hpp"

#include <algorithm>
#include <utility>

#include "actors/auth/gate.hpp"
#include "actors/auth/issuer_groups.hpp"

namespace lance::actors {

namespace {

// Where this is inlined, g++ 16 guesses that the clock is a manual_clock, and warns of its size.
[[gnu::noinline]] const runtime::clock& clock_of_clients() noexcept {
  static const runtime::real_clock clock;
  return clock;
}

void count_occurrences(wire::occurrences& times, std::uint64_t count, std::uint64_t now_ms) {
  if (now_ms > times.last_ms + client_table::episode_pause_ms)
    times = {};
  times.add({count, now_ms, now_ms});
}

void replace_last_error(wire::client_error& last, client_activity::pending_error& pending,
                        const topic_names& names, std::uint64_t now_ms) {
  auto& error = pending.error;
  if (pending.log && error.name.empty())
    error.name = names.find(pending.log->value);
  if (error.resource.empty() && !error.name.empty())
    error.resource = to_text(wire::acl_resource::topic);
  auto times = last.repeats(error) ? last.times : wire::occurrences{};
  count_occurrences(times, error.times.count, now_ms);
  last = std::move(error);
  last.times = times;
}

wire::client_traffic traffic_of(const client_entry::meters& of, std::uint32_t now_s) noexcept {
  return {of.bytes.total(), of.records.total(), of.bytes.per_second(now_s),
          of.records.per_second(now_s)};
}

wire::client_flow flow_of(const client_entry::flow& of, std::uint32_t now_s) {
  wire::client_flow flow{.traffic = traffic_of(of.all, now_s), .more_topics = of.more_topics};
  flow.topics.reserve(of.topics.size());
  for (const auto& [name, each] : of.topics)
    flow.topics.push_back({name, traffic_of(each, now_s), each.last_ms});
  return flow;
}

} // namespace

client_table::client_table() : client_table(clock_of_clients()) {}

client_table::moment client_table::now() const noexcept {
  return {now_ms(), static_cast<std::uint32_t>(clock_.steady_ns() / s_in_ns)};
}

// -- connections -----------------------------------------------------------------------------

void client_table::connect(client_activity& connection, wire::client_key key) {
  const std::scoped_lock lock{guard_};
  const auto [found, is_new] = clients_.try_emplace(std::move(key));
  auto& entry = found->second;
  entry.who = connection.entry_caller;
  if (&entry == connection.entry)
    return;
  entry.last_ms = now_ms();
  if (is_new) {
    entry.key = &found->first;
    entry.first_ms = entry.last_ms;
  } else if (entry.connections == 0) {
    disconnected_.erase(entry.disconnected_at);
  }
  ++entry.connections;
  ++entry.connects;
  auto* const previous = std::exchange(connection.entry, &entry);
  if (previous == nullptr)
    return;
  release(*previous);
  if (previous->writes.topics.empty() && previous->reads.topics.empty() &&
      previous->last_error.times.count == 0 && --previous->connects == 0)
    erase_disconnected(*previous);
}

void client_table::disconnect(client_activity& connection) {
  const std::scoped_lock lock{guard_};
  release(*std::exchange(connection.entry, nullptr));
}

void client_table::release(client_entry& entry) {
  if (--entry.connections > 0)
    return;
  entry.last_ms = now_ms();
  entry.disconnected_at = disconnected_.insert(disconnected_.end(), &entry);
  while (disconnected_.size() > disconnected_max ||
         disconnected_.front()->last_ms + disconnected_ms < entry.last_ms)
    erase_disconnected(*disconnected_.front());
}

void client_table::erase_disconnected(client_entry& entry) {
  topics_ -= entry.writes.topics.size() + entry.reads.topics.size();
  disconnected_.erase(entry.disconnected_at);
  clients_.erase(clients_.find(*entry.key));
}

void client_table::update(client_activity& connection, const topic_names& names) {
  constexpr std::uint32_t prune_every_s = 60;
  const std::scoped_lock lock{guard_};
  const auto at = now(); // Under the lock, the times of all lanes reach the meters in order.
  auto& entry = *connection.entry;
  entry.last_ms = at.wall_ms;
  entry.requests.add(connection.requests, at.steady_s);
  if (at.steady_s >= entry.pruned_s + prune_every_s) {
    entry.pruned_s = at.steady_s;
    prune(entry.writes, at);
    prune(entry.reads, at);
  }
  if (connection.follows_metadata)
    served_kafka_ = true;
  add(entry.writes, connection.writes, names, at);
  add(entry.reads, connection.reads, names, at);
  if (connection.throttled > 0)
    count_occurrences(entry.throttled, connection.throttled, at.wall_ms);
  if (connection.error != nullptr) {
    replace_last_error(entry.last_error, *connection.error, names, at.wall_ms);
    entry.who = connection.entry_caller;
  }
  connection.clear();
}

void client_table::add(client_entry::flow& to, topic_tally& from, const topic_names& names,
                       moment at) {
  for (const auto& each : from.settle()) {
    const auto count_in = [&](client_entry::meters& meters) {
      meters.records.add(each.records, at.steady_s);
      meters.bytes.add(each.bytes, at.steady_s);
      meters.last_ms = at.wall_ms;
    };
    count_in(to.all);
    const auto name = names.find(each.topic);
    if (name.empty()) {
      to.more_topics = to.more_topics || each.topic == topic_tally::other_topics;
    } else if (const auto known = to.topics.find(name); known != to.topics.end()) {
      count_in(known->second);
    } else if (make_room_for_topic(to)) {
      count_in(to.topics[std::string{name}]);
      ++topics_;
    } else {
      to.more_topics = true;
    }
  }
}

// Connected clients matter more than those that have left. The last minute's are kept all the same,
// because their errors may be what an operator is looking for.
bool client_table::make_room_for_topic(const client_entry::flow& in) {
  constexpr std::uint64_t kept_ms = 60'000;
  if (in.topics.size() < own_topics)
    return true;
  if (in.topics.size() >= wire::client_topics_max)
    return false;
  while (topics_ >= topics_max && !disconnected_.empty() &&
         disconnected_.front()->last_ms + kept_ms < in.all.last_ms)
    erase_disconnected(*disconnected_.front());
  return topics_ < topics_max;
}

void client_table::prune(client_entry::flow& flow, moment at) {
  const auto erased = std::erase_if(flow.topics, [&](const auto& each) {
    return each.second.last_ms + unused_topic_ms < at.wall_ms;
  });
  topics_ -= erased;
  flow.more_topics = flow.more_topics && erased == 0;
}

void client_table::refuse(wire::client_refusal refusal) {
  for (auto* text :
       {&refusal.address, &refusal.user, &refusal.client_id, &refusal.reason, &refusal.message})
    if (text->size() > wire::client_text_bytes_max)
      std::string{client_text(*text)}.swap(*text);
  const std::scoped_lock lock{guard_};
  const auto known =
      std::ranges::find_if(refusals_, [&](const auto& each) { return each.repeats(refusal); });
  if (known != refusals_.end()) {
    refusal.times = known->times;
    refusals_.erase(known);
  } else if (refusals_.size() == refusals_max) {
    refusals_.pop_front();
  }
  count_occurrences(refusal.times, 1, now_ms());
  refusals_.push_back(std::move(refusal));
}

void client_table::note_silent(std::uint16_t lane, connection_counts by_address) {
  const std::scoped_lock lock{guard_};
  silent_[lane].swap(by_address);
}

// -- readers ---------------------------------------------------------------------------------

void client_table::scan(const std::function<std::size_t(const client_entry&)>& copy,
                        const std::function<void()>& pause) const {
  constexpr std::size_t steps_under_lock = 128;
  for (std::optional next = wire::client_key{}; next; pause()) {
    const std::scoped_lock lock{guard_};
    auto at = clients_.lower_bound(*next);
    for (std::size_t steps = 0; at != clients_.end() && steps < steps_under_lock; ++at)
      steps += 1 + copy(at->second);
    next = at != clients_.end() ? std::optional{at->first} : std::nullopt;
  }
}

void client_table::for_each_client(const std::function<void(wire::client_info)>& take,
                                   std::uint64_t troubled_since_ms,
                                   const access_book* for_groups) const {
  const auto at = now();
  std::vector<wire::client_info> copies;
  std::vector<std::shared_ptr<const caller>> callers;
  const auto copy = [&](const client_entry& each) -> std::size_t {
    if ((each.connections == 0 && each.last_ms + disconnected_ms < at.wall_ms) ||
        std::max(each.throttled.last_ms, each.last_error.times.last_ms) < troubled_since_ms)
      return 0;
    copies.push_back({.key = *each.key,
                      .connections = each.connections,
                      .connects = each.connects,
                      .first_ms = each.first_ms,
                      .last_ms = each.last_ms,
                      .requests_per_s = each.requests.per_second(at.steady_s),
                      .writes = flow_of(each.writes, at.steady_s),
                      .reads = flow_of(each.reads, at.steady_s),
                      .throttled = each.throttled,
                      .last_error = each.last_error});
    callers.push_back(each.who);
    return each.writes.topics.size() + each.reads.topics.size();
  };
  scan(copy, [&] {
    for (std::size_t i = 0; i < copies.size(); ++i) {
      if (const auto& who = callers[i]; for_groups != nullptr && who != nullptr && who->login)
        copies[i].groups = shown_groups(*for_groups, *who->login);
      take(std::move(copies[i]));
    }
    callers.clear();
    copies.clear();
  });
}

std::vector<wire::client_key> client_table::connected_keys(std::uint64_t within_ms) const {
  const auto wall_ms = now_ms();
  std::vector<wire::client_key> keys;
  scan(
      [&](const client_entry& each) -> std::size_t {
        if (each.connections > 0 || (within_ms > 0 && each.last_ms + within_ms > wall_ms))
          keys.push_back(*each.key);
        return 0;
      },
      [] {});
  return keys;
}

client_table::connection_counts client_table::connection_holders() const {
  connection_counts found;
  scan(
      [&](const client_entry& each) -> std::size_t {
        const auto& key = *each.key;
        if (each.connections > 0)
          found[(key.client_id.empty() ? key.identity : key.client_id) + " at " + key.address] +=
              each.connections;
        return 0;
      },
      [] {});
  const std::scoped_lock lock{guard_};
  for (const auto& [lane, by_address] : silent_)
    for (const auto& [address, count] : by_address)
      found["(no request) at " + address] += count;
  return found;
}

std::vector<wire::client_refusal> client_table::refusals() const {
  const std::scoped_lock lock{guard_};
  return {refusals_.begin(), refusals_.end()};
}

} // namespace lance::actors
