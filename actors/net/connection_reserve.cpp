#include "actors/net/connection_reserve.hpp"

#include <algorithm>
#include <tuple>

namespace lance::actors {

std::size_t displaced_holder(std::span<const reserve_holder> holders) noexcept {
  const auto rank = [&](const reserve_holder& one) {
    const auto same_standing = std::ranges::count(holders, one.has, &reserve_holder::has);
    const auto same_address = std::ranges::count_if(holders, [&](const auto& other) {
      return other.has == one.has && other.address == one.address;
    });
    const bool is_local = one.address.starts_with("127.") || one.address == "::1";
    return std::tuple{-same_standing, one.has, is_local, -same_address, one.begun_ns};
  };
  std::size_t found = 0;
  auto lowest = rank(holders.front());
  for (std::size_t at = 1; at < holders.size(); ++at)
    if (const auto other = rank(holders[at]); other < lowest) {
      lowest = other;
      found = at;
    }
  return found;
}

} // namespace lance::actors
