// FNV-1a with 64 bits hashes names. Stored rows and clients keep its values, so it never changes.
#pragma once

#include <cstdint>
#include <string_view>

namespace lance::runtime {

inline constexpr std::uint64_t fnv_offset_basis = 0xcbf2'9ce4'8422'2325;

[[nodiscard]] constexpr std::uint64_t fnv1a(std::string_view text,
                                            std::uint64_t hash = fnv_offset_basis) noexcept {
  for (const char each : text)
    hash = (hash ^ static_cast<std::uint8_t>(each)) * 0x100'0000'01b3;
  return hash;
}

static_assert(fnv1a("a") == 0xaf63'dc4c'8601'ec8c);

} // namespace lance::runtime
