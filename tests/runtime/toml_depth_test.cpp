#include "runtime/toml_depth.hpp"

#include <catch2/catch.hpp>

namespace lance::runtime {

TEST_CASE("TOML depth: dots count in keys, and not in strings or comments") {
  const std::string dots(100, '.');
  for (const std::string quote : {"'", "\"", "'''", R"(""")"})
    CHECK_FALSE(too_deep_toml_line("a = " + quote + dots + quote + " # " + dots));
  for (const std::string value : {R"('\')", R"("\"")", R"("""a"""")", "''", "'#'", "1 # '"})
    CHECK(too_deep_toml_line("a = " + value + "\n" + dots) == 2U);
}

TEST_CASE("TOML depth: nested values add up across lines, and siblings do not") {
  std::string nested = "a = [";
  std::string siblings = nested;
  for (int count = 0; count < 100; ++count) {
    nested += "{a.b.c = [\n";
    siblings += "{a.b.c = [1.5]},";
  }
  CHECK(too_deep_toml_line(nested) == 16U);
  CHECK_FALSE(too_deep_toml_line(siblings));
}

} // namespace lance::runtime
