#include "actors/peers/peer_outbox.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "cluster/replica/message_bytes.hpp"
#include "storage/format/batch_header.hpp"

namespace lance::actors {

namespace {

/// A frame of messages is closed here: half of what a body may have, and no message without batches
/// is near the other half.
constexpr std::size_t frame_bytes = wire::peer_body_bytes_max / 2;

// What a leader puts into one append fits into a frame: as many batches as an append carries, or
// the largest one, and the terms and memberships that it may name.
constexpr cluster::append_limits named;
constexpr std::size_t membership_bytes = 10 + 2 * cluster::members_max;
static_assert(cluster::raft_options{}.append_bytes <= wire::peer_bulk_bytes_max);
static_assert(storage::max_payload_bytes + storage::batch_header_bytes <=
              wire::peer_bulk_bytes_max);
static_assert(1 * KiB + named.runs * sizeof(cluster::term_run) +
                  named.memberships * membership_bytes <=
              wire::peer_body_bytes_max);

} // namespace

// A probe has no batches, but must not overtake those before it: its answer tells the leader which
// of them were lost.
wire::peer_lane peer_outbox::lane_of(const cluster::message& what) noexcept {
  const bool ordered = std::holds_alternative<cluster::append>(what.body) ||
                       std::holds_alternative<cluster::rebase>(what.body);
  return ordered ? wire::peer_lane::bulk : wire::peer_lane::control;
}

void peer_outbox::add(const cluster::message& what, std::span<const byte_view> beside) {
  if (lane_of(what) == wire::peer_lane::control) {
    if (control_.size() - open_at_ > frame_bytes)
      close_frame();
    if (control_.size() == open_at_)
      control_.resize(open_at_ + wire::peer_header_bytes);
    cluster::append_message(control_, what);
    return;
  }
  body_.clear();
  cluster::append_message(body_, what);
  std::size_t size = 0;
  for (const auto& piece : beside)
    size += piece.size();
  const auto head =
      wire::encode_peer_header(wire::peer_kind::append, body_, static_cast<std::uint32_t>(size));
  if (const auto needed = bulk_.size() + head.size() + body_.size() + size;
      needed > bulk_.capacity())
    bulk_.reserve(std::max(needed, 2 * bulk_.capacity()));
  bulk_.insert(bulk_.end(), head.begin(), head.end());
  bulk_.insert(bulk_.end(), body_.begin(), body_.end());
  for (const auto& piece : beside)
    bulk_.insert(bulk_.end(), piece.begin(), piece.end());
}

void peer_outbox::close_frame() {
  const auto body = byte_view{control_}.subspan(open_at_ + wire::peer_header_bytes);
  const auto head = wire::encode_peer_header(wire::peer_kind::messages, body, 0);
  std::ranges::copy(head, control_.begin() + static_cast<std::ptrdiff_t>(open_at_));
  open_at_ = control_.size();
}

std::vector<std::byte> peer_outbox::take(wire::peer_lane lane) {
  if (lane == wire::peer_lane::bulk)
    return std::exchange(bulk_, {});
  if (control_.size() > open_at_)
    close_frame();
  open_at_ = 0;
  return std::exchange(control_, {});
}

} // namespace lance::actors
