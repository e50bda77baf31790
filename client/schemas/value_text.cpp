#include "client/schemas/value_text.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <vector>

#include "client/records/text.hpp"
#include "client/schemas/bounds.hpp"

namespace lance::client::schemas {

namespace {

std::string padded(std::int64_t value, std::size_t width) {
  const auto digits = std::to_string(value);
  return std::string(width - std::min(width, digits.size()), '0') + digits;
}

} // namespace

// The calendar repeats after 400 years, and std::chrono knows only the years within ±32,767.
std::string date_text(std::int64_t days) {
  constexpr std::int64_t era_days = 146'097;
  const std::chrono::year_month_day date{std::chrono::sys_days{std::chrono::days{days % era_days}}};
  const auto year = static_cast<int>(date.year()) + days / era_days * 400;
  const std::string sign = year < 0 ? "-" : year > 9999 ? "+" : "";
  return sign + padded(std::abs(year), 4) + '-' + padded(static_cast<unsigned>(date.month()), 2) +
         '-' + padded(static_cast<unsigned>(date.day()), 2);
}

std::string fraction_text(std::int64_t nanoseconds) {
  if (nanoseconds == 0)
    return {};
  auto digits = '.' + padded(nanoseconds, 9);
  while (digits.ends_with("000"))
    digits.resize(digits.size() - 3);
  return digits;
}

std::string clock_text(std::int64_t seconds, std::int64_t nanoseconds) {
  return padded(seconds / 3600, 2) + ':' + padded(seconds / 60 % 60, 2) + ':' +
         padded(seconds % 60, 2) + fraction_text(nanoseconds);
}

std::string date_time_text(std::int64_t seconds, std::int64_t nanoseconds) {
  constexpr std::int64_t day = 86'400;
  const auto rest = seconds % day;
  return date_text(seconds / day - (rest < 0 ? 1 : 0)) + 'T' +
         clock_text(rest < 0 ? rest + day : rest, nanoseconds);
}

std::string decimal_text(byte_view unscaled, std::int64_t scale) {
  require(unscaled.size() <= 512 && scale >= -1024 && scale <= 1024,
          "a decimal has more than 512 bytes, or a scale beyond 1,024");
  constexpr std::int64_t base = 1'000'000'000;
  const bool negative = !unscaled.empty() && std::to_integer<int>(unscaled[0]) >= 0x80;
  std::vector<std::int64_t> limbs; // The least significant nine digits come first.
  const auto multiply_add = [&](std::int64_t factor, std::int64_t carry) {
    for (auto& limb : limbs) {
      carry += limb * factor;
      limb = carry % base;
      carry /= base;
    }
    if (carry > 0)
      limbs.push_back(carry);
  };
  for (const auto byte : unscaled)
    multiply_add(256, std::to_integer<int>(negative ? ~byte : byte));
  if (negative)
    multiply_add(1, 1);
  std::string digits;
  for (auto at = limbs.size(); at-- > 0;)
    digits += padded(limbs[at], digits.empty() ? 1 : 9);
  if (scale < 0 && !digits.empty())
    digits.append(static_cast<std::size_t>(-scale), '0');
  const auto places = static_cast<std::size_t>(std::max<std::int64_t>(scale, 0));
  if (digits.size() <= places)
    digits = std::string(places + 1 - digits.size(), '0') + digits;
  if (places > 0)
    digits.insert(digits.size() - places, 1, '.');
  return negative ? '-' + digits : digits;
}

std::string uuid_text(byte_view bytes) {
  std::string text;
  for (const std::size_t length : {4U, 2U, 2U, 2U, 6U}) {
    if (!text.empty())
      text += '-';
    append_hex(text, bytes.first(length));
    bytes = bytes.subspan(length);
  }
  return text;
}

} // namespace lance::client::schemas
