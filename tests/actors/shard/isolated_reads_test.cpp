// Reads of a log with transactions, at both isolation levels.
#include <algorithm>
#include <array>
#include <string>

#include <catch2/catch.hpp>

#include "actors/kafka/outgoing_records.hpp"
#include "actors/messages/replies.hpp"
#include "actors/shard/fetcher.hpp"
#include "storage/format/layout.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/sim_disk.hpp"
#include "wire/kafka/marker_batch.hpp"

namespace lance::actors {
namespace {

using wire::isolation;

/// Each producer has one transaction in this log, and each of its batches has two records.
struct transactional_log final : fetch_owner {
  transactional_log() : bench(disk, {}, [this] { return disk.step(); }) {
    REQUIRE(bench.open());
    by.emplace(*this, bench.reads(), *buffers);
  }

  void produce(std::uint32_t producer, std::size_t value_bytes = 10) {
    std::vector<std::byte> payload;
    wire::kafka::batch_builder batch{payload, {.transactional = true, .producer = producer}};
    const std::string value(value_bytes, 'x');
    batch.add(1, std::nullopt, as_bytes(value));
    batch.add(1, std::nullopt, as_bytes("y"));
    REQUIRE(batch.finish());
    append(producer, payload, false, sequences.at(producer));
    sequences.at(producer) += 2;
  }
  void finish(std::uint32_t producer, bool commit) {
    std::vector<std::byte> payload;
    wire::kafka::append_marker_batch(payload, {.producer = producer, .epoch = 0, .commit = commit});
    append(producer, payload, true, commit ? 1 : 0);
  }
  void append(std::uint32_t producer, byte_view payload, bool marker, std::uint32_t sequence) {
    storage::append_request request;
    request.payload = {&payload, 1};
    request.payload_crc = wire::checksum(request.payload_sum, payload);
    request.record_count = marker ? 1 : 2;
    request.wall_ns = bench.clock.wall_ns();
    request.formats = runtime::newest_formats;
    request.producer_id = producer;
    request.producer_sequence = storage::sequence_in_transaction(1, sequence);
    request.flags = storage::batch_flag::record_batch | storage::batch_flag::transactional;
    request.flags |= marker ? storage::batch_flag::marker : storage::batch_flag::counts_records;
    REQUIRE(bench.front().append(request));
    bench.settle();
    visible = durable_part_of(bench.log());
    visible.unstable = bench.log().stable_end({visible.next, visible.end, visible.records});
  }

  read_reply& ask(const decltype(read_request::what)& what,
                  isolation level = isolation::committed) {
    by->release();
    by->reply().reset();
    read_request request;
    request.what = what;
    request.isolation = level;
    if (auto* data = request.fetch())
      REQUIRE(fetcher::find_start(*data, bench.log(), visible));
    auto reply = messages.take();
    done = false;
    REQUIRE(by->begin(request, reply, bench.log(), visible, 8));
    while (!done)
      REQUIRE(bench.drive());
    return *by->reply();
  }
  /// Returns a letter for each batch of the reply: data, blank or marker. All checksums must hold.
  std::string read(isolation level) {
    const auto kind = storage::append_request{}.payload_sum;
    const auto frame =
        frame_of(ask(data_fetch{.max_bytes = 1 * MiB, .formats = true}, level), kind);
    const auto payload = byte_view{frame}.subspan(wire::frame_header_bytes);
    CHECK(wire::payload_ok(wire::judge_header(frame, kind, 1 * MiB).header, kind, payload));
    auto batches = wire::batches_view::decode(payload).value();
    std::string letters;
    while (const auto batch = batches.next()) {
      const auto head = wire::kafka::read_batch_head(batch->payload.data());
      const auto records = batch->payload.subspan(wire::kafka::batch_head_bytes);
      CHECK(head.checksum == wire::kafka::batch_checksum(batch->payload));
      CHECK((std::ranges::count(records, std::byte{0}) == std::ssize(records)) == head.is_blank());
      letters += head.control ? 'm' : head.is_blank() ? 'b' : 'd';
    }
    return letters;
  }
  /// Returns the first offset of each batch of the last reply as Kafka's consumers get it, with "a"
  /// or "c" behind that of a marker.
  std::string for_kafka() {
    kafka::outgoing_records records;
    records.take(*by->reply());
    std::vector<std::byte> outgoing;
    for (const auto piece : records.pieces())
      outgoing.insert(outgoing.end(), piece.begin(), piece.end());
    std::string text;
    for (byte_view left{outgoing}; !left.empty();) {
      const auto head = wire::kafka::read_batch_head(left.data());
      const auto batch = left.first(static_cast<std::size_t>(head.length) + 12);
      CHECK(head.checksum == wire::kafka::batch_checksum(batch));
      text += (text.empty() ? "" : " ") + std::to_string(head.base_offset);
      if (const auto commits = wire::kafka::marker_commits(batch))
        text += *commits ? 'c' : 'a';
      left = left.subspan(batch.size());
    }
    return text;
  }
  void fetched(fetcher&) override { done = true; }

