#include "actors/net/received_bytes.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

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
  if (copied_bytes_ > 0)
    copied_bytes_ -= std::exchange(inputs_[first_].copy, {}).size();
  if (++first_ == inputs_.size() || first_ > std::max(inputs_waiting_max, inputs_.size() / 2)) {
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
    auto& in = inputs_[i];
    const auto more = in.end - in.begin;
    std::memmove(kept_.data() + size, bytes_of(in), more); // the first may lie in kept_ already
    size += more;
  }
  clear();
  inputs_.push_back({{}, 0, size});
}

std::size_t received_bytes::pooled_bytes() const noexcept {
  std::size_t bytes = 0;
  for (auto i = first_; i < inputs_.size(); ++i)
    bytes += inputs_[i].buffer ? inputs_[i].end - inputs_[i].begin : 0;
  return bytes;
}

void received_bytes::copy_out() {
  if (std::ranges::none_of(inputs_, [](const input& in) { return static_cast<bool>(in.buffer); }))
    return;
  auto before = std::exchange(inputs_, {});
  for (auto& in : std::span{before}.subspan(std::exchange(first_, 0))) {
    if (!in.buffer) {
      inputs_.push_back(std::move(in));
      continue;
    }
    for (byte_view rest{bytes_of(in), in.end - in.begin}; !rest.empty();) {
      const auto piece = rest.first(std::min(rest.size(), small_frame_bytes));
      inputs_.push_back(
          {{}, 0, static_cast<std::uint32_t>(piece.size()), {piece.begin(), piece.end()}});
      copied_bytes_ += piece.size();
      rest = rest.subspan(piece.size());
    }
  }
}

} // namespace lance::actors
