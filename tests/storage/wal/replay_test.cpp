// These tests follow the table of crashes in storage/design.md.
#include <map>
#include <random>

#include <catch2/catch.hpp>

#include "tests/storage/bench_of_wal.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

namespace {

std::map<std::string, std::vector<std::byte>> contents_of(sim_disk& door) {
  std::map<std::string, std::vector<std::byte>> all;
  for (const auto& name : door.files())
    all[name] = door.content(name);
  return all;
}

// Each log gets its third batch, in a write of one block each.
void defer_one_each(wal_bench& bench) {
  bench.prime();
  for (std::size_t n = 0; n < 3; ++n)
    bench.commit(n);
}

} // namespace

TEST_CASE("a crash during a write of the WAL loses only that write", "[wal]") {
  wal_setup how;
  how.seed = GENERATE(range(1U, 9U));
  wal_bench here{how};
  defer_one_each(here);
  here.append(0, 9000);
  here.pump();
  REQUIRE(here.wal().writing());
  here.restart();
  CHECK(here.durable(0) >= 3);
  here.expect_open(0, here.durable(0));
  here.expect_open(1, 3);
}

TEST_CASE("a replay writes the batches over a torn deferred group", "[wal]") {
  wal_setup how;
  how.seed = GENERATE(range(1U, 9U));
  wal_bench here{how};
  here.prime();
  for (int i = 0; i < 5; ++i)
    here.commit(0, 3000);
  here.append(0, 40 * KiB);
  REQUIRE(here.at(0).writing());
  CHECK(here.restart().bytes == 5 * (3000 + batch_header_bytes));
  CHECK(here.durable(0) >= 7);
  here.expect_open(0, here.durable(0));
  here.restart();
  CHECK(here.durable(0) >= 7);
}

TEST_CASE("a replay of flushed batches leaves the batches behind them intact", "[wal]") {
  wal_bench here;
  defer_one_each(here);
  here.append(0, 40 * KiB);
  REQUIRE(here.door.step());
  if (GENERATE(true, false))
    here.settle(); // The index gets its entries.
  CHECK(here.restart(GENERATE(true, false)).logs == 3);
  here.expect_open(0, 4);
}

TEST_CASE("a replay takes only the run behind a direct group", "[wal]") {
  wal_bench here;
  defer_one_each(here);
  here.commit(1, 40 * KiB);
  here.commit(1, 500);
  CHECK(here.restart().bytes == 2500 + 3 * batch_header_bytes);
  here.expect_open(1, 5);
}

TEST_CASE("a replay rewrites batches that only the page cache has", "[wal]") {
  wal_bench here;
  defer_one_each(here);
  here.door.faults.flush_in = 0;
  here.door.faults.no_new_files = true;
  (void)here.at(0).leave_wal();
  here.settle();
  REQUIRE(here.is_in_segment(0));
  here.door.faults = {};
  here.restart(false);
  here.restart();
  here.expect_open(0, 3);
}

TEST_CASE("a replay skips the records of a segment that was closed or deleted", "[wal]") {
  wal_bench here;
  defer_one_each(here);
  here.end_segment(1);
  REQUIRE_FALSE(here.at(1).ending());
  const bool deleted = GENERATE(true, false);
  if (deleted)
    REQUIRE(here.at(1).drop_segments_before(batch_number{4}) == 1U);
  const auto report = here.restart();
  CHECK(report.logs == 3);
  CHECK(report.logs_kept == 0);
  CHECK(here.at(1).state() == log_state::open);
  CHECK(here.durable(1) == 3);
  here.verify(1, here.at(1).start_number().value);
}

