// Decides when the leader of a copied log ends its active segment, so that the records of a quiet
// log reach the bucket too. storage/design.md has the reasons, under "segments".
//
// The log's owner calls the function, on the log's thread.
#pragma once

#include <cstdint>

#include "runtime/types.hpp"
#include "wire/remote_settings.hpp"

namespace lance::storage {

class log;

struct segment_end_step {
  enum class kind : std::uint8_t {
    none,          ///< Nothing is due before the log changes.
    wait,          ///< The leader asks again after `wait_ns`. New batches need no earlier step.
    end_segment,   ///< The leader calls appender::end_segment().
    append_marker, ///< The leader appends a control batch behind the ended segment.
  };
  kind what = kind::none;
  std::uint64_t wait_ns = 0;

  friend bool operator==(const segment_end_step&, const segment_end_step&) = default;
};

/// Returns the leader's next step. `appended_end` is the end of its Raft log, durable or not. With
/// `unshared`, no other node can get the log, so a segment needs no batch behind it. The function
/// keeps no state, so a new leader continues where the previous one stopped. It may read one page
/// of the active index.
[[nodiscard]] segment_end_step plan_segment_end(log& files, const wire::remote_settings& remote,
                                                batch_number appended_end, bool unshared);

} // namespace lance::storage
