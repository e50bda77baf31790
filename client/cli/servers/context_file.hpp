// The file in which `lnc context` keeps servers by name:
//
//   current = prod
//
//   [prod]
//   # a comment has a line of its own
//   server = broker-1:1992,broker-2:1992
//   token-file = /home/me/prod.token
//
// Keys are the global options of `lnc` without their dashes. People edit the file as well: a change
// keeps the lines that it does not concern. Pure; any thread.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/saved_text.hpp"

namespace lance::client::cli {

inline constexpr std::array<std::string_view, 10> context_keys{
    "server",          "tls",        "tls-ca", "tls-cert",      "tls-key",
    "tls-server-name", "token-file", "user",   "password-file", "timeout"};

struct context_option {
  std::string key;
  std::string value;
  std::size_t line = 0; ///< of the file, from 1
};

struct saved_context {
  std::string name;
  std::vector<context_option> options;
  [[nodiscard]] std::string_view value_of(std::string_view key) const noexcept;
};

struct context_table {
  std::string current; ///< empty: none
  std::vector<saved_context> contexts;
  [[nodiscard]] const saved_context* find(std::string_view name) const noexcept;
};

/// 1 to 64 characters of A-Z a-z 0-9 - _ .
[[nodiscard]] bool valid_context_name(std::string_view name) noexcept;

/// The unexpected value says what is wrong: "line 3: ...".
[[nodiscard]] tl::expected<context_table, std::string> parse_contexts(std::string_view text);

/// The name of the current context, also where the rest of the text is no file of contexts.
[[nodiscard]] std::string current_in(std::string_view text);

/// The text of a file with one thing changed. `text` is a file that parse_contexts() accepts.
[[nodiscard]] std::string with_context(std::string_view text, const saved_context& saved);
[[nodiscard]] std::string without_context(std::string_view text, std::string_view name);
/// `name` empty: no context is the current one.
[[nodiscard]] std::string with_current(std::string_view text, std::string_view name);

} // namespace lance::client::cli
