#include "runtime/uuid.hpp"

#include <algorithm>
#include <cstdint>
#include <vector>

namespace lance {

namespace {

constexpr std::size_t text_bytes = 36;

bool dash_at(std::size_t at) noexcept {
  return at == 8 || at == 13 || at == 18 || at == 23;
}

int digit_of(char c) noexcept {
  return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

void mark(uuid& name, unsigned version) noexcept {
  name[6] = (name[6] & std::byte{0x0f}) | static_cast<std::byte>(version << 4U);
  name[8] = (name[8] & std::byte{0x3f}) | std::byte{0x80};
}

// FNV-1a with the finisher of MurmurHash3: names are random already, so spreading them is enough.
std::uint64_t mix(std::span<const uuid> parts, std::uint64_t hash) noexcept {
  for (const auto& part : parts)
    for (const auto each : part)
      hash = (hash ^ std::to_integer<std::uint64_t>(each)) * 0x100000001b3;
  hash = (hash ^ (hash >> 33U)) * 0xff51afd7ed558ccd;
  hash = (hash ^ (hash >> 33U)) * 0xc4ceb9fe1a85ec53;
  return hash ^ (hash >> 33U);
}

} // namespace

uuid make_uuid(std::span<const std::byte, 16> chance, unsigned version) noexcept {
  uuid made;
  std::ranges::copy(chance, made.begin());
  mark(made, version);
  return made;
}

unsigned version_of(const uuid& name) noexcept {
  return std::to_integer<unsigned>(name[6]) >> 4U;
}

uuid combine(std::span<const uuid> parts, unsigned version) {
  std::vector<uuid> sorted{parts.begin(), parts.end()};
  std::ranges::sort(sorted);
  const std::array halves{mix(sorted, 0xcbf29ce484222325), mix(sorted, 0x6c62272e07bb0142)};
  uuid made;
  for (std::size_t i = 0; i < made.size(); ++i)
    made[i] = static_cast<std::byte>(halves[i / 8] >> (i % 8 * 8));
  mark(made, version);
  return made;
}

bool is_combined_from(const uuid& whole, std::span<const uuid> parts) {
  return combine(parts, version_of(whole)) == whole;
}

std::string to_text(const uuid& name) {
  std::string text;
  for (const auto each : name) {
    if (dash_at(text.size()))
      text += '-';
    const auto value = std::to_integer<unsigned>(each);
    text += "0123456789abcdef"[value >> 4U];
    text += "0123456789abcdef"[value & 0xfU];
  }
  return text;
}

result<uuid> uuid_of(std::string_view text) noexcept {
  if (text.size() != text_bytes)
    return fail(errc::bad_format);
  uuid made{};
  std::size_t digits = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (dash_at(at)) {
      if (text[at] != '-')
        return fail(errc::bad_format);
      continue;
    }
    const int value = digit_of(text[at]);
    if (value < 0)
      return fail(errc::bad_format);
    made[digits / 2] = made[digits / 2] << 4U | static_cast<std::byte>(value);
    ++digits;
  }
  return made;
}

} // namespace lance
