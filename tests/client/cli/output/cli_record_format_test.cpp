#include <algorithm>
#include <random>

#include <catch2/catch.hpp>

#include "client/cli/output/record_format.hpp"

using namespace lance;
using namespace lance::client;
using namespace lance::client::cli;

namespace {

const record two_line_record{as_bytes(std::string_view{"a\nb"}), as_bytes(std::string_view{"k"}),
                             byte_offset{90}, record_number{7}, 1'005 * ms_in_ns};

std::string in_format(std::string_view text, const record& one, record_format::style how = {}) {
  std::string line;
  record_format::parse(text, how).value().append(line, "t", 3, one);
  return line;
}

} // namespace

TEST_CASE("record format: each placeholder prints its part of the record") {
  CHECK(in_format("%t %p %o %b %T %K %S 1%%\\t%k=%s", two_line_record) ==
        "t 3 7 90 1005 1 3 1%\tk=a\nb\n");
  CHECK(in_format("%s\\n", two_line_record, {.hex = true}) == "610a62\n");
  CHECK(in_format("full", two_line_record) ==
        "record:7\tpartition:3\t1970-01-01T00:00:01.005Z\tkey:k\theaders:\ta\\x0ab\n");
  record bare;
  bare.tombstone = true;
  CHECK(in_format("%o %k %K %s %S", bare) == "- null -1 null -1\n");
}

TEST_CASE("record format: any text is refused, or prints one line on a terminal") {
  for (const auto* wrong : {"", "json", "%", "%s%", "%x", "%%s"})
    CHECK_FALSE(record_format::parse(wrong, {}));
  constexpr std::string_view letters = "%%%\\tkshdx\xff";
  std::mt19937 chance{1};
  for (unsigned round = 0; round < 5000; ++round) {
    std::string text(round % 9, ' ');
    std::ranges::generate(text, [&] { return letters[chance() % letters.size()]; });
    if (record_format::parse(text, {}))
      REQUIRE(std::ranges::count(in_format(text, two_line_record, {.terminal = true}), '\n') == 1);
  }
}
