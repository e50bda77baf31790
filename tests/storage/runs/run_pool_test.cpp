// Plans and loads of runs, with a real log on a simulated disk.
#include "storage/runs/run_pool.hpp"

#include <catch2/catch.hpp>

#include "storage/format/layout.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/bench_of_wal.hpp"
#include "tests/storage/sim_disk.hpp"
#include "wire/kafka/marker_batch.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::storage::run_pool_test {
namespace {

constexpr std::size_t batch_bytes = 30'000;
constexpr std::uint32_t batch_records = 3;
constexpr std::uint32_t buffer_count = 4;
constexpr std::size_t buffer_bytes = 128 * KiB; // A run has four batches.
constexpr std::int32_t epoch = 9;
constexpr run_limits unlimited{batch_number{1000}, 8 * MiB, 8 * MiB};

struct streamed_log {
  static testing::setup with_cache() {
    testing::setup how;
    how.cached_bytes = 32 * MiB;
    return how;
  }
  explicit streamed_log(int batches) {
    REQUIRE(bench.open());
    pool = std::make_unique<run_pool>(*buffers, bench.reads(),
                                      [this](log_id) { return &bench.log(); });
    for (; batches > 0; --batches)
      append();
  }

  void append(std::uint16_t flags = batch_flag::record_batch, bool is_blank = false,
              std::size_t bytes = batch_bytes) {
    const bool is_marker = (flags & batch_flag::marker) != 0;
    auto& payload = stored.emplace_back(testing::payload_of(stored.size(), is_marker ? 78 : bytes));
    wire::kafka::batch_head head{.last_offset_delta = batch_records - 1,
                                 .records = is_blank ? 0 : std::int32_t{batch_records}};
    wire::kafka::seal_batch(payload, head);
    const byte_view view{payload};
    append_request request;
    request.payload = {&view, 1};
    request.payload_crc = wire::checksum(request.payload_sum, view);
    if (flags != batch_flag::control)
      request.record_count = is_marker ? 1 : batch_records;
    request.flags = flags;
    if ((flags & batch_flag::transactional) != 0) {
      request.producer_id = 5;
      request.producer_sequence = sequence_in_transaction(1, 0); // A marker aborts.
    }
    bench.clock.advance_ns(1000);
    request.wall_ns = bench.clock.wall_ns();
    request.elapsed_ns = elapsed_ns(bench.clock);
    REQUIRE(bench.front().append(request));
    bench.settle();
  }
  planned_run first_run(const run_limits& limits = unlimited) {
    return plan_run(bench.log(), bench.log().segment_of(batch_number{1}).value(), batch_number{1},
                    limits)
        .value();
  }
  std::vector<batch_run> plan(const run_limits& limits = unlimited, std::size_t ahead = 0) {
    std::vector<batch_run> runs;
    REQUIRE(pool->plan(bench.log(), bench.log().find_number(batch_number{1}).value(), limits, ahead,
                       runs));
    return runs;
  }
  void start(const batch_run& run, result<run_bytes>& into, std::int32_t in_epoch = epoch) const {
    auto permit = pool->permit_response();
    REQUIRE(permit != nullptr);
    into = fail(errc::loading);
    pool->read(run, in_epoch, std::move(permit),
               [&into](result<run_bytes> got) { into = std::move(got); });
  }
  result<run_bytes> read(const batch_run& run, std::int32_t in_epoch = epoch) {
    result<run_bytes> got;
    start(run, got, in_epoch);
    files.settle();
    return got;
  }
  static std::vector<std::byte> joined(const result<run_bytes>& got) {
    std::vector<std::byte> all;
    for (const auto each : got.value().slices)
      all.insert(all.end(), each.begin(), each.end());
    return all;
  }
  [[nodiscard]] bool is_intact(const batch_run& run, const result<run_bytes>& got,
                               std::int32_t in_epoch = epoch) const {
    std::vector<std::byte> expected;
    for (auto at = run.first.value - 1; at < run.end.value - 1; ++at) {
      auto batch = stored.at(at);
      auto head = wire::kafka::read_batch_head(batch.data());
      head.base_offset = static_cast<std::int64_t>(at * batch_records);
      head.leader_epoch = in_epoch;
      wire::kafka::write_batch_head(batch.data(), head);
      expected.insert(expected.end(), batch.begin(), batch.end());
    }
    return expected.size() == run.payload_bytes && testing::same_payload(joined(got), expected);
  }
  void flip_bit(const std::string& name, std::uint64_t position) {
    const auto path = layout::join(bench.directory(), name);
    const auto byte = files.content(path)[position] ^ std::byte{1};
    files.overwrite(path, position, {&byte, 1});
  }

