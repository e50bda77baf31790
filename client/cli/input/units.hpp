// Sizes, durations, times and places as people write them, to numbers and back. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/consumer/consumer.hpp"

namespace lance::client::cli {

/// `4096`, `64KiB`, `10 GB`: the units of the configuration (runtime/units).
[[nodiscard]] std::optional<std::uint64_t> parse_bytes(std::string_view text);

/// `90s`, `250ms`, `7d`, `1h30m`, as in the configuration. A bare number is seconds. In ns.
[[nodiscard]] std::optional<std::uint64_t> parse_duration_ns(std::string_view text);

/// RFC 3339 (`2025-01-31T12:00:00Z`, also with a fraction or an offset), seconds since the Unix
/// epoch (also with a fraction), or a duration before `now_ns` (`-5m`). In ns since the epoch.
[[nodiscard]] std::optional<std::uint64_t> parse_time_ns(std::string_view text,
                                                         std::uint64_t now_ns);

/// `earliest`, `latest`, `N` or `byte:N` (a byte offset), `record:N`, `@TIME`.
[[nodiscard]] std::optional<start_position> parse_start(std::string_view text,
                                                        std::uint64_t now_ns);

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

/// `1 topic`, `3 topics`.
[[nodiscard]] std::string show_count(std::uint64_t count, std::string_view one);

/// Lines for a terminal: control characters, which names and messages of servers may have, become
/// `\\x1b`. Line ends stay.
[[nodiscard]] std::string printable(std::string_view lines);
/// The same for a part of a line: line ends become `\\x0a`.
[[nodiscard]] std::string printable_in_line(std::string_view text);
/// Escapes the control characters that JSON allows in strings, U+007F to U+009F. The value of the
/// JSON text stays the same.
[[nodiscard]] std::string printable_json(std::string_view json);

} // namespace lance::client::cli
