// A follower that is out of disk space rejects its leader's batches. This class makes the
// exceptions without which no term could begin, no transaction could end, and neither compaction
// nor DeleteRecords could free the disk.
//
// Markers and control batches are small, and pass at once. Other batches may stand before them,
// because the leader noticed its own full disk later. These pass only if the Raft group cannot
// commit them without this follower, one message a second, and up to a limit.
//
// The class is pure, and a part of a replica.
#pragma once

#include <cstdint>

#include "runtime/bytes.hpp"
#include "runtime/types.hpp"
#include "storage/disk/options.hpp"

namespace lance::cluster {

class space_exception {
 public:
  static constexpr std::uint64_t patience_ns = 1 * s_in_ns;
  /// A leader's appender is at most this far ahead of its disk.
  static constexpr std::uint64_t bytes_max = 36 * MiB;

  /// Returns whether the follower takes these batches, of which it needs those from `next` on.
  /// `committed_end` is the leader's, and `urgent` says that a transaction is unfinished
  /// here, that the log is compacted, or that the leader has called the append urgent.
  [[nodiscard]] bool admits(byte_view batches, batch_number next, batch_number committed_end,
                            bool urgent, std::uint64_t now_ns) noexcept;

 private:
  batch_number stuck_at_;
  std::uint64_t stuck_since_ns_ = 0;
  std::uint64_t taken_bytes_ = 0;
};

} // namespace lance::cluster
