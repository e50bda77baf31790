// The functions convert between numbers and the sizes, durations, times and places that people
// write. They are pure, so any thread may call them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/records/start_position.hpp"

namespace lance::client {

/// `90s`, `250ms`, `7d`, `1h30m`, as in the configuration. A bare number is seconds. In ns.
[[nodiscard]] std::optional<std::uint64_t> parse_duration_ns(std::string_view text);

/// RFC 3339 (`2025-01-31T12:00:00Z`, also with a fraction or an offset), seconds since the Unix
/// epoch (also with a fraction), or a duration before `now_ns` (`-5m`). In ns since the epoch.
[[nodiscard]] std::optional<std::uint64_t> parse_time_ns(std::string_view text,
                                                         std::uint64_t now_ns);

/// `earliest`, `latest`, `N` or `byte:N` (a byte offset), `record:N`, `@TIME`.
[[nodiscard]] std::optional<start_position> parse_start(std::string_view text,
                                                        std::uint64_t now_ns);

/// Reads a number of records with an optional sign: `5`, `+5` or `-5`.
[[nodiscard]] std::optional<std::int64_t> parse_shift(std::string_view text);

/// `10 GiB`, `1.5 KiB`, `17 B`.
[[nodiscard]] std::string show_bytes(std::uint64_t bytes);
/// `7d`, `1h30m`, `45s`.
[[nodiscard]] std::string show_seconds(std::uint64_t seconds);
/// `7 days`, `1 hour 30 minutes`: for numbers that were perhaps not meant so.
[[nodiscard]] std::string spell_seconds(std::uint64_t seconds);
/// `850 ns`, `12.3 us`, `4.57 ms`, `1.20 s`.
[[nodiscard]] std::string show_latency(std::uint64_t ns);
/// `2025-01-31T12:00:00Z`.
[[nodiscard]] std::string show_time(std::uint64_t unix_seconds);

/// Returns `record:N`, which parse_start() reads as Kafka's offset.
[[nodiscard]] std::string show_record(std::uint64_t number);
/// `1 topic`, `3 topics`.
[[nodiscard]] std::string show_count(std::uint64_t count, std::string_view one);

} // namespace lance::client
