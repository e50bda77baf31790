#include "runtime/shell_word.hpp"

#include <catch2/catch.hpp>

#include <array>
#include <cstdio>
#include <string>

using lance::runtime::lnc_command;
using lance::runtime::safe_to_paste;
using lance::runtime::shell_word;
using lance::runtime::without_controls;

namespace {

std::string said_by_shell(const std::string& word) {
  // NOLINTNEXTLINE(bugprone-command-processor): the shell is what the test asks.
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

TEST_CASE("a word has nothing that fish or zsh would read in another way", "[shell_word]") {
  const std::string hostile = "a\\'; echo other #\\";
  const std::string word = R"('a'\\\''; echo other #'\\)";
  CHECK(shell_word(hostile) == word);
  CHECK(said_by_shell(word) == hostile);
  CHECK(shell_word("=ls") == "'=ls'");
  CHECK(shell_word("%self") == "'%self'");
  CHECK(shell_word("a=5%") == "a=5%");
}

TEST_CASE("the name in a command of lnc is never an option", "[shell_word]") {
  CHECK(lnc_command("topic set", "a b", "--compact") == "lnc topic set 'a b' --compact");
  CHECK(lnc_command("topic set", "--all", "--compact") == "lnc topic set --compact -- --all");
  CHECK(lnc_command("group delete", "++") == "lnc group delete -- ++");
  CHECK(lnc_command("acl add", {"User:a", "-b", "c d"}, "--deny") ==
        "lnc acl add User:a --deny -- -b 'c d'");
  CHECK(lance::runtime::lnc_option("--except", "a b") == "--except 'a b'");
  CHECK(lance::runtime::lnc_option("--except", "--all") == "--except=--all");
}

TEST_CASE("a line with characters that a terminal obeys is not safe to paste", "[shell_word]") {
  CHECK(safe_to_paste("lnc group describe 'grüß € 😀'"));
  CHECK(without_controls("grüß € 😀") == "grüß € 😀");
  const std::string right_to_left{'\xe2', '\x80', '\xae'};
  for (const char* odd :
       {"\x15", "\n", "\t", "\x1b", "\x7f", "\xc2\x9b", right_to_left.c_str(), "\xff", "\xc3"}) {
    const auto line = shell_word(std::string{"x"} + odd + "y");
    CHECK_FALSE(safe_to_paste(line));
    CHECK(without_controls(line) == "'x\xef\xbf\xbdy'");
    CHECK_FALSE(safe_to_paste(without_controls(line)));
  }
}
