// These tests show which groups go into the write-ahead log, and what happens when it is full or
// fails.
#include "storage/wal/write_ahead_log.hpp"

#include <random>

#include <catch2/catch.hpp>

#include "runtime/released_formats.hpp"
#include "tests/storage/bench_of_wal.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

TEST_CASE("one write and one flush make the groups of many logs durable", "[wal]") {
  wal_setup how;
  how.logs = 16;
  wal_bench here{how};
  here.prime();
  const auto flushes = here.door.flushes;
  const auto written = here.door.written_bytes;
  for (std::size_t n = 0; n < how.logs; ++n)
    here.append(n);
  here.pump();
  CHECK(here.wal().writing());
  for (std::size_t n = 0; n < how.logs; ++n)
    CHECK(here.durable(n) == 2);

  here.settle();
  const auto progress = here.wal().take_progress();
  CHECK(progress.writes == 1);
  CHECK(progress.groups == how.logs);
  CHECK(progress.bytes == 5 * block_bytes);
  CHECK(here.door.flushes == flushes + 1);
  CHECK(here.door.written_bytes == written + progress.bytes);
  CHECK(here.restart().logs == how.logs);
  for (std::size_t n = 0; n < how.logs; ++n)
    here.expect_open(n, 3);
}

TEST_CASE("short writes have zeros ahead of them in the first lap only", "[wal]") {
  wal_setup how;
  how.chosen.preallocate_bytes = 1 * MiB;
  how.chosen.wal_step_bytes = 16 * KiB;
  wal_bench here{how};
  here.prime();
  std::uint64_t wal_bytes = 0;
  std::uint64_t batches = 1;
  // Beside a write of the WAL the disk gets its zeros, and at most a short deferred group.
  const auto zeros_of_next_write = [&] {
    here.settle();
    (void)here.wal().take_progress();
    const auto written = here.door.written_bytes;
    here.commit(0, 10);
    ++batches;
    const auto bytes = here.wal().take_progress().bytes;
    wal_bytes += bytes;
    return here.door.written_bytes - written - bytes;
  };
  std::uint64_t writes_with_zeros = 0;
  while (wal_bytes < how.ring_bytes)
    writes_with_zeros += zeros_of_next_write() >= 128 * KiB ? 1U : 0U;
  CHECK(writes_with_zeros >= 3);
  CHECK(writes_with_zeros <= 4);
  while (wal_bytes < 2 * how.ring_bytes)
    REQUIRE(zeros_of_next_write() < 128 * KiB);
  here.restart();
  here.expect_open(0, batches + 1);
}

TEST_CASE("segments and indexes have the same bytes with and without the WAL", "[wal]") {
  const auto run = [](wal_bench& bench) {
    std::mt19937_64 random{7};
    bench.prime();
    for (int i = 0; i < 400; ++i) {
      const std::size_t n = random() % 3;
      bench.commit(n, random() % 20 == 0 ? 40 * KiB : 1 + random() % 3000);
      if (i % 100 == 50)
        bench.end_segment(n);
    }
    bench.close();
  };
  wal_setup how;
  how.ring_bytes = 128 * KiB;
  wal_bench with{how};
  how.has_wal = false;
  wal_bench without{how};
  run(with);
  run(without);
  CHECK(with.wal().take_progress().groups > 300);
  REQUIRE(with.door.files() == without.door.files());
  for (const auto& name : with.door.files()) {
    INFO(name);
    const bool same = with.door.content(name) == without.door.content(name);
    CHECK(same);
  }
}

TEST_CASE("a large group is written directly, with the deferred batches in front", "[wal]") {
  wal_bench here;
  here.prime();
  here.commit(0);
  CHECK_FALSE(here.is_in_segment(0));
  const auto flushes = here.door.flushes;
  here.commit(0, 32 * KiB);
  CHECK(here.door.flushes == flushes + 1);
  CHECK(here.wal().take_progress().groups == 1);
  CHECK(here.wal().used_bytes() == 0);
  here.crash();
  REQUIRE(here.door.remove(bench_wal_path));
  here.start();
  here.expect_open(0, 4);
}

