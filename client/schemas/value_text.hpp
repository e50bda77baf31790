// The functions write dates and times as ISO 8601 does, and decimals and UUIDs as digits.
#pragma once

#include <cstdint>
#include <string>

#include "runtime/bytes.hpp"

namespace lance::client::schemas {

/// `days` counts from 1970-01-01, and lies within ±2^48.
[[nodiscard]] std::string date_text(std::int64_t days);
/// Returns nothing for 0, and otherwise a point with 3, 6 or 9 digits.
[[nodiscard]] std::string fraction_text(std::int64_t nanoseconds);
/// `seconds` counts from midnight, and lies within the day.
[[nodiscard]] std::string clock_text(std::int64_t seconds, std::int64_t nanoseconds);
/// `seconds` counts from 1970. The text has no time zone.
[[nodiscard]] std::string date_time_text(std::int64_t seconds, std::int64_t nanoseconds);
/// The bytes are a big-endian two's complement. Throws `malformed` beyond 512 bytes, or beyond a
/// scale of ±1,024, because the conversion takes quadratic time.
[[nodiscard]] std::string decimal_text(byte_view unscaled, std::int64_t scale);
/// The view has 16 bytes.
[[nodiscard]] std::string uuid_text(byte_view bytes);

} // namespace lance::client::schemas
