#include "actors/shard/peer_lines.hpp"

#include <algorithm>
#include <utility>

#include "runtime/formats.hpp"

namespace lance::actors {

peer_lines::change peer_lines::linked(const peer_link& link) {
  const auto at = static_cast<std::size_t>(link.lane);
  if (!link.broker) // it is of an older connection, unless the lane still has it
    if (const auto known = nodes_.find(link.peer);
        known == nodes_.end() || known->second.lanes[at].link != link.link)
      return change::none;
  auto& peer = nodes_[link.peer];
  peer.lanes[at] = {link.broker, link.link, 0, 0};
  if (!peer.lanes[0].broker && !peer.lanes[1].broker) {
    nodes_.erase(link.peer);
    return change::lost;
  }
  if (!link.broker || link.lane != wire::peer_lane::control)
    return change::none;
  peer.formats = link.formats;
  return change::gained;
}

bool peer_lines::know_idle_groups() const {
  return std::ranges::all_of(nodes_, [](const auto& each) {
    return !each.second.lanes[0].broker || each.second.formats >= runtime::idle_groups_level;
  });
}

bool peer_lines::say(const cluster::message& what, std::span<const byte_view> beside) {
  const auto found = nodes_.find(what.to);
  if (found == nodes_.end())
    return false;
  std::uint64_t bytes = 0;
  for (const auto& piece : beside)
    bytes += piece.size();
  auto& peer = found->second;
  const auto which = peer_outbox::lane_of(what);
  const auto& lane = peer.lanes[static_cast<std::size_t>(which)];
  if (!lane.broker || lane.unsent + bytes + peer.out.bytes(which) > peer_unsent_max)
    return false;
  if (auto shared = copies_.share(what, beside, bytes))
    peer.out.add_shared(what, std::move(shared));
  else
    peer.out.add(what, beside);
  return true;
}

void peer_lines::flush(const std::function<void(const caf::actor& broker, peer_write frames)>& to) {
  copies_.clear();
  for (auto& [id, peer] : nodes_)
    for (const auto which : {wire::peer_lane::control, wire::peer_lane::bulk}) {
      if (peer.out.empty(which))
        continue;
      const auto bytes = peer.out.bytes(which);
      auto frames = peer.out.take(which);
      auto& lane = peer.lanes[static_cast<std::size_t>(which)];
      if (!lane.broker)
        continue;
      lane.unsent += bytes;
      to(lane.broker, std::move(frames));
    }
}

void peer_lines::wrote(const peer_wrote& what) {
  const auto found = nodes_.find(what.peer);
  if (found == nodes_.end())
    return;
  for (auto& lane : found->second.lanes)
    if (lane.link == what.link) {
      lane.unsent -= std::min(lane.unsent, what.bytes);
      lane.backlog_end -= std::min(lane.backlog_end, what.bytes);
    }
}

void peer_lines::backlog_follows(node_id node, std::uint64_t bytes) {
  if (const auto found = nodes_.find(node); found != nodes_.end())
    found->second.lanes[1].backlog_end = found->second.bulk_queued() + bytes;
}

std::uint64_t peer_lines::backlog_queued(node_id node) const {
  const auto found = nodes_.find(node);
  if (found == nodes_.end())
    return 0;
  return std::min(found->second.lanes[1].backlog_end, found->second.bulk_queued());
}

} // namespace lance::actors
