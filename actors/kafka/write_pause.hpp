// Decides how long a connection holds its Produce requests while a cut-over or a return interrupts
// the writes to a mirrored topic. An error would lose the records of a producer with `acks=0`, or
// with few retries. The class is plain, and times are steady.
#pragma once

#include <cstdint>

#include "cluster/mirror/mirror_rules.hpp"

namespace lance::actors::kafka {

class write_pause {
 public:
  /// A request that expects a response gets an error after this time, before its client gives up.
  static constexpr std::uint64_t request_ns_max = 10 * s_in_ns;
  /// An operation that cannot end must not hold up the connection's other topics for ever.
  static constexpr std::uint64_t pause_ns_max = 60 * s_in_ns;
  /// The partition's leader learns of the operation's end within this time of this connection.
  static constexpr std::uint64_t settle_ns = 100 * ms_in_ns;

  /// `request_ns` is the beginning of the request, or 0 if it expects no response.
  [[nodiscard]] bool holds(const wire::mirror_topic& row, std::uint64_t request_ns,
                           std::uint64_t now_ns) noexcept {
    if (!cluster::mirror::pauses_writes(&row))
      return now_ns < settled_ns_;
    if (row.ordered_ms != ordered_ms_ || until_ns_ == 0) {
      ordered_ms_ = row.ordered_ms;
      until_ns_ = now_ns + pause_ns_max;
    }
    if (now_ns >= until_ns_ || (request_ns != 0 && now_ns >= request_ns + request_ns_max))
      return false;
    settled_ns_ = now_ns + settle_ns;
    return true;
  }

 private:
  std::int64_t ordered_ms_ = 0; ///< Identifies the operation.
  std::uint64_t until_ns_ = 0;
  std::uint64_t settled_ns_ = 0;
};

} // namespace lance::actors::kafka