TEST_CASE("a replay may be interrupted at every step", "[wal]") {
  const bool power_lost = GENERATE(true, false);
  bool interrupted = true;
  for (std::uint64_t steps = 0; interrupted; ++steps) {
    INFO("steps " << steps);
    wal_setup how;
    how.seed = steps + 1;
    how.ring_bytes = 128 * KiB;
    wal_bench here{how};
    defer_one_each(here);
    here.crash();
    here.door.die_in(steps);
    (void)here.replay();
    interrupted = here.door.dead();
    here.restart(power_lost);
    CHECK(here.restart().files == 0);
    for (std::size_t n = 0; n < 3; ++n)
      here.expect_open(n, 3);
  }
}

TEST_CASE("a replay reads the WAL of a shard that no longer exists", "[wal]") {
  wal_bench here;
  defer_one_each(here);
  here.crash();
  REQUIRE(here.door.rename(bench_wal_path, "data/wal/17.wal"));
  REQUIRE(here.door.open("data/wal/3.wal.tmp", {.create = true}));
  CHECK(find_wals(here.door, "data") == std::vector<std::string>{"data/wal/17.wal"});
  CHECK(here.restart(false).files == 1);
  CHECK(here.door.list("data/wal")->empty());
  here.expect_open(2, 3);
}

TEST_CASE("a segment that a replay cannot write keeps only its own log from opening", "[wal]") {
  wal_bench here;
  defer_one_each(here);
  here.crash();
  here.fail_segments(0, EIO);
  SECTION("the file deferred takes the batches") {
    const auto report = here.replay();
    REQUIRE(report);
    CHECK(report->logs_kept == 1);
    CHECK_FALSE(here.door.exists(bench_wal_path));
    CHECK_FALSE(here.open(0));
    CHECK(here.open(1));
  }
  SECTION("without that file the node does not start") {
    here.door.faults.no_new_files = true;
    CHECK_FALSE(here.replay());
    CHECK_THAT(here.explanation, Catch::Contains(wal_bench::directory_of(0)));
    CHECK(here.door.exists(bench_wal_path));
    here.door.faults = {};
  }
  here.fail_segments(0, 0);
  here.restart();
  here.expect_open(0, 3);
  here.expect_open(1, 3);
}

TEST_CASE("a replay releases the ballast when the disk is full", "[wal]") {
  wal_bench here;
  defer_one_each(here);
  here.crash();
  REQUIRE(here.door.open("data/ballast", {.create = true}));
  here.faulty.write_error = [&](const std::string&) {
    return here.door.exists("data/ballast") ? ENOSPC : 0;
  };
  CHECK(here.restart(false).logs_kept == 0);
  here.expect_open(0, 3);
}

TEST_CASE("batches without a directory go to the quarantine, and can be put back", "[wal]") {
  wal_bench here;
  defer_one_each(here);
  here.crash();
  REQUIRE(here.door.rename(wal_bench::directory_of(0), "data/away"));
  REQUIRE(here.replay());
  const auto names = here.door.list("data/quarantine");
  REQUIRE(names);
  REQUIRE(names->size() == 1);
  REQUIRE(here.door.rename("data/away", wal_bench::directory_of(0)));
  REQUIRE(here.door.rename("data/quarantine/" + names->front(),
                           wal_bench::directory_of(0) + "/deferred"));
  here.start();
  here.expect_open(0, 3);
}

TEST_CASE("a log whose batches do not continue its segment is damaged, and keeps them", "[wal]") {
  wal_bench here;
  defer_one_each(here);
  const auto segment_file = here.segment_path(0);
  here.crash(false);
  here.door.inode(segment_file).flip(2000, 0);
  const auto before = here.door.content(segment_file);
  CHECK(here.restart(false).logs_kept == 1);
  CHECK(here.at(0).state() == log_state::damaged);
  CHECK(here.door.exists(wal_bench::directory_of(0) + "/deferred"));
  const bool unchanged = here.door.content(segment_file) == before;
  CHECK(unchanged);
  here.expect_open(1, 3);
}

