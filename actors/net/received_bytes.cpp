#include "actors/net/received_bytes.hpp"

#include <algorithm>
#include <cstring>

#include "actors/messages/limits.hpp"

namespace lance::actors {

std::size_t received_bytes::bytes() const noexcept {
  std::size_t bytes = 0;
  for (auto i = first_; i < inputs_.size(); ++i)
    bytes += inputs_[i].end - inputs_[i].begin;
  return bytes;
}

std::size_t received_bytes::pooled() const noexcept {
  std::size_t count = 0;
  for (auto i = first_; i < inputs_.size(); ++i)
    count += inputs_[i].buffer ? 1 : 0;
  return count;
}

void received_bytes::pop() {
  inputs_[first_].buffer.reset();
  if (++first_ == inputs_.size() || first_ > inputs_waiting_max) {
    inputs_.erase(inputs_.begin(), inputs_.begin() + static_cast<std::ptrdiff_t>(first_));
    first_ = 0;
  }
}

void received_bytes::keep_apart() {
  if (pooled() == 0 || bytes() > small_frame_bytes)
    return;
  kept_.resize(small_frame_bytes); // once per connection
  std::uint32_t size = 0;
  for (auto i = first_; i < inputs_.size(); ++i) {
    const auto& in = inputs_[i];
    const auto more = in.end - in.begin;
    std::memmove(kept_.data() + size, bytes_of(in), more); // the first may lie in kept_ already
    size += more;
  }
  clear();
  inputs_.push_back({{}, 0, size});
}

} // namespace lance::actors
