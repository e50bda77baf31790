// A fetch reads its partitions one after the other, and each may wait for the disk. Small compacted
// partitions never fill the answer, so a thousand of them on a busy disk would outlast the client's
// timeout. The deadline ends the reading, and later fetches get the remaining partitions.
//
// The class is a plain value. Times are steady.
#pragma once

#include <cstdint>

#include "runtime/types.hpp"

namespace lance::actors {

/// A fetch without a wait of its own waits so long for records from the bucket, if it has no
/// others. Its client would otherwise ask again and again until they are loaded.
inline constexpr std::uint64_t load_wait_ns = 500 * ms_in_ns;

class read_deadline {
 public:
  static constexpr std::uint64_t patience_ns = 500 * ms_in_ns;

  /// Returns whether the answer leaves before the next read. The time runs from the first call with
  /// bytes, so that a long wait for reply buffers does not shorten the answer.
  [[nodiscard]] bool has_passed(std::uint64_t answer_bytes, std::uint64_t now_ns) noexcept {
    if (answer_bytes == 0)
      return false;
    if (until_ns_ == 0)
      until_ns_ = now_ns + patience_ns;
    return now_ns >= until_ns_;
  }

 private:
  std::uint64_t until_ns_ = 0;
};

} // namespace lance::actors
