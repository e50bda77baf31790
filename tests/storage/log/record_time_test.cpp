// Record batches in a log: found by the times of their records, with an index that follows from
// them.
#include <catch2/catch.hpp>

#include "storage/format/layout.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/sim_disk.hpp"
#include "tests/wire/random.hpp"

using namespace lance;
using namespace lance::storage;
using lance::storage::testing::log_bench;
using lance::storage::testing::sim_disk;

namespace {

constexpr std::uint64_t second_ms = 1000;
constexpr std::uint64_t hour_ms = 3600 * second_ms;

} // namespace

TEST_CASE("the first batch with a record of a time or later is found, whatever order they have",
          "[log]") {
  wire::test::random_source random{"times of records"};
  sim_disk door{5};
  log_bench bench{door, {}, [&] { return door.step(); }};
  REQUIRE(bench.open());
  const auto begin_ms = bench.clock.wall_ns() / ms_in_ns;
  std::vector<std::uint64_t> times_ns; // of each batch: its records' own, or that of the append
  for (int i = 0; i < 300; ++i) {
    bench.clock.advance_ns(random.up_to(120) * s_in_ns);
    const auto now_ms = bench.clock.wall_ns() / ms_in_ns;
    const auto now_s_ms = now_ms - now_ms % second_ms;
    switch (random.up_to(3)) {
    case 0: // one of LANCE's own
      bench.record_time_ms.reset();
      break;
    case 1: // its producer said nothing
      bench.record_time_ms = 0;
      break;
    case 2: // its clock is ahead
      bench.record_time_ms = now_s_ms + random.up_to(3600) * second_ms;
      break;
    default: // it copies old records
      bench.record_time_ms = now_s_ms - random.up_to(100 * 3600) * second_ms;
    }
    bench.append_durably(1, 200);
    const auto own_ms = bench.record_time_ms.value_or(0);
    times_ns.push_back(own_ms > 0 ? own_ms * ms_in_ns : bench.clock.wall_ns());
    if (i % 70 == 69)
      bench.end_segment();
  }
  const auto end_ms = bench.clock.wall_ns() / ms_in_ns + 2 * hour_ms;
  std::size_t found_some = 0;
  for (int i = 0; i < 2'000; ++i) {
    const auto wanted_ms = begin_ms - 2 * hour_ms + random.up_to(end_ms - begin_ms + 2 * hour_ms);
    const auto first = std::ranges::find_if(
        times_ns, [=](std::uint64_t each) { return each >= wanted_ms * ms_in_ns; });
    const auto found = bench.log().find_record_time(wanted_ms);
    INFO("ms " << wanted_ms);
    if (first == times_ns.end()) {
      REQUIRE(found.error().code == errc::offset_out_of_range);
      continue;
    }
    REQUIRE(found);
    REQUIRE(found->number.value == static_cast<std::uint64_t>(first - times_ns.begin()) + 1);
    ++found_some;
  }
  CHECK(found_some > 100);
  CHECK(bench.log().find_record_time(~std::uint64_t{0}).error().code == errc::offset_out_of_range);
}

TEST_CASE("an index with record batches is made again to the same bytes", "[recovery]") {
  sim_disk door{6};
  log_bench bench{door, {}, [&] { return door.step(); }};
  REQUIRE(bench.open());
  for (std::uint64_t i = 0; i < 20; ++i) {
    if (i % 3 == 0)
      bench.record_time_ms.reset();
    else
      bench.record_time_ms = 1'600'000'000'001 + i * 777;
    bench.append_durably(1, 500);
  }
  bench.end_segment();
  const auto path =
      layout::join(bench.directory(), layout::index_name(bench.log().segment_at(0).id));
  const auto before = door.content(path);
  bench.stop();
  REQUIRE(door.remove(path));
  REQUIRE(bench.open());
  CHECK(door.content(path) == before);
}

TEST_CASE("the batches with the newest records are found in any range of a log", "[log]") {
  wire::test::random_source random{"newest records"};
  sim_disk door{7};
  log_bench bench{door, {}, [&] { return door.step(); }};
  REQUIRE(bench.open());
  const auto ahead_s = bench.clock.wall_ns() / s_in_ns + 1000 * 3600;
  std::vector<std::uint64_t> seconds; // of each batch
  for (int i = 0; i < 500; ++i) {
    const auto time_s = ahead_s + random.up_to(200);
    const auto count = 1 + random.up_to(12);
    bench.record_time_ms = time_s * second_ms - random.up_to(999);
    bench.append_durably(count, 20);
    seconds.insert(seconds.end(), count, time_s);
  }
  const auto number_at = [&](auto at) {
    return batch_number{static_cast<std::uint64_t>(at - seconds.begin()) + 1};
  };
  for (int i = 0; i < 100; ++i) {
    const auto from =
        seconds.begin() + static_cast<std::ptrdiff_t>(random.up_to(seconds.size() - 1));
    const auto end = from + 1 +
                     static_cast<std::ptrdiff_t>(
                         random.up_to(static_cast<std::uint64_t>(seconds.end() - from) - 1));
    const auto found = bench.log().find_newest_records(number_at(from), number_at(end));
    REQUIRE(found);
    CHECK(found->first.number == number_at(std::max_element(from, end)));
    CHECK(found->second.number == number_at(std::minmax_element(from, end).second));
  }
  // Records may be dated any time ahead of their append.
  const auto newest = std::ranges::max_element(seconds);
  CHECK(bench.log().find_record_time(*newest * second_ms).value().number == number_at(newest));
}

TEST_CASE("the first lookup by time reads the indexes a part at a time, and later ones at once",
          "[log]") {
  sim_disk door{8};
  log_bench bench{door, {}, [&] { return door.step(); }};
  REQUIRE(bench.open());
  for (std::uint64_t i = 1; i <= 30; ++i) {
    bench.record_time_ms = i * second_ms;
    bench.append_durably(1, 20);
    bench.end_segment();
  }
  int calls = 1;
  auto found = bench.log().find_record_time(30 * second_ms);
  for (; !found && calls < 30; ++calls) {
    REQUIRE(found.error().code == errc::incomplete);
    found = bench.log().find_record_time(30 * second_ms);
  }
  CHECK(calls > 1);
  CHECK(found.value().number == batch_number{30});
  CHECK(bench.log().find_record_time(29 * second_ms).value().number == batch_number{29});
}
