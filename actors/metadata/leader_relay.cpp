#include "actors/metadata/leader_relay.hpp"

#include <algorithm>

namespace lance::actors {

namespace {

void note_led_logs(std::map<log_id, wire::led_log>& known, std::span<const wire::led_log> changes) {
  for (const auto& each : changes)
    if (each.in_sync.empty())
      known.erase(each.log);
    else
      known[each.log] = each;
}

std::vector<wire::led_log> list_led_logs(const std::map<log_id, wire::led_log>& known) {
  std::vector<wire::led_log> all;
  all.reserve(known.size());
  for (const auto& [log, state] : known)
    all.push_back(state);
  return all;
}

} // namespace

leader_relay::actions leader_relay::connected(node_id node, bool takes_part, std::uint64_t now_ns) {
  actions out;
  peers_.erase(node);
  peers_[node].takes_part = takes_part;
  update(true, now_ns, out);
  return out;
}

leader_relay::actions leader_relay::disconnected(node_id node, std::uint64_t now_ns) {
  actions out;
  if (peers_.erase(node) > 0)
    update(true, now_ns, out);
  return out;
}

leader_relay::actions leader_relay::reported(node_id leader, std::span<const wire::led_log> logs) {
  actions out;
  const auto found = peers_.find(leader);
  if (found == peers_.end() || !found->second.takes_part || logs.empty())
    return out;
  note_led_logs(found->second.leads, logs);
  for (const auto& [node, each] : peers_)
    if (each.gets.contains(leader))
      send(node, leader, logs, out);
  return out;
}

leader_relay::actions leader_relay::heard(node_id from, const wire::relay_states& states,
                                          std::uint64_t now_ns) {
  actions out;
  const auto found = peers_.find(from);
  if (found == peers_.end() || !found->second.takes_part)
    return out;
  auto& sender = found->second;
  const auto reached_before = reached_by_peers();
  sender.reached.emplace(states.reached.begin(), states.reached.end());
  out.relayed_changed = reached_by_peers() != reached_before;
  std::erase_if(sender.gives, [&](const auto& each) {
    return !std::ranges::contains(states.relayed, each.first);
  });
  for (const auto node : states.relayed)
    if (node != self_)
      sender.gives.try_emplace(node);
  if (const auto known = sender.gives.find(states.leader);
      known != sender.gives.end() && !states.logs.empty()) {
    note_led_logs(known->second, states.logs);
    if (const auto source = sources_.find(states.leader);
        source != sources_.end() && source->second == from)
      out.take.push_back({states.leader, states.logs});
  }
  update(false, now_ns, out);
  return out;
}

leader_relay::actions leader_relay::tick(std::uint64_t now_ns) {
  actions out;
  update(false, now_ns, out);
  return out;
}

void leader_relay::update(bool links_changed, std::uint64_t now_ns, actions& out) {
  find_gaps(now_ns);
  for (auto& [node, each] : peers_) {
    if (!each.takes_part)
      continue;
    std::set<node_id> due;
    for (const auto& [ends, since_ns] : gaps_ns_)
      if (now_ns >= since_ns + relay_after_ns && (ends.first == node || ends.second == node))
        due.insert(ends.first == node ? ends.second : ends.first);
    const auto before = std::exchange(each.gets, std::move(due));
    const auto frames = out.send.size();
    for (const auto leader : each.gets)
      if (!before.contains(leader))
        send(node, leader, list_led_logs(peers_.at(leader).leads), out);
    if (out.send.size() == frames && (links_changed || before != each.gets))
      send(node, {}, {}, out);
  }
  choose_sources(out);
}

void leader_relay::find_gaps(std::uint64_t now_ns) {
  const auto before = std::exchange(gaps_ns_, {});
  for (const auto& [low, one] : peers_)
    for (const auto& [high, other] : peers_)
      if (low < high && one.reached && other.reached && !one.reached->contains(high) &&
          !other.reached->contains(low)) {
        const node_pair ends{low, high};
        const auto known = before.find(ends);
        gaps_ns_[ends] = known != before.end() ? known->second : now_ns;
      }
}

// Two relays are not in step with each other, so their reports are never mixed: a new source
// replaces all that the previous one has said.
void leader_relay::choose_sources(actions& out) {
  for (auto at = sources_.begin(); at != sources_.end();) {
    const auto relay = peers_.find(at->second);
    if (!peers_.contains(at->first) && relay != peers_.end() &&
        relay->second.gives.contains(at->first)) {
      ++at;
      continue;
    }
    out.take.push_back({.node = at->first, .unlinked = true});
    out.relayed_changed = true;
    at = sources_.erase(at);
  }
  for (const auto& [relay, each] : peers_)
    for (const auto& [leader, logs] : each.gives)
      if (!peers_.contains(leader) && sources_.try_emplace(leader, relay).second) {
        out.take.push_back({leader, list_led_logs(logs)});
        out.relayed_changed = true;
      }
}

void leader_relay::send(node_id to, node_id leader, std::span<const wire::led_log> logs,
                        actions& out) const {
  wire::relay_states frame;
  for (const auto& [node, each] : peers_)
    frame.reached.push_back(node);
  const auto& gets = peers_.at(to).gets;
  frame.relayed.assign(gets.begin(), gets.end());
  frame.leader = leader;
  do {
    const auto some = logs.first(std::min(logs.size(), wire::led_logs_max));
    logs = logs.subspan(some.size());
    frame.logs.assign(some.begin(), some.end());
    out.send.emplace_back(to, frame);
  } while (!logs.empty());
}

std::vector<node_id> leader_relay::relayed() const {
  std::vector<node_id> nodes;
  nodes.reserve(sources_.size());
  for (const auto& [leader, relay] : sources_)
    nodes.push_back(leader);
  return nodes;
}

std::set<node_id> leader_relay::reached_by_peers() const {
  std::set<node_id> nodes;
  for (const auto& [relay, each] : peers_)
    if (each.reached)
      for (const auto node : *each.reached)
        if (node != self_ && !peers_.contains(node))
          nodes.insert(node);
  return nodes;
}

std::vector<leader_relay::node_pair> leader_relay::cut_links(std::uint64_t now_ns) const {
  std::vector<node_pair> links;
  links.reserve(sources_.size() + gaps_ns_.size());
  for (const auto& [leader, relay] : sources_)
    links.emplace_back(std::min(self_, leader), std::max(self_, leader));
  for (const auto& [ends, since_ns] : gaps_ns_)
    if (now_ns >= since_ns + cut_after_ns)
      links.push_back(ends);
  return links;
}

} // namespace lance::actors
