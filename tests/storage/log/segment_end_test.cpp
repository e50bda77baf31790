#include "storage/log/segment_end.hpp"

#include <catch2/catch.hpp>

#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/sim_disk.hpp"

namespace lance::storage::testing::segment_end_test {

using step_kind = segment_end_step::kind;

struct copied_log {
  copied_log() {
    REQUIRE(bench.open());
    bench.log().set_remote(remote);
  }
  segment_end_step step(bool unshared = false) {
    return plan_segment_end(bench.log(), remote, bench.front().next_number(), unshared);
  }
  void append_marker(std::uint64_t deletes_before = 0) {
    const auto text = as_bytes("marker");
    append_request control;
    control.payload = std::span{&text, 1};
    control.payload_crc = wire::checksum(control.payload_sum, text);
    control.flags = batch_flag::control;
    control.producer_sequence = deletes_before;
    control.wall_ns = bench.clock.wall_ns();
    control.elapsed_ns = elapsed_ns(bench.clock);
    REQUIRE(bench.front().append(control));
  }
  // The log waits for nearly the whole age, gets a marker behind the segment, and is then idle.
  void ends_after_its_age() {
    const auto first = step();
    REQUIRE(first.what == step_kind::wait);
    CHECK((first.wait_ns > 90 * s_in_ns && first.wait_ns <= remote.segment_ns));
    bench.clock.advance_ns(first.wait_ns - 1);
    CHECK(step() == segment_end_step{step_kind::wait, 1});
    bench.clock.advance_ns(1);
    ends_now();
  }
  void ends_now() {
    REQUIRE(step().what == step_kind::end_segment);
    bench.end_segment();
    CHECK(step(true).what == step_kind::none);
    REQUIRE(step().what == step_kind::append_marker);
    append_marker();
    CHECK(step().what == step_kind::none);
    bench.settle();
    bench.clock.advance_ns(10 * remote.segment_ns);
    CHECK(step().what == step_kind::none);
  }

  wire::remote_settings remote{.segment_ns = 100 * s_in_ns, .uploads = true};
  sim_disk files{1};
  log_bench bench{files, roomy(), [this] { return files.step(); }};
};

TEST_CASE("plan_segment_end: records and deletions end a segment, and markers never do") {
  copied_log the;
  CHECK(the.step().what == step_kind::none);
  for (int round = 0; round < 2; ++round) { // The second record follows an old marker.
    the.bench.append_durably(1, 100);
    the.ends_after_its_age();
  }
  the.append_marker(1);
  the.bench.settle();
  the.ends_now();
  CHECK(the.bench.log().segment_count() == 4);
}

TEST_CASE("plan_segment_end: neither a restart nor a wall clock that goes back delays the end") {
  copied_log the;
  the.bench.append_durably(1, 100);
  SECTION("the wall clock goes back") {
    the.bench.clock.set_wall_ns(the.bench.clock.wall_ns() - 50 * s_in_ns);
    the.ends_after_its_age();
  }
  SECTION("the log was closed without a batch behind its segment") {
    the.bench.close();
    the.bench.stop();
    REQUIRE(the.bench.open());
    CHECK(the.step().what == step_kind::append_marker);
    the.remote.uploads = false;
    CHECK(the.step().what == step_kind::none);
  }
}

TEST_CASE("a copied log rolls at its sizes, and allocates little beyond them") {
  copied_log the;
  auto& log = the.bench.log();
  const auto roll_at = [&](const wire::remote_settings& settings) {
    log.set_remote(settings);
    the.bench.take();
    return the.bench.last.grant.roll_at;
  };
  CHECK(roll_at({.segment_bytes = 1 * MiB, .uploads = true}) == 1 * MiB);
  CHECK(roll_at({.segment_bytes = 1 * MiB, .has_ended = true}) == 32 * MiB);
  CHECK(roll_at({.local_bytes = 16 * MiB, .uploads = true, .frees_disk = true}) == 4 * MiB);
  for (std::uint64_t batches = 1; batches <= 80; ++batches) {
    the.bench.append_durably(1, 200 * KiB);
    CHECK(the.files.used() <= batches * 200 * KiB + 11 * MiB);
  }
  CHECK(log.segment_count() == 4);
}

} // namespace lance::storage::testing::segment_end_test
