#include "client/records/units.hpp"

#include <array>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <initializer_list>

#include "runtime/types.hpp"
#include "runtime/units.hpp"
#include "wire/topic_settings.hpp"

namespace lance::client {

namespace {

// Takes digits from the front of `text`.
std::optional<std::uint64_t> take_number(std::string_view& text) noexcept {
  std::uint64_t number = 0;
  const auto* end = text.data() + text.size();
  const auto [stop, fault] = std::from_chars(text.data(), end, number);
  if (fault != std::errc{})
    return std::nullopt;
  text.remove_prefix(static_cast<std::size_t>(stop - text.data()));
  return number;
}

std::optional<std::uint64_t> checked_product(std::uint64_t a, std::uint64_t b) noexcept {
  std::uint64_t product = 0;
  return __builtin_mul_overflow(a, b, &product) ? std::nullopt : std::optional{product};
}

std::optional<std::uint64_t> checked_sum(std::uint64_t a, std::uint64_t b) noexcept {
  std::uint64_t sum = 0;
  return __builtin_add_overflow(a, b, &sum) ? std::nullopt : std::optional{sum};
}

// `.5` and the like from the front of `text`, in ns; digits beyond the ninth are dropped.
std::optional<std::uint64_t> take_fraction_ns(std::string_view& text) noexcept {
  if (!text.starts_with('.'))
    return 0;
  text.remove_prefix(1);
  std::uint64_t ns = 0;
  std::uint64_t digit_ns = s_in_ns / 10;
  std::size_t digits = 0;
  for (; digits < text.size() && text[digits] >= '0' && text[digits] <= '9'; ++digits) {
    ns += static_cast<std::uint64_t>(text[digits] - '0') * digit_ns;
    digit_ns /= 10;
  }
  text.remove_prefix(digits);
  return digits == 0 ? std::nullopt : std::optional{ns};
}

// `width` digits and the character after them, if one is named.
std::optional<int> take_field(std::string_view& text, std::size_t width, char after) noexcept {
  int value = 0;
  const auto needed = width + (after != '\0' ? 1 : 0);
  if (text.size() < needed)
    return std::nullopt;
  const auto [stop, fault] = std::from_chars(text.data(), text.data() + width, value);
  if (fault != std::errc{} || stop != text.data() + width || text[0] == '-')
    return std::nullopt;
  if (after != '\0' && text[width] != after)
    return std::nullopt;
  text.remove_prefix(needed);
  return value;
}

// Parses the time zone of a timestamp, `Z` or `+hh:mm`, into seconds east of UTC.
std::optional<int> take_zone(std::string_view text) noexcept {
  if (text == "Z" || text == "z")
    return 0;
  if (text.empty() || (text[0] != '+' && text[0] != '-'))
    return std::nullopt;
  const int sign = text[0] == '-' ? -1 : 1;
  text.remove_prefix(1);
  const auto hours = take_field(text, 2, ':');
  const auto minutes = hours ? take_field(text, 2, '\0') : std::nullopt;
  if (!minutes || !text.empty() || *hours > 23 || *minutes > 59)
    return std::nullopt;
  return sign * (*hours * 3600 + *minutes * 60);
}

std::optional<std::uint64_t> parse_rfc3339_ns(std::string_view text) noexcept {
  const auto year = take_field(text, 4, '-');
  const auto month = year ? take_field(text, 2, '-') : std::nullopt;
  const auto day = month ? take_field(text, 2, '\0') : std::nullopt;
  if (!day || text.empty() || (text[0] != 'T' && text[0] != 't' && text[0] != ' '))
    return std::nullopt;
  text.remove_prefix(1);
  const auto hour = take_field(text, 2, ':');
  const auto minute = hour ? take_field(text, 2, ':') : std::nullopt;
  const auto second = minute ? take_field(text, 2, '\0') : std::nullopt;
  const auto fraction_ns = second ? take_fraction_ns(text) : std::nullopt;
  const auto zone = fraction_ns ? take_zone(text) : std::nullopt;
  if (!zone || *hour > 23 || *minute > 59 || *second > 60)
    return std::nullopt;
  const std::chrono::year_month_day date{std::chrono::year{*year},
                                         std::chrono::month{static_cast<unsigned>(*month)},
                                         std::chrono::day{static_cast<unsigned>(*day)}};
  if (!date.ok())
    return std::nullopt;
  const auto days = std::chrono::sys_days{date}.time_since_epoch().count();
  const auto seconds = std::int64_t{days} * 86'400 + *hour * 3600 + *minute * 60 + *second - *zone;
  if (seconds < 0)
    return std::nullopt;
  const auto ns = checked_product(static_cast<std::uint64_t>(seconds), s_in_ns);
  return ns ? checked_sum(*ns, *fraction_ns) : std::nullopt;
}

std::optional<std::uint64_t> parse_unix_ns(std::string_view text) noexcept {
  const auto seconds = take_number(text);
  const auto fraction_ns = seconds ? take_fraction_ns(text) : std::nullopt;
  const auto ns = fraction_ns && text.empty() ? checked_product(*seconds, s_in_ns) : std::nullopt;
  return ns ? checked_sum(*ns, *fraction_ns) : std::nullopt;
}

template <class... Values>
std::string printed(const char* pattern, Values... values) {
  std::array<char, 64> text{};
  std::snprintf(text.data(), text.size(), pattern, values...);
  return text.data();
}

struct time_unit {
  std::uint64_t seconds;
  char letter;
  std::string_view word;
};

template <class Show>
std::string in_time_units(std::uint64_t seconds, Show show) {
  std::string text;
  for (const auto& unit : std::initializer_list<time_unit>{
           {86'400, 'd', "day"}, {3'600, 'h', "hour"}, {60, 'm', "minute"}, {1, 's', "second"}}) {
    if (seconds >= unit.seconds)
      text += show(seconds / unit.seconds, unit);
    seconds %= unit.seconds;
  }
  return text;
}

} // namespace

std::optional<std::uint64_t> parse_duration_ns(std::string_view text) {
  const auto us = runtime::parse_duration_us(text, s_in_ns / us_in_ns);
  return us ? checked_product(*us, us_in_ns) : std::nullopt;
}

std::optional<std::uint64_t> parse_time_ns(std::string_view text, std::uint64_t now_ns) {
  if (text.starts_with('-')) {
    const auto back = parse_duration_ns(text.substr(1));
    return back && *back <= now_ns ? std::optional{now_ns - *back} : std::nullopt;
  }
  const auto stamp = parse_rfc3339_ns(text);
  return stamp ? stamp : parse_unix_ns(text);
}

std::optional<start_position> parse_start(std::string_view text, std::uint64_t now_ns) {
  using kind = start_position::kind;
  if (text == "earliest")
    return start_position{kind::earliest, 0};
  if (text == "latest")
    return start_position{kind::latest, 0};
  if (text.starts_with('@')) {
    const auto time = parse_time_ns(text.substr(1), now_ns);
    return time ? std::optional{start_position{kind::time, *time}} : std::nullopt;
  }
  const bool record = text.starts_with("record:");
  if (record || text.starts_with("byte:"))
    text.remove_prefix(text.find(':') + 1);
  const auto number = take_number(text);
  if (!number || !text.empty())
    return std::nullopt;
  return start_position{record ? kind::record : kind::offset, *number};
}

std::optional<std::int64_t> parse_shift(std::string_view text) {
  return wire::number_in(text.substr(text.starts_with('+') && !text.starts_with("+-") ? 1 : 0));
}

std::string show_bytes(std::uint64_t bytes) {
  constexpr std::array names{"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
  std::size_t at = 0;
  auto value = static_cast<double>(bytes);
  for (; value >= 1024 && at + 1 < names.size(); ++at)
    value /= 1024;
  const bool whole = value == static_cast<double>(static_cast<std::uint64_t>(value));
  return printed(whole ? "%.0f %s" : "%.1f %s", value, names[at]);
}

std::string show_seconds(std::uint64_t seconds) {
  const auto text = in_time_units(seconds, [](std::uint64_t count, const time_unit& unit) {
    return std::to_string(count) + unit.letter;
  });
  return text.empty() ? "0s" : text;
}

std::string spell_seconds(std::uint64_t seconds) {
  const auto text = in_time_units(seconds, [](std::uint64_t count, const time_unit& unit) {
    return " " + show_count(count, unit.word);
  });
  return text.empty() ? "0 seconds" : text.substr(1);
}

std::string show_latency(std::uint64_t ns) {
  const auto value = static_cast<double>(ns);
  if (ns < us_in_ns)
    return printed("%.0f ns", value);
  if (ns < ms_in_ns)
    return printed("%.1f us", value / 1e3);
  if (ns < s_in_ns)
    return printed("%.2f ms", value / 1e6);
  return printed("%.2f s", value / 1e9);
}

std::string show_time(std::uint64_t unix_seconds) {
  const std::chrono::sys_seconds time{
      std::chrono::seconds{static_cast<std::int64_t>(unix_seconds)}};
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date{day};
  const std::chrono::hh_mm_ss clock{time - day};
  return printed("%04d-%02u-%02uT%02d:%02d:%02dZ", static_cast<int>(date.year()),
                 static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                 static_cast<int>(clock.hours().count()), static_cast<int>(clock.minutes().count()),
                 static_cast<int>(clock.seconds().count()));
}

std::string show_record(std::uint64_t number) {
  return "record:" + std::to_string(number);
}

std::string show_count(std::uint64_t count, std::string_view one) {
  return std::to_string(count) + " " + std::string{one} + (count == 1 ? "" : "s");
}

} // namespace lance::client
