// The copies of a log's large appends, which its followers share. A leader sends the same batches
// to one follower after the other, so only the log of the latest append is remembered. The log's
// own buffers are not shared, because a slow follower would keep them from producers.
//
// Plain; one owner, who clears it in every turn.
#pragma once

#include <span>
#include <vector>

#include "actors/messages/cluster_messages.hpp"
#include "runtime/bytes.hpp"

namespace lance::actors {

class append_copies {
 public:
  /// Smaller batches are copied into the frames of each follower, which costs less than an
  /// allocation and two more pieces for the socket.
  static constexpr std::size_t bytes_min = 32 * KiB;

  /// Returns the `bytes` of `beside` in one piece. Returns null if the message is not an append, or
  /// is too small.
  [[nodiscard]] shared_batches share(const cluster::message& what,
                                     std::span<const byte_view> beside, std::size_t bytes);
  void clear() noexcept { copies_.clear(); }

 private:
  struct copy {
    batch_number from;
    batch_number end;
    shared_batches batches;
  };

  log_id log_;
  term term_;
  std::vector<copy> copies_;
};

} // namespace lance::actors
