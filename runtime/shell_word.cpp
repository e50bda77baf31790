#include "runtime/shell_word.hpp"

#include <algorithm>

#include "runtime/characters.hpp"

namespace lance::runtime {

std::string shell_word(std::string_view text) {
  constexpr std::string_view plain =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
      "-_./:@%+,=";
  if (text.empty())
    return "''";
  // The shell zsh expands `=ls` to a path, and fish expands `%self` to a number.
  if (text.find_first_not_of(plain) == std::string_view::npos && text[0] != '=' && text[0] != '%')
    return std::string{text};
  // Between single quotes, fish takes a backslash for an escape and the other shells do not.
  // Outside of quotes they all agree.
  std::string word;
  bool in_quotes = false;
  for (const char each : text) {
    const bool escaped = each == '\'' || each == '\\';
    if (escaped == in_quotes)
      word += '\'';
    in_quotes = !escaped;
    if (escaped)
      word += '\\';
    word += each;
  }
  if (in_quotes)
    word += '\'';
  return word;
}

bool looks_like_option(std::string_view word) noexcept {
  return word.starts_with('-') || word == "++"; // The parser takes `++` for a subcommand's end.
}

std::string lnc_option(std::string_view option, std::string_view value) {
  return std::string{option}.append(looks_like_option(value) ? "=" : " ").append(shell_word(value));
}

std::string lnc_arguments(std::initializer_list<std::string_view> names, std::string_view options) {
  std::string line;
  const auto add = [&line](std::string_view words) {
    line.append(line.empty() || words.empty() ? "" : " ").append(words);
  };
  const auto* name = names.begin();
  for (; name != names.end() && !looks_like_option(*name); ++name)
    add(shell_word(*name));
  add(options);
  if (name != names.end())
    add("--");
  for (; name != names.end(); ++name)
    add(shell_word(*name));
  return line;
}

std::string lnc_command(std::string_view verb, std::initializer_list<std::string_view> names,
                        std::string_view options) {
  return std::string{"lnc "}.append(verb).append(" ").append(lnc_arguments(names, options));
}

std::string lnc_command(std::string_view verb, std::string_view name, std::string_view options) {
  return lnc_command(verb, std::initializer_list<std::string_view>{name}, options);
}

bool safe_to_paste(std::string_view line) noexcept {
  while (!line.empty()) {
    const auto first = first_character(line);
    if (first.bytes == 0 || is_control_character(first.code) || first.code == 0xfffd)
      return false;
    line.remove_prefix(first.bytes);
  }
  return true;
}

std::string without_controls(std::string_view text) {
  std::string shown;
  while (!text.empty()) {
    const auto first = first_character(text);
    if (first.bytes == 0 || is_control_character(first.code))
      shown += "\xef\xbf\xbd";
    else
      shown += text.substr(0, first.bytes);
    text.remove_prefix(std::max<std::size_t>(first.bytes, 1));
  }
  return shown;
}

} // namespace lance::runtime
