#include "actors/net/payload_gatherer.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "actors/messages/limits.hpp"

namespace lance::actors {

void payload_gatherer::drop() noexcept {
  buffers_.clear();
  if (!borrowed_.empty()) {
    borrowed_.clear();
    permits_.clear();
    borrowed_bytes_ = 0;
  }
  if (reserved_ > 0)
    budget_.release(std::exchange(reserved_, 0));
  if (small_.size() > small_frame_bytes)
    small_ = std::vector<std::byte>{};
  total_ = have_ = 0;
}

// A sender that stalls keeps its buffers until its connection is closed, and others then copy.
bool payload_gatherer::borrow(byte_view bytes, const runtime::buffer_ref& received) {
  constexpr std::size_t front_bytes_min = 256; // The header of a batch is never split.
  constexpr std::size_t short_buffers_max = 3;
  if (!received || have_ > 0 || exceeds_pool_)
    return false;
  if (borrowed_.empty()
          ? total_ <= small_frame_bytes || bytes.size() < front_bytes_min
          : borrowed_.size() >= short_buffers_max + 4 * borrowed_bytes_ / received.size())
    return false;
  auto permit = budget_.borrow();
  if (permit == nullptr)
    return false;
  permits_.push_back(std::move(permit));
  buffers_.push_back(received.share());
  borrowed_.push_back(bytes);
  borrowed_bytes_ += bytes.size();
  total_ -= bytes.size();
  return true;
}

// Room for `more` bytes beyond those that are here.
bool payload_gatherer::make_room(std::size_t more) {
  if (reserved_ > 0 || (borrowed_.empty() && have_ + more <= small_frame_bytes)) {
    if (reserved_ == 0)
      small_.resize(small_frame_bytes); // once per connection
    return true;
  }
  const auto each = budget_.pool().buffer_bytes();
  const auto wanted = static_cast<std::uint32_t>((total_ + each - 1) / each);
  if (exceeds_pool_ && wanted > budget_.pool().count()) {
    small_.resize(total_);
    return true;
  }
  if (!budget_.reserve(wanted))
    return false;
  auto first = budget_.pool().take();
  if (!first) { // reserved, but its last holder (ingestion) has not let go of it yet
    budget_.release(wanted);
    return false;
  }
  if (have_ > 0)
    std::memcpy(first.data(), small_.data(), have_);
  buffers_.push_back(std::move(first));
  reserved_ = wanted;
  return true;
}

byte_view payload_gatherer::take(byte_view& bytes, const runtime::buffer_ref& received) {
  if (const auto some = bytes.first(std::min(bytes.size(), missing())); borrow(some, received)) {
    bytes = bytes.subspan(some.size());
    return some;
  }
  if (!make_room(std::min(bytes.size(), missing())))
    return {};
  std::byte* to = nullptr;
  auto room = missing();
  if (reserved_ > 0) {
    const auto each = budget_.pool().buffer_bytes();
    if ((buffers_.size() - borrowed_.size()) * each == have_) {
      auto buffer = budget_.pool().take();
      if (!buffer) // its last holder has not let go of it yet
        return {};
      buffers_.push_back(std::move(buffer));
    }
    to = buffers_.back().data() + have_ % each;
    room = std::min(room, each - have_ % each);
  } else {
    to = small_.data() + have_;
  }
  const auto size = std::min(room, bytes.size());
  std::memcpy(to, bytes.data(), size);
  have_ += size;
  bytes = bytes.subspan(size);
  return {to, size};
}

void payload_gatherer::add_pieces(std::vector<byte_view>& to) const {
  to.insert(to.end(), borrowed_.begin(), borrowed_.end());
  if (reserved_ == 0) {
    if (total_ > 0)
      to.push_back({small_.data(), total_});
    return;
  }
  const auto each = budget_.pool().buffer_bytes();
  for (std::size_t i = borrowed_.size(), left = total_; i < buffers_.size();
       ++i, left -= std::min(left, each))
    to.push_back({buffers_[i].data(), std::min(left, each)});
}

} // namespace lance::actors
