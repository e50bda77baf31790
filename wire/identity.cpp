#include "wire/identity.hpp"

#include <algorithm>
#include <charconv>

#include "wire/control.hpp"

namespace lance::wire {

std::string escaped_name(std::string_view name, std::string_view also) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string text;
  for (const char each : name) {
    const auto code = static_cast<unsigned char>(each);
    if (code > ' ' && code <= '~' && each != '%' && each != '*' &&
        also.find(each) == std::string_view::npos)
      text += each;
    else
      text += {'%', digits[code >> 4U], digits[code & 15U]};
  }
  return text;
}

std::string unescaped_name(std::string_view text) {
  std::string name;
  while (!text.empty()) {
    auto code = static_cast<unsigned char>(text.front());
    const bool escape = code == '%' && text.size() >= 3;
    if (escape)
      (void)std::from_chars(text.data() + 1, text.data() + 3, code, 16);
    name += static_cast<char>(code);
    text.remove_prefix(escape ? 3 : 1);
  }
  return name;
}

bool is_readable_name(std::string_view name) noexcept {
  const auto is_ascii_control = [](unsigned char code) { return code < ' ' || code == 0x7f; };
  const auto is_latin_control = [](unsigned char first, unsigned char second) {
    return first == 0xc2 && second < 0xa0;
  };
  return !name.empty() && is_utf8(as_bytes(name)) && std::ranges::none_of(name, is_ascii_control) &&
         std::adjacent_find(name.begin(), name.end(), is_latin_control) == name.end();
}

std::string user_identity(std::string_view name) {
  return std::string{user_identity_prefix} + escaped_name(name);
}

std::string group_identity(std::string_view name) {
  return std::string{group_identity_prefix} + escaped_name(name);
}

std::string certificate_identity(std::string_view name) {
  return std::string{certificate_identity_prefix}.append(name);
}

std::string name_in(std::string_view identity) {
  if (!is_user_identity(identity) && !is_group_identity(identity))
    return {};
  const auto text = identity.substr(identity.find(':') + 1);
  const auto name = unescaped_name(text);
  return escaped_name(name) == text && is_readable_name(name) ? name : std::string{};
}

std::string principal_of(std::string_view identity) {
  if (identity == "anonymous")
    return "User:ANONYMOUS";
  const auto name = name_in(identity);
  if (is_group_identity(identity))
    return "Group:" + name;
  const bool means_another = name == "*" || name == "ANONYMOUS" || is_user_identity(name) ||
                             name.starts_with(certificate_identity_prefix);
  return "User:" + (name.empty() || means_another ? std::string{identity} : name);
}

} // namespace lance::wire