TEST_CASE("a log reports a change when its group has become too long for the WAL", "[wal]") {
  wal_bench here;
  here.prime();
  here.append(0, 20 * KiB);
  (void)here.at(0).take_progress();
  CHECK(here.at(0).awaits_wal());

  here.environment().chosen.wal_group_bytes = 16 * KiB; // The same follows from fewer busy logs.
  here.wal().pump(here.clock.steady_ns());
  CHECK_FALSE(here.at(0).awaits_wal());
  REQUIRE(here.at(0).has_progress());
  here.at(0).pump(here.clock.steady_ns());
  here.settle();
  here.expect_open(0, 3);
}

TEST_CASE("a batch waits behind a direct group, but not behind a deferred one", "[wal]") {
  wal_setup how;
  how.chosen.wal_step_bytes = 1 * KiB;
  wal_bench here{how};
  here.prime();
  const bool direct = GENERATE(true, false);
  here.append(0, direct ? 40 * KiB : 1000);
  here.pump();
  if (!direct) { // The WAL's write ends, and the trimmer begins the deferred group.
    REQUIRE(here.door.step());
    here.pump();
  }
  REQUIRE_FALSE(here.at(0).at_rest());
  CHECK(here.at(0).writing() == direct);
  here.append(0);
  here.pump();
  CHECK(here.wal().writing() == !direct);
  here.settle();
  here.restart();
  here.expect_open(0, 4);
}

TEST_CASE("the first group of a segment, and the first after an opening, are direct", "[wal]") {
  wal_bench here;
  here.prime();
  here.commit(0);
  if (GENERATE(true, false)) {
    here.end_segment(0);
  } else {
    here.let_go(0);
    REQUIRE(here.open(0));
  }
  here.commit(0);
  CHECK(here.is_in_segment(0));
  here.commit(0);
  CHECK_FALSE(here.is_in_segment(0));
  here.restart();
  here.expect_open(0, 5);
}

TEST_CASE("a log writes directly while no other log has small groups", "[wal]") {
  wal_setup how;
  how.chosen.wal_company_ns = 100 * ms_in_ns;
  wal_bench here{how};
  for (int i = 0; i < 10; ++i)
    here.commit(0);
  CHECK_FALSE(here.door.exists(bench_wal_path));
  here.commit(1);
  here.commit(1);
  here.commit(0);
  CHECK_FALSE(here.is_in_segment(0));
  here.pass(200 * ms_in_ns);
  here.commit(0);
  CHECK(here.is_in_segment(0));
  here.expect_open(0, 12);
}

TEST_CASE("no WAL is made below format level 4", "[wal]") {
  wal_bench here;
  here.formats.set(runtime::wal_level - 1);
  here.prime();
  here.commit(0);
  CHECK(here.is_in_segment(0));
  CHECK_FALSE(here.door.exists("data/wal"));
  here.formats.set(runtime::wal_level);
  here.commit(0);
  CHECK(here.door.durable_name(bench_wal_path));
  here.commit(0);
  CHECK_FALSE(here.is_in_segment(0));
}

TEST_CASE("below level fsync the WAL is flushed within a second, or for a control batch", "[wal]") {
  wal_setup how;
  how.level = GENERATE(durability::written, durability::memory);
  wal_bench here{how};
  here.prime();
  here.commit(1); // The WAL has been idle, so the next flush is due.
  here.pass(100 * ms_in_ns);
  const auto flushes = here.door.flushes;
  here.append(0);
  CHECK(here.durable(0) == (how.level == durability::memory ? 3U : 2U));
  here.settle();
  CHECK(here.durable(0) == 3);
  CHECK(here.door.flushes == flushes);
  if (GENERATE(true, false)) {
    here.pass(1 * s_in_ns);
  } else {
    here.append_control(1);
    CHECK(here.durable(1) == 3);
    here.settle();
    CHECK(here.durable(1) == 4);
  }
  CHECK(here.door.flushes == flushes + 1);
  CHECK_FALSE(here.is_in_segment(0));
  here.restart();
  here.expect_open(0, 3);
}

