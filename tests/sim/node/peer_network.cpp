#include "tests/sim/node/peer_network.hpp"

#include <algorithm>

#include "cluster/replica/message_bytes.hpp"

namespace lance::sim {

std::vector<std::byte> frames_of(actors::peer_write& what) {
  auto bytes = std::move(what.frames);
  for (auto at = what.shared.rbegin(); at != what.shared.rend(); ++at)
    bytes.insert(bytes.begin() + static_cast<std::ptrdiff_t>(at->at), at->bytes.begin(),
                 at->bytes.end());
  return bytes;
}

std::vector<actors::peer_message> messages_in(byte_view frames, node_id from, node_id to) {
  std::vector<actors::peer_message> found;
  for (byte_view rest{frames}; !rest.empty();) {
    const auto header = wire::judge_peer_header(rest.first(wire::peer_header_bytes), true).value();
    const auto body = rest.subspan(wire::peer_header_bytes, header.body_bytes);
    const auto bulk = rest.subspan(wire::peer_header_bytes + body.size(), header.bulk_bytes);
    for (cluster::message_reader reader{body, from, to}; !reader.done();)
      found.push_back({reader.next().value(), std::vector(bulk.begin(), bulk.end())});
    rest = rest.subspan(wire::peer_header_bytes + body.size() + bulk.size());
  }
  return found;
}

void peer_network::attach(machine& node, shard_process& process) {
  endpoints_[node.id].node = &node;
  endpoints_[node.id].process = &process;
  reconnect();
}

void peer_network::detach(node_id node) {
  endpoints_[node].process = nullptr;
  reconnect();
}

void peer_network::isolate(node_id node, std::uint64_t duration_ns) {
  endpoints_[node].isolated_until_ns = world_.loop.now_ns() + duration_ns;
}

bool peer_network::is_reachable(const endpoint& which) const noexcept {
  return which.process != nullptr && world_.loop.now_ns() >= which.isolated_until_ns;
}

void peer_network::reconnect() {
  links_.remove_if([this](const link& each) {
    const bool ends = !is_reachable(*each.from) || !is_reachable(*each.to);
    if (ends && each.from->process != nullptr)
      each.from->process->to_storage().post(
          actors::peer_link{each.to->node->id, each.lane, nullptr, each.number});
    return ends;
  });
  for (auto& from : endpoints_)
    for (auto& to : endpoints_) {
      const auto joins = [&](const link& each) {
        return each.from == &from.second && each.to == &to.second;
      };
      if (&from != &to && is_reachable(from.second) && is_reachable(to.second) &&
          std::ranges::none_of(links_, joins))
        for (const auto lane : {wire::peer_lane::bulk, wire::peer_lane::control})
          connect(from.second, to.second, lane);
    }
}

void peer_network::connect(endpoint& from, endpoint& to, wire::peer_lane lane) {
  auto& made = links_.emplace_back();
  made.from = &from;
  made.to = &to;
  made.lane = lane;
  made.number = ++last_link_;
  made.handlers.assign([this, &made](actors::peer_write& what) { write(made, what); });
  made.in_flight.emplace(world_.loop);
  from.process->to_storage().post(actors::peer_link{.peer = to.node->id,
                                                    .lane = lane,
                                                    .broker = made.broker.address(),
                                                    .link = made.number,
                                                    .formats = runtime::newest_formats});
}

void peer_network::poll() {
  for (auto& each : links_)
    if (!each.broker.empty() && !each.from->node->disk.dead())
      each.broker.deliver(each.handlers);
}

void peer_network::write(link& over, actors::peer_write& what) {
  const auto bytes = frames_of(what);
  if (over.lane == wire::peer_lane::bulk) // No history fills the other lane's allowance.
    over.from->process->to_storage().post(
        actors::peer_wrote{over.to->node->id, over.number, bytes.size()});
  for (auto& each : messages_in(bytes, over.from->node->id, over.to->node->id))
    send(over, std::move(each));
}

void peer_network::send(link& over, actors::peer_message message) {
  if (!is_reachable(*over.from) || !is_reachable(*over.to) || world_.fault(100))
    return;
  auto deliver = [this, &over, sent = std::move(message)]() mutable {
    const auto& what = sent.what;
    world_.told.note("message: from, to, kind, term",
                     {what.from.value, what.to.value, what.body.index() + 1, what.in_term.value});
    if (const auto* append = std::get_if<cluster::append>(&what.body))
      world_.told.note("message: append of bytes, sequence",
                       {sent.beside.size(), append->sequence});
    if (const auto* reply = std::get_if<cluster::append_reply>(&what.body))
      world_.told.note("message: accepted, received, durable",
                       {reply->accepted, reply->received_end.value, reply->durable_end.value});
    tap_(sent);
    actors::peer_messages received{what.from, {}};
    received.list.push_back(std::move(sent));
    over.to->process->to_storage().post(std::move(received));
  };
  if (world_.fault(40))
    over.in_flight->after(world_.some_ns(1, 1000), deliver);
  const auto now_ns = world_.loop.now_ns();
  over.last_arrival_ns = std::max(over.last_arrival_ns, now_ns + world_.some_ns(1, 2));
  const auto late_ns = world_.fault(40) ? world_.some_ns(1, 100) : 0;
  over.in_flight->after(over.last_arrival_ns - now_ns + late_ns, std::move(deliver));
}

} // namespace lance::sim
