#include "storage/disk/small_files.hpp"
#include "storage/recovery/producer_recovery.hpp"

#include <catch2/catch.hpp>

#include "storage/format/layout.hpp"
#include "storage/node/data_dir.hpp"
#include "storage/recovery/cut_log.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/sim_disk.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

namespace {

const std::string file_name = directory + "/producers";

struct producers_world {
  explicit producers_world(std::size_t batch_bytes = 3000, const setup& how = {})
      : door(11), bench(door, how, [this] { return door.step(); }), bytes(batch_bytes) {
    REQUIRE(bench.open());
  }

  void send(std::uint64_t producer, std::uint64_t sequence, std::uint32_t epoch = 0) {
    bench.stamp = {producer, epoch, sequence};
    REQUIRE(judged(producer, sequence, epoch) == producer_verdict::fresh);
    bench.append_durably(1, bytes);
  }
  void send_unstamped(std::size_t batches) {
    bench.stamp = {};
    bench.append_durably(batches, bytes);
  }
  producer_verdict judged(std::uint64_t producer, std::uint64_t sequence, std::uint32_t epoch = 0) {
    return bench.front().judge({producer, epoch, sequence}, elapsed_ns(bench.clock)).verdict;
  }
  void settle_index() {
    for (int i = 0; i < 4; ++i) {
      bench.tick();
      bench.settle();
    }
  }
  void end_segment() {
    settle_index();
    bench.end_segment();
  }
  void restart() {
    bench.stop();
    door.crash();
    REQUIRE(bench.open());
  }
  std::optional<producer_snapshot> snapshot() {
    if (!door.exists(file_name))
      return std::nullopt;
    const auto text = read_small_file(door, file_name, producer_snapshot_bytes_max);
    REQUIRE(text);
    auto found = decode_producers(as_bytes(*text));
    REQUIRE(found);
    return std::move(*found);
  }

  sim_disk door;
  log_bench bench;
  std::size_t bytes;
};

} // namespace

TEST_CASE("a log knows its producers after a loss of power, from the headers of its active segment",
          "[producers]") {
  producers_world here;
  here.send(5, 1);
  here.send_unstamped(2);
  here.send(5, 2);
  here.send(9, 1, 3);
  CHECK(here.bench.front().judge({5, 0, 1}, 0).newest == batch_number{4});
  here.restart();
  CHECK_FALSE(here.snapshot());
  CHECK(here.judged(5, 2) == producer_verdict::duplicate);
  CHECK(here.bench.front().judge({5, 0, 1}, 0).newest == batch_number{4});
  CHECK(here.judged(5, 3) == producer_verdict::fresh);
  CHECK(here.judged(5, 4) == producer_verdict::gap);
  CHECK(here.judged(9, 1, 2) == producer_verdict::stale);
  CHECK(here.judged(9, 2, 3) == producer_verdict::fresh);
  CHECK(here.judged(7, 2) == producer_verdict::unknown);
}

TEST_CASE("producers that count records are known after a loss of power, in whatever segment",
          "[producers]") {
  producers_world here;
  const auto send = [&](std::uint64_t first, std::uint32_t records) {
    here.bench.stamp = {5, 0, first, records};
    REQUIRE(here.bench.front().judge(here.bench.stamp, 0).verdict == producer_verdict::fresh);
    here.bench.append_durably(1, here.bytes);
  };
  here.bench.record_time_ms = 1'700'000'000'000;
  send(100, 10);
  send(110, 1);
  here.end_segment();
  here.bench.record_time_ms.reset();
  here.send(6, 1); // one of LANCE's own between them
  here.bench.record_time_ms = 0;
  send(111, 7);
  const auto known = here.bench.log().producers();
  const bool with_file = GENERATE(true, false);
  if (!with_file) {
    REQUIRE(here.door.remove(file_name));
    REQUIRE(here.door.sync_directory(directory));
  }
  here.restart();
  CHECK(here.bench.log().producers() == known);
  const auto again = here.bench.front().judge({5, 0, 100, 10}, 0);
  CHECK(again.verdict == producer_verdict::duplicate);
  CHECK(again.first_record == record_number{0});
  CHECK(here.bench.front().judge({5, 0, 118, 1}, 0).verdict == producer_verdict::fresh);
}

