#include "runtime/toml_depth.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace lance::runtime {

namespace {

// Returns the position after the string whose first quote is at `at`.
std::size_t toml_string_end(std::string_view text, std::size_t at) {
  const char quote = text[at];
  const bool multiline = text.substr(at).starts_with(std::string(3, quote));
  const std::string delimiter(multiline ? 3 : 1, quote);
  for (at += delimiter.size(); at < text.size(); ++at) {
    if (text.substr(at).starts_with(delimiter)) // A multi-line string may end in quotes.
      return multiline ? text.find_first_not_of(quote, at) : at + 1;
    if (quote == '"' && text[at] == '\\')
      ++at;
  }
  return text.size();
}

} // namespace

std::optional<std::uint32_t> too_deep_toml_line(std::string_view text) {
  constexpr std::size_t depth_max = 64;
  std::vector<std::size_t> open{0}; // Depth inside each open bracket.
  std::size_t depth = 0;
  for (std::size_t at = 0; at < text.size();) {
    const char each = text[at++];
    if (each == '"' || each == '\'')
      at = toml_string_end(text, at - 1);
    else if (each == '#')
      at = text.find('\n', at);
    else if (each == '.')
      ++depth;
    else if (each == '[' || each == '{')
      open.push_back(++depth);
    else if ((each == ']' || each == '}') && open.size() > 1)
      open.pop_back();
    else if (each == ',' || each == '\n')
      depth = open.back();
    if (depth > depth_max)
      return static_cast<std::uint32_t>(1 + std::ranges::count(text.substr(0, at), '\n'));
  }
  return std::nullopt;
}

} // namespace lance::runtime
