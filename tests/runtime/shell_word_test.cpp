#include "runtime/shell_word.hpp"

#include <catch2/catch.hpp>

#include <array>
#include <cstdio>
#include <string>

using lance::runtime::shell_word;

namespace {

std::string said_by_shell(const std::string& word) {
  auto* const shell = ::popen(("printf %s " + word).c_str(), "r");
  REQUIRE(shell != nullptr);
  std::array<char, 4096> text{};
  const auto size = std::fread(text.data(), 1, text.size(), shell);
  CHECK(::pclose(shell) == 0);
  return {text.data(), size};
}

} // namespace

TEST_CASE("a shell reads a word as the text that it was made of", "[shell_word]") {
  CHECK(shell_word("token:shop") == "token:shop");
  CHECK(shell_word("") == "''");
  CHECK(shell_word("orders*") == "'orders*'");
  for (const std::string text : {"it's", "'; echo other; '", "$(echo other)", "`echo other`", "a b",
                                 "a\nb", "\"\\'", "~", "#", "ü"})
    CHECK(said_by_shell(shell_word(text)) == text);
}
