#include "storage/log/append_arena.hpp"

#include <algorithm>

#include "runtime/check.hpp"
#include "runtime/copy_bytes.hpp"

namespace lance::storage {

append_arena::append_arena(runtime::buffer_pool& pool) : pool_(pool) {
  LANCE_CHECK(pool.buffer_bytes() >= block_bytes && pool.buffer_bytes() % block_bytes == 0,
              pool.buffer_bytes());
}

bool append_arena::reserve(log_id log, std::uint64_t position, std::uint64_t bytes) {
  LANCE_CHECK(reserved_.empty(), reserved_.size());
  stretch_bytes_ = bytes + (log == log_ && position == position_ ? stretch_bytes_ : 0);
  log_ = log;
  position_ = position;
  if (buffer_) {
    const auto gap = stretch_bytes_ >= aligned_from_bytes ? (position - used_) % block_bytes : 0;
    const auto begin = used_ + gap;
    if (begin + bytes <= buffer_.size() ||
        (begin < buffer_.size() && take(begin + bytes - buffer_.size()))) {
      used_ = begin;
      return true;
    }
    buffer_.reset();
  }
  used_ = position % block_bytes; // A new buffer begins aligned.
  if (!take(used_ + bytes))
    return false;
  buffer_ = std::move(reserved_.back());
  reserved_.pop_back();
  return true;
}

// Takes buffers for so many bytes, or none.
bool append_arena::take(std::uint64_t bytes) {
  const auto wanted = (bytes + pool_.buffer_bytes() - 1) / pool_.buffer_bytes();
  if (!pool_.can_take(static_cast<std::uint32_t>(wanted)))
    return false;
  while (reserved_.size() < wanted) {
    auto buffer = pool_.take();
    if (!buffer) { // One more buffer is on its way back at this moment.
      reserved_.clear();
      return false;
    }
    reserved_.push_back(std::move(buffer));
  }
  return true;
}

void append_arena::write(byte_view bytes, std::vector<image_chunk>& chunks) {
  while (!bytes.empty()) {
    if (used_ == buffer_.size()) {
      LANCE_CHECK(!reserved_.empty());
      buffer_ = std::move(reserved_.back());
      reserved_.pop_back();
      used_ = 0;
    }
    const auto some = std::min<std::uint64_t>(bytes.size(), buffer_.size() - used_);
    runtime::copy_with_prefetch(bytes.first(some), buffer_.data() + used_);
    if (chunks.empty() || chunks.back().buffer.data() != buffer_.data() ||
        chunks.back().offset + chunks.back().length != used_)
      chunks.push_back({buffer_.share(), position_, static_cast<std::uint32_t>(used_), 0});
    chunks.back().length += static_cast<std::uint32_t>(some);
    used_ += some;
    position_ += some;
    bytes = bytes.subspan(some);
  }
}

bool append_arena::release() noexcept {
  const bool held = holds_buffer();
  buffer_.reset();
  return held;
}

} // namespace lance::storage
