// Splits the lists of settings and of HTTP header fields. Any thread may call this.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace lance::runtime {

/// Returns the words between commas and white space. No word is empty.
[[nodiscard]] inline std::vector<std::string> comma_list(std::string_view text) {
  constexpr std::string_view separators = ", \t\r\n";
  std::vector<std::string> words;
  for (auto begin = text.find_first_not_of(separators); begin != std::string_view::npos;) {
    const auto end = text.find_first_of(separators, begin);
    words.emplace_back(text.substr(begin, end - begin));
    begin = text.find_first_not_of(separators, end);
  }
  return words;
}

} // namespace lance::runtime