TEST_CASE("an unreadable block does not keep a log with deferred batches from opening", "[wal]") {
  wal_bench here;
  here.prime();
  here.commit(0, 12 * KiB); // The batch begins in block 0 of the segment, and ends in block 3.
  const auto segment_file = here.segment_path(0);
  const auto kept = wal_bench::directory_of(0) + "/deferred";
  here.crash();
  SECTION("the batches cover the whole block") {
    here.door.inode(segment_file).spoil(block_bytes, 1);
    CHECK(here.restart(false).logs_kept == 0);
    here.expect_open(0, 3);
  }
  SECTION("the block may have other batches") {
    const auto spoilt_block = GENERATE(0U, 3U);
    here.door.inode(segment_file).spoil(spoilt_block * block_bytes, 1);
    CHECK(here.restart(false).logs_kept == 1);
    CHECK(here.at(0).state() == log_state::damaged);
    CHECK(here.door.exists(kept));
  }
}

TEST_CASE("a log with a corrupted file deferred is damaged", "[wal]") {
  wal_bench here;
  defer_one_each(here);
  here.door.faults.write_in = 0;
  here.commit(0, 40 * KiB);
  const auto kept = wal_bench::directory_of(0) + "/deferred";
  here.door.inode(kept).flip(500, 0);
  here.let_go(0);
  REQUIRE(here.open(0, true));
  CHECK(here.at(0).state() == log_state::damaged);
  CHECK(here.door.exists(kept));
}

TEST_CASE("a corrupted write that was flushed stops the start, and nothing changes", "[wal]") {
  wal_bench here;
  defer_one_each(here);
  here.crash();
  // The second write has its header, and then its records, in the third block of the file.
  here.door.inode(bench_wal_path).flip(2 * block_bytes + GENERATE(10U, 500U), 0);
  const auto before = contents_of(here.door);
  const auto refused = here.replay();
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == errc::corrupt);
  CHECK_THAT(here.explanation, Catch::Contains("lnc segment repair " + bench_wal_path));
  const bool unchanged = contents_of(here.door) == before;
  CHECK(unchanged);

  replay_options chosen;
  (GENERATE(true, false) ? chosen.accept_loss : chosen.copied) = true;
  const auto report = here.replay(chosen);
  REQUIRE(report);
  REQUIRE(report->quarantined.size() == 1);
  CHECK(here.door.exists(report->quarantined.front()));
  CHECK_FALSE(here.door.exists(bench_wal_path));
  here.start();
  here.expect_open(0, 3);
  here.expect_open(1, 2);
}

TEST_CASE("a corrupted last write of the WAL looks torn", "[wal]") {
  wal_bench here;
  defer_one_each(here);
  here.door.inode(bench_wal_path).flip(3 * block_bytes + 500, 0);
  here.restart();
  here.expect_open(1, 3);
  here.expect_open(2, 2);
}

TEST_CASE("no acknowledged batch is lost, wherever the node and its replay die", "[wal]") {
  wal_setup how;
  how.seed = GENERATE(range(1U, 61U));
  INFO("seed " << how.seed);
  how.ring_bytes = write_ahead_log::ring_bytes_min;
  how.chosen.wal_turns = 2;
  std::mt19937_64 random{how.seed};
  wal_bench here{how};
  here.prime();
  here.door.die_in(random() % 300);
  for (int i = 0; i < 200 && !here.door.dead(); ++i) {
    const std::size_t n = random() % how.logs;
    here.append(n, random() % 30 == 0 ? 40 * KiB : 1 + random() % 2000);
    for (auto steps = random() % 4; steps > 0; --steps) {
      here.pump();
      here.door.step();
    }
  }
  std::vector<std::uint64_t> acknowledged;
  acknowledged.reserve(how.logs);
  for (std::size_t n = 0; n < how.logs; ++n)
    acknowledged.push_back(here.durable(n));
  here.crash(random() % 2 == 0);
  here.door.die_in(random() % 80);
  (void)here.replay();
  here.restart();
  for (std::size_t n = 0; n < how.logs; ++n) {
    CHECK(here.durable(n) >= acknowledged[n]);
    here.expect_open(n, here.durable(n));
  }
}
