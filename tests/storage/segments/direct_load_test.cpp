#include "storage/segments/direct_load.hpp"

#include <catch2/catch.hpp>

#include "tests/storage/bench_of_wal.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

TEST_CASE("a single log makes no high load, however much it writes", "[direct_load]") {
  direct_load load;
  for (std::uint64_t i = 0; i < 1000; ++i) {
    load.add(log_id{1}, 1 * MiB, i * ms_in_ns);
    REQUIRE_FALSE(load.is_high());
  }
}

TEST_CASE("the load of several logs is high until a window has few bytes", "[direct_load]") {
  direct_load load;
  load.add(log_id{1}, direct_load::high_bytes - 1, 0);
  CHECK_FALSE(load.is_high());
  load.add(log_id{2}, 1, 0);
  CHECK(load.is_high());

  SECTION("in the next window") {
    load.add(log_id{1}, 1, direct_load::window_ns);
    CHECK(load.is_high());
    load.add(log_id{2}, 1, 2 * direct_load::window_ns);
  }
  SECTION("after a pause") {
    load.add(log_id{1}, 1, 2 * direct_load::window_ns);
  }
  CHECK_FALSE(load.is_high());
}

TEST_CASE("a log writes no zeros ahead while the load of its shard is high", "[direct_load]") {
  const bool is_high = GENERATE(false, true);
  direct_load load;
  wal_setup how;
  how.chosen.zeroed_group_bytes = max_segment_bytes;
  how.chosen.preallocate_bytes = 2 * MiB;
  how.has_wal = false;
  wal_bench here{how};
  here.environment().load = &load;
  here.destroy(0); // A log copies the environment when it opens.
  REQUIRE(here.open(0));
  here.prime();
  if (is_high)
    load.add(log_id{99}, direct_load::high_bytes, here.clock.steady_ns());
  const auto written = here.door.written_bytes;
  here.commit(0, 512 * KiB);
  here.pass(200 * ms_in_ns);
  CHECK((here.door.written_bytes - written < 600 * KiB) == is_high);
  here.expect_open(0, 3);
}
