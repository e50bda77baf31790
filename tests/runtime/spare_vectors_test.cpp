// A reused vector still has its bytes, and a new one is empty.
#include "runtime/spare_vectors.hpp"

#include <catch2/catch.hpp>

namespace lance::runtime::spare_vectors_test {

TEST_CASE("a spare vector serves one request of about its size") {
  release_spare_vectors();
  return_spare_vector(std::vector<std::byte>(MiB));
  CHECK(take_spare_vector(MiB / 2).empty());
  CHECK(take_spare_vector(MiB + 1).capacity() == MiB + MiB / 4);
  CHECK(take_spare_vector(MiB - 100).size() == MiB - 100);
  CHECK(take_spare_vector(MiB).empty());
}

TEST_CASE("the store of spare vectors drops the oldest when it is full, and all on request") {
  return_spare_vector(std::vector<std::byte>(MiB));
  for (const auto bytes : {spare_vectors_bytes / 2, spare_vectors_bytes / 2, spare_vectors_bytes})
    return_spare_vector(std::vector<std::byte>(bytes));
  CHECK(take_spare_vector(MiB).empty());
  CHECK(take_spare_vector(spare_vectors_bytes).empty());
  CHECK_FALSE(take_spare_vector(spare_vectors_bytes / 2).empty());
  release_spare_vectors();
  CHECK(take_spare_vector(spare_vectors_bytes / 2).empty());
}

} // namespace lance::runtime::spare_vectors_test
