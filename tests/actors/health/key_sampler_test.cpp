#include "actors/health/key_sampler.hpp"

#include <catch2/catch.hpp>

using namespace lance;

namespace {

void add_keys(actors::key_tally& to, std::string_view key, int count) {
  const auto bytes = as_bytes(key);
  for (int i = 0; i < count; ++i)
    to.add(std::vector<std::byte>{bytes.begin(), bytes.end()}, key.size());
}

} // namespace

TEST_CASE("key tally: a key is named when it has half of enough records") {
  actors::key_tally tally;
  add_keys(tally, "big\n", 19);
  CHECK_FALSE(tally.sample());
  add_keys(tally, "small", 1);
  CHECK(tally.sample().value().percent == 95);
  CHECK(tally.sample().value().key == R"("big\n")");
  for (int i = 0; i < 80; ++i)
    tally.add(std::nullopt, 0);
  CHECK(tally.sample().value().percent == 19);
  CHECK(tally.sample().value().key.empty());
}

TEST_CASE("key tally: a binary key is hexadecimal, and a long one is cut between characters") {
  actors::key_tally tally;
  add_keys(tally, "\xff\x01", 20);
  CHECK(tally.sample().value().key == "0xff01");
  add_keys(tally, std::string(63, 'a') + "\xc3\xa4", 30);
  CHECK(tally.sample().value().key == '"' + std::string(63, 'a') + "\"...");
}
