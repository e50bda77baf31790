#include "actors/metadata/control_outbox.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors {

namespace {

// Returns as many states as a frame takes, and removes them from `waiting`.
std::vector<wire::led_log> take_frame_of_states(std::map<log_id, wire::led_log>& waiting) {
  std::vector<wire::led_log> some;
  some.reserve(std::min(waiting.size(), wire::led_logs_max));
  while (!waiting.empty() && some.size() < wire::led_logs_max) {
    some.push_back(std::move(waiting.begin()->second));
    waiting.erase(waiting.begin());
  }
  return some;
}

} // namespace

std::vector<std::byte> control_outbox::say(const wire::node_condition& own) {
  std::vector<std::byte> out;
  if (is_full())
    condition_ = own;
  else
    put(wire::peer_kind::condition, as_bytes(wire::encode(own)), out);
  return out;
}

std::vector<std::byte> control_outbox::say(const wire::leader_states& states) {
  std::vector<std::byte> out;
  if (!is_full()) {
    put(wire::peer_kind::leaders, wire::encode(states), out);
    return out;
  }
  if (!leaders_)
    leaders_ = waiting_leaders{};
  leaders_->head.journal_term = states.journal_term;
  leaders_->head.journal_end = states.journal_end;
  for (const auto& each : states.logs)
    leaders_->logs[each.log] = each;
  return out;
}

std::vector<std::byte> control_outbox::say(const wire::relay_states& states) {
  std::vector<std::byte> out;
  if (!is_full()) {
    put(wire::peer_kind::relay, wire::encode(states), out);
    return out;
  }
  if (!relay_)
    relay_ = waiting_relay{{}, states.relayed, {}};
  const auto has_ended = [&](node_id node) { return !std::ranges::contains(states.relayed, node); };
  std::erase_if(relay_->always_relayed, has_ended);
  std::erase_if(relay_->logs, [&](const auto& each) { return has_ended(each.first); });
  relay_->head.reached = states.reached;
  relay_->head.relayed = states.relayed;
  for (const auto& each : states.logs)
    relay_->logs[states.leader][each.log] = each;
  return out;
}

std::vector<std::byte> control_outbox::wrote(std::uint64_t bytes) {
  std::vector<std::byte> out;
  unsent_ -= std::min(bytes, unsent_);
  if (is_full())
    return out;
  if (condition_)
    put(wire::peer_kind::condition, as_bytes(wire::encode(*condition_)), out);
  if (leaders_) {
    do {
      leaders_->head.logs = take_frame_of_states(leaders_->logs);
      put(wire::peer_kind::leaders, wire::encode(leaders_->head), out);
    } while (!leaders_->logs.empty());
  }
  put_waiting_relay(out);
  condition_.reset();
  leaders_.reset();
  relay_.reset();
  return out;
}

// The relay of a node may have ended and begun again meanwhile. The first frame then makes the
// receiver forget that node's logs, because the new relay names only those that the node leads now.
void control_outbox::put_waiting_relay(std::vector<std::byte>& out) {
  if (!relay_)
    return;
  auto& frame = relay_->head;
  if (relay_->always_relayed != frame.relayed) {
    const wire::relay_states forgets{.reached = frame.reached, .relayed = relay_->always_relayed};
    put(wire::peer_kind::relay, wire::encode(forgets), out);
  }
  if (relay_->logs.empty())
    put(wire::peer_kind::relay, wire::encode(frame), out);
  for (auto& [leader, logs] : relay_->logs)
    while (!logs.empty()) {
      frame.leader = leader;
      frame.logs = take_frame_of_states(logs);
      put(wire::peer_kind::relay, wire::encode(frame), out);
    }
}

void control_outbox::put(wire::peer_kind kind, byte_view body, std::vector<std::byte>& out) {
  const auto head = wire::encode_peer_header(kind, body, 0);
  std::vector<std::byte> frame{head.begin(), head.end()};
  frame.insert(frame.end(), body.begin(), body.end());
  out.insert(out.end(), frame.begin(), frame.end());
  unsent_ += frame.size();
}

} // namespace lance::actors
