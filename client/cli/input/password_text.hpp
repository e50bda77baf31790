// Reads passwords from files, variables and the terminal. No error has a part of a password.
#pragma once

#include <string>

#include "runtime/saved_text.hpp"

namespace lance::client::cli {

/// Returns the one line of `text`. Errors begin with `source`.
[[nodiscard]] runtime::text_or_cause password_in(std::string text, const std::string& source);
/// The path `-` stands for standard input.
[[nodiscard]] runtime::text_or_cause password_in_file(const std::string& path);
/// Asks at the terminal, without an echo. The error is `otherwise` if standard input is no terminal
/// and standard error is not the controlling terminal of this foreground process.
[[nodiscard]] runtime::text_or_cause ask_for_password(const std::string& prompt,
                                                      const std::string& otherwise);

} // namespace lance::client::cli
