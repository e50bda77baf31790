#include "runtime/java_properties.hpp"

#include <catch2/catch.hpp>

#include "runtime/jaas_config.hpp"
#include "tests/runtime/seed.hpp"

namespace lance::runtime {

TEST_CASE("Java properties: separators, comments, continuation lines and encodings") {
  const std::vector<std::pair<std::string, std::string>> cases{
      {" k \t: v ", "v "},      {"k v", "v"},          {"k", ""},
      {"k==v", "=v"},           {"k=a\rk=b", "b"},     {"# a\\\nk=v\n!k=w", "v"},
      {"k=a\\\r\n  #b", "a#b"}, {"k=a\\\\\nb", "a\\"}, {"k=a\\\n\nb", "a"},
      {"k=a\\", "a"},           {"k=\\b", "b"},        {"\xef\xbb\xbfk=é", "é"},
      {"k=\xe9", "é"}};
  for (const auto& each : cases)
    CHECK(parse_java_properties(each.first).value().at("k").value == each.second);
  for (const std::string escape : {"12", "12g4", "-123", "d83d", "de00"})
    CHECK_THAT(parse_java_properties("a=\\\nb\nk=\\u" + escape).error(),
               Catch::StartsWith("line 3"));
}

TEST_CASE("Java properties: any text survives escaping and continuation lines") {
  const std::vector<std::pair<std::string, std::string>> spellings{{"u", "u"},
                                                                   {" ", "\\ "},
                                                                   {"=", "\\="},
                                                                   {":", "\\:"},
                                                                   {"#", "\\#"},
                                                                   {"\\", "\\\\"},
                                                                   {"\n", "\\n"},
                                                                   {"\t", "\\t"},
                                                                   {"é", "é"},
                                                                   {"é", "\\u00E9"},
                                                                   {"😀", "\\ud83d\\ude00"},
                                                                   {"", "\\\n \t"},
                                                                   {"", "\\\r\n"},
                                                                   {"", "\\\r\f"}};
  std::mt19937_64 random{testing::choose_seed("Java properties")};
  for (int round = 0; round < 2000; ++round) {
    std::string file;
    const auto write_text = [&] {
      std::string text;
      for (auto count = random() % 8; count > 0; --count) {
        const auto& each = spellings[random() % spellings.size()];
        text += each.first;
        file += each.second;
      }
      return text;
    };
    const auto key = write_text();
    file += random() % 2 == 0 ? "=" : " : ";
    const auto value = write_text();
    CAPTURE(file);
    const auto read = parse_java_properties(file).value();
    REQUIRE(read.size() == 1);
    REQUIRE(read.at(key).value == value);
  }
}

TEST_CASE("JAAS: one module with words, quotes, escapes and comments") {
  const auto read =
      parse_jaas_config(R"(a.B /* c */ Required u = a-1 p="\";//\\\101\t" q='"'; // d)");
  REQUIRE(read);
  CHECK(read->login_module == "a.B");
  CHECK(read->options ==
        std::map<std::string, std::string>{{"u", "a-1"}, {"p", "\";//\\A\t"}, {"q", "\""}});
  for (const auto* text : {"", "a;", "a needed;", "a required", "a required u;", "a required u=;",
                           "a required u='v;", "a required; b required;"})
    CHECK_FALSE(parse_jaas_config(text));
}

} // namespace lance::runtime
