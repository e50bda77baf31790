// Lookups in an active segment whose older index entries have left the memory.
#include "storage/segments/paged_index.hpp"

#include <catch2/catch.hpp>

#include "storage/format/layout.hpp"
#include "storage/recovery/open_log.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/sim_disk.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

namespace {

// A log that gets one batch each second.
struct paged_world {
  static constexpr std::size_t page = active_index::page_entries;

  paged_world() : bench(door, setup{}, [this] { return door.step(); }) {
    REQUIRE(bench.open());
    append(3 * page + 20);
    REQUIRE(held().dropped() == 3 * page);
  }
  void append(std::size_t batches) {
    for (std::size_t i = 0; i < batches; ++i) {
      bench.clock.advance_ns(s_in_ns);
      const auto sealed = bench.append_next(100 + i);
      REQUIRE(sealed);
      entries.push_back(entry_of(*sealed));
      bench.settle();
      bench.tick();
      bench.settle();
    }
  }
  storage::log& log() { return bench.log(); }
  const active_index& held() { return *(*log().segment_of(first_batch_number))->growing(); }
  std::string index_path() {
    return layout::join(directory, layout::index_name(log().segment_at(0).id));
  }
  std::string data_path() {
    return layout::join(directory, layout::active_name(log().segment_at(0).id));
  }
  void flip_entry(std::size_t at) {
    door.inode(index_path()).flip(index_header_bytes + at * index_entry_bytes + 17, 0);
  }
  void check_lookups() {
    for (std::size_t at = 0; at < entries.size(); ++at) {
      const auto& entry = entries[at];
      const batch_number number{first_batch_number.value + at};
      for (const auto& found :
           {log().find_number(number), log().find_offset(entry.offset),
            log().find_record(entry.first_record), log().find_time(entry.append_time_ns)}) {
        REQUIRE(found);
        REQUIRE(found->number == number);
        REQUIRE(found->entry == entry);
      }
    }
    CHECK_FALSE(log().find_offset(log().durable_end()));
    bench.forget_memory();
    bench.verify_all(first_batch_number);
  }

  sim::sim_disk door;
  log_bench bench;
  std::vector<index_entry> entries;
};

} // namespace

TEST_CASE("dropped index entries are read from the index file", "[paged_index]") {
  paged_world here;
  const auto open_files = here.door.open_files;
  here.check_lookups();
  CHECK(here.door.open_files == open_files);

  here.door.inode(here.data_path()).spoil(0, block_bytes);
  const auto first = here.log().find_number(first_batch_number);
  REQUIRE(first);
  CHECK(first->entry == here.entries.front());
}

TEST_CASE("a quiescent or reopened log holds no complete page of its index", "[paged_index]") {
  paged_world here;
  here.append(paged_world::page - 18);
  REQUIRE(here.held().dropped() == 3 * paged_world::page);
  SECTION("quiescent") {
    here.bench.clock.advance_ns(31 * s_in_ns);
    here.bench.settle();
  }
  SECTION("reopened") {
    here.bench.stop();
    here.door.kill();
    REQUIRE(here.bench.open());
  }
  CHECK(here.held().dropped() == 4 * paged_world::page);
  CHECK(here.held().memory_bytes() < active_index::page_bytes);
  here.check_lookups();
  here.append(paged_world::page + 20);
  here.check_lookups();
}

TEST_CASE("a page that the index file lacks is rebuilt from the segment", "[paged_index]") {
  paged_world here;
  SECTION("changed") {
    here.flip_entry(70);
  }
  SECTION("short") {
    here.door.inode(here.index_path()).resize(5000);
  }
  SECTION("unreadable") {
    here.door.inode(here.index_path()).spoil(block_bytes, block_bytes);
  }
  SECTION("deleted") {
    REQUIRE(here.door.remove(here.index_path()));
  }
  SECTION("no descriptor") {
    here.door.faults.open_files_max = 0;
  }
  here.check_lookups();
}

TEST_CASE("a lookup fails while neither file has its page intact", "[paged_index]") {
  paged_world here;
  const auto& wanted = here.entries[70];
  here.flip_entry(70);
  here.door.inode(here.data_path()).flip(wanted.position, 0);
  for (const auto& found :
       {here.log().find_offset(wanted.offset), here.log().find_time(wanted.append_time_ns)}) {
    REQUIRE_FALSE(found);
    CHECK(found.error().code == errc::io_failed);
  }
  CHECK(here.log().find_offset(here.entries[3].offset));
  CHECK(here.log().find_offset(here.entries.back().offset));

  here.flip_entry(70);
  const auto found = here.log().find_offset(wanted.offset);
  REQUIRE(found);
  CHECK(found->entry == wanted);
}

TEST_CASE("a segment with dropped entries closes with its complete index", "[paged_index]") {
  paged_world here;
  const auto before = here.door.content(here.index_path());
  SECTION("at the first attempt") {}
  SECTION("when a full disk makes the close write the index again") {
    here.door.faults.error = ENOSPC;
    here.door.faults.flush_in = 0U;
  }
  here.bench.end_segment();
  CHECK_FALSE(here.door.faults.flush_in);
  CHECK(here.door.content(here.index_path()) == before);
  here.check_lookups();
}

TEST_CASE("a repeated close keeps the index entry of a corrupted batch", "[paged_index]") {
  paged_world here;
  const auto before = here.door.content(here.index_path());
  here.door.inode(here.data_path()).flip(here.entries[70].position, 0);
  here.door.faults.error = ENOSPC;
  here.door.faults.flush_in = 0U;
  here.bench.end_segment();
  CHECK_FALSE(here.door.faults.flush_in);
  CHECK(here.log().state() == log_state::open);
  CHECK(here.door.content(here.index_path()) == before);
}

TEST_CASE("index entries that could not be written stay in memory", "[paged_index]") {
  paged_world here;
  here.door.faults.write_in = 1U; // the batch is written, and its entry is not
  here.append(2 * paged_world::page);
  CHECK(here.held().dropped() == 3 * paged_world::page);
  here.check_lookups();
}
