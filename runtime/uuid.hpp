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
/// Derives one uuid from all parts, whatever their order, so all nodes derive the same. Builds up
/// to format level 4 always give the result the version 8.
[[nodiscard]] uuid combine(std::span<const uuid> parts, unsigned version = 8);
/// Returns whether combine() makes `whole` of these parts, with any version.
[[nodiscard]] bool is_combined_from(const uuid& whole, std::span<const uuid> parts);
/// "0f8b...-...": lower case, with its four dashes.
[[nodiscard]] std::string to_text(const uuid& name);
/// Errors: bad_format.
[[nodiscard]] result<uuid> uuid_of(std::string_view text) noexcept;

[[nodiscard]] constexpr bool is_nil(const uuid& name) noexcept {
  return name == uuid{};
}

} // namespace lance
