// Finds out whether a reader of a compacted partition may have missed a tombstone whose key it has
// read. Such a reader would keep a deleted key for ever.
//
// Tombstones below the horizon may be gone. A reader does not need those that lay below the clean
// end when it read, because the values that they delete were gone by then. Pure; one thread.
#pragma once

#include <algorithm>
#include <optional>

#include "runtime/types.hpp"

namespace lance::client {

class tombstone_watch {
 public:
  /// Notes that the reader has read the records before its position at an unknown time.
  void resume() noexcept { needed_from_ = record_number{}; }

  /// Takes the numbers of a reply, which are 0 without a compacted part. `position` is the first
  /// record that the reader asked for. Returns true at most once for each horizon.
  [[nodiscard]] bool missed(record_number position, record_number clean_end,
                            record_number horizon) noexcept {
    clean_end = std::max(clean_end, horizon); // A repaired log has forgotten its clean end.
    const bool late = needed_from_ && horizon > std::max(position, *needed_from_);
    needed_from_ = late ? horizon : std::min(needed_from_.value_or(clean_end), clean_end);
    return late;
  }

 private:
  /// The reader needs all tombstones from this record on. A reader that has read nothing needs
  /// none.
  std::optional<record_number> needed_from_;
};

} // namespace lance::client
