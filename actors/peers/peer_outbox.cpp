#include "actors/peers/peer_outbox.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "cluster/replica/message_bytes.hpp"
#include "runtime/spare_vectors.hpp"
#include "storage/format/batch_header.hpp"

namespace lance::actors {

namespace {

/// A frame of messages is closed here: half of what a body may have, and no message without batches
/// is near the other half.
constexpr std::size_t frame_bytes = wire::peer_body_bytes_max / 2;
/// The header and the body of an ordinary frame fit into this.
constexpr std::size_t head_room_bytes = 256;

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

struct copied_bulk {
  explicit copied_bulk(byte_view from) : bytes(runtime::take_spare_vector(from.size())) {
    bytes.assign(from.begin(), from.end());
  }
  ~copied_bulk() { runtime::return_spare_vector(std::move(bytes)); }
  copied_bulk(const copied_bulk&) = delete;
  copied_bulk& operator=(const copied_bulk&) = delete;

  std::vector<std::byte> bytes;
};

} // namespace

// A probe has no batches, but must not overtake those before it: its answer tells the leader which
// of them were lost.
wire::peer_lane peer_outbox::lane_of(const cluster::message& what) noexcept {
  const bool ordered = std::holds_alternative<cluster::append>(what.body) ||
                       std::holds_alternative<cluster::rebase>(what.body) ||
                       std::holds_alternative<cluster::piece_reply>(what.body);
  return ordered ? wire::peer_lane::bulk : wire::peer_lane::control;
}

void peer_outbox::add(const cluster::message& what, std::span<const byte_view> beside,
                      append_loans* loans) {
  if (lane_of(what) == wire::peer_lane::control) {
    if (control_.empty())
      control_.reserve(previous_control_bytes_ + head_room_bytes);
    if (control_.size() - open_at_ > frame_bytes)
      close_frame();
    if (control_.size() == open_at_)
      control_.resize(open_at_ + wire::peer_header_bytes);
    cluster::append_message(control_, what);
    return;
  }
  std::size_t size = 0;
  for (const auto& piece : beside)
    size += piece.size();
  if (bulk_.empty())
    bulk_.reserve(previous_bulk_bytes_ + head_room_bytes);
  add_head(what, size);
  for (const auto& piece : beside)
    add_bulk(piece, loans);
}

// Long copies get their own memory, because the frames would copy them again whenever they grow.
void peer_outbox::add_bulk(byte_view bytes, append_loans* loans) {
  auto owner = loans != nullptr ? loans->lend(bytes) : nullptr;
  if (owner == nullptr && bytes.size() < runtime::spare_vector_bytes_min) {
    bulk_.insert(bulk_.end(), bytes.begin(), bytes.end());
    return;
  }
  if (owner == nullptr) {
    const auto copy = std::make_shared<copied_bulk>(bytes);
    bytes = copy->bytes;
    owner = copy;
  }
  shared_bytes_ += bytes.size();
  shared_.push_back({bulk_.size(), bytes, std::move(owner)});
}

// Encodes the header and the body of a frame on the bulk lane in their place.
void peer_outbox::add_head(const cluster::message& what, std::size_t bulk_bytes) {
  const auto at = bulk_.size();
  bulk_.resize(at + wire::peer_header_bytes);
  cluster::append_message(bulk_, what);
  const auto body = byte_view{bulk_}.subspan(at + wire::peer_header_bytes);
  const auto head = wire::encode_peer_header(wire::peer_kind::append, body,
                                             static_cast<std::uint32_t>(bulk_bytes));
  std::ranges::copy(head, bulk_.begin() + static_cast<std::ptrdiff_t>(at));
}

void peer_outbox::close_frame() {
  const auto body = byte_view{control_}.subspan(open_at_ + wire::peer_header_bytes);
  const auto head = wire::encode_peer_header(wire::peer_kind::messages, body, 0);
  std::ranges::copy(head, control_.begin() + static_cast<std::ptrdiff_t>(open_at_));
  open_at_ = control_.size();
}

peer_write peer_outbox::take(wire::peer_lane lane) {
  if (lane == wire::peer_lane::bulk) {
    previous_bulk_bytes_ = bulk_.size();
    shared_bytes_ = 0;
    return {std::exchange(bulk_, {}), nullptr, std::exchange(shared_, {})};
  }
  if (control_.size() > open_at_)
    close_frame();
  open_at_ = 0;
  previous_control_bytes_ = control_.size();
  return {std::exchange(control_, {}), nullptr};
}

} // namespace lance::actors
