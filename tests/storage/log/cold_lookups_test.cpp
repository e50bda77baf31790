// Lookups and reads of a log whose files only the loading thread touches.
#include <catch2/catch.hpp>

#include <random>

#include "storage/disk/background_loads.hpp"
#include "storage/format/layout.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/disk_in_front.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

namespace {

struct guarded_disk final : disk_in_front {
  using disk_in_front::disk_in_front;
  result<std::unique_ptr<file>> open(const std::string& path, const open_options& how) override {
    CHECK_FALSE(on_lane);
    return disk_in_front::open(path, how);
  }
  result<std::unique_ptr<mapping>> map(const std::string& path) override {
    CHECK_FALSE(on_lane);
    return disk_in_front::map(path);
  }
  bool on_lane = false;
};

// The log has three closed segments of 200 batches, of which two may be open, and an active one.
struct cold_log {
  static constexpr std::uint64_t batches = 800;
  static constexpr std::uint64_t batch_bytes = 500;

  static setup few_open() {
    setup how;
    how.chosen.open_segments = 2;
    return how;
  }
  cold_log() {
    bench.environment().loads = &loads;
    REQUIRE(bench.open());
    for (std::uint64_t number = 1; number <= batches; ++number) {
      bench.record_time_ms = number * 1000;
      bench.append_durably(1, batch_bytes);
      if (number % 200 == 0 && number < batches)
        bench.end_segment();
    }
    bench.tick();
    bench.settle();
  }
  void restart() {
    bench.stop();
    REQUIRE(bench.open());
    guarded.on_lane = true;
  }
  bool run_load() {
    const bool was_on_lane = std::exchange(guarded.on_lane, false);
    const bool ran = thread.run_next();
    guarded.on_lane = was_on_lane;
    bench.reads().loads_ended();
    return ran;
  }
  void evict_all() {
    while (loads.memory_bytes() > 0)
      loads.tick();
  }
  result<located_batch> awaited(const auto& lookup) {
    auto found = lookup();
    for (int rounds = 0; is_loading(found); ++rounds, found = lookup())
      REQUIRE((run_load() && rounds < 30));
    return found;
  }

  sim_disk files;
  guarded_disk guarded{files};
  patient_helper thread;
  background_loads loads{thread};
  log_bench bench{guarded, few_open(), [this] { return files.step(); }};
};

} // namespace

TEST_CASE("cold lookups: each kind waits for loads, and then finds its batch") {
  cold_log here;
  here.restart();
  auto& log = here.bench.log();
  for (const std::uint64_t number : {1U, 64U, 65U, 200U, 201U, 392U, 600U, 601U, 700U}) {
    const auto check = [&](const auto& lookup) {
      here.evict_all();
      CHECK(is_loading(lookup()));
      const auto found = here.awaited(lookup).value();
      CHECK(found.number.value == number);
      return found.entry;
    };
    const auto entry = check([&] { return log.find_number(batch_number{number}); });
    CHECK(entry.offset.value == (number - 1) * cold_log::batch_bytes);
    check([&] { return log.find_offset(entry.offset); });
    check([&] { return log.find_record(entry.first_record); });
    check([&] { return log.find_time(entry.append_time_ns); });
    check([&] { return log.find_record_time(number * 1000); });
  }
  CHECK_FALSE(log.damage().has_news());
}

TEST_CASE("cold lookups: a read ends well although its pages leave the cache") {
  std::mt19937_64 random{GENERATE(1U, 2U, 3U)};
  cold_log here;
  here.restart();
  const auto skipped = random() % 100;
  std::vector<std::byte> into((cold_log::batches - skipped) * cold_log::batch_bytes);
  sync_read operation;
  operation.start = byte_offset{skipped * cold_log::batch_bytes};
  operation.into = into;
  here.bench.reads().start(operation, here.bench.log());
  while (!operation.done) {
    if (random() % 2 == 0)
      here.evict_all();
    REQUIRE((here.run_load() || here.files.step()));
  }
  REQUIRE(operation.outcome.value().bytes == into.size());
  for (auto number = skipped + 1; number <= cold_log::batches; ++number)
    REQUIRE(same_payload(byte_view{into}.subspan((number - skipped - 1) * cold_log::batch_bytes,
                                                 cold_log::batch_bytes),
                         payload_of(number, cold_log::batch_bytes)));
}

TEST_CASE("cold lookups: a segment that has just closed, and the log's start, need no load") {
  cold_log here;
  auto& log = here.bench.log();
  CHECK(log.find_record(record_number{450}).value().number.value == 451);
  REQUIRE(here.awaited([&] { return log.find_start({}); }));
  here.evict_all();
  CHECK(log.find_start({}).value().number.value == 1);
}

TEST_CASE("cold lookups: an error reaches all waiting readers, and is retried after a tick") {
  cold_log here;
  here.restart();
  auto& log = here.bench.log();
  const auto index = layout::join(directory, layout::index_name(log.segment_at(0).id));
  const auto lookup = [&] { return log.find_number(batch_number{5}); };
  REQUIRE(here.files.rename(index, index + ".away"));
  CHECK(here.awaited(lookup).error().code == errc::corrupt);
  REQUIRE(here.files.rename(index + ".away", index));
  CHECK(lookup().error().code == errc::corrupt);
  here.loads.tick();
  CHECK(here.awaited(lookup));
}

TEST_CASE("cold lookups: a log may end while its loads run") {
  cold_log here;
  here.restart();
  CHECK(is_loading(here.bench.log().find_number(batch_number{5})));
  CHECK(is_loading(here.bench.log().find_number(batch_number{605})));
  here.bench.stop();
  here.guarded.on_lane = false;
  CHECK((here.thread.run_next() && here.thread.run_next()));
}

TEST_CASE("background loads: both the loads and the cache are bounded") {
  patient_helper thread;
  background_loads loads{thread};
  std::vector<std::byte> page(background_loads::page_bytes);
  for (std::uint64_t number = 0; number < 100; ++number)
    CHECK(loads.load({1, number / 2}, [&] { return page; }).code == errc::loading);
  std::size_t ran = 0;
  while (thread.run_next())
    ++ran;
  CHECK(ran == background_loads::loads_max);
  for (std::uint64_t number = 0; number < 3000; ++number) {
    loads.put({2, number}, page);
    REQUIRE_FALSE(loads.find({1, 0}).empty());
  }
  CHECK(loads.find({1, 1}).empty());
  CHECK(loads.memory_bytes() <= background_loads::cache_bytes);
}
