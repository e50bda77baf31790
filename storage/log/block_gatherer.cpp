#include "storage/log/block_gatherer.hpp"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "runtime/check.hpp"

namespace lance::storage {

void block_gatherer::begin(std::uint64_t position) {
  LANCE_CHECK(position % block_bytes == 0, position);
  parts_.clear();
  position_ = position;
  room_ = {};
}

void block_gatherer::add(byte_view bytes, const runtime::buffer_pool* pool) {
  while (!bytes.empty()) {
    const auto to_next_block = align_up(position_, block_bytes) - position_;
    const bool has_aligned_block =
        bytes.size() >= to_next_block + block_bytes &&
        (std::bit_cast<std::uintptr_t>(bytes.data()) + to_next_block) % block_bytes == 0;
    if (has_aligned_block && to_next_block == 0) {
      const auto blocks = bytes.first(align_down(bytes.size(), block_bytes));
      parts_.push_back({position_, blocks, pool});
      part_is_open_ = false;
      position_ += blocks.size();
      bytes = bytes.subspan(blocks.size());
      continue;
    }
    if (room_.empty())
      take_room();
    const auto some = has_aligned_block ? to_next_block : std::min(bytes.size(), room_.size());
    std::memcpy(room_.data(), bytes.data(), some);
    fill(some);
    bytes = bytes.subspan(some);
  }
}

void block_gatherer::take_room() {
  auto lent = blocks_ != nullptr ? blocks_->take() : runtime::buffer_ref{};
  room_pool_ = lent ? lent.home() : nullptr;
  part_is_open_ = false;
  if (lent) {
    room_ = {lent.data(), lent.size()};
    lent_.push_back(std::move(lent));
    return;
  }
  if (own_used_ == own_.size())
    own_.push_back(std::make_unique_for_overwrite<own_block>());
  room_ = own_[own_used_++]->bytes;
}

// The first bytes of the room become a part of the write.
void block_gatherer::fill(std::size_t bytes) {
  if (!std::exchange(part_is_open_, true))
    parts_.push_back({position_, room_.first(0), room_pool_});
  auto& data = parts_.back().data;
  data = {data.data(), data.size() + bytes};
  room_ = room_.subspan(bytes);
  position_ += bytes;
}

byte_view block_gatherer::finish() {
  const auto filled = position_ % block_bytes;
  if (filled == 0)
    return {};
  std::memset(room_.data(), 0, block_bytes - filled);
  fill(block_bytes - filled);
  return parts_.back().data.last(block_bytes).first(filled);
}

void block_gatherer::release() {
  constexpr std::size_t kept_blocks = 2; // A group copies its first and its last block.
  lent_.clear();
  own_used_ = 0;
  if (own_.size() > kept_blocks)
    own_.resize(kept_blocks);
}

void block_gatherer::release_memory() {
  lent_ = std::vector<runtime::buffer_ref>{};
  own_ = std::vector<std::unique_ptr<own_block>>{};
}

} // namespace lance::storage
