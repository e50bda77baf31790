#include "runtime/jaas_config.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstdint>
#include <utility>

#include "runtime/saved_text.hpp"

namespace lance::runtime {

namespace {

class jaas_tokens {
 public:
  explicit jaas_tokens(std::string_view text) : rest_(text) {}

  bool at_end() {
    skip_blanks_and_comments();
    return rest_.empty();
  }

  [[nodiscard]] std::size_t remaining_bytes() const { return rest_.size(); }

  bool take(char symbol) {
    if (at_end() || rest_.front() != symbol)
      return false;
    rest_.remove_prefix(1);
    return true;
  }

  /// Takes a word or a quoted string.
  std::optional<std::string> take_text() {
    for (const char quote : {'"', '\''})
      if (take(quote))
        return take_quoted(quote);
    std::string word;
    while (!rest_.empty() && is_of_word(rest_.front()))
      word += next();
    if (word.empty())
      return std::nullopt;
    return word;
  }

 private:
  static bool is_of_word(char each) {
    const auto code = static_cast<unsigned char>(each);
    return code >= 0x80 || std::isalnum(code) != 0 ||
           std::string_view{".-_$"}.find(each) != std::string_view::npos;
  }

  char next() { return std::exchange(rest_, rest_.substr(1)).front(); }

  void skip_blanks_and_comments() {
    for (rest_ = trimmed(rest_); rest_.starts_with("/*") || rest_.starts_with("//");) {
      const std::string_view closing = rest_[1] == '*' ? "*/" : "\n";
      const auto end = rest_.find(closing, 2);
      rest_ = end == std::string_view::npos ? "" : trimmed(rest_.substr(end + closing.size()));
    }
  }

  std::optional<std::string> take_quoted(char quote) {
    std::string text;
    while (!rest_.empty() && rest_.front() != '\n' && rest_.front() != '\r') {
      const char each = next();
      if (each == quote)
        return text;
      if (each == '\\' && !rest_.empty())
        take_escape(text);
      else
        text += each;
    }
    return std::nullopt;
  }

  void take_escape(std::string& to) {
    const auto octal = rest_.substr(0, rest_.front() <= '3' ? 3 : 2);
    std::uint32_t code = 0;
    const auto read = std::from_chars(octal.data(), octal.data() + octal.size(), code, 8);
    if (read.ec == std::errc{}) {
      rest_.remove_prefix(static_cast<std::size_t>(read.ptr - octal.data()));
      append_utf8(to, code);
      return;
    }
    const char each = next();
    const auto known = std::string_view{"abfnrtv"}.find(each);
    to += known == std::string_view::npos ? each : "\a\b\f\n\r\t\v"[known];
  }

  std::string_view rest_;
};

bool is_jaas_flag(std::string word) {
  for (auto& each : word)
    each = static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
  return word == "required" || word == "requisite" || word == "sufficient" || word == "optional";
}

std::optional<jaas_config> take_login_module(jaas_tokens& tokens) {
  jaas_config config{tokens.take_text().value_or(""), {}};
  if (config.login_module.empty() || !is_jaas_flag(tokens.take_text().value_or("")))
    return std::nullopt;
  while (!tokens.take(';')) {
    const auto name = tokens.take_text();
    if (!name || !tokens.take('='))
      return std::nullopt;
    auto value = tokens.take_text();
    if (!value)
      return std::nullopt;
    config.options[*name] = *std::move(value);
  }
  return config;
}

bool take_jaas_section(jaas_tokens& tokens, jaas_sections& to) {
  const auto name = tokens.take_text();
  if (!name || to.contains(*name) || !tokens.take('{'))
    return false;
  auto& modules = to[*name];
  while (!tokens.take('}')) {
    auto next = take_login_module(tokens);
    if (!next)
      return false;
    modules.push_back(*std::move(next));
  }
  return tokens.take(';');
}

} // namespace

std::optional<jaas_config> parse_jaas_config(std::string_view text) {
  jaas_tokens tokens{text};
  auto config = take_login_module(tokens);
  return tokens.at_end() ? std::move(config) : std::nullopt;
}

tl::expected<jaas_sections, std::size_t> parse_jaas_file(std::string_view text) {
  text = text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
  jaas_tokens tokens{text};
  jaas_sections sections;
  while (!tokens.at_end())
    if (!take_jaas_section(tokens, sections)) {
      text.remove_suffix(tokens.remaining_bytes());
      return tl::unexpected{static_cast<std::size_t>(std::ranges::count(text, '\n')) + 1};
    }
  return sections;
}

} // namespace lance::runtime
