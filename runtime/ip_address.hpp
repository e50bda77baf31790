// Compares numeric IP addresses in any of their spellings. Any thread may call this.
#pragma once

#include <string_view>

namespace lance::runtime {

/// Tells whether `address` is the address that `pattern` names, or lies in its network
/// (`10.0.0.0/8`). A text that is neither an address nor a network matches nothing.
[[nodiscard]] bool address_matches(std::string_view pattern, std::string_view address) noexcept;

} // namespace lance::runtime
