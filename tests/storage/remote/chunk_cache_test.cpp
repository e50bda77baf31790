// The tests upload real segments, and load their pieces through a cache that is too small for all.
#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <thread>

#include "storage/disk/posix_disk.hpp"
#include "tests/storage/compaction/keyed_segments.hpp"
#include "tests/storage/remote/memory_bucket.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::remote;
using namespace lance::storage::testing;

namespace {

object_source source_at(const keyed_segments& log, std::size_t at) {
  const auto later = std::span{log.input.segments}.subspan(at);
  return {log.input.directory, log.input.list.log, {later.begin(), later.end()}};
}

// Each segment stands for a partition. It is one piece, with four batches of 100 offsets.
struct cache_scene {
  static constexpr std::uint64_t cached_bytes = 2 * block_bytes;

  cache_scene(std::size_t segments, std::uint64_t room)
      : cache(log.files, clock, "cache", room * cached_bytes, [this] { ++wakes; }) {
    REQUIRE(cache.clear());
    for (std::size_t at = 0; at < segments; ++at) {
      for (int batch = 0; batch < 4; ++batch)
        log.add_payload(std::vector<std::byte>(100), 1, 0);
      log.roll();
      entries.push_back(bucket.upload(log.files, source_at(log, at)).value().metadata);
    }
  }

  void want(std::size_t at, chunk_use use = chunk_use::read) {
    bucket.order(cache, {log_id{7}, entries[at], entries[at].facts.first_offset, use});
    bucket.load_orders(cache);
  }
  std::shared_ptr<pinned_chunk> pin(std::size_t at) {
    return cache.pin({key_of(log_id{7}, entries[at]), 0});
  }
  bool read(std::size_t at, std::uint64_t batches) {
    const auto chunk = pin(at);
    if (chunk != nullptr)
      chunk->note_read(byte_offset{entries[at].facts.first_offset.value + 100 * batches});
    return chunk != nullptr;
  }
  void pass(std::uint64_t ns) {
    clock.advance_ns(ns);
    bucket.load_orders(cache);
  }

  keyed_segments log;
  memory_bucket bucket;
  runtime::manual_clock clock;
  int wakes = 0;
  chunk_cache cache;
  std::vector<segment_metadata> entries;
};

} // namespace

TEST_CASE("segment object: has the outcomes from later segments, and chunks that verify alone") {
  keyed_segments log;
  log.add_in_transaction({"a=1"});
  log.end_transaction(true);
  log.add_payload(std::vector<std::byte>(5000), 1, 0);
  log.add_in_transaction({"b=1"});
  log.add({"c=1"});
  log.roll();
  memory_bucket bucket;
  auto source = source_at(log, 0);
  CHECK(bucket.upload(log.files, source).error().code == errc::outcome_unknown);
  source.accepts_lost = true;
  CHECK(bucket.upload(log.files, source).value().has_lost);

  log.end_transaction(false);
  log.roll();
  const auto trailer = bucket.upload(log.files, source_at(log, 0)).value();
  const auto& facts = log.input.segments[0].facts;
  CHECK(read_segment_metadata(log.files, "log", log_id{7}, facts, bucket.chunk_bytes) ==
        trailer.metadata);
  CHECK(decode_trailer(bucket.get(trailer.key(), trailer_range(trailer.metadata)), trailer.key()) ==
        trailer);
  for (std::uint64_t number = 1; number <= 5; ++number)
    CHECK(trailer.outcome_of(batch_number{number}) ==
          (number == 4 ? batch_outcome::aborted : batch_outcome::committed));
  REQUIRE(trailer.chunks.size() == 2); // The long batch leaves four stretches without a piece.
  const auto stored = bucket.get(trailer.key(), trailer.chunks[1].range());
  CHECK(index_of_chunk(trailer, 1, stored));
  for (std::size_t at = 0; at < stored.size(); at += 7) {
    std::vector<std::byte> flipped{stored.begin(), stored.end()};
    flipped[at] ^= std::byte{4};
    CHECK_FALSE(index_of_chunk(trailer, 1, flipped));
  }

  segment_object under_way{log.files, source_at(log, 0)};
  REQUIRE((under_way.step([](byte_view) {}) && under_way.done()));
  std::array<std::byte, 10> some{};
  REQUIRE(under_way.read(0, some));
  log.files.inode(log.path_of(facts)).flip(4500, 0);
  CHECK(bucket.upload(log.files, source_at(log, 0)).error().code == errc::corrupt);
  REQUIRE(log.files.rename(log.path_of(facts), "log/recycled"));
  CHECK(under_way.read(0, some).error().code == errc::closed);
  CHECK(bucket.upload(log.files, source_at(log, 0)).error().code == errc::closed);
}

TEST_CASE("chunk cache: one consumer leaves only its last chunks, and no unread one goes") {
  cache_scene here{60, 320};
  here.want(0);
  for (std::size_t at = 1; at < 60; ++at) {
    here.want(at);
    REQUIRE(here.read(at, 4));
    here.pass(ms_in_ns);
  }
  CHECK(here.cache.counts().chunks == 42);
  CHECK(here.pin(0) != nullptr);
  CHECK(here.pin(18) == nullptr);
  CHECK(here.pin(19) != nullptr);
}

TEST_CASE("chunk cache: a replay of four times its size loads each chunk once") {
  cache_scene here{40, 10};
  std::vector<std::uint64_t> positions(40);
  for (int round = 0; round < 20; ++round) {
    for (std::size_t at = 0; at < positions.size(); ++at)
      if (positions[at] < 4 && here.read(at, positions[at] + 1))
        ++positions[at];
      else if (positions[at] < 4)
        here.want(at);
    here.pass(10 * s_in_ns);
    REQUIRE(here.log.files.list("cache").value().size() <= 20);
  }
  CHECK(std::ranges::count(positions, 4U) == 40);
  CHECK(here.cache.counts().loaded_chunks == 40);
  CHECK(here.wakes > 0);
  CHECK(here.log.files.open_files == 0);
}

