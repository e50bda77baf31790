// Text of users in commands that an operator copies into a shell.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>

namespace lance::runtime {

/// Returns one word that means exactly this text in sh, bash, zsh and fish, in quotes where it
/// needs them. No quotes protect from control characters: see safe_to_paste().
[[nodiscard]] std::string shell_word(std::string_view text);

/// Tells whether lnc takes the word for a name or a value only behind `--` or `=`.
[[nodiscard]] bool looks_like_option(std::string_view word) noexcept;

/// Returns `OPTION VALUE` with the value quoted, or `OPTION=VALUE` if the value looks like an
/// option. The option must be a long one.
[[nodiscard]] std::string lnc_option(std::string_view option, std::string_view value);

/// Returns `NAMES OPTIONS`, with the names quoted. From the first name on that looks like an
/// option, the names follow the options and `--`.
[[nodiscard]] std::string lnc_arguments(std::initializer_list<std::string_view> names,
                                        std::string_view options = {});

/// Returns `lnc VERB` with the arguments that lnc_arguments() makes.
[[nodiscard]] std::string lnc_command(std::string_view verb,
                                      std::initializer_list<std::string_view> names,
                                      std::string_view options = {});
[[nodiscard]] std::string lnc_command(std::string_view verb, std::string_view name,
                                      std::string_view options = {});

/// Tells whether a terminal passes the line to its shell as it is shown. A terminal acts on control
/// characters before the shell sees any quotes. Bytes that are not UTF-8, and the character U+FFFD
/// that replaces them in JSON, would make the line name something else.
[[nodiscard]] bool safe_to_paste(std::string_view line) noexcept;

/// Returns the text with U+FFFD for each control character, and for each byte that is not UTF-8.
[[nodiscard]] std::string without_controls(std::string_view text);

} // namespace lance::runtime
