#include "runtime/saved_text.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <utility>

#include <fcntl.h>
#include <unistd.h>

#include "runtime/descriptor.hpp"

namespace lance::runtime {

void append_utf8(std::string& to, std::uint32_t code) {
  const auto put = [&](std::uint32_t byte) { to += static_cast<char>(byte); };
  if (code < 0x80)
    return put(code);
  if (code < 0x800) {
    put(0xc0 | code >> 6);
    return put(0x80 | (code & 63));
  }
  if (code < 0x10000) {
    put(0xe0 | code >> 12);
  } else {
    put(0xf0 | code >> 18);
    put(0x80 | (code >> 12 & 63));
  }
  put(0x80 | (code >> 6 & 63));
  put(0x80 | (code & 63));
}

namespace {

// UTF-16 behind its mark.
text_or_cause from_utf16(std::string_view bytes, bool big_endian) {
  const auto half = [&](std::size_t at) {
    const auto low = static_cast<unsigned char>(bytes[at + (big_endian ? 1 : 0)]);
    const auto high = static_cast<unsigned char>(bytes[at + (big_endian ? 0 : 1)]);
    return static_cast<std::uint32_t>(high << 8 | low);
  };
  const auto cut = tl::unexpected<std::string>{"is no complete UTF-16: save it as UTF-8"};
  if (bytes.size() % 2 != 0)
    return cut;
  std::string text;
  for (std::size_t at = 0; at < bytes.size(); at += 2) {
    auto code = half(at);
    if (code >= 0xd800 && code < 0xe000) { // the first of two halves
      if (code >= 0xdc00 || at + 4 > bytes.size())
        return cut;
      const auto second = half(at += 2);
      if (second < 0xdc00 || second >= 0xe000)
        return cut;
      code = 0x10000 + ((code & 0x3ff) << 10) + (second & 0x3ff);
    }
    append_utf8(text, code);
  }
  return text;
}

void unify_line_ends(std::string& text) {
  std::size_t kept = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '\r' && at + 1 < text.size() && text[at + 1] == '\n')
      continue;
    text[kept++] = text[at] == '\r' ? '\n' : text[at];
  }
  text.resize(kept);
}

} // namespace

text_or_cause plain_text(std::string_view bytes) {
  text_or_cause text;
  if (bytes.starts_with("\xef\xbb\xbf"))
    text = std::string{bytes.substr(3)};
  else if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff"))
    text = from_utf16(bytes.substr(2), bytes.front() == '\xfe');
  else
    text = std::string{bytes};
  if (!text)
    return text;
  if (text->find('\0') != std::string::npos)
    return tl::unexpected<std::string>{"has zero bytes: save it as plain text in UTF-8"};
  unify_line_ends(*text);
  return text;
}

result<std::string> read_text_file(const std::string& path, std::size_t limit_bytes) {
  const descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!file)
    return fail(errc::io_failed, errno);
  std::string text;
  for (;;) {
    constexpr std::size_t piece = 16 * KiB;
    const auto before = text.size();
    text.resize(before + piece);
    const auto got = ::read(file.get(), text.data() + before, piece);
    if (got < 0 && errno != EINTR)
      return fail(errc::io_failed, errno);
    text.resize(before + static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
    if (text.size() > limit_bytes)
      return fail(errc::too_large);
    if (got == 0)
      return text;
  }
}

text_or_cause read_saved_file(const std::string& path, std::size_t bytes_max) {
  const auto failed = [&](const std::string& cause) {
    return tl::unexpected<std::string>{path + ": " + cause};
  };
  const auto bytes = read_text_file(path, bytes_max);
  if (!bytes)
    return failed(bytes.error().code == errc::too_large
                      ? "is longer than " + std::to_string(bytes_max) + " bytes"
                      : std::strerror(bytes.error().system));
  auto text = plain_text(*bytes);
  return text ? text : failed(text.error());
}

std::string_view trimmed(std::string_view text) noexcept {
  constexpr std::string_view blanks = " \t\r\n\v\f";
  const auto first = text.find_first_not_of(blanks);
  if (first == std::string_view::npos)
    return {};
  return text.substr(first, text.find_last_not_of(blanks) - first + 1);
}

std::string_view plain_value(std::string_view text) noexcept {
  text = trimmed(text);
  if (text.size() < 2 || (text.front() != '"' && text.front() != '\''))
    return text;
  return text.find(text.front(), 1) == text.size() - 1 ? trimmed(text.substr(1, text.size() - 2))
                                                       : text;
}

} // namespace lance::runtime
