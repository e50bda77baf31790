// Reads of a log with transactions, at both isolation levels.
#include <catch2/catch.hpp>

#include "storage/format/layout.hpp"
#include "tests/actors/shard/transactional_log.hpp"

namespace lance::actors {

using wire::isolation;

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
