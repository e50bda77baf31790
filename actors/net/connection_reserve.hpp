// A node that has no free connection keeps a few for `lnc`, so that an administrator can find the
// cause. A node cannot tell `lnc` from another client before it has spoken. So each new connection
// enters the reserve, and displaces another one when that is full: no client can keep the reserve.
//
// The function is pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

namespace lance::actors {

/// Each network lane has so many connections beyond network.max_connections.
inline constexpr std::size_t reserved_connections = 32;

struct reserve_holder {
  enum class standing : std::uint8_t { unknown, lnc, lnc_with_login };

  standing has = standing::unknown;
  std::string_view address;
  std::uint64_t begun_ns = 0;
};

/// Returns the index of the connection that makes way; `holders` is not empty. It is of the
/// standing that has the most, so clients without a login never displace the few with one. Within
/// that standing it is the oldest of the address that has the most, and the node's own machine
/// comes last.
[[nodiscard]] std::size_t displaced_holder(std::span<const reserve_holder> holders) noexcept;

} // namespace lance::actors
