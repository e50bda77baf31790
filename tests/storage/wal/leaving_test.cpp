// These tests show how a log leaves the write-ahead log: closed, truncated, deleted or fenced.
#include <catch2/catch.hpp>

#include "storage/recovery/cut_log.hpp"
#include "tests/storage/bench_of_wal.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

TEST_CASE("an orderly stop writes the deferred batches and deletes the WAL", "[wal]") {
  wal_bench here;
  here.prime();
  here.commit(0);
  here.append(1);
  here.close();
  CHECK(here.restart().files == 0);
  here.expect_open(0, 3);
  here.expect_open(1, 3);
  CHECK_FALSE(here.at(0).has_active());
}

TEST_CASE("a WAL that is closed before its logs stays for the next start", "[wal]") {
  wal_bench here;
  here.prime();
  here.commit(0);
  here.wal().close();
  here.settle();
  CHECK(here.wal().closed());
  CHECK(here.restart().logs == 1);
  here.expect_open(0, 3);
}

TEST_CASE("a log is closed only when the record that voids its batches is flushed", "[wal]") {
  wal_bench here;
  here.prime();
  here.commit(1); // This log keeps the start in front of the other one's records.
  here.commit(0);
  here.at(0).close();
  here.door.settle();
  CHECK(here.is_in_segment(0));
  here.pump();
  CHECK(here.wal().writing());
  CHECK_FALSE(here.at(0).closed());
  here.settle();
  CHECK(here.at(0).closed());
  CHECK(here.restart().logs == 1);
  here.expect_open(0, 3);
}

TEST_CASE("a replay revives no batch that a truncation has cut", "[wal]") {
  wal_bench here;
  here.prime();
  here.commit(1); // This log keeps the start in front of the other one's records.
  for (int truncations = 0; truncations < 2; ++truncations) {
    for (int i = 0; i < 3; ++i)
      here.commit(0);
    CHECK_FALSE(here.at(0).leave_wal());
    here.let_go(0);
    REQUIRE(cut_log(here.door, wal_bench::directory_of(0),
                    {wal_bench::id_of(0), batch_number{4}, batch_number{3}, term{}}));
    REQUIRE(here.open(0));
  }
  const auto more = GENERATE(0U, 1U, 2U);
  for (unsigned i = 0; i < more; ++i)
    here.commit(0, 500);
  CHECK(here.restart().logs_kept == 0);
  here.expect_open(0, 3 + more);
  CHECK(here.at(0).durable_end() == byte_offset{3000 + more * 500});
}

TEST_CASE("a log that leaves the WAL writes the batches that waited for it", "[wal]") {
  wal_bench here;
  here.prime();
  here.append(0);
  (void)here.at(0).leave_wal();
  here.pass(100 * ms_in_ns);
  CHECK(here.at(0).idle());
  here.expect_open(0, 3);
  CHECK(here.is_in_segment(0));
}

TEST_CASE("a log whose records lie in front of the durable start leaves at once", "[wal]") {
  wal_bench here;
  here.prime();
  here.commit(0);
  here.pass(12 * s_in_ns);
  CHECK(here.at(0).leave_wal());
}

TEST_CASE("the removal of a failed WAL lets a log leave", "[wal]") {
  wal_bench here;
  here.prime();
  here.commit(0);
  here.at(0).close();
  here.door.settle();
  here.door.faults.flush_in = 0;
  here.settle();
  CHECK(here.at(0).closed());
  CHECK(here.restart().files == 0);
  here.expect_open(0, 3);
}

TEST_CASE("a deleted log gives up its deferred batches, and needs no room", "[wal]") {
  wal_bench here;
  here.prime();
  here.commit(1);
  here.commit(0);
  here.fail_segments(0, ENOSPC);
  here.append(0);
  if (GENERATE(true, false))
    here.pump(); // The WAL is writing the batch.
  here.at(0).abandon();
  CHECK_FALSE(here.at(0).closed());
  here.settle();
  CHECK(here.at(0).closed());
  CHECK_FALSE(here.door.exists(wal_bench::directory_of(0) + "/deferred"));
  here.crash();
  const auto report = here.replay();
  REQUIRE(report);
  CHECK(report->logs == 1);
}

TEST_CASE("a stalled log does not leave the WAL before its segment has the batches", "[wal]") {
  wal_bench here;
  here.prime();
  here.commit(0);
  here.fail_segments(0, ENOSPC);
  CHECK_FALSE(here.at(0).leave_wal());
  here.pass(2 * s_in_ns);
  CHECK(here.at(0).state() == log_state::stalled);
  CHECK_FALSE(here.at(0).leave_wal());
  here.fail_segments(0, 0);
  here.pass(100 * ms_in_ns);
  here.let_go(0);
  REQUIRE(here.open(0));
  here.expect_open(0, 3);
}

TEST_CASE("a fenced log keeps its deferred batches in a file until it is opened", "[wal]") {
  wal_bench here;
  here.prime();
  here.commit(0);
  here.commit(0);
  const bool at_flush = GENERATE(true, false);
  (at_flush ? here.door.faults.flush_in : here.door.faults.write_in) = 0;
  here.commit(0, 40 * KiB);
  const auto kept = wal_bench::directory_of(0) + "/deferred";
  CHECK(here.at(0).state() == log_state::fenced);
  CHECK(here.durable(0) == 4);
  REQUIRE(here.door.exists(kept));
  CHECK(here.door.durable_name(kept));
  CHECK(here.wal().used_bytes() == 0);

  SECTION("the operator lifts the fence") {
    here.pass(45 * s_in_ns);
    REQUIRE(here.wal_buffers_lent() == 0);
    here.verify(0);
  }
  SECTION("the node crashes first") {
    here.restart(GENERATE(true, false));
    CHECK(here.at(0).state() == log_state::fenced);
    CHECK(here.durable(0) == 4);
    here.verify(0);
  }
  here.let_go(0);
  REQUIRE(here.open(0, true));
  CHECK_FALSE(here.door.exists(kept));
  here.expect_open(0, 4);
  here.commit(0);
  here.restart();
  here.expect_open(0, 5);
}

TEST_CASE("the WAL keeps the batches of a fenced log while no file can be made", "[wal]") {
  wal_bench here;
  here.prime();
  here.commit(0);
  here.door.faults.no_new_files = true;
  here.door.faults.write_in = 0;
  here.commit(0, 40 * KiB);
  here.pass(12 * s_in_ns);
  REQUIRE(here.at(0).state() == log_state::fenced);
  CHECK(here.wal().used_bytes() > 0);
  CHECK_FALSE(here.at(0).leave_wal());
  here.verify(0);
  here.door.faults = {};
  if (GENERATE(true, false)) {
    here.pass(1100 * ms_in_ns);
    CHECK(here.door.exists(wal_bench::directory_of(0) + "/deferred"));
    CHECK(here.wal().used_bytes() == 0);
  }
  here.restart();
  CHECK(here.durable(0) == 3);
  here.verify(0);
}

TEST_CASE("a moved directory gets the deferred batches before its log is fenced", "[wal]") {
  wal_bench here;
  here.prime();
  here.commit(0);
  here.faulty.moved = wal_bench::directory_of(0);
  here.pass(600 * ms_in_ns);
  here.commit(0);
  CHECK(here.at(0).state() == log_state::fenced);
  CHECK(here.durable(0) == 3);
  CHECK(here.is_in_segment(0));
  CHECK(here.wal().used_bytes() == 0);
}
