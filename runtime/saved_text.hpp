// Small text files and single values as people and their tools save them: with a byte-order mark,
// as UTF-16, with the line ends of Windows, in quotes, with blanks. Either the result is that of
// the plain text, or there is a reason that names the cause.
//
// Any thread. What reads files may block.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <tl/expected.hpp>

#include "runtime/result.hpp"
#include "runtime/types.hpp"

namespace lance::runtime {

inline constexpr std::string_view utf8_mark = "\xef\xbb\xbf";

/// Without the byte-order mark of UTF-8, which says nothing.
[[nodiscard]] constexpr std::string_view without_mark(std::string_view text) noexcept {
  return text.starts_with(utf8_mark) ? text.substr(utf8_mark.size()) : text;
}

/// What keeps a file from being read as text, as a sentence with the remedy. Empty: nothing does.
[[nodiscard]] constexpr std::string_view why_no_text(std::string_view bytes) noexcept {
  if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff"))
    return "it is in UTF-16: save it as UTF-8";
  if (bytes.find('\0') != std::string_view::npos)
    return "it holds zero bytes, so it is no text or in UTF-16: save it as UTF-8";
  return {};
}

/// Appends a Unicode code point.
void append_utf8(std::string& to, std::uint32_t code);

/// Text, or the cause as the end of a sentence: "has zero bytes: save it as UTF-8".
using text_or_cause = tl::expected<std::string, std::string>;

/// The bytes of a text file as UTF-8 whose lines end with '\n'. A byte-order mark goes, and with
/// one UTF-16 is translated. Refused are zero bytes: UTF-16 without a mark, or no text. Whether the
/// rest is UTF-8 is left to those who read it.
[[nodiscard]] text_or_cause plain_text(std::string_view bytes);

/// A whole file as it is. Errors: io_failed with the system's number, too_large.
[[nodiscard]] result<std::string> read_text_file(const std::string& path, std::size_t limit_bytes);

/// plain_text() of a whole file. The cause begins with the path: "a.txt: No such file or
/// directory".
[[nodiscard]] text_or_cause read_saved_file(const std::string& path,
                                            std::size_t bytes_max = 1 * MiB);

/// Without blanks and line ends around it.
[[nodiscard]] std::string_view trimmed(std::string_view text) noexcept;

/// Without blanks and line ends around it, and without the pair of quotes around all of it that
/// `docker run --env-file` leaves.
[[nodiscard]] std::string_view plain_value(std::string_view text) noexcept;

} // namespace lance::runtime