TEST_CASE("readers get deferred and just written batches without the disk", "[wal]") {
  wal_bench here;
  here.prime();
  for (int i = 0; i < 20; ++i) { // Some of these batches lie in two buffers of the WAL.
    here.append(0, 5000);
    here.commit(1, 3000);
  }
  here.verify(0, 3);
  here.pass(11 * s_in_ns);
  REQUIRE(here.is_in_segment(0));
  here.verify(0, 3);
  here.verify(1, 3);
  CHECK(here.bytes_read() == 0);
}

TEST_CASE("an idle WAL gives its buffers back, and a replay finds nothing in it", "[wal]") {
  wal_bench here;
  here.prime();
  for (int i = 0; i < 20; ++i)
    here.commit(0);
  CHECK(here.wal_buffers_lent() >= 5);
  here.pass(45 * s_in_ns);
  CHECK(here.wal_buffers_lent() == 0);
  CHECK(here.at(0).due_ns() == ~std::uint64_t{0});
  here.verify(0);
  SECTION("the WAL goes on") {
    here.commit(0);
    here.commit(0);
    CHECK_FALSE(here.is_in_segment(0));
    here.restart();
    here.expect_open(0, 24);
  }
  SECTION("the node crashes") {
    CHECK(here.restart().logs == 0);
    here.expect_open(0, 22);
  }
}

TEST_CASE("a log that defers needs no ticks and writes no zeros", "[wal]") {
  wal_setup how;
  how.chosen.preallocate_bytes = 1 * MiB;
  wal_bench here{how};
  here.prime();
  here.commit(0); // The WAL writes its own zeros.
  (void)here.wal().take_progress();
  const auto written = here.door.written_bytes;
  for (int i = 0; i < 10; ++i) {
    here.append(0, 10 * KiB);
    CHECK_FALSE(here.at(0).needs_ticks());
    here.pump();
    CHECK_FALSE(here.at(0).needs_ticks());
    here.settle();
    CHECK_FALSE(here.at(0).needs_ticks());
    CHECK(here.at(0).due_ns() == ~std::uint64_t{0});
    here.at(0).tick(here.clock.steady_ns());
    here.settle();
  }
  CHECK(here.door.written_bytes == written + here.wal().take_progress().bytes);
}

TEST_CASE("batches that enter the WAL leave no linger behind", "[wal]") {
  wal_bench here;
  here.prime();
  here.append(0);
  here.at(0).set_level(durability::fsync, 10 * ms_in_ns);
  here.append(0);
  REQUIRE(here.at(0).due_ns() != ~std::uint64_t{0});
  here.settle();
  CHECK(here.durable(0) == 4);
  CHECK(here.at(0).due_ns() == ~std::uint64_t{0});
}

TEST_CASE("only wal_turns deferred groups are written at a time", "[wal]") {
  wal_setup how;
  how.logs = 6;
  how.chosen.wal_turns = 2;
  wal_bench here{how};
  here.prime();
  for (std::size_t n = 0; n < how.logs; ++n)
    here.append(n);
  here.settle();
  here.clock.advance_ns(how.chosen.wal_age_ns);
  here.wal().tick(here.clock.steady_ns());
  for (std::size_t n = 0; n < how.logs; ++n)
    CHECK(here.at(n).at_rest() == (n >= 2));
  here.settle();
  for (std::size_t n = 0; n < how.logs; ++n)
    CHECK(here.is_in_segment(n));
  CHECK(here.wal().used_bytes() == 0);
}

