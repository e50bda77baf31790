#include "storage/log/log.hpp"

#include <algorithm>
#include <functional>
#include <random>

#include <catch2/catch.hpp>

#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/disk_in_front.hpp"
#include "tests/storage/sim_disk.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

namespace {

// A simulated disk and a log on it.
struct log_world {
  explicit log_world(setup how = {}) : bench(door, how, [this] { return door.step(); }) {}
  void open() { REQUIRE(bench.open()); }
  void power_cut_and_open() {
    bench.stop();
    door.crash();
    open();
  }
  [[nodiscard]] std::vector<std::string> names() { return *door.list("data/segments/t/0"); }
  void lift_fence() {
    bench.stop();
    door.kill();
    bench.lift_fence(true);
    open();
    bench.lift_fence(false);
  }
  [[nodiscard]] std::vector<std::string> names_ending(std::string_view part) {
    auto found = names();
    std::erase_if(found, [&](const auto& name) { return !name.ends_with(part); });
    return found;
  }
  [[nodiscard]] std::size_t names_with(std::string_view part) {
    std::size_t count = 0;
    for (const auto& name : names())
      count += name.find(part) != std::string::npos ? 1U : 0U;
    return count;
  }

  sim_disk door{7};
  log_bench bench;
};

} // namespace

TEST_CASE("a batch is acknowledged after its write and its flush, not before", "[log]") {
  log_world here;
  here.open();
  REQUIRE(here.bench.append_next(1000));
  here.bench.turn();
  CHECK(here.bench.log().durable_next() == batch_number{1});
  CHECK_FALSE(here.bench.log().idle());
  const auto flushes = here.door.flushes;
  here.bench.settle();
  CHECK(here.door.flushes == flushes + 1);
  CHECK(here.bench.log().durable_next() == batch_number{2});
  CHECK(here.bench.log().durable_end() == byte_offset{1000});
  CHECK(here.bench.changes > 0);
}

TEST_CASE("what came while the device was busy makes the next group", "[log]") {
  log_world here;
  here.open();
  here.bench.append_durably(1, 100);
  REQUIRE(here.bench.append_next(100));
  here.bench.turn();
  for (int i = 0; i < 10; ++i) {
    REQUIRE(here.bench.append_next(100));
    here.bench.turn();
  }
  const auto writes = here.door.writes;
  here.bench.settle();
  CHECK(here.door.writes == writes + 2); // the one under way, and one for all ten
  CHECK(here.bench.log().durable_next() == batch_number{13});
}

TEST_CASE("the last block of a group ends with zeros, whatever its memory had before", "[log]") {
  log_world here;
  here.open();
  here.bench.append_durably(1, 4000 - batch_header_bytes);
  here.bench.append_durably(1, 4000 - batch_header_bytes);
  here.bench.append_durably(1, 200); // This group reuses the blocks of the previous one.
  const auto bytes = here.door.content("data/segments/t/0/" + here.names_ending(".lnc").at(0));
  const auto rest = byte_view{bytes}.subspan(here.bench.log().segment_at(0).file_bytes);
  CHECK(std::ranges::all_of(rest, [](std::byte each) { return each == std::byte{0}; }));
}

