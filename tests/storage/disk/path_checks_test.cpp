#include "storage/disk/path_checks.hpp"

#include <catch2/catch.hpp>

#include "tests/storage/bench_of_wal.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

TEST_CASE("path checks: only the first commit after a pause waits for its check") {
  patient_helper thread;
  path_checks checks{thread};
  wal_setup how;
  how.has_wal = GENERATE(true, false);
  wal_bench here{how};
  const auto run_round = [&] {
    checks.start_round();
    thread.run_next();
    here.settle();
  };
  here.environment().checks = &checks;
  here.restart();
  for (int i = 0; i < 4; ++i) {
    here.commit(0);
    run_round();
  }
  REQUIRE(here.durable(0) == 4);

  SECTION("after a pause") {
    const bool moved = GENERATE(true, false);
    here.faulty.moved = moved ? wal_bench::directory_of(0) : "";
    here.pass(600 * ms_in_ns);
    here.commit(0, GENERATE(1000U, 200'000U));
    CHECK((checks.is_due() && here.durable(0) == 4));
    run_round();
    CHECK(here.durable(0) == (moved ? 4 : 5));
    CHECK(here.at(0).state() == (moved ? log_state::fenced : log_state::open));
    CHECK((!moved || here.is_in_segment(0)));
  }
  SECTION("under load") {
    here.faulty.moved = wal_bench::directory_of(0);
    for (int i = 0; i < 3; ++i) {
      here.pass(200 * ms_in_ns);
      here.commit(0);
    }
    CHECK((!checks.is_due() && here.durable(0) == 7));
    run_round();
    here.commit(0);
    CHECK((here.at(0).state() == log_state::fenced && here.durable(0) == 7));
  }
}
