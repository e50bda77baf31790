#include "actors/metadata/connected_nodes.hpp"

#include <utility>

#include "runtime/released_formats.hpp"

namespace lance::actors {

namespace {

wire::node_condition condition_for(std::uint32_t formats, wire::node_condition own) {
  if (formats < wire::listeners_level) {
    own.listeners.clear();
    own.topic_defaults.clear();
    own.internal_log_corrupted = false;
  }
  return own;
}

} // namespace

void connected_nodes::write(const other& to, std::vector<std::byte> frames) const {
  if (!frames.empty())
    send_(to.broker, peer_write{std::move(frames), nullptr});
}

void connected_nodes::say(const wire::node_condition& own) {
  if (own == own_)
    return;
  own_ = own;
  for (auto& [node, each] : others_)
    if (each.broker)
      write(each, each.outbox.say(condition_for(each.formats, own_)));
}

void connected_nodes::linked(const peer_link& what, std::uint64_t now_ns) {
  if (what.lane != wire::peer_lane::control)
    return;
  if (!what.broker) {
    if (is_link(what.peer, what.link)) {
      links_.disconnect(what.peer, now_ns);
      others_.erase(what.peer);
    }
    return;
  }
  links_.connect(what.peer, what.formats >= runtime::resignations_level, now_ns);
  auto& fresh = others_[what.peer] = {what.link, what.formats};
  if (!what.takes_condition) {
    fresh.said = {.version = std::string{wire::version_before_conditions}};
    return;
  }
  fresh.broker = what.broker;
  write(fresh, fresh.outbox.say(condition_for(fresh.formats, own_)));
}

void connected_nodes::heard(const peer_condition& what) {
  if (const auto known = others_.find(what.peer);
      known != others_.end() && known->second.link == what.link)
    known->second.said = what.what;
}

void connected_nodes::send(const wire::leader_states& states, std::optional<node_id> to) {
  for (auto& [node, each] : others_)
    if (each.broker && each.formats >= runtime::leader_states_level && to.value_or(node) == node)
      write(each, each.outbox.say(states));
}

void connected_nodes::send(const wire::relay_states& states, node_id to) {
  if (const auto known = others_.find(to); known != others_.end() && known->second.broker)
    write(known->second, known->second.outbox.say(states));
}

void connected_nodes::wrote(const peer_wrote& what) {
  if (const auto known = others_.find(what.peer);
      known != others_.end() && known->second.link == what.link)
    write(known->second, known->second.outbox.wrote(what.bytes));
}

bool connected_nodes::is_link(node_id node, std::uint64_t link) const {
  const auto known = others_.find(node);
  return known != others_.end() && known->second.link == link;
}

std::vector<node_id> connected_nodes::all() const {
  std::vector<node_id> found;
  found.reserve(others_.size());
  for (const auto& [node, each] : others_)
    found.push_back(node);
  return found;
}

std::uint32_t connected_nodes::formats_of(node_id node) const {
  const auto known = others_.find(node);
  return known == others_.end() ? 0 : known->second.formats;
}

const wire::node_condition* connected_nodes::of(node_id node) const {
  const auto known = others_.find(node);
  return known != others_.end() && known->second.said ? &*known->second.said : nullptr;
}

} // namespace lance::actors
