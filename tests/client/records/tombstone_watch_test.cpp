#include "client/records/tombstone_watch.hpp"

#include <catch2/catch.hpp>

namespace lance::client {

TEST_CASE("tombstone_watch: reports the removed tombstones that a reader needs") {
  tombstone_watch watch;
  const auto missed = [&](std::uint64_t position, std::uint64_t clean_end, std::uint64_t horizon) {
    return watch.missed(record_number{position}, record_number{clean_end}, record_number{horizon});
  };
  SECTION("a new reader needs none below the clean end at which it began") {
    CHECK_FALSE(missed(0, 100, 50));
    CHECK_FALSE(missed(10, 200, 100));
    CHECK(missed(20, 200, 101));
    CHECK_FALSE(missed(30, 200, 101));
  }
  SECTION("a replica that has compacted less gives the reader older values") {
    CHECK_FALSE(missed(0, 100, 0));
    CHECK_FALSE(missed(10, 40, 0));
    CHECK(missed(20, 100, 41));
  }
  SECTION("a repaired log can be read from its start") {
    CHECK_FALSE(missed(0, 0, 50));
    CHECK_FALSE(missed(10, 0, 50));
  }
  SECTION("a reader that resumes needs all from its position on") {
    watch.resume();
    CHECK_FALSE(missed(50, 100, 50));
    CHECK(missed(50, 100, 51));
  }
}

} // namespace lance::client
