#include <catch2/catch.hpp>

#include "actors/shard/follower_readers.hpp"

namespace lance::actors {

TEST_CASE("follower reads: a follower that is always a little behind keeps up") {
  follower_readers follower;
  for (std::uint64_t step = 1; step < 100; ++step)
    CHECK(follower.keeps_up(batch_number{step}, batch_number{step + 2}, step * 100 * ms_in_ns));
}

TEST_CASE("follower reads: a follower that lags for a second serves again when it is in time") {
  follower_readers follower;
  CHECK(follower.keeps_up(batch_number{5}, batch_number{9}, 10 * s_in_ns));
  CHECK(follower.keeps_up(batch_number{6}, batch_number{20}, 11 * s_in_ns));
  CHECK_FALSE(follower.keeps_up(batch_number{7}, batch_number{30}, 12 * s_in_ns));
  CHECK_FALSE(follower.keeps_up(batch_number{9}, batch_number{40}, 13 * s_in_ns));
  CHECK_FALSE(follower.keeps_up(batch_number{10}, batch_number{40}, 13 * s_in_ns + 1));
  CHECK(follower.keeps_up(batch_number{40}, batch_number{41}, 13 * s_in_ns + 2));
}

TEST_CASE("follower reads: a consumer counts for a while after its last fetch") {
  follower_readers follower;
  CHECK_FALSE(follower.has_recent_fetch(1));
  follower.note_fetch(s_in_ns);
  CHECK(follower.has_recent_fetch(2 * s_in_ns));
  CHECK_FALSE(follower.has_recent_fetch(s_in_ns + follower_readers::absence_ns));
}

} // namespace lance::actors