  testing::sim_disk files{11};
  testing::log_bench bench{files, with_cache(), [this] { return files.step(); }};
  std::unique_ptr<runtime::buffer_pool> buffers =
      runtime::buffer_pool::make({buffer_count, buffer_bytes, -1, false}).value();
  std::unique_ptr<run_pool> pool;
  std::vector<std::vector<std::byte>> stored;
};

} // namespace

TEST_CASE("a run stays within the visible end, the byte limit and its buffer", "[runs]") {
  streamed_log log{6};
  const auto batches_within = [&](const run_limits& limits) {
    const auto planned = log.first_run(limits);
    CHECK_FALSE(planned.blocked);
    return planned.run.end.value - 1;
  };
  CHECK(batches_within(unlimited) == 6);
  CHECK(batches_within({batch_number{3}, MiB, MiB}) == 2);
  CHECK(batches_within({unlimited.end, 3 * batch_bytes, MiB}) == 3);
  CHECK(batches_within({unlimited.end, 3 * batch_bytes - 1, MiB}) == 2);
  CHECK(batches_within({unlimited.end, MiB, buffer_bytes}) == 4);
  CHECK(batches_within({unlimited.end, 1, MiB}) == 0);
  CHECK(batches_within({unlimited.end, 1, MiB, true}) == 1);
  CHECK(batches_within({unlimited.end, 1, block_bytes, true}) == 0);
}

TEST_CASE("the runs of a plan share its byte limit, and a short plan has none", "[runs]") {
  streamed_log log{8};
  CHECK(log.plan().empty()); // Cached batches have a higher minimum.
  log.bench.forget_memory();
  CHECK(log.plan({unlimited.end, batch_bytes}).empty());
  const auto runs = log.plan({unlimited.end, 6 * batch_bytes + 1, 0, true});
  REQUIRE(runs.size() == 2);
  CHECK(runs[0].end == runs[1].first);
  CHECK(runs[1].end.value == 7);
}

TEST_CASE("a run ends before a batch that cannot leave as it is stored", "[runs]") {
  streamed_log log{2};
  SECTION("LWP records") {
    log.append(0);
  }
  SECTION("a batch that no marker could replace") {
    log.append(batch_flag::record_batch, true, 76);
  }
  SECTION("an aborted batch") {
    constexpr auto flags = batch_flag::record_batch | batch_flag::transactional;
    log.append(flags | batch_flag::counts_records);
    log.append(flags | batch_flag::marker);
    const auto uncommitted = log.first_run({unlimited.end, MiB, MiB, false, true}).run;
    CHECK(uncommitted.end.value == 5);
    CHECK(log.read(uncommitted));
  }
  log.append();
  const auto planned = log.first_run();
  CHECK(planned.blocked);
  CHECK(planned.run.end.value == 3);
}

TEST_CASE("a plan skips control batches, and ends with its term", "[runs]") {
  streamed_log log{2};
  log.append(batch_flag::control);
  log.append();
  log.bench.front().set_term(term{5});
  log.append();
  log.bench.forget_memory();
  const auto runs = log.plan();
  REQUIRE(runs.size() == 2);
  CHECK(runs[1].first.value == 4);
  CHECK(runs[1].end.value == 5);
  CHECK(runs[1].first_record == runs[0].end_record);
  CHECK(log.read(runs[1]));
}

TEST_CASE("a plan stops before batches that only the write-ahead log has", "[runs]") {
  testing::wal_bench here;
  here.prime();
  here.commit(0);
  REQUIRE(here.durable(0) == 3);
  const auto in = here.at(0).segment_of(batch_number{3}).value();
  // These are LWP batches, so each one that the planner reaches blocks the run.
  CHECK(plan_run(here.at(0), in, batch_number{2}, unlimited).value().blocked);
  CHECK_FALSE(plan_run(here.at(0), in, batch_number{3}, unlimited).value().blocked);
}

TEST_CASE("runs have the stored bytes with their offsets and the leader epoch", "[runs]") {
  streamed_log log{12};
  const std::string source = GENERATE("tail cache", "read cache", "disk");
  INFO(source);
  if (source != "tail cache")
    log.bench.forget_memory();
  if (source == "read cache")
    REQUIRE(log.bench.read_bytes(0, 12 * batch_bytes));
  const auto disk_bytes = log.bench.disk_bytes();
  const auto runs = log.plan();
  REQUIRE(runs.size() == 3);
  for (const auto& run : runs)
    CHECK(log.is_intact(run, log.read(run)));
  CHECK((log.bench.disk_bytes() > disk_bytes) == (source == "disk"));
  // Other readers do not see the offsets, and a loaded run outlives the caches.
  CHECK(
      testing::same_payload(log.bench.read_bytes(batch_bytes, batch_bytes).value(), log.stored[1]));
  const auto held = log.read(runs[1]);
  log.bench.forget_memory();
  CHECK(log.is_intact(runs[1], held));
}