  storage::testing::sim_disk disk{11};
  storage::testing::log_bench bench;
  std::unique_ptr<runtime::buffer_pool> buffers =
      *runtime::buffer_pool::make({8, 16 * KiB, -1, false});
  runtime::message_pool<read_reply> messages{1};
  std::optional<fetcher> by;
  std::array<std::uint32_t, 4> sequences{};
  visible_part visible;
  bool done = false;
};

} // namespace

TEST_CASE("isolation: aborted batches are blank in committed replies, wherever buffers end") {
  // The head of the second batch moves across the end of the first reply buffer.
  const auto first_bytes =
      GENERATE(range(std::size_t{15'880}, std::size_t{16'000}, std::size_t{3}));
  transactional_log log;
  log.produce(1, first_bytes);
  log.produce(2, 20'000);
  log.produce(2);
  log.produce(1, 9'000);
  log.produce(2);
  log.finish(2, false);
  log.finish(1, true);
  if (first_bytes % 2 == 0)
    log.bench.forget_memory();
  CHECK(log.read(isolation::committed) == "dbbdbmm");
  CHECK(log.for_kafka() == "0 5a 6 9a 10a 11c");
  CHECK(log.read(isolation::uncommitted) == "dddddmm"); // The cache has kept the records.
  CHECK(log.for_kafka() == "0 2 4 6 8 10a 11c");
}

TEST_CASE("isolation: a committed reader stops at the stable end, and keeps a position behind it") {
  transactional_log log;
  log.produce(1);
  log.finish(1, true);
  const auto stable = log.visible.end;
  log.produce(2); // Records 3 and 4 stay open.
  const auto between = log.visible.end;
  log.produce(3);
  log.finish(3, true);
  CHECK(log.read(isolation::uncommitted) == "dmddm");
  CHECK(log.read(isolation::committed) == "dm");
  CHECK(log.by->reply()->end == stable);
  CHECK(log.by->reply()->records.ends == wire::log_ends{record_number{8}, record_number{3}});

  const auto& empty = log.ask(data_fetch{.record = record_number{6}, .max_bytes = 1000});
  CHECK(empty.done);
  CHECK(empty.batch_count == 0);
  CHECK(empty.end == between);
  CHECK(empty.start_record == record_number{5});
  CHECK(empty.records.next == record_number{6});
  CHECK(empty.records.end == record_number{6});
  const auto& bytes = log.ask(data_fetch{.start = between, .max_bytes = 1000, .batches = false});
  CHECK((bytes.done && !bytes.catching_up && bytes.buffers.empty()));
  CHECK(bytes.next == between);
  CHECK(log.ask(data_fetch{.start = byte_offset{log.visible.end.value + 1}}).refusal ==
        errc::offset_out_of_range);

  read_request follow;
  follow.what = data_fetch{.start = between};
  follow.max_wait_ms = 1000;
  CHECK(fetcher::should_wait(follow, log.bench.log(), log.visible));
  CHECK(log.visible.has_nothing_for(follow));
  log.finish(2, false);
  CHECK_FALSE(fetcher::should_wait(follow, log.bench.log(), log.visible));
  CHECK(log.read(isolation::committed) == "dmbdmm");
}

TEST_CASE("isolation: a reply that ends before a corrupted batch is blanked up to there", "[rot]") {
  transactional_log log;
  log.produce(1);
  log.produce(1, 40'000);
  log.produce(1);
  log.finish(1, false);
  log.bench.end_segment();
  log.bench.forget_memory();
  const auto& facts = log.bench.log().segment_at(0);
  log.disk.overwrite(storage::layout::join(log.bench.directory(),
                                           storage::layout::closed_name(facts.id, facts.last_ns)),
                     20'000, as_bytes("rot"));
  CHECK(log.read(isolation::committed) == "b");
  CHECK(log.for_kafka() == "1a");
}

TEST_CASE("isolation: lookups end at the reader's end, but a term ends with the log") {
  using wire::lookup_kind;
  transactional_log log;
  log.produce(1);
  log.produce(1);
  const auto found = [&](const position_lookup& what, isolation level = isolation::committed) {
    return log.ask(what, level).start_record.value;
  };
  CHECK(found({lookup_kind::latest}) == 0);
  CHECK(found({lookup_kind::latest}, isolation::uncommitted) == 4);
  CHECK(found({lookup_kind::record, 3}) == 0);
  CHECK(found({lookup_kind::record, 3}, isolation::uncommitted) == 2);
  CHECK(found({.kind = lookup_kind::term_end, .term_end = log.visible.next}) == 4);
  log.visible.first = record_number{1}; // DeleteRecords has passed the stable end.
  CHECK(found({lookup_kind::earliest}) == 1);
  CHECK(found({lookup_kind::latest}) == 1);
  CHECK(log.read(isolation::committed).empty());
}

} // namespace lance::actors
