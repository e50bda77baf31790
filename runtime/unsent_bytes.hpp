// Tracks the bytes of one send until the kernel has taken all of them. The bytes lie in one piece,
// which needs send(), or in several, which need sendmsg().
//
// The object is part of a reactor's stream, and does not move while the kernel has its message.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include <sys/socket.h>
#include <sys/uio.h>

#include "runtime/bytes.hpp"

namespace lance::runtime {

class unsent_bytes {
 public:
  /// A connection keeps memory for the list of so many pieces, which is 4 KiB.
  static constexpr std::size_t pieces_max = 256;

  /// Takes the first piece, and the following ones while all have at most `most_bytes`. Returns how
  /// many it took. No piece is empty, and the previous send has ended.
  std::size_t take(std::span<const byte_view> pieces, std::size_t most_bytes);
  /// Skips the bytes that the kernel has taken.
  void advance(std::size_t bytes) noexcept;
  void clear() noexcept { next_ = pieces_.size(); }

  [[nodiscard]] bool empty() const noexcept { return next_ == pieces_.size(); }
  [[nodiscard]] bool in_one_piece() const noexcept { return next_ + 1 == pieces_.size(); }
  [[nodiscard]] byte_view front() const noexcept {
    return {static_cast<const std::byte*>(pieces_[next_].iov_base), pieces_[next_].iov_len};
  }
  /// The message names all remaining bytes, and is valid until the next call that is not const.
  [[nodiscard]] const msghdr& message() noexcept;
  /// Returns MSG_MORE if take() has left pieces, so that no short packet ends this send.
  [[nodiscard]] int flags() const noexcept { return more_ ? MSG_MORE : 0; }

 private:
  std::vector<iovec> pieces_;
  std::size_t next_ = 0;
  msghdr message_{};
  bool more_ = false;
};

} // namespace lance::runtime