TEST_CASE("a flipped bit fails its run, and the segment gets no more plans", "[runs]") {
  streamed_log log{8};
  log.bench.end_segment();
  const auto facts = log.bench.log().segment_at(0);
  SECTION("in a header or a payload") {
    const auto at =
        GENERATE(as<std::size_t>{}, 20, batch_header_bytes, batch_header_bytes + batch_bytes - 1);
    log.flip_bit(layout::closed_name(facts.id, facts.last_ns),
                 3 * (batch_header_bytes + batch_bytes) + at);
  }
  SECTION("in the payload length or the record count of an index entry") {
    const auto at = GENERATE(28U, 40U);
    log.flip_bit(layout::index_name(facts.id), index_header_bytes + 3 * index_entry_bytes + at);
    log.bench.log().reload_index(facts.id);
  }
  log.bench.forget_memory();
  const auto run = log.plan().at(0);
  const auto got = log.read(run);
  REQUIRE_FALSE(got);
  CHECK(got.error().code == errc::corrupt);
  CHECK(log.plan().empty());
}

TEST_CASE("a blank batch in a run becomes an abort marker at its last offset", "[runs]") {
  streamed_log log{1};
  log.append(batch_flag::record_batch, true);
  if (GENERATE(false, true))
    log.bench.forget_memory();
  const auto sent = streamed_log::joined(log.read(log.first_run().run));
  REQUIRE(sent.size() == 2 * batch_bytes);
  const auto marker = byte_view{sent}.last(batch_bytes);
  const auto head = wire::kafka::read_batch_head(marker.data());
  CHECK(head.control);
  CHECK(head.base_offset == 5);
  CHECK(head.leader_epoch == epoch);
  CHECK(head.checksum == wire::kafka::batch_checksum(marker));
}

TEST_CASE("a planned run is readable after retention has deleted its segment", "[runs]") {
  streamed_log log{4};
  log.bench.end_segment();
  log.append();
  log.bench.forget_memory();
  const auto run = log.plan().at(0);
  REQUIRE(log.bench.log().drop_segments_before(batch_number{5}).value() == 1);
  log.bench.end_segment();
  log.append(); // A recycled file would be overwritten now.
  CHECK(log.is_intact(run, log.read(run)));
}

TEST_CASE("consumers share the load of a run unless their leader epochs differ", "[runs]") {
  streamed_log log{4};
  log.bench.forget_memory();
  const auto run = log.plan().at(0);
  const auto part = log.first_run({batch_number{3}, MiB, MiB}).run;
  result<run_bytes> first;
  log.start(run, first);
  CHECK(log.is_intact(part, log.read(part)));
  CHECK(log.bench.disk_bytes() <= buffer_bytes);
  CHECK(log.is_intact(run, log.read(run, epoch + 1), epoch + 1));
  CHECK(log.is_intact(run, first));
}

TEST_CASE("a response gets its buffers while all other permits are in use", "[runs]") {
  streamed_log log{28};
  log.bench.forget_memory();
  const auto runs = log.plan(unlimited, 4);
  REQUIRE(runs.size() == 7);
  CHECK(log.buffers->lent() == buffer_count / 2);
  const auto stalled = log.read(runs[2]);
  for (const auto& run : std::span{runs}.subspan(3)) {
    const auto got = log.read(run);
    CHECK(log.pool->permit_response() == nullptr);
    CHECK(log.is_intact(run, got));
  }
  log.pool->tick(2 * s_in_ns);
  CHECK(log.buffers->lent() == 1);
  CHECK(log.is_intact(runs[2], stalled));
}

TEST_CASE("the load of a run waits while the reader may not use the disk", "[runs]") {
  streamed_log log{4};
  log.bench.forget_memory();
  const auto run = log.plan().at(0);
  auto& reads = log.bench.reads();
  reads.allow(1);
  result<run_bytes> got;
  log.start(run, got);
  reads.allow(0);
  log.files.settle();
  CHECK(reads.disk_bytes() == buffer_bytes / 4);
  CHECK(log.pool->oldest_load().has_value());
  reads.allow(1);
  log.files.settle();
  CHECK(log.is_intact(run, got));
  CHECK(reads.under_way() == 0);
}

} // namespace lance::storage::run_pool_test
