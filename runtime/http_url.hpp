// The check serves settings and flags that name an HTTP service. Pure; any thread.
#pragma once

#include <algorithm>
#include <string_view>

namespace lance::runtime {

inline constexpr std::string_view base_url_rule =
    "must be an address such as https://registry.example.com:8081/path, without a user, a password "
    "or a query";

/// Tells whether a path can be appended to the address, and the address can be shown to any user.
[[nodiscard]] inline bool is_base_url(std::string_view url) noexcept {
  if (!url.starts_with("http://") && !url.starts_with("https://"))
    return false;
  const auto rest = url.substr(url.find("//") + 2);
  return !rest.empty() && !rest.starts_with('/') && std::ranges::all_of(rest, [](char each) {
    return each > ' ' && each <= '~' && each != '@' && each != '?' && each != '#';
  });
}

} // namespace lance::runtime