TEST_CASE("a linger waits for company, measured from the first batch", "[log]") {
  setup how;
  how.policy.linger_ns = 1'000'000;
  log_world here{how};
  here.open();
  const auto began = here.bench.clock.steady_ns();
  REQUIRE(here.bench.append_next(100));
  here.bench.turn();
  CHECK(here.bench.log().due_ns() == began + 1'000'000);
  here.bench.clock.advance_ns(900'000);
  REQUIRE(here.bench.append_next(100));
  here.bench.turn();
  CHECK(here.bench.log().due_ns() == began + 1'000'000); // not put off
  here.bench.clock.advance_ns(100'000);
  here.bench.turn();
  CHECK(here.bench.log().due_ns() == ~std::uint64_t{0});
  here.door.settle();
  CHECK(here.bench.log().durable_next() == batch_number{3});
}

TEST_CASE("a log goes on after a restart as if nothing had been", "[log]") {
  log_world here;
  here.open();
  here.bench.append_durably(20, 777);
  const bool clean = GENERATE(true, false);
  if (clean)
    here.bench.close();
  else
    here.bench.stop();
  here.open();
  CHECK(here.bench.log().durable_next() == batch_number{21});
  CHECK(here.bench.log().durable_end() == byte_offset{20 * 777});
  CHECK(here.bench.log().has_active() == !clean);
  here.bench.append_durably(20, 555);
  here.bench.stop();
  here.open();
  CHECK(here.bench.log().durable_next() == batch_number{41});
  CHECK(here.bench.log().segment_count() == (clean ? 2 : 1));
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("after power was cut exactly the acknowledged is there", "[log]") {
  log_world here;
  here.open();
  here.bench.append_durably(30, 1234);
  here.power_cut_and_open();
  CHECK(here.bench.log().durable_next() == batch_number{31});
  here.bench.verify_all(batch_number{1});
  here.bench.append_durably(3, 50);
  here.power_cut_and_open();
  CHECK(here.bench.log().durable_next() == batch_number{34});
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("segments roll, and closed ones have their exact size and whole index", "[log]") {
  setup how;
  how.pool_buffers = 400;
  log_world here{how};
  here.open();
  here.bench.append_durably(20, 5 * MiB);
  for (int i = 0; i < 5; ++i)
    here.bench.tick(), here.bench.settle();
  const auto& log = here.bench.log();
  CHECK(log.segment_count() == 4); // six batches each
  CHECK(here.names_with("-") == 3);
  for (std::size_t i = 0; i + 1 < log.segment_count(); ++i) {
    const auto& facts = log.segment_at(i);
    const auto name = "data/segments/t/0/" + layout::closed_name(facts.id, facts.last_ns);
    CHECK(here.door.inode(name).size() == facts.file_bytes);
    CHECK(facts.batches == 6);
    CHECK(here.door.inode("data/segments/t/0/" + layout::index_name(facts.id)).size() ==
          index_header_bytes + 6 * index_entry_bytes);
  }
  here.bench.verify_all(batch_number{1});
  here.power_cut_and_open();
  CHECK(here.bench.log().durable_next() == batch_number{21});
  CHECK(here.bench.log().recovered().closed_segments == 3);
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("batches larger than a buffer and up to the largest go through", "[log]") {
  setup how;
  how.pool_buffers = 300;
  log_world here{how};
  here.open();
  for (const std::size_t size : {std::size_t{1}, std::size_t{4096}, std::size_t{64 * KiB},
                                 std::size_t{64 * KiB + 1}, std::size_t{max_payload_bytes}}) {
    here.bench.append_durably(1, size);
  }
  here.bench.verify_all(batch_number{1});
  here.power_cut_and_open();
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("a failed write or flush fences the log for good", "[log]") {
  const bool at_flush = GENERATE(true, false);
  log_world here;
  here.open();
  here.bench.append_durably(5, 100);
  (at_flush ? here.door.faults.flush_in : here.door.faults.write_in) = 0;
  REQUIRE(here.bench.append_next(100));
  here.bench.turn();
  here.door.settle();
  here.bench.take();
  CHECK(here.bench.last.failed);
  CHECK(here.bench.last.failed_end == batch_number{7});
  CHECK(here.bench.last.durable_next == batch_number{6});
  CHECK(here.bench.last.failure.system == EIO);
  CHECK(here.bench.log().state() == log_state::fenced);
  CHECK(here.bench.append_next(100).error().code == errc::read_only);
  const auto flushes = here.door.flushes;
  const auto writes = here.door.writes;
  for (int i = 0; i < 100; ++i) {
    here.bench.tick();
    here.bench.settle();
  }
  CHECK(here.door.flushes == flushes);   // never flushed again
  CHECK(here.door.writes <= writes + 2); // the index, at most
  here.bench.log().close();
  here.bench.tick();
  CHECK(here.bench.log().closed());
  CHECK(here.bench.append_pool().lent() <= 2); // its tail cache and appender

  const bool power_cut = GENERATE(true, false);
  for (int i = 0; i < 2; ++i) { // starts change nothing
    here.bench.stop();
    if (power_cut)
      here.door.crash();
    else
      here.door.kill();
    here.open();
    CHECK(here.bench.log().state() == log_state::fenced);
    REQUIRE(here.bench.log().recovered().fenced);
    CHECK(here.bench.log().recovered().fenced->reason ==
          (at_flush ? "flush_failed" : "write_failed"));
    CHECK(here.bench.log().recovered().fenced->system == EIO);
    CHECK(here.bench.log().durable_next() == batch_number{6});
    CHECK(here.bench.append_next(100).error().code == errc::read_only);
    here.bench.verify_all(batch_number{1});
  }
  here.lift_fence();
  CHECK(here.bench.log().state() == log_state::open);
  // What the flush should have written may be in memory; on the device it is not.
  CHECK(here.bench.log().durable_next() == batch_number{6});
  here.bench.append_durably(2, 100);
  here.power_cut_and_open();
  CHECK(here.bench.log().state() == log_state::open);
  CHECK(here.bench.log().durable_next() == batch_number{8});
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("a fence that cannot be noted is noted when the disk takes it", "[log]") {
  log_world here;
  here.open();
  here.bench.append_durably(3, 100);
  here.door.faults.flush_in = 0;
  here.door.faults.no_new_files = true;
  REQUIRE(here.bench.append_next(100));
  here.bench.turn();
  here.door.settle();
  here.bench.take();
  REQUIRE(here.bench.log().state() == log_state::fenced);
  const std::string path = "data/segments/t/0/fenced";
  CHECK_FALSE(here.door.exists(path));
  SECTION("while the process lives") {
    here.door.faults.no_new_files = false;
    for (int i = 0; i < 30; ++i) // 1.5 s
      here.bench.tick();
    REQUIRE(here.door.exists(path));
    const auto text = here.door.content(path);
    const auto note = fence_note_from_json(as_text(text));
    REQUIRE(note);
    CHECK(note->reason == "flush_failed");
    CHECK(note->durable_next == batch_number{4});
    CHECK(note->durable_end == byte_offset{300});
    CHECK(to_json(*note) == as_text(text));
  }
  SECTION("or never: the next start writes again what it counts") {
    here.bench.stop();
    here.door.kill();
    here.door.faults = {};
    here.open();
    CHECK(here.bench.log().state() == log_state::open);
    CHECK(here.bench.log().durable_next() == batch_number{5}); // the fourth was in memory alone
    here.bench.append_durably(2, 100);
    here.power_cut_and_open();
    CHECK(here.bench.log().durable_next() == batch_number{7});
  }
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("whole batches that were not acknowledged count once the fence is lifted", "[log]") {
  log_world here;
  here.open();
  here.bench.append_durably(3, 100);
  REQUIRE(here.bench.append_next(100));
  here.bench.turn();
  here.door.faults.flush_in = 0;
  here.door.settle();
  here.bench.take();
  REQUIRE(here.bench.log().state() == log_state::fenced);
  // The device has them all the same: only the flush's answer was lost.
  const auto active = "data/segments/t/0/" + here.names_ending(".lnc").at(0);
  here.door.overwrite(active, 0, here.door.content(active));
  here.bench.stop();
  here.door.kill();
  here.open();
  CHECK(here.bench.log().durable_next() == batch_number{4}); // not readable while it is fenced
  here.lift_fence();
  CHECK(here.bench.log().durable_next() == batch_number{5});
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("a torn note fences, and only what the index vouches for is read", "[log]") {
  log_world here;
  here.open();
  here.bench.append_durably(3, 100);
  here.bench.tick();
  here.bench.settle(); // the index has three
  here.bench.append_durably(2, 100);
  here.bench.stop();
  here.door.kill();
  const auto* const name = GENERATE("data/segments/t/0/fenced", "data/segments/t/0/fenced.tmp");
  {
    auto file = *here.door.open(name, {.create = true});
    REQUIRE(file->write_now(0, as_bytes(std::string_view{"{\"reason\":\"flu"})));
  }
  here.open();
  CHECK(here.bench.log().state() == log_state::fenced);
  CHECK(here.bench.log().recovered().fenced->reason == "unreadable");
  CHECK(here.bench.log().durable_next() == batch_number{6}); // written once more, and synced
  here.bench.verify_all(batch_number{1});
  here.lift_fence();
  CHECK(here.bench.log().durable_next() == batch_number{6});
  CHECK_FALSE(here.door.exists(name));
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("a fence is not lifted off a damaged log", "[log]") {
  log_world here;
  here.open();
  here.bench.append_durably(3, 100);
  here.bench.tick();
  here.bench.settle();
  here.bench.stop();
  here.door.kill();
  REQUIRE(write_fence_note(here.door, "data/segments/t/0",
                           {"flush_failed", EIO, 1, batch_number{4}, byte_offset{300}}));
  const auto active = "data/segments/t/0/" + here.names_ending(".lnc").at(0);
  here.door.overwrite(active, 2 * 212 + 150, payload_of(9, 8));
  here.lift_fence();
  CHECK(here.bench.log().state() == log_state::damaged);
  CHECK(here.door.exists("data/segments/t/0/fenced"));
  CHECK(here.bench.log().durable_next() == batch_number{3});
}

TEST_CASE("the index lags by no more than a block of entries and what is under way", "[log]") {
  setup how;
  how.pool_buffers = 200;
  log_world here{how};
  here.open();
  std::mt19937_64 random{5};
  constexpr unsigned at_once = 20;
  for (int round = 0; round < 20; ++round) {
    for (auto left = 100 + random() % 200; left > 0; --left) {
      for (auto some = random() % at_once; some > 0; --some)
        if (!here.bench.append_next(100))
          here.bench.cache().shrink_to(0);
      here.bench.turn();
      for (auto steps = random() % 6; steps > 0; --steps)
        here.bench.drive();
    }
    here.bench.stop();
    here.door.kill();
    here.open();
    // A block not begun, a block being written, and the groups that ended meanwhile.
    CHECK(here.bench.log().recovered().batches_walked <= 2 * 64 + 8 * at_once);
  }
}

TEST_CASE("runs that come after the fence are reported as failed", "[log]") {
  log_world here;
  here.open();
  here.bench.append_durably(1, 100);
  here.door.faults.flush_in = 0;
  REQUIRE(here.bench.append_next(100));
  here.bench.turn();
  REQUIRE(here.bench.append_next(100)); // the appender has not heard yet
  here.door.settle();
  here.bench.turn();
  CHECK(here.bench.last.failed);
  CHECK(here.bench.last.failed_end == batch_number{4});
}

TEST_CASE("a full disk refuses new batches and takes them again when there is room", "[log]") {
  setup how;
  how.pool_buffers = 400;
  log_world here{how};
  here.door.capacity = 70 * MiB; // the first segment and one spare
  here.open();
  here.bench.clock.advance_ns(1000);
  std::size_t taken = 0;
  result<sealed_batch> sealed;
  for (int i = 0; i < 200; ++i) {
    sealed = here.bench.append_next(4 * MiB);
    if (sealed)
      ++taken;
    else if (sealed.error().code == errc::read_only)
      break;
    here.bench.settle();
    here.bench.tick();
  }
  REQUIRE_FALSE(sealed);
  CHECK(sealed.error().code == errc::read_only);
  CHECK(taken == 14); // two segments of seven
  here.bench.settle();
  CHECK(here.bench.log().state() == log_state::no_space);
  CHECK_FALSE(here.bench.failed);
  CHECK(here.bench.log().durable_next() == batch_number{taken + 1});
  here.bench.verify_all(batch_number{1});

  here.door.capacity = 200 * MiB;
  here.bench.tick();
  here.bench.settle();
  CHECK(here.bench.log().state() == log_state::open);
  here.bench.append_durably(3, 4 * MiB);
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("no room for what was granted stalls the log, the batch waits and is not lost", "[log]") {
  log_world here;
  here.open();
  here.bench.append_durably(3, 100);
  here.door.faults.error = ENOSPC;
  here.door.faults.write_in = 0;
  REQUIRE(here.bench.append_next(100));
  here.bench.turn();
  here.door.settle();
  here.bench.take();
  CHECK(here.bench.log().state() == log_state::stalled);
  CHECK(here.bench.append_next(100).error().code == errc::read_only);
  CHECK_FALSE(here.bench.failed);
  here.bench.tick();
  here.bench.settle();
  CHECK(here.bench.log().state() == log_state::open);
  CHECK(here.bench.log().durable_next() == batch_number{5});
  here.bench.append_durably(1, 100);
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("a log ends on a full disk, too, and goes on where it was", "[log]") {
  log_world here;
  here.open();
  here.bench.stamp = {.producer = 5, .epoch = 0, .sequence = 1};
  here.bench.append_durably(1, 100);
  here.door.capacity = here.door.used();
  here.bench.close();
  const bool power_lost = GENERATE(false, true);
  if (power_lost)
    here.door.crash();
  here.open(); // as full as it was
  CHECK(here.bench.log().durable_next() == batch_number{2});
  here.door.capacity = ~std::uint64_t{0};
  here.bench.tick();
  here.bench.settle();
  CHECK(here.bench.front().judge(here.bench.stamp, 0).verdict == producer_verdict::duplicate);
  here.bench.stamp.sequence = 2;
  here.bench.append_durably(1, 100);
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("a log that is deleted needs no room, and drops what is pending", "[log]") {
  log_world here;
  here.open();
  here.bench.append_durably(3, 100);
  here.door.capacity = here.door.used();
  const bool stalled = GENERATE(false, true);
  if (stalled) {
    here.door.faults.error = ENOSPC;
    here.door.faults.write_in = 0;
  }
  REQUIRE(here.bench.append_next(100));
  here.bench.turn();
  if (stalled)
    here.door.settle();
  const auto writes = here.door.writes;
  here.bench.log().abandon();
  CHECK(here.bench.log().closed() == stalled); // else the disk still reads the buffers
  here.door.settle();
  CHECK(here.bench.log().closed());
  CHECK(here.bench.log().idle());
  CHECK(here.bench.log().state() == log_state::closed);
  CHECK(here.door.writes <= writes + 1);
  CHECK_FALSE(here.door.exists(directory + "/fenced"));
}

TEST_CASE("ENOSPC out of a flush is no want of room but a failed flush", "[log]") {
  log_world here;
  here.open();
  here.bench.append_durably(3, 100);
  here.door.faults.error = ENOSPC;
  here.door.faults.flush_in = 0;
  REQUIRE(here.bench.append_next(100));
  here.bench.turn();
  here.door.settle();
  CHECK(here.bench.log().state() == log_state::fenced);
}

TEST_CASE("on a disk full from the start the first batch waits, and others are refused", "[log]") {
  log_world here;
  here.door.capacity = 0;
  here.open();
  REQUIRE(here.bench.append_next(10));
  here.bench.turn();
  CHECK(here.bench.log().state() == log_state::stalled);
  CHECK(here.bench.log().durable_next() == batch_number{1});
  CHECK(here.bench.append_next(10).error().code == errc::read_only);
  here.door.capacity = 100 * MiB;
  here.bench.tick();
  here.bench.settle();
  CHECK(here.bench.log().state() == log_state::open);
  CHECK(here.bench.log().durable_next() == batch_number{2});
  here.bench.append_durably(1, 10);
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("with space for little more than a batch a log takes what fits", "[log]") {
  log_world here;
  here.door.capacity = 64 * KiB;
  here.open();
  std::size_t taken = 0;
  result<sealed_batch> sealed;
  for (; taken < 100 && (sealed = here.bench.append_next(1000)); ++taken)
    here.bench.settle();
  REQUIRE_FALSE(sealed);
  CHECK(sealed.error().code == errc::read_only);
  CHECK(taken > 0);
  CHECK(here.bench.log().durable_next() == batch_number{taken + 1});
  CHECK(here.bench.log().state() == log_state::no_space);
}

setup written_only() {
  setup how;
  how.policy.level = durability::written;
  return how;
}

TEST_CASE("with durability written nothing is flushed for an acknowledgement", "[log]") {
  log_world here{written_only()};
  here.open();
  here.bench.append_durably(1, 100);
  const auto flushes = here.door.flushes;
  here.bench.append_durably(10, 100);
  CHECK(here.door.flushes == flushes);
  CHECK(here.bench.log().durable_next() == batch_number{12});
  CHECK(here.bench.log().needs_ticks()); // what is not flushed waits for ticks
  here.bench.clock.advance_ns(2 * s_in_ns);
  here.bench.tick(); // the lazy flush
  here.bench.settle();
  CHECK_FALSE(here.bench.log().needs_ticks());
  CHECK(here.door.flushes == flushes + 1);
  here.power_cut_and_open();
  CHECK(here.bench.log().durable_next() == batch_number{12});
}

TEST_CASE("with durability written a flush follows in time, however busy the log is", "[log]") {
  const auto how = written_only();
  log_world here{how};
  here.open();
  here.bench.append_durably(1, 100);
  const auto before = here.door.flushes;
  std::uint64_t flushed_ns = here.bench.clock.steady_ns();
  std::uint64_t longest_ns = 0;
  for (int i = 0; i < 1000; ++i) { // there is always a group on its way, and one that waits
    REQUIRE(here.bench.append_next(100));
    const auto flushes = here.door.flushes;
    here.bench.turn();
    here.bench.drive();
    here.bench.tick();
    const auto now = here.bench.clock.steady_ns();
    if (here.door.flushes != flushes)
      flushed_ns = now;
    longest_ns = std::max(longest_ns, now - flushed_ns);
  }
  CHECK(here.door.flushes > before + 2);
  CHECK(longest_ns < 2 * how.chosen.lazy_flush_ns);
}

TEST_CASE("with durability memory a batch counts and is read at once", "[log]") {
  setup how;
  how.policy.level = durability::memory;
  how.chosen.tail_cache_bytes = 0; // only what is pending is in memory
  log_world here{how};
  here.open();
  here.bench.append_durably(1, 100);
  REQUIRE(here.bench.append_next(5000));
  here.bench.turn();
  CHECK(here.bench.log().durable_next() == batch_number{3});
  CHECK_FALSE(here.bench.log().idle());
  const auto got = here.bench.read_bytes(100, 5000);
  REQUIRE(got);
  CHECK(*got == payload_of(2, 5000));
  here.bench.settle();
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("a control batch counts only after a flush, whatever the level", "[log]") {
  setup how;
  how.policy.level = GENERATE(durability::written, durability::memory);
  log_world here{how};
  here.open();
  here.bench.append_durably(2, 5000);
  const auto flushes = here.door.flushes;
  here.bench.append_durably(1, 5000);
  REQUIRE(here.door.flushes == flushes);
  append_request control;
  const auto text = as_bytes("term");
  control.payload = std::span{&text, 1};
  control.payload_crc = wire::checksum(control.payload_sum, text);
  control.flags = batch_flag::control;
  REQUIRE(here.bench.front().append(control));
  here.bench.turn();
  REQUIRE(here.bench.append_next(100));
  here.bench.turn();
  CHECK(here.bench.log().durable_next() == batch_number{4});
  while (here.bench.log().durable_next() == batch_number{4})
    REQUIRE(here.bench.drive());
  CHECK(here.door.flushes == flushes + 1);
  here.bench.settle();
  CHECK(here.bench.log().durable_next() == batch_number{6});
  CHECK(here.door.flushes == flushes + 1); // The batch behind it needs no flush.
  here.power_cut_and_open();
  CHECK(here.bench.log().durable_next() >= batch_number{5});
}

TEST_CASE("a segment is flushed before the next is begun, whatever the level", "[log]") {
  setup how;
  how.pool_buffers = 400;
  how.policy.level = GENERATE(durability::written, durability::memory);
  log_world here{how};
  unsigned begun = 0;
  here.door.on_rename = [&](const std::string& from, const std::string& to) {
    if (from.find("next.spare") == std::string::npos)
      return;
    for (const auto& name : here.names())
      if (layout::parse(name).kind == layout::file_kind::active_segment)
        CHECK(here.door.inode("data/segments/t/0/" + name).synced());
    INFO(to);
    ++begun;
  };
  here.open();
  here.bench.append_durably(8, 5 * MiB);
  CHECK(begun == 2);
  here.door.on_rename = {};
  REQUIRE(here.bench.log().segment_count() == 2);
  here.power_cut_and_open();
  CHECK(here.bench.log().durable_next() >= batch_number{7}); // the first segment's six
  CHECK(here.bench.log().state() == log_state::open);
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("zeros are written ahead while the log is idle, and batches go over them", "[log]") {
  setup how;
  how.chosen.zeroed_group_bytes = max_segment_bytes;
  how.chosen.preallocate_bytes = 2 * MiB;
  log_world here{how};
  here.open();
  here.bench.append_durably(1, 1500 * KiB);
  const auto writes = here.door.writes;
  here.bench.tick();
  here.bench.settle();
  CHECK(here.door.writes > writes + 2);
  REQUIRE(here.bench.append_next(100));
  here.bench.tick(); // zeros and a group at once
  here.bench.settle();
  here.bench.append_durably(30, 100 * KiB);
  here.bench.verify_all(batch_number{1});
  here.power_cut_and_open();
  CHECK(here.bench.log().durable_next() == batch_number{33});
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("only short commit groups get zeros ahead of them", "[log]") {
  setup how;
  how.chosen.preallocate_bytes = 2 * MiB;
  log_world here{how};
  here.open();
  const auto gets_zeros = [&](std::size_t groups, std::size_t bytes) {
    const auto before = here.door.written_bytes;
    for (std::size_t i = 0; i < groups; ++i)
      here.bench.append_durably(1, bytes);
    here.bench.tick();
    here.bench.settle();
    return here.door.written_bytes - before > groups * (bytes + 2 * block_bytes) + 128 * KiB;
  };
  CHECK_FALSE(gets_zeros(3, 500 * KiB));
  CHECK(gets_zeros(20, 100));
}

TEST_CASE("an idle log gives its buffers back and goes on later", "[log]") {
  setup how;
  how.chosen.tail_cache_bytes = 0;
  log_world here{how};
  here.open();
  for (int i = 0; i < 10; ++i) {
    here.bench.append_durably(1, 1000 + static_cast<std::size_t>(i));
    CHECK(here.bench.front().release_idle());
    CHECK(here.bench.append_pool().lent() == 0);
  }
  here.bench.verify_all(batch_number{1});
}

TEST_CASE("lookups find batches by number, offset, record and time in all segments", "[log]") {
  setup how;
  how.pool_buffers = 400;
  how.chosen.open_segments = 1; // opening and letting go at every turn
  log_world here{how};
  here.open();
  here.bench.append_durably(30, 3 * MiB);
  auto& log = here.bench.log();
  REQUIRE(log.segment_count() == 3);
  for (std::uint64_t i = 0; i < 30; i += 7) {
    const auto number = batch_number{i + 1};
    const auto found = log.find_number(number);
    REQUIRE(found);
    CHECK(found->entry.offset == byte_offset{i * 3 * MiB});
    CHECK(log.find_offset(byte_offset{i * 3 * MiB + 5})->number == number);
    CHECK(log.find_record(record_number{i})->number == number);
    CHECK(log.find_time(found->entry.append_time_ns)->number == number);
    CHECK(log.find_time(found->entry.append_time_ns - 1)->number == number);
  }
  CHECK(log.find_offset(log.durable_end()).error().code == errc::offset_out_of_range);
  CHECK(log.find_record(record_number{30}).error().code == errc::offset_out_of_range);
  CHECK(log.find_time(~std::uint64_t{0}).error().code == errc::offset_out_of_range);
  CHECK(log.find_number(batch_number{31}).error().code == errc::offset_out_of_range);
  CHECK(log.find_number(batch_number{0}).error().code == errc::offset_out_of_range);
}

TEST_CASE("lookups by time find what was appended while the clock was wrong", "[log][clock]") {
  constexpr std::uint64_t minute = 60 * s_in_ns;
  constexpr std::int64_t year = 365 * 24 * 3600 * static_cast<std::int64_t>(s_in_ns);
  setup how;
  how.formats = GENERATE(1, 2);
  const auto wrong_by = GENERATE(1, -1) * year;
  INFO("formats " << how.formats << ", wrong by " << wrong_by);
  log_world here{how};
  here.open();
  auto& clock = here.bench.clock;
  begin_elapsed(clock.wall_ns(), clock.steady_ns()); // as a node does
  const auto right_now = [&] { return elapsed_ns(clock); };
  std::vector<std::uint64_t> right; // when batch 1 and on were appended
  for (int i = 0; i < 30; ++i) {
    const bool wrong = i >= 10 && i < 20;
    clock.advance_ns(minute);
    right.push_back(right_now());
    clock.set_wall_ns(right_now() + (wrong ? static_cast<std::uint64_t>(wrong_by) : 0));
    here.bench.append_durably(1, 100);
    clock.set_wall_ns(right_now());
    if (i % 7 == 6)
      here.bench.end_segment();
  }
  const auto check = [&] {
    auto& log = here.bench.log();
    for (std::size_t i = 0; i < right.size(); ++i) {
      INFO("batch " << i + 1);
      const auto found = log.find_time(right[i] - minute / 2);
      REQUIRE(found);
      CHECK(found->number == batch_number{i + 1});
    }
    CHECK(log.find_time(right.back() + minute).error().code == errc::offset_out_of_range);
  };
  check();
  here.bench.close();
  here.open();
  check();
}

TEST_CASE("dropping segments moves the start and never the numbers", "[log]") {
  setup how;
  how.pool_buffers = 400;
  log_world here{how};
  here.open();
  here.bench.append_durably(20, 5 * MiB);
  auto& log = here.bench.log();
  CHECK(*log.drop_segments_before(batch_number{7}) == 1);
  CHECK(log.start_number() == batch_number{7});
  CHECK(log.start_offset() == byte_offset{30 * MiB});
  CHECK(log.start_record() == record_number{6});
  CHECK(*log.drop_segments_before(batch_number{12}) == 0);   // only whole segments
  CHECK(*log.drop_segments_before(batch_number{1000}) == 2); // the last one stays
  CHECK(log.start_number() == batch_number{19});
  here.bench.verify_all(batch_number{19});
  read_outcome told;
  const auto below = here.bench.read_bytes(5, 100, &told);
  REQUIRE(below);
  CHECK(told.start == log.start_offset());
  here.power_cut_and_open();
  CHECK(here.bench.log().start_number() == batch_number{19});
  CHECK(here.bench.log().durable_next() == batch_number{21});
  CHECK(here.names_with(".idx") == 1);
}

namespace {

// Tells of a directory's sync before it has an effect.
class watched_disk final : public disk_in_front {
 public:
  using disk_in_front::disk_in_front;
  std::function<void(const std::string&)> on_sync;

  result<> sync_directory(const std::string& path) override {
    if (on_sync)
      on_sync(path);
    return disk_in_front::sync_directory(path);
  }
};

} // namespace

TEST_CASE("a log's first group counts only when the names of its file and directories are durable",
          "[log]") {
  sim_disk door{7};
  watched_disk watched{door};
  patient_helper helper;
  log_bench bench{watched, setup{}, [&] { return door.step() || helper.run_next(); }};
  bench.environment().helper = &helper;
  REQUIRE(bench.open());
  const auto last = GENERATE(as<std::string>{}, directory, "data/segments");
  unsigned syncs = 0;
  watched.on_sync = [&](const std::string& path) {
    if (path != last)
      return;
    ++syncs;
    door.settle(); // the group is written and flushed, if it has begun
    CHECK(bench.log().durable_next() == batch_number{1});
    CHECK_FALSE(bench.log().idle());
  };
  REQUIRE(bench.append_next(1000));
  bench.settle();
  CHECK(syncs == 1);
  CHECK(bench.log().durable_next() == batch_number{2});
}
