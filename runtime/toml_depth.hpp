// toml++ limits nested values but not dotted keys, and overflows the stack on a deep tree. Each
// reader of TOML therefore checks its text here first. The functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace lance::runtime {

inline constexpr std::string_view toml_too_deep =
    "keys and values are nested more than 64 levels deep: put text with dots in quotes";

/// Returns the first line, from 1, in which dots and brackets nest more than 64 levels.
[[nodiscard]] std::optional<std::uint32_t> too_deep_toml_line(std::string_view text);

} // namespace lance::runtime