TEST_CASE("a small ring takes many laps without a tick", "[wal]") {
  wal_setup how;
  how.ring_bytes = write_ahead_log::ring_bytes_min;
  wal_bench here{how};
  here.prime();
  for (std::uint64_t round = 3; round <= 100; ++round) {
    for (std::size_t n = 0; n < how.logs; ++n)
      here.append(n, 3000);
    here.settle();
    for (std::size_t n = 0; n < how.logs; ++n)
      REQUIRE(here.durable(n) == round);
  }
  CHECK(here.wal().take_progress().groups == 98 * how.logs);
  CHECK(here.door.inode(bench_wal_path).size() == block_bytes + how.ring_bytes);
  here.restart();
  for (std::size_t n = 0; n < how.logs; ++n)
    here.expect_open(n, 100);
}

TEST_CASE("a stuck log fills the WAL, and the other logs bypass it after a second", "[wal]") {
  wal_setup how;
  how.ring_bytes = write_ahead_log::ring_bytes_min;
  wal_bench here{how};
  here.prime();
  here.commit(0);
  here.fail_segments(0, ENOSPC);
  std::uint64_t appended = 2;
  for (; here.durable(1) == appended && appended < 20; ++appended)
    here.commit(1);
  REQUIRE(here.durable(1) == appended - 1);
  CHECK(here.at(0).state() == log_state::stalled);
  CHECK_FALSE(here.is_in_segment(0));
  here.pass(900 * ms_in_ns);
  CHECK(here.durable(1) == appended - 1);
  here.pass(200 * ms_in_ns);
  CHECK(here.durable(1) == appended);
  here.commit(1);
  CHECK(here.durable(1) == ++appended);
  CHECK(here.is_in_segment(1));
  here.verify(0);

  here.fail_segments(0, 0);
  if (GENERATE(true, false)) { // Otherwise the node crashes while the log is stuck.
    here.pass(100 * ms_in_ns);
    CHECK(here.is_in_segment(0));
    here.commit(1);
    CHECK(here.durable(1) == ++appended);
    CHECK_FALSE(here.is_in_segment(1));
  }
  here.restart();
  here.expect_open(0, 3);
  here.expect_open(1, appended);
}

TEST_CASE("after a failure of the WAL all logs write directly until there is a new one", "[wal]") {
  wal_bench here;
  here.prime();
  here.commit(0);
  const auto failure = GENERATE(as<std::string>{}, "write", "flush", "deleted");
  if (failure == "write")
    here.door.faults.write_in = 0;
  else if (failure == "flush")
    here.door.faults.flush_in = 0;
  else
    here.faulty.moved = bench_wal_path;
  here.commit(1);
  here.pass(100 * ms_in_ns);
  here.faulty.moved.clear();
  CHECK(here.wal().take_progress().failures == 1);
  CHECK_FALSE(here.door.exists(bench_wal_path));
  for (std::size_t n = 0; n < 2; ++n) {
    here.expect_open(n, 3);
    CHECK(here.is_in_segment(n));
  }
  here.commit(0);
  CHECK_FALSE(here.door.exists(bench_wal_path));

  here.pass(5 * s_in_ns);
  here.commit(0);
  here.commit(0);
  CHECK_FALSE(here.is_in_segment(0));
  CHECK(here.restart().logs == 1);
  here.expect_open(0, 6);
  here.expect_open(1, 3);
}

TEST_CASE("a deleted WAL is noticed though every tick meets a write", "[wal]") {
  wal_bench here;
  here.prime();
  here.faulty.moved = bench_wal_path;
  here.append(0);
  here.pump();
  REQUIRE(here.wal().writing());
  here.wal().tick(here.clock.steady_ns());
  here.settle();
  CHECK(here.wal().take_progress().failures == 1);
  CHECK(here.is_in_segment(0));
  here.expect_open(0, 3);
}

TEST_CASE("logs write directly while the disk has no room for the WAL", "[wal]") {
  wal_bench here;
  here.commit(0);
  here.door.capacity = here.door.used() + 100 * KiB;
  here.commit(0);
  here.commit(0);
  CHECK(here.wal().take_progress().failures == 1);
  CHECK(here.door.list("data/wal")->empty());
  CHECK(here.is_in_segment(0));
  here.expect_open(0, 3);
}
