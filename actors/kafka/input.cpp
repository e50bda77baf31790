#include "actors/kafka/input.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "wire/kafka/codec.hpp"

namespace lance::actors::kafka {

void input::read(received_bytes& from) {
  from_ = &from;
  if (state_ == state::wants_retry)
    resume();
  const auto waits_for_bytes = [this] {
    return state_ == state::wants_bytes || state_ == state::wants_memory;
  };
  while (!overrun_ && waits_for_bytes() && proceed())
    resume();
}

void input::resume() {
  state_ = state::wants_bytes;
  want_ = want::nothing;
  std::exchange(waiting_, {}).resume();
}

byte_view input::front() {
  while (!from_->empty()) {
    if (const auto bytes = from_->front(); !bytes.empty())
      return bytes;
    from_->pop();
  }
  return {};
}

bool input::begin(want what, std::size_t count) {
  state_ = state::wants_bytes;
  want_ = what;
  count_ = count;
  torn_.clear();
  varint_ = 0;
  varint_shift_ = 0;
  if (what != want::varint) {
    if (count > left_) {
      overrun_ = true;
      return false;
    }
    left_ -= count;
  }
  if (what == want::payload) {
    release();
    in_place_ = false;
    const auto here = front();
    if (count > 0 && here.size() < count)
      gatherer_.begin(static_cast<std::uint32_t>(count));
    else
      in_place_ = true;
  }
  return proceed();
}

bool input::proceed() {
  switch (want_) {
  case want::bytes:
    return take_bytes();
  case want::payload:
    return take_payload();
  case want::skip:
    return take_skipped();
  case want::varint:
    return take_varint();
  case want::nothing:
    break;
  }
  return true;
}

bool input::take_bytes() {
  for (;;) {
    const auto here = front();
    const auto some = std::min(here.size(), count_);
    if (torn_.empty() && some == count_) {
      taken_ = here.first(some);
      if (some > 0)
        from_->read_up_to(here.size() - some);
      return true;
    }
    if (some == 0)
      return false;
    torn_.insert(torn_.end(), here.begin(), here.begin() + static_cast<std::ptrdiff_t>(some));
    from_->read_up_to(here.size() - some);
    count_ -= some;
    if (count_ == 0) {
      taken_ = torn_;
      return true;
    }
  }
}

bool input::take_payload() {
  if (in_place_) {
    const auto here = front();
    if (count_ > 0) {
      pieces_.push_back(here.first(count_));
      from_->read_up_to(here.size() - count_);
    }
    return true;
  }
  while (gatherer_.missing() > 0) {
    auto here = front();
    if (here.empty())
      return false;
    const auto before = here.size();
    if (gatherer_.take(here, from_->lent()).empty()) {
      state_ = state::wants_memory;
      return false;
    }
    from_->read_up_to(here.size());
    state_ = state::wants_bytes;
    if (before == here.size())
      return false;
  }
  gatherer_.add_pieces(pieces_);
  return true;
}

bool input::take_skipped() {
  while (count_ > 0) {
    const auto here = front();
    if (here.empty())
      return false;
    const auto some = std::min(here.size(), count_);
    from_->read_up_to(here.size() - some);
    count_ -= some;
  }
  return true;
}

bool input::take_varint() {
  constexpr unsigned last_shift = 28;
  for (;;) {
    if (left_ == 0 || varint_shift_ > last_shift) {
      overrun_ = true;
      return false;
    }
    const auto here = front();
    if (here.empty())
      return false;
    --left_;
    const auto next = std::to_integer<std::uint64_t>(here.front());
    from_->read_up_to(here.size() - 1);
    varint_ |= (next & 0x7fU) << varint_shift_;
    varint_shift_ += 7;
    if ((next & 0x80U) == 0) {
      overrun_ = varint_ > std::numeric_limits<std::uint32_t>::max();
      return !overrun_;
    }
  }
}

std::int64_t input::length_read(bool is_varint, std::size_t width) const noexcept {
  if (is_varint)
    return static_cast<std::int64_t>(varint_) - 1;
  return width == sizeof(std::int16_t) ? wire::kafka::load_be<std::int16_t>(taken_.data())
                                       : wire::kafka::load_be<std::int32_t>(taken_.data());
}

const runtime::buffer_ref* input::lent() const noexcept {
  if (!in_place_ || from_->empty())
    return nullptr;
  const auto& buffer = from_->lent();
  return buffer ? &buffer : nullptr;
}

} // namespace lance::actors::kafka
