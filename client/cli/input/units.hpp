// The tool adds sizes and text for terminals to the units of client/records/units.hpp. The
// functions are pure, so any thread may call them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/consumer/consumer.hpp"
#include "client/records/units.hpp"

namespace lance::client::cli {

/// `4096`, `64KiB`, `10 GB`: the units of the configuration (runtime/units).
[[nodiscard]] std::optional<std::uint64_t> parse_bytes(std::string_view text);

/// Replaces `\t`, `\n`, `\r` and `\\` in the text of an option. Other backslashes stay.
[[nodiscard]] std::string unescaped(std::string_view text);

/// Lines for a terminal: control characters, which names and messages of servers may have, become
/// `\\x1b`. Line ends stay.
[[nodiscard]] std::string printable(std::string_view lines);
/// The same for a part of a line: line ends become `\\x0a`.
[[nodiscard]] std::string printable_in_line(std::string_view text);
/// Escapes the control characters that JSON allows in strings, U+007F to U+009F. The value of the
/// JSON text stays the same.
[[nodiscard]] std::string printable_json(std::string_view json);

} // namespace lance::client::cli
