// The limits of age and size that a log has. storage/segments/retention.hpp applies them.
#pragma once

#include <cstdint>

namespace lance::storage {

/// 0: no limit.
struct retention_policy {
  std::uint64_t max_age_ns = 0;
  std::uint64_t max_bytes = 0;
  bool keeps_size = false; ///< `max_bytes` is a lower bound, as Kafka's retention.bytes is.
  /// With `keeps_size`, deletion begins when the log exceeds `max_bytes` by this much. The log then
  /// grows and shrinks as one with segments of this size, although its files may be smaller.
  std::uint64_t step_bytes = 0;

  [[nodiscard]] bool limited() const noexcept { return max_age_ns != 0 || max_bytes != 0; }
  friend bool operator==(const retention_policy&, const retention_policy&) = default;
};

/// From the words of clients and configuration. An age beyond what 64 bits of nanoseconds hold is
/// none.
[[nodiscard]] retention_policy retention_of(std::uint64_t max_age_s,
                                            std::uint64_t max_bytes) noexcept;

} // namespace lance::storage