TEST_CASE("chunk cache: abandoned chunks make room in time, and pinned ones do not") {
  cache_scene here{6, 2};
  here.want(0, chunk_use::lookup);
  here.want(1);
  here.want(5, chunk_use::ahead);
  here.want(2);
  CHECK(here.cache.due_ns() == here.clock.steady_ns() + chunk_cache::kept_for_lookup_ns);
  REQUIRE(here.read(1, 1));
  here.pass(chunk_cache::kept_for_lookup_ns);
  CHECK((!here.pin(0) && here.pin(2) && !here.pin(5)));

  auto pinned = here.pin(2);
  here.pass(chunk_cache::kept_ns - 5 * s_in_ns);
  REQUIRE(here.read(1, 1)); // This read does not advance.
  here.want(3);
  here.want(4);
  here.pass(10 * s_in_ns);
  CHECK((!here.pin(1) && here.pin(3) && !here.pin(4)));
  here.cache.set_bound(0);
  CHECK(here.cache.counts().chunks == 1);
  pinned.reset();
  here.pass(1);
  CHECK((!here.pin(2) && here.pin(4)));
  CHECK(here.cache.counts().waiting == 0);

  here.cache.set_bound(MiB);
  here.bucket.order(here.cache, {log_id{7}, here.entries[0], here.entries[0].facts.id.first});
  const auto load = here.cache.next_load().value();
  CHECK(here.cache.store(load, here.bucket.get(key_of(log_id{7}, here.entries[1]), load.range()))
            .error()
            .code == errc::corrupt);
  CHECK(here.cache.counts().bytes == cache_scene::cached_bytes);
  REQUIRE(chunk_cache(here.log.files, here.clock, "cache", MiB).clear());
  CHECK(here.log.files.list("cache").value().empty());
}

TEST_CASE("chunk cache: idle chunks give way to a blocked reader, but a slow reader's only once") {
  cache_scene here{5, 2};
  // A reader waits for the chunk. Another one announces that it still needs chunk 0.
  const auto gets = [&](std::size_t at) {
    for (int repeats = 0; repeats < 8 && !here.pin(at); ++repeats) {
      REQUIRE(here.cache.expect({key_of(log_id{7}, here.entries[0]), 0}));
      here.want(at);
      here.pass(500 * ms_in_ns);
    }
    return here.pin(at) != nullptr;
  };
  here.want(0);
  here.want(1);
  REQUIRE((here.read(0, 1) && here.read(1, 1)));
  here.want(4); // The reader of this request has gone too.
  here.pass(5 * s_in_ns);
  CHECK(here.cache.counts().loaded_chunks == 2);
  CHECK(gets(2));
  CHECK((!here.pin(1) && !here.pin(4)));

  REQUIRE(gets(1));
  const bool continues = GENERATE(true, false);
  REQUIRE(here.read(1, continues ? 2 : 1));
  CHECK(gets(3) == !continues);
}

// The clock stands still, so a piece makes room only when a reader has reached its end.
TEST_CASE("chunk cache: readers and loaders on threads get the right bytes, and leave no file",
          "[threads]") {
  const cache_scene stored{8, 0};
  auto directory = (std::filesystem::temp_directory_path() / "lance_cache_XXXXXX").string();
  REQUIRE(::mkdtemp(directory.data()) != nullptr);
  const auto files = make_posix_disk({});
  chunk_cache cache{*files, stored.clock, directory, 3 * cache_scene::cached_bytes};
  std::atomic<int> readers = 3;
  std::atomic<int> faults = 0;

  // Returns false if the piece is not cached, or another reader has just discarded it.
  const auto read_chunk = [&](const segment_metadata& metadata, bool discards) {
    const auto key = key_of(log_id{7}, metadata);
    const auto pinned = cache.pin({key, 0});
    if (pinned == nullptr || !pinned->open(*files))
      return false;
    std::vector<std::byte> bytes(metadata.facts.file_bytes);
    if (!pinned_chunk::as_segment(pinned)->data().read_now(0, bytes) ||
        as_text(bytes) != as_text(stored.bucket.get(key, pinned->chunk().range())) ||
        pinned->index().entry(0).offset != metadata.facts.first_offset)
      ++faults;
    pinned->note_read(metadata.facts.end_offset);
    if (discards)
      pinned->discard();
    return true;
  };
  const auto replay = [&](std::size_t step) {
    for (std::size_t count = 0; count < 100; ++count) {
      const auto& metadata = stored.entries[count * step % stored.entries.size()];
      for (; !read_chunk(metadata, count % 10 == step); std::this_thread::yield())
        stored.bucket.order(cache, {log_id{7}, metadata, metadata.facts.first_offset});
    }
    --readers;
  };
  const auto load_chunks = [&] {
    for (; readers > 0; std::this_thread::yield())
      if (const auto load = cache.next_load())
        if (!cache.store(*load, stored.bucket.get(load->id().object, load->range())) ||
            cache.counts().chunks > 3)
          ++faults;
  };
  std::array threads{std::thread{replay, 1U}, std::thread{replay, 3U}, std::thread{replay, 5U},
                     std::thread{load_chunks}, std::thread{load_chunks}};
  for (auto& each : threads)
    each.join();

  CHECK(faults == 0);
  CHECK(cache.counts().loaded_chunks > stored.entries.size());
  cache.set_bound(0);
  CHECK((cache.counts().bytes == 0 && cache.counts().waiting == 0));
  CHECK(std::filesystem::remove_all(directory) == 1);
}