TEST_CASE("large and small batches are found alike", "[producers]") {
  for (const std::size_t bytes : {10U, 40'000U}) {
    producers_world here{bytes};
    for (std::uint64_t n = 1; n <= 40; ++n)
      here.send(1 + n % 3, (n + 2) / 3);
    here.restart();
    CHECK(here.judged(2, 14) == producer_verdict::duplicate);
    CHECK(here.judged(2, 15) == producer_verdict::fresh);
    CHECK(here.judged(1, 13) == producer_verdict::duplicate);
    CHECK(here.judged(1, 14) == producer_verdict::fresh);
  }
}

TEST_CASE(
    "a segment that closes leaves what is known behind, and a start reads no header before it",
    "[producers]") {
  producers_world here;
  here.send(5, 1);
  here.send(6, 1);
  here.end_segment();
  auto known = here.snapshot();
  REQUIRE(known);
  CHECK(known->log == log_id{7});
  CHECK(known->end == batch_number{3});
  CHECK(known->table.size() == 2);
  here.send(5, 2);
  here.send_unstamped(1);
  // Were the closed segment read, 6 would come back with it.
  REQUIRE(write_producers(here.door, directory, encode_producers(log_id{7}, known->end, {})));
  here.restart();
  CHECK(here.judged(6, 2) == producer_verdict::unknown);
  CHECK(here.judged(5, 2) == producer_verdict::duplicate);
  CHECK(here.judged(5, 3) == producer_verdict::fresh);
}

TEST_CASE("an orderly end closes the segment with it", "[producers]") {
  producers_world here;
  here.send(5, 1);
  here.bench.close();
  REQUIRE(here.snapshot());
  CHECK(here.snapshot()->end == batch_number{2});
  REQUIRE(here.bench.open());
  CHECK(here.judged(5, 1) == producer_verdict::duplicate);
}

TEST_CASE("without the file, or with one that is not this log's, closed segments are read once",
          "[producers]") {
  producers_world here;
  here.send(5, 1);
  here.end_segment();
  here.send(5, 2);
  here.end_segment();
  here.send(5, 3);
  const auto good = here.snapshot();
  REQUIRE(good);
  std::vector<std::byte> put;
  SECTION("none") {
    REQUIRE(here.door.remove(file_name));
    REQUIRE(here.door.sync_directory(directory));
  }
  SECTION("of another log") {
    put = encode_producers(log_id{8}, batch_number{2}, {});
  }
  SECTION("of a log that went on further") {
    put = encode_producers(log_id{7}, batch_number{40}, {});
  }
  SECTION("damaged") {
    put = encode_producers(log_id{7}, good->end, good->table);
    put[30] ^= std::byte{1};
  }
  if (!put.empty())
    REQUIRE(write_producers(here.door, directory, put));
  here.restart();
  CHECK(here.judged(5, 3) == producer_verdict::duplicate);
  CHECK(here.judged(5, 4) == producer_verdict::fresh);
  REQUIRE(here.snapshot()); // for the next start
  CHECK(here.snapshot()->end == batch_number{3});
  CHECK(here.snapshot()->table == good->table);
}

TEST_CASE("what retention drops takes no producer along", "[producers]") {
  producers_world here;
  here.send(5, 1);
  here.end_segment();
  here.send_unstamped(1);
  here.end_segment();
  REQUIRE(here.bench.log().drop_segments_before(batch_number{3}));
  CHECK(here.bench.log().segment_count() == 0);
  here.restart();
  CHECK(here.judged(5, 1) == producer_verdict::duplicate);
  CHECK(here.judged(5, 2) == producer_verdict::fresh);
}

TEST_CASE("on a full disk the log opens, drops nothing, and writes the file when there is room",
          "[producers]") {
  producers_world here;
  here.send(5, 1);
  here.end_segment();
  here.send(5, 2);
  REQUIRE(here.door.remove(file_name));
  REQUIRE(here.door.sync_directory(directory));
  here.bench.stop();
  here.door.crash();
  here.door.capacity = here.door.used();
  REQUIRE(here.bench.open());
  CHECK_FALSE(here.snapshot());
  CHECK(here.judged(5, 2) == producer_verdict::duplicate);
  CHECK(here.bench.log().drop_segments_before(batch_number{2}) == std::size_t{0});
  here.door.capacity = ~std::uint64_t{0};
  for (int i = 0; i < 5; ++i) {
    here.bench.tick();
    here.bench.settle();
  }
  REQUIRE(here.snapshot());
  CHECK(here.snapshot()->end == batch_number{2});
  CHECK(here.bench.log().drop_segments_before(batch_number{2}) == std::size_t{1});
}

TEST_CASE("batches that are cut off are forgotten, and those that stay are not", "[producers]") {
  producers_world here;
  here.send(5, 1);
  here.end_segment();
  here.send(5, 2);
  here.send(6, 1);
  here.end_segment();
  here.bench.stop();
  here.door.kill();
  const auto end = GENERATE(batch_number{2}, batch_number{3});
  REQUIRE(cut_log(here.door, directory, {log_id{7}, end, batch_number{1}, {}}));
  here.restart();
  CHECK(here.judged(5, end.value) == producer_verdict::fresh);
  CHECK(here.judged(5, end.value - 1) == producer_verdict::duplicate);
  CHECK(here.judged(6, 1) == producer_verdict::fresh);
}

TEST_CASE("a replicated log knows of dropped batches also when its tail is cut", "[producers]") {
  producers_world here;
  here.send(5, 1); // 1, in the first segment
  here.end_segment();
  here.send(6, 1); // 2
  here.end_segment();
  here.send(5, 2); // 3, of a leader that was deposed
  here.end_segment();
  REQUIRE(here.snapshot()->end == batch_number{4});
  // How much is settled when the first segment goes: not what `producers` tells of, or all of it.
  const auto settled = GENERATE(batch_number{2}, batch_number{3}, batch_number{4});
  const std::vector dropped{std::make_shared<segment>(here.bench.log().segment_at(0))};
  const auto kept = keep_producers(here.door, directory, log_id{7}, dropped, settled);
  REQUIRE(kept);
  CHECK(kept->find(5)->newest().last_sequence == (settled == batch_number{4} ? 2 : 1));
  CHECK(kept->find(6).has_value() == (settled == batch_number{4}));
  CHECK(*first_producers(here.door, directory, log_id{7}) == *kept);
  REQUIRE(*here.bench.log().drop_segments_before(batch_number{2}) == 1);
  here.bench.stop();
  here.door.crash();
  if (settled < batch_number{4}) {
    REQUIRE(cut_log(here.door, directory, {log_id{7}, batch_number{3}, settled, {}}));
    REQUIRE(here.bench.open());
    CHECK(here.judged(5, 1) == producer_verdict::duplicate);
    CHECK(here.judged(5, 2) == producer_verdict::fresh);
  } else {
    REQUIRE(here.bench.open());
    CHECK(here.judged(5, 2) == producer_verdict::duplicate);
    CHECK(here.judged(5, 3) == producer_verdict::fresh);
  }
  CHECK(here.judged(6, 1) == producer_verdict::duplicate);
}

TEST_CASE("a snapshot that retention has passed hides no later batch of a producer",
          "[producers]") {
  producers_world here;
  here.send(5, 1);
  here.end_segment();
  const auto older = here.door.content(file_name);
  here.send(5, 2);
  here.end_segment();
  REQUIRE(write_producers(here.door, directory, older)); // as after a failed close
  const std::vector dropped{std::make_shared<segment>(here.bench.log().segment_at(0)),
                            std::make_shared<segment>(here.bench.log().segment_at(1))};
  REQUIRE(keep_producers(here.door, directory, log_id{7}, dropped, batch_number{3}));
  here.send_unstamped(1);
  REQUIRE(*here.bench.log().drop_segments_before(batch_number{3}) == 2);
  here.restart();
  CHECK(here.judged(5, 2) == producer_verdict::duplicate);
  CHECK(here.judged(5, 3) == producer_verdict::fresh);
}

TEST_CASE("what is kept of producers grows with what is dropped", "[producers]") {
  producers_world here;
  for (std::uint64_t sequence = 1; sequence <= 4; ++sequence) {
    here.send(5, sequence);
    here.send(5 + sequence, 1);
    here.end_segment();
  }
  for (std::uint64_t gone = 1; gone <= 3; ++gone) {
    const std::vector dropped{std::make_shared<segment>(here.bench.log().segment_at(0))};
    const auto end = dropped.back()->facts().end_number();
    const auto kept = keep_producers(here.door, directory, log_id{7}, dropped, end);
    REQUIRE(kept);
    CHECK(kept->size() == gone + 1);
    CHECK(kept->find(5)->newest().last_sequence == gone);
    CHECK(kept->find(5)->newest().number == batch_number{2 * gone - 1});
    REQUIRE(*here.bench.log().drop_segments_before(end) == 1);
  }
}

TEST_CASE("a start that moved without producers lets no later trim wait for a commit",
          "[producers]") {
  producers_world here;
  here.send_unstamped(1);
  here.end_segment();
  const auto keep_first_segment = [&](batch_number settled_end) {
    const std::vector dropped{std::make_shared<segment>(here.bench.log().segment_at(0))};
    return keep_producers(here.door, directory, log_id{7}, dropped, settled_end);
  };
  SECTION("by retention") {
    REQUIRE(keep_first_segment(batch_number{2}));
    REQUIRE(*here.bench.log().drop_segments_before(batch_number{2}) == 1);
  }
  SECTION("by a new start") {
    here.bench.stop();
    here.door.kill();
    REQUIRE(begin_log_at(here.door, directory,
                         {log_id{7}, batch_number{2}, byte_offset{9000}, {}, {}, {}, 0}));
    here.restart();
  }
  here.send_unstamped(1);
  here.end_segment();
  here.send(5, 1);
  here.end_segment();
  REQUIRE(here.snapshot().value().end == batch_number{4});
  const auto kept = keep_first_segment(batch_number{3});
  REQUIRE(kept);
  CHECK(kept->empty());
}

TEST_CASE("a trim after a restart uses a kept table that lies behind the known commit",
          "[producers]") {
  producers_world here;
  for (std::uint64_t sequence = 1; sequence <= 3; ++sequence) {
    here.send(5, sequence);
    here.end_segment();
  }
  for (const auto settled_end : {batch_number{4}, batch_number{3}}) {
    const std::vector dropped{std::make_shared<segment>(here.bench.log().segment_at(0))};
    const auto kept = keep_producers(here.door, directory, log_id{7}, dropped, settled_end);
    REQUIRE(kept);
    CHECK(kept->find(5)->newest().last_sequence == 3);
    REQUIRE(*here.bench.log().drop_segments_before(dropped[0]->facts().end_number()) == 1);
  }
}

TEST_CASE("a log whose start went before it was replicated waits for a settled snapshot",
          "[producers]") {
  producers_world here;
  here.send(5, 1);
  here.end_segment();
  here.send_unstamped(1);
  here.end_segment();
  here.send(5, 2);
  here.end_segment();
  REQUIRE(*here.bench.log().drop_segments_before(batch_number{2}) == 1);
  const std::vector dropped{std::make_shared<segment>(here.bench.log().segment_at(0))};
  const auto early = keep_producers(here.door, directory, log_id{7}, dropped, batch_number{3});
  REQUIRE_FALSE(early);
  CHECK(early.error().code == errc::exhausted);
  const auto later = keep_producers(here.door, directory, log_id{7}, dropped, batch_number{4});
  REQUIRE(later);
  CHECK(later->find(5)->newest().last_sequence == 2);
}

TEST_CASE("a log begins elsewhere with the producers that it is given", "[producers]") {
  producers_world here;
  here.send(5, 1);
  here.end_segment();
  here.bench.stop();
  here.door.kill();
  producer_table others;
  others.appended({8, 0, 3}, batch_number{90}, 1);
  REQUIRE(begin_log_at(here.door, directory,
                       {log_id{7}, batch_number{100}, byte_offset{9000}, {}, {}, {}, 0},
                       encode_producers(log_id{7}, batch_number{100}, others)));
  CHECK_FALSE(here.snapshot());
  here.restart();
  CHECK(here.judged(8, 3) == producer_verdict::duplicate);
  CHECK(here.judged(8, 4) == producer_verdict::fresh);
  CHECK(here.judged(5, 1) == producer_verdict::fresh);
  here.send(8, 4); // and keeps them when what it says of itself goes with its tail
  here.end_segment();
  REQUIRE(here.snapshot());
  here.bench.stop();
  here.door.crash();
  REQUIRE(cut_log(here.door, directory, {log_id{7}, batch_number{100}, batch_number{100}, {}}));
  REQUIRE(here.bench.open());
  CHECK(here.judged(8, 3) == producer_verdict::duplicate);
  CHECK(here.judged(8, 4) == producer_verdict::fresh);
}

TEST_CASE("a log that begins elsewhere knows nobody", "[producers]") {
  producers_world here;
  here.send(5, 1);
  here.end_segment();
  here.bench.stop();
  here.door.kill();
  REQUIRE(begin_log_at(here.door, directory,
                       {log_id{7}, batch_number{100}, byte_offset{9000}, {}, {}, {}, 0}));
  CHECK_FALSE(here.snapshot());
  here.restart();
  CHECK(here.judged(5, 1) == producer_verdict::fresh);
  CHECK(here.judged(5, 2) == producer_verdict::unknown);
}

TEST_CASE("a stamped header that has rotted is left out, the others are known", "[producers]") {
  producers_world here;
  here.send(5, 1);
  here.send(6, 1);
  here.end_segment();
  REQUIRE(here.door.remove(file_name));
  REQUIRE(here.door.sync_directory(directory));
  const auto facts = here.bench.log().segment_at(0); // outlives the log
  here.send(7, 1);
  const auto path = directory + '/' + layout::closed_name(facts.id, facts.last_ns);
  here.bench.stop();
  {
    const auto data = here.door.open(path, {});
    REQUIRE(data);
    std::array<std::byte, 1> bit{};
    REQUIRE((*data)->read_now(96, bit));
    bit[0] ^= std::byte{4}; // the sequence of the first
    REQUIRE((*data)->write_now(96, bit));
    REQUIRE((*data)->sync());
  }
  auto producers = recover_producers(here.door, directory, log_id{7},
                                     std::array{std::make_shared<segment>(facts)}, batch_number{3});
  REQUIRE(producers);
  CHECK(producers->table.size() == 1);
  CHECK(producers->table.find(6));
}

TEST_CASE("an unreadable block costs the producers of the batches in it, not the log",
          "[producers]") {
  producers_world here;
  for (std::uint64_t producer = 1; producer <= 9; ++producer)
    here.send(producer, 1);
  const bool closed = GENERATE(false, true);
  if (closed) {
    here.end_segment();
    REQUIRE(here.door.remove(file_name));
    REQUIRE(here.door.sync_directory(directory));
  } else {
    here.settle_index();
  }
  const auto facts = here.bench.log().segment_at(0);
  const auto name =
      closed ? layout::closed_name(facts.id, facts.last_ns) : layout::active_name(facts.id);
  here.bench.stop();
  here.door.kill();
  const auto fifth = 4 * (here.bytes + batch_header_bytes); // the sixth begins in the same block
  here.door.inode(layout::join(directory, name)).spoil(fifth, 1);
  REQUIRE(here.bench.open());
  CHECK(here.bench.log().state() == log_state::open);
  CHECK(here.bench.log().durable_next() == batch_number{10});
  for (std::uint64_t producer = 1; producer <= 9; ++producer) {
    const bool lost = producer == 5 || producer == 6;
    CHECK(here.judged(producer, 2) == (lost ? producer_verdict::unknown : producer_verdict::fresh));
  }
}

TEST_CASE("a replica that cannot read a producer's header is damaged if the others are a majority",
          "[producers]") {
  setup how;
  how.policy.replicated = true;
  how.policy.dispensable = GENERATE(false, true);
  const bool closed = GENERATE(false, true);
  CAPTURE(how.policy.dispensable, closed);
  producers_world here{3000, how};
  for (std::uint64_t sequence = 1; sequence <= 3; ++sequence)
    here.send(5, sequence);
  here.settle_index();
  if (closed) {
    here.end_segment();
    REQUIRE(here.door.remove(file_name));
    REQUIRE(here.door.sync_directory(directory));
  }
  const auto facts = here.bench.log().segment_at(0);
  const auto name =
      closed ? layout::closed_name(facts.id, facts.last_ns) : layout::active_name(facts.id);
  here.bench.stop();
  here.door.kill();
  {
    const auto data = here.door.open(layout::join(directory, name), {});
    REQUIRE(data);
    const auto second_sequence_at = here.bytes + batch_header_bytes + 96;
    REQUIRE((*data)->write_now(second_sequence_at, std::array{std::byte{0xa5}}));
    REQUIRE((*data)->sync());
  }
  REQUIRE(here.bench.open());
  CHECK(here.bench.log().damage().find(batch_number{2}) != nullptr);
  if (!how.policy.dispensable) {
    CHECK(here.bench.log().state() == log_state::open);
    return;
  }
  CHECK(here.bench.log().state() == log_state::damaged);
  here.bench.close();
  REQUIRE(here.bench.open());
  CHECK(here.bench.log().state() == log_state::damaged);
}

TEST_CASE("an index entry with a wrong flag is reported, and makes no duplicate", "[producers]") {
  producers_world here;
  here.send(5, 1);
  here.send(5, 2);
  here.send_unstamped(1);
  here.settle_index();
  const auto index = layout::join(directory, layout::index_name(here.bench.log().segment_at(0).id));
  here.bench.stop();
  here.door.kill();
  const auto flags_of_second = index_header_bytes + index_entry_bytes + 31;
  const auto bit = GENERATE(6U, 4U, 3U); // These mean: with a producer, transactional, marker.
  CAPTURE(bit);
  here.door.inode(index).flip(flags_of_second, bit);
  REQUIRE(here.bench.open());
  CHECK(here.judged(5, 2) == producer_verdict::duplicate);
  CHECK(here.bench.log().damage().find(batch_number{2}) != nullptr);
}

TEST_CASE("a replica is damaged if only a corrupted file knew the producers of deleted batches",
          "[producers]") {
  setup how;
  how.policy.replicated = how.policy.dispensable = true;
  producers_world here{3000, how};
  here.send(5, 1);
  here.end_segment();
  here.send_unstamped(1);
  REQUIRE(here.bench.log().drop_segments_before(batch_number{2}));
  here.bench.close();
  const auto first = directory + "/producers.start";
  REQUIRE(write_file_atomically(here.door, first, as_bytes("corrupted")));
  const bool other_is_intact = GENERATE(true, false);
  if (!other_is_intact)
    REQUIRE(here.door.remove(file_name));
  for (int starts = 0; starts < 2; ++starts) {
    REQUIRE(here.bench.open());
    CHECK(here.bench.log().state() == (other_is_intact ? log_state::open : log_state::damaged));
    here.bench.close();
  }
}

TEST_CASE("a replica that waits long at a stop leaves its producers to the next start",
          "[producers]") {
  const bool late = GENERATE(false, true);
  setup how;
  how.policy.replicated = true;
  sim_disk files;
  patient_helper helper;
  log_bench bench{files, how, [&] { return files.step() || helper.run_next(); }};
  bench.environment().helper = &helper;
  REQUIRE(bench.open());
  bench.stamp = {5, 0, 1};
  bench.append_durably(1, 100);
  bench.tick();
  bench.settle();
  bench.log().close();
  bench.clock.advance_ns(late ? 5 * s_in_ns : s_in_ns);
  bench.close();
  CHECK(files.exists(file_name) == !late);
  files.crash();
  REQUIRE(bench.open());
  CHECK(bench.front().judge({5, 0, 1}, 0).verdict == producer_verdict::duplicate);
}

TEST_CASE("a log that waits long at a stop leaves its last segment to the next start",
          "[producers]") {
  const bool late = GENERATE(false, true);
  sim_disk files;
  patient_helper helper;
  log_bench bench{files, {}, [&] { return files.step() || helper.run_next(); }};
  bench.environment().helper = &helper;
  REQUIRE(bench.open());
  bench.stamp = {5, 0, 1};
  bench.append_durably(1, 100);
  bench.tick();
  bench.settle();
  bench.log().close();
  bench.clock.advance_ns((late ? 11 : 9) * s_in_ns);
  bench.close();
  CHECK(files.exists(file_name) == !late); // It is the first step of a close.
  files.crash();
  REQUIRE(bench.open());
  CHECK(bench.log().state() == log_state::open);
  CHECK(bench.log().durable_next() == batch_number{2});
  CHECK(bench.front().judge({5, 0, 1}, 0).verdict == producer_verdict::duplicate);
}
