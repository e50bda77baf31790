#include "runtime/unsent_bytes.hpp"

#include "runtime/check.hpp"

namespace lance::runtime {

std::size_t unsent_bytes::take(std::span<const byte_view> pieces, std::size_t most_bytes) {
  LANCE_CHECK(empty() && !pieces.empty(), next_, pieces.size());
  pieces_.clear();
  next_ = 0;
  std::size_t bytes = 0;
  for (const auto piece : pieces) {
    LANCE_CHECK(!piece.empty(), pieces_.size());
    bytes += piece.size();
    if (!pieces_.empty() && (bytes > most_bytes || pieces_.size() == pieces_max))
      break;
    pieces_.push_back({const_cast<std::byte*>(piece.data()), piece.size()}); // The kernel reads.
  }
  more_ = pieces_.size() < pieces.size();
  return pieces_.size();
}

void unsent_bytes::advance(std::size_t bytes) noexcept {
  while (!empty() && bytes >= pieces_[next_].iov_len)
    bytes -= pieces_[next_++].iov_len;
  if (empty())
    return;
  auto& begun = pieces_[next_];
  begun.iov_base = static_cast<std::byte*>(begun.iov_base) + bytes;
  begun.iov_len -= bytes;
}

const msghdr& unsent_bytes::message() noexcept {
  message_ = {};
  message_.msg_iov = pieces_.data() + next_;
  message_.msg_iovlen = pieces_.size() - next_;
  return message_;
}

} // namespace lance::runtime
