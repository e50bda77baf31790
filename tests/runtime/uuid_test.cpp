#include "runtime/uuid.hpp"

#include <catch2/catch.hpp>

using namespace lance;

TEST_CASE("a uuid is text and back") {
  std::array<std::byte, 16> chance{};
  for (std::size_t i = 0; i < chance.size(); ++i)
    chance[i] = static_cast<std::byte>(0xf0 + i);
  const auto made = make_uuid(chance);
  const auto text = to_text(made);
  CHECK(text == "f0f1f2f3-f4f5-46f7-b8f9-fafbfcfdfeff");
  CHECK(*uuid_of(text) == made);
  CHECK_FALSE(is_nil(made));
  CHECK(is_nil(uuid{}));
  for (const auto* wrong :
       {"", "f0f1f2f3-f4f5-46f7-b8f9-fafbfcfdfef", "F0f1f2f3-f4f5-46f7-b8f9-fafbfcfdfeff",
        "f0f1f2f3xf4f5-46f7-b8f9-fafbfcfdfeff", "f0f1f2f3-f4f5-46f7-b8f9-fafbfcfdfefg"})
    CHECK_FALSE(uuid_of(wrong));
}

TEST_CASE("a combined uuid is recognised with each version") {
  const std::array parts{uuid{std::byte{1}}, uuid{std::byte{2}}};
  CHECK(version_of(combine(parts)) == 8);
  CHECK(version_of(combine(parts, 11)) == 11);
  CHECK(is_combined_from(combine(parts), parts));
  CHECK(is_combined_from(combine(parts, 11), parts));
  CHECK_FALSE(is_combined_from(combine(parts, 11), std::span{parts}.first(1)));
}

TEST_CASE("what several uuids make together depends on all of them and on no order") {
  const uuid a{std::byte{1}};
  const uuid b{std::byte{2}};
  const uuid c{std::byte{3}};
  const auto abc = combine(std::array{a, b, c});
  CHECK(abc == combine(std::array{c, a, b}));
  CHECK(abc != combine(std::array{a, b}));
  CHECK(abc != combine(std::array{a, b, uuid{std::byte{4}}}));
  CHECK_FALSE(is_nil(abc));
}
