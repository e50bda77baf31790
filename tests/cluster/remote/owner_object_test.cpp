#include "cluster/remote/owner_object.hpp"

#include <catch2/catch.hpp>

TEST_CASE("the object owner is three lines, and any other text names no cluster") {
  using lance::cluster::remote::parse_owner;
  const std::string text = "lance-owner 1\n"
                           "cluster 0f8b0000-0000-4000-8000-000000000001\n"
                           "store 77aa0000-0000-4000-8000-000000000002\n";
  const auto owner = parse_owner(text);
  REQUIRE(owner);
  CHECK(lance::to_text(owner->cluster) == "0f8b0000-0000-4000-8000-000000000001");
  CHECK(lance::cluster::remote::owner_text(*owner) == text);
  CHECK(parse_owner(text + "later 1\n") == owner);
  CHECK_FALSE(parse_owner("lance-owner 2" + text.substr(13)));
  for (std::size_t size = 0; size < text.size(); ++size)
    CHECK_FALSE(parse_owner(text.substr(0, size)));
}
