// Files of a log that another program has deleted while the node was stopped.
#include <catch2/catch.hpp>

#include <optional>

#include "storage/format/layout.hpp"
#include "storage/node/log_extents.hpp"
#include "storage/recovery/cut_log.hpp"
#include "storage/recovery/open_log.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/disk_in_front.hpp"
#include "tests/storage/sim_disk.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

namespace {

setup of_single_node() {
  setup how;
  how.policy.unshared = true;
  return how;
}

setup of_replica() {
  setup how;
  how.policy.unshared = false;
  how.policy.replicated = true;
  return how;
}

// Four closed segments of three batches with 1,000 bytes and a record each, and what is known of
// them since the last orderly end.
struct stopped_node {
  explicit stopped_node(setup how = of_single_node(), std::uint64_t seed = 5)
      : door(seed), bench(door, std::move(how), [this] { return door.step(); }) {
    REQUIRE(door.make_directories("data"));
    start();
    for (int i = 0; i < 4; ++i) {
      bench.append_durably(3, 1000);
      bench.end_segment();
    }
    stop();
  }
  void start() {
    extents.emplace(door, "data", ++incarnation);
    bench.environment().extents = &*extents;
    REQUIRE(bench.open());
  }
  void stop(bool orderly = true) {
    note();
    if (orderly) {
      bench.close();
      REQUIRE(extents->save_last());
      REQUIRE(extents->save(20 * s_in_ns)); // The timer may fire once more before the node ends.
    } else {
      bench.stop();
      REQUIRE(extents->save(20 * s_in_ns));
      REQUIRE(extents->save(40 * s_in_ns));
    }
  }
  void note() {
    const auto& log = bench.log();
    extents->set(log.id(),
                 {{log.start_number(), log.start_offset(), log.start_record()},
                  {log.durable_next(), log.durable_end(), log.durable_records()}},
                 log.durable_next());
  }
  std::vector<std::string> files(layout::file_kind kind) {
    std::vector<std::string> found;
    const auto names = door.list(directory);
    for (const auto& name : *names)
      if (layout::parse(name).kind == kind)
        found.push_back(layout::join(directory, name));
    return found;
  }
  // Segment `at`, with its index or without.
  void remove(std::size_t at, bool index = true) {
    REQUIRE(door.remove(files(layout::file_kind::closed_segment).at(at)));
    if (index)
      REQUIRE(door.remove(files(layout::file_kind::index).at(at)));
  }
  void remove_directory() {
    const auto names = door.list(directory);
    for (const auto& name : *names)
      REQUIRE(door.remove(layout::join(directory, name)));
    REQUIRE(door.remove_directory(directory));
  }
  const std::vector<log_gap>& missing() { return bench.log().recovered().missing; }
  // A batch comes behind all that there was.
  void check_that_it_goes_on(std::uint64_t behind = 13) {
    CHECK(bench.log().state() == log_state::open);
    CHECK(bench.log().durable_next().value >= behind);
    const auto at = bench.log().durable_next();
    bench.append_durably(1, 1000);
    bench.verify_all(at);
  }

  sim_disk door;
  std::uint64_t incarnation = 1;
  std::optional<log_extents> extents;
  log_bench bench;
};

log_gap gap_of(std::uint64_t from, std::uint64_t to) {
  const auto place = [](std::uint64_t batch) {
    return log_place{batch_number{batch}, byte_offset{(batch - 1) * 1000},
                     record_number{batch - 1}};
  };
  return gap_between(place(from), place(to));
}

} // namespace

TEST_CASE("the oldest segments are missed, once", "[missing]") {
  stopped_node here;
  here.remove(0);
  here.remove(0);
  here.start();
  CHECK(here.missing() == std::vector{gap_of(1, 7)});
  CHECK(here.missing().front().records == 6);
  CHECK(here.bench.log().start_number() == batch_number{7});
  here.check_that_it_goes_on();
  here.stop();
  here.start();
  CHECK(here.missing().empty());
}

