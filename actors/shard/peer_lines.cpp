#include "actors/shard/peer_lines.hpp"

#include <algorithm>
#include <utility>

#include "runtime/released_formats.hpp"

namespace lance::actors {

peer_lines::peer_lines(unsigned shards) noexcept
    : own_unsent_max_(std::max(peer_unsent_max / shards, shard_unsent_min)) {}

peer_lines::change peer_lines::linked(const peer_link& link, std::uint64_t now_ns) {
  const auto what = note(link);
  if (link.broker && link.pair == wire::main_pair && link.lane == wire::peer_lane::control)
    main_links_.connect(link.peer, link.formats >= runtime::resignations_level, now_ns);
  if (what == change::gained)
    links_.connect(link.peer, main_links_.vouches(link.peer), now_ns);
  if (what == change::lost) {
    links_.disconnect(link.peer, now_ns);
    main_links_.disconnect(link.peer, now_ns);
  }
  return what;
}

// Partitions never use the main pair while their own is being connected. Later appends would
// overtake those on the main pair, and a slow link would carry them twice.
peer_lines::change peer_lines::note(const peer_link& link) {
  const std::size_t pair = link.pair == wire::main_pair ? 0 : 1;
  const auto at = static_cast<std::size_t>(link.lane);
  if (!link.broker) // it is of an older connection, unless the lane still has it
    if (const auto known = nodes_.find(link.peer);
        known == nodes_.end() || known->second.pairs[pair].lanes[at].link != link.link)
      return change::none;
  auto& peer = nodes_[link.peer];
  peer.pairs[pair].lanes[at] = {link.broker, link.link, 0, 0};
  const auto& common = peer.pairs[0].lanes;
  const auto& own = peer.pairs[1].lanes;
  if (!common[0].broker && !common[1].broker && !own[0].broker && !own[1].broker) {
    nodes_.erase(link.peer);
    return change::lost;
  }
  if (!link.broker)
    return change::none;
  peer.has_own_pair = link.shard_pairs > 0;
  const bool main_control = pair == 0 && link.lane == wire::peer_lane::control;
  if (main_control)
    peer.formats = link.formats;
  if (!peer.has_own_pair)
    return main_control ? change::gained : change::none;
  const bool needed = main_control || pair == 1;
  if (!needed || !common[0].broker || !own[0].broker || !own[1].broker)
    return change::none;
  return change::gained;
}

bool peer_lines::know_idle_groups() const {
  return std::ranges::all_of(nodes_, [](const auto& each) {
    return !each.second.pairs[0].lanes[0].broker ||
           each.second.formats >= runtime::idle_groups_level;
  });
}

std::uint32_t peer_lines::formats_of(node_id node) const {
  return contains(node) ? nodes_.at(node).formats : 0;
}

bool peer_lines::say(const cluster::message& what, std::span<const byte_view> beside) {
  const auto found = nodes_.find(what.to);
  if (found == nodes_.end())
    return false;
  std::uint64_t bytes = 0;
  for (const auto& piece : beside)
    bytes += piece.size();
  const bool own = found->second.has_own_pair && what.log.value < cluster::internal_logs;
  auto& pair = found->second.pairs[own ? 1 : 0];
  const auto which = peer_outbox::lane_of(what);
  const auto& lane = pair.lanes[static_cast<std::size_t>(which)];
  const auto queued = lane.unsent + pair.out.bytes(which);
  // A share may be smaller than the largest frame, so a frame of any size may exceed it.
  if (!lane.broker || (own ? queued >= own_unsent_max_ : queued + bytes > peer_unsent_max))
    return false;
  pair.out.add(what, beside, &loans);
  return true;
}

void peer_lines::flush(const std::function<void(const caf::actor& broker, peer_write frames)>& to) {
  for (auto& [id, peer] : nodes_)
    for (auto& pair : peer.pairs)
      for (const auto which : {wire::peer_lane::control, wire::peer_lane::bulk}) {
        if (pair.out.empty(which))
          continue;
        const auto bytes = pair.out.bytes(which);
        auto frames = pair.out.take(which);
        auto& lane = pair.lanes[static_cast<std::size_t>(which)];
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
  for (auto& pair : found->second.pairs)
    for (auto& lane : pair.lanes)
      if (lane.link == what.link) {
        lane.unsent -= std::min(lane.unsent, what.bytes);
        lane.backlog_end -= std::min(lane.backlog_end, what.bytes);
      }
}

void peer_lines::backlog_follows(node_id node, std::uint64_t bytes) {
  const auto found = nodes_.find(node);
  if (found == nodes_.end())
    return;
  auto& pair = found->second.pairs[found->second.of_partitions()];
  pair.lanes[1].backlog_end = pair.bulk_queued() + bytes;
}

std::uint64_t peer_lines::backlog_queued(node_id node) const {
  const auto found = nodes_.find(node);
  if (found == nodes_.end())
    return 0;
  const auto& pair = found->second.pairs[found->second.of_partitions()];
  return std::min(pair.lanes[1].backlog_end, pair.bulk_queued());
}

} // namespace lance::actors
