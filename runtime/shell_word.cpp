#include "runtime/shell_word.hpp"

namespace lance::runtime {

std::string shell_word(std::string_view text) {
  constexpr std::string_view plain =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
      "-_./:@%+,=";
  if (!text.empty() && text.find_first_not_of(plain) == std::string_view::npos)
    return std::string{text};
  std::string word = "'";
  for (const char c : text)
    if (c == '\'')
      word += "'\\''"; // nothing else ends the quotes
    else
      word += c;
  return word + "'";
}

} // namespace lance::runtime
