// Formats a time for people. Any thread may call the function.
#pragma once

#include <array>
#include <cstdint>
#include <ctime>
#include <string>

namespace lance::runtime {

/// Formats a Unix time as `2027-01-01 12:00:00 UTC`, and 0 as `-`.
[[nodiscard]] inline std::string utc_text(std::uint64_t ms) {
  if (ms == 0)
    return "-";
  const auto seconds = static_cast<std::time_t>(ms / 1000);
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S UTC", &parts)};
}

} // namespace lance::runtime
