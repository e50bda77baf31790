// Names for what must never be mistaken for another: a data directory, a cluster. 16 bytes, and the
// text that people read. Pure functions, any thread.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "runtime/result.hpp"

namespace lance {

using uuid = std::array<std::byte, 16>;

/// A random one from 16 bytes of chance.
[[nodiscard]] uuid make_uuid(std::span<const std::byte, 16> chance, unsigned version = 4) noexcept;
[[nodiscard]] unsigned version_of(const uuid& name) noexcept;
/// One from all of these, whatever their order: the same for everybody who knows them. Its version
/// is 11 if no part is older, and else 8. So a cluster's uuid tells for ever whether a released
/// version has founded it.
[[nodiscard]] uuid combine(std::span<const uuid> parts);
/// "0f8b...-...": lower case, with its four dashes.
[[nodiscard]] std::string to_text(const uuid& name);
/// Errors: bad_format.
[[nodiscard]] result<uuid> uuid_of(std::string_view text) noexcept;

[[nodiscard]] constexpr bool is_nil(const uuid& name) noexcept {
  return name == uuid{};
}

} // namespace lance
