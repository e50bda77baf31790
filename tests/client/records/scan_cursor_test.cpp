#include "client/records/scan_cursor.hpp"

#include <random>

#include <catch2/catch.hpp>

using namespace lance;
using namespace lance::client;

TEST_CASE("scan cursor: the text has a pair of numbers for each partition that was reached") {
  const scan_cursor cursor{true, 7, 36, {scan_place{byte_offset{35}, record_number{1}}, {}}};
  CHECK(encode_cursor(cursor) == "n7-10_z-1_");
  for (const auto* wrong : {"", "n", "x1-1", "o1", "o1-1_2", "o1-1_2--3", "o1-zzzzzzzzzzzzzz"})
    CHECK_FALSE(parse_cursor(wrong));
  CHECK(parse_cursor("o1-1" + std::string(1024, '_')));
  CHECK_FALSE(parse_cursor("o1-1" + std::string(1025, '_')));
}

TEST_CASE("scan cursor: any cursor survives its text, and so does an accepted mutation") {
  std::mt19937_64 chance{1};
  for (unsigned round = 0; round < 2000; ++round) {
    scan_cursor cursor{round % 2 == 0, chance(), chance()};
    cursor.places.resize(round % 7);
    for (auto& each : cursor.places)
      if (chance() % 3 != 0)
        each = scan_place{byte_offset{chance() >> (round % 64)}, record_number{chance()}};
    auto text = encode_cursor(cursor);
    REQUIRE(parse_cursor(text) == cursor);
    text.resize(1 + chance() % text.size());
    text[chance() % text.size()] = static_cast<char>(chance());
    if (const auto mutated = parse_cursor(text))
      REQUIRE(parse_cursor(encode_cursor(*mutated)) == mutated);
  }
}
