// What a reader could not get: records that were removed before it had read them, which retention
// does with a reader that is slower than the topic's limits allow. Every reader of this library
// tells its program, by the callback `skipped` of its options and by counters; the records that
// follow come as always. Plain values.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "runtime/types.hpp"

namespace lance::client {

struct skipped_range {
  std::string topic{};
  std::uint32_t partition = 0;
  byte_offset from{};                     ///< where the reader stood
  byte_offset to{};                       ///< where it goes on
  std::optional<record_number> record{};  ///< the first one skipped, where records are numbered
  std::optional<std::uint64_t> records{}; ///< how many; none: not known
  /// Compaction has removed tombstones below this record, and the reader may have missed some of
  /// them. `records` is absent then. Values that newer ones have superseded are never reported.
  std::optional<record_number> tombstones_before{};
  friend bool operator==(const skipped_range&, const skipped_range&) = default;
};

/// Called from within the call that reads, before the records behind the gap are returned.
using skipped_callback = std::function<void(const skipped_range&)>;

/// One line: `topic 't', partition 0: 45628 records (2080 to 47707) were removed by retention
/// before the reader came to them`.
[[nodiscard]] std::string to_text(const skipped_range& what);

} // namespace lance::client
