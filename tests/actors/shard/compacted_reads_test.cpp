// Reads of a compacted part meet a final gap, a switch and bit rot.
#include <catch2/catch.hpp>

#include "storage/compaction/pass.hpp"
#include "storage/log/compacted_job.hpp"
#include "tests/actors/shard/transactional_log.hpp"

namespace lance::actors {
namespace {

data_fetch across_gaps(const wire::read_position& start) {
  data_fetch wanted{.max_bytes = 1 * MiB, .formats = true, .gaps = true};
  wanted.start_at(start);
  return wanted;
}

// Compacts the closed segments, and deletes what the pass has replaced.
void compact_closed_segments(transactional_log& of) {
  auto& log = of.bench.log();
  const auto run = [&](storage::compacted_job job) {
    REQUIRE(job.run(of.disk));
    log.finish_compacted_job(job);
  };
  log.set_compaction(wire::compaction_settings{});
  auto input = log.input_of_pass();
  input.limit = log.durable_next();
  input.seed = {1, input.limit.value};
  for (storage::compaction_pass pass{of.disk, input}; !pass.done();)
    if (const auto change = pass.step().value())
      run(log.begin_switch(*change).value());
  REQUIRE(log.drop_segments_before(log.border()));
  while (log.has_compacted_job({}))
    run(log.take_compacted_job({}));
}

// Writes a segment with three batches and a marker. A pass removes the second record of two
// batches.
void write_keyed_segment(transactional_log& log, std::uint32_t producer) {
  log.key = as_bytes("key");
  for (int batch = 0; batch < 3; ++batch)
    log.produce(producer, 15'000);
  log.finish(producer, true);
  log.bench.end_segment();
}

} // namespace

TEST_CASE("compacted reads: a reader reaches the stable end although no batch is left before it") {
  transactional_log log;
  log.produce(1);
  log.produce(1);
  log.bench.end_segment();
  const auto border = log.visible.end;
  log.produce(2);
  log.finish(1, false);
  compact_closed_segments(log);

  for (const auto& start :
       {wire::read_position{record_number{3}}, {record_number{}}, {byte_offset{}}}) {
    const auto& reply = log.ask(across_gaps(start));
    REQUIRE(reply.done);
    CHECK(reply.next == border);
    CHECK(reply.records.next == record_number{4});
    CHECK(log.for_kafka() == "3a");
    log.ask(across_gaps(start), wire::isolation::uncommitted);
    CHECK(log.for_kafka() == "4 6a");
  }
  CHECK(log.ask(across_gaps(record_number{4})).batch_count == 0);
  for (const auto kind : {wire::lookup_kind::earliest, wire::lookup_kind::record,
                          wire::lookup_kind::record_time_ms, wire::lookup_kind::newest_record}) {
    const auto& reply = log.ask(position_lookup{.kind = kind});
    CHECK(reply.done);
    CHECK(reply.start_record.value == (kind == wire::lookup_kind::earliest ? 0 : 4));
  }
}

TEST_CASE("compacted reads: a read survives the pass that replaces its segment or its file") {
  const bool from_file = GENERATE(false, true);
  transactional_log log;
  write_keyed_segment(log, 1);
  if (from_file) {
    compact_closed_segments(log);
    write_keyed_segment(log, 2);
  }
  log.bench.forget_memory();
  log.begin_read(across_gaps(byte_offset{}));
  REQUIRE_FALSE(log.done);
  compact_closed_segments(log);
  const auto& reply = log.await_reply();
  REQUIRE(reply.done);
  CHECK(reply.compacted);
  CHECK(log.for_kafka() == "0 2 4 6c");
}

TEST_CASE("compacted reads: a reply ends before a corrupted batch, and the reader can skip it") {
  transactional_log log;
  write_keyed_segment(log, 1);
  compact_closed_segments(log);
  auto& files = log.bench.log();
  const auto second = files.find_record(record_number{2}).value().entry;
  log.disk.overwrite(storage::compacted_path(files.directory(), files.compacted()->files.at(0)),
                     second.payload_position() + 1000, as_bytes("?"));

  CHECK(log.ask(across_gaps(byte_offset{})).next == second.offset);
  CHECK(log.for_kafka() == "0");
  const auto& refused = log.ask(across_gaps(record_number{1}));
  CHECK(refused.refusal == errc::corrupt);
  CHECK(refused.damaged == second.offset);
  log.ask(across_gaps(refused.damaged_end));
  CHECK(log.for_kafka() == "4 6c");
}

} // namespace lance::actors