TEST_CASE("a log goes on with a gap, and readers pass over it", "[missing]") {
  stopped_node here;
  here.remove(1);
  here.start();
  CHECK(here.missing() == std::vector{gap_of(4, 7)});
  auto& log = here.bench.log();
  here.bench.verify_all(batch_number{7});
  CHECK(log.readable_to(byte_offset{0}) == byte_offset{3000});
  CHECK(log.readable_from(byte_offset{3500}) == byte_offset{6000});
  CHECK(log.readable_from(record_number{4}) == record_number{6});
  CHECK(here.bench.read_bytes(0, 9000)->size() == 3000); // not one byte from behind it
  read_outcome told;
  REQUIRE(here.bench.read_bytes(3000, 1000, &told));
  CHECK(told.start == byte_offset{6000});
  here.check_that_it_goes_on();
  here.stop();
  here.start(); // it is still there
  CHECK(here.missing() == std::vector{gap_of(4, 7)});
}

TEST_CASE("the numbers of the newest segment are not given out again", "[missing]") {
  const bool index_too = GENERATE(true, false);
  const bool orderly = GENERATE(true, false);
  CAPTURE(index_too, orderly);
  stopped_node here;
  here.start();
  here.stop(orderly);
  here.remove(3, index_too);
  here.start();
  REQUIRE(here.missing().size() == 1);
  CHECK(here.missing().front().from == gap_of(10, 13).from);
  CHECK(here.missing().front().records == 3);
  here.check_that_it_goes_on();
  if (orderly && index_too)
    CHECK(here.bench.log().durable_next() == batch_number{14});
  here.bench.verify_all(here.missing().front().to.number);
  CHECK(here.bench.read_bytes(0, 100'000)->size() == 9000);
}

TEST_CASE("an index without its segment is enough to miss that one", "[missing]") {
  stopped_node here;
  here.remove(3, false);
  here.bench.environment().extents = nullptr; // an older version ran before
  REQUIRE(here.bench.open());
  REQUIRE(here.missing().size() == 1);
  CHECK(here.missing().front().records == 3);
  here.check_that_it_goes_on();
}

TEST_CASE("numbers never start again, though all files of a log are gone", "[missing]") {
  const bool directory_too = GENERATE(true, false);
  CAPTURE(directory_too);
  stopped_node here;
  here.remove_directory();
  if (!directory_too)
    REQUIRE(here.door.make_directories(directory));
  here.start();
  CHECK(here.missing() == std::vector{gap_of(1, 13)});
  CHECK(here.bench.log().durable_next() == batch_number{13});
  here.stop();
  here.start(); // nothing came meanwhile
  CHECK(here.missing().empty());
  CHECK(here.bench.log().durable_next() == batch_number{13});
  here.check_that_it_goes_on();
  CHECK(here.bench.log().start_record() == record_number{12});
}

TEST_CASE("what retention removes is not missed, whenever the node is killed", "[missing]") {
  const auto end = GENERATE(as<std::uint64_t>{}, 7, 13); // two segments, or all
  for (unsigned deeds = 0; deeds < 30; ++deeds) {
    CAPTURE(end, deeds);
    stopped_node here;
    here.start();
    stopping_disk dying{here.door, deeds};
    auto removal = here.bench.log().take_before(batch_number{end});
    (void)removal.run(dying);
    here.bench.stop();
    here.door.crash();
    here.start();
    CHECK(here.missing().empty());
    CHECK(here.bench.log().durable_next() == batch_number{13});
    here.check_that_it_goes_on();
  }
}

TEST_CASE("where nothing is known nothing is missed", "[missing]") {
  stopped_node here;
  here.remove(0);
  SECTION("another build has run since, and retention of its own") {
    ++here.incarnation;
  }
  SECTION("the file is damaged") {
    here.door.overwrite("data/extents", 30, payload_of(1, 8));
  }
  SECTION("the directory is a copy") {
    here.bench.environment().copied = true;
  }
  here.start();
  CHECK(here.missing().empty());
  here.check_that_it_goes_on();
}

TEST_CASE("a replica that lacks what it had is damaged, and gives out no number", "[missing]") {
  stopped_node here{of_replica()};
  SECTION("the newest segment") {
    here.remove(3);
  }
  SECTION("one in between") {
    here.remove(2);
  }
  SECTION("all of them") {
    here.remove_directory();
  }
  here.start();
  CHECK(here.bench.log().state() == log_state::damaged);
  CHECK(here.bench.append_next(100).error().code == errc::read_only);
}

TEST_CASE("a replica that may have had a front part notices that it begins too late", "[missing]") {
  auto how = of_replica();
  SECTION("compacted") {
    how.policy.compaction.emplace();
  }
  SECTION("tiered") {
    how.policy.remote.emplace();
  }
  stopped_node here{how};
  const bool by_retention = GENERATE(true, false);
  CAPTURE(by_retention);
  if (by_retention) {
    here.start();
    REQUIRE(here.bench.log().drop_segments_before(batch_number{4}));
    here.bench.close(); // `extents` keeps the former start.
    REQUIRE(here.extents->save_last());
  } else {
    here.remove(0);
  }
  here.start();
  CHECK(here.bench.log().state() == (by_retention ? log_state::open : log_state::damaged));
}

TEST_CASE("a replica misses a segment that began after its extent was saved", "[missing]") {
  stopped_node here{of_replica()};
  here.start();
  here.bench.append_durably(3, 1000);
  const bool is_closed = GENERATE(true, false);
  CAPTURE(is_closed);
  if (is_closed)
    here.bench.end_segment();
  here.bench.tick(); // The tick writes the index.
  here.bench.settle();
  here.bench.stop();
  const auto kind =
      is_closed ? layout::file_kind::closed_segment : layout::file_kind::active_segment;
  REQUIRE(here.door.remove(here.files(kind).back()));
  for (int starts = 0; starts < 2; ++starts) {
    here.start();
    CHECK(here.bench.log().state() == log_state::damaged);
    CHECK(here.bench.log().recovered().damaged_at == batch_number{13});
    here.bench.stop();
  }
}

TEST_CASE("a replica is not damaged by a crash during its own truncation", "[missing]") {
  constexpr unsigned all_deeds = 30;
  for (unsigned deeds = 0; deeds <= all_deeds; ++deeds)
    for (std::uint64_t seed = 0; seed < 8; ++seed) {
      CAPTURE(deeds, seed);
      stopped_node here{of_replica(), seed};
      here.start();
      const auto id = here.bench.log().id();
      here.extents->forget_if_longer(id, batch_number{4});
      here.bench.stop();
      stopping_disk dying{here.door, deeds};
      const auto cut = cut_log(dying, directory, {id, batch_number{4}, batch_number{}, term{}});
      here.door.crash();
      here.start();
      CHECK(here.bench.log().state() == log_state::open);
      if (deeds == all_deeds) { // So the crashes have met every step of the truncation.
        CHECK(cut);
        CHECK(here.bench.log().durable_next() == batch_number{4});
      }
    }
}

TEST_CASE("a replica that has moved away returns as a new one after a crash", "[missing]") {
  stopped_node here{of_replica()};
  here.start();
  const auto moved = here.bench.log().id();
  // Another log has an end that may not be flushed yet, which the file must not get.
  const log_id other{moved.value + 1};
  const auto ending_at = [](std::uint64_t batch) { return log_extent{{}, gap_of(1, batch).to}; };
  here.extents->set(other, ending_at(2), batch_number{2});
  here.extents->set(other, ending_at(5), batch_number{5});
  REQUIRE(here.extents->save(20 * s_in_ns));

  if (GENERATE(true, false))
    here.extents->forget(moved);
  else
    here.extents->forget_if([&](log_id log) { return log == moved; });
  REQUIRE(here.extents->save_forgotten());
  here.bench.stop();
  here.remove_directory();
  here.start();
  CHECK(here.bench.log().state() == log_state::open);
  CHECK(here.extents->find(other).value().what == ending_at(2));
}

TEST_CASE("a replica that drops noted batches itself is not damaged after a crash", "[missing]") {
  stopped_node here{of_replica()};
  here.start();
  const auto id = here.bench.log().id();
  here.extents->forget_if_longer(id, batch_number{13});
  CHECK(here.extents->find(id).has_value());

  here.extents->forget_if_longer(id, first_batch_number);
  here.bench.stop();
  here.remove_directory();
  here.start();
  CHECK(here.bench.log().state() == log_state::open);
}

TEST_CASE("the only replica in a cluster begins behind what is missing", "[missing]") {
  auto how = of_single_node();
  how.policy.unshared = false; // others may get one, and what they are sent has no gap
  stopped_node here{how};
  SECTION("one in between") {
    here.remove(1);
    here.start();
    CHECK(here.bench.log().start_number() == batch_number{7});
    here.bench.verify_all(batch_number{7});
  }
  SECTION("the newest segment") {
    here.remove(3);
    here.start();
    CHECK(here.bench.log().start_number() == batch_number{13});
  }
  REQUIRE(here.missing().size() == 1);
  CHECK(here.missing().front().from == gap_of(1, 2).from);
  CHECK_FALSE(here.door.list("data/quarantine")->empty()); // the rest is there
  here.check_that_it_goes_on();
}
