#include "storage/recovery/wal_reader.hpp"

#include <map>
#include <random>

#include <catch2/catch.hpp>

#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/wal_image.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

namespace {

const segment_id logged_segment{batch_number{1}, 10};

void write_batches(wal_image& image, std::uint32_t log, std::uint64_t position, byte_view bytes) {
  image.add_segment(log_id{log}, logged_segment, "segments/t/" + std::to_string(log));
  image.add_batches(log_id{log}, position, bytes);
  image.write();
}

wal_content content_of(wal_image& image) {
  auto content = read_wal(image.data);
  REQUIRE(content);
  return std::move(*content);
}

} // namespace

TEST_CASE("a WAL without writes is intact, and one without its head or size is not", "[wal]") {
  wal_image image{4};
  CHECK_FALSE(content_of(image).corrupted);
  CHECK(content_of(image).runs.empty());
  if (GENERATE(true, false))
    image.data.bytes[9] ^= std::byte{1};
  else
    image.data.bytes.pop_back();
  CHECK(content_of(image).corrupted);
}

TEST_CASE("a write of an earlier lap does not continue the WAL", "[wal]") {
  wal_image image{4};
  for (std::uint32_t n = 1; n <= 5; ++n) {
    image.start = image.flushed = image.end;
    write_batches(image, n, 100, as_bytes("batch"));
  }
  const auto content = content_of(image);
  CHECK_FALSE(content.corrupted);
  REQUIRE(content.runs.size() == 1);
  CHECK(content.runs[0].run.log == log_id{5});
  CHECK(content.runs[0].directory == "segments/t/5");
}

TEST_CASE("a write with another salt is no write of the WAL", "[wal]") {
  wal_image image{4};
  ++image.head.salt;
  write_batches(image, 1, 100, as_bytes("batch"));
  CHECK(content_of(image).runs.empty());
}

TEST_CASE("a bad write is corrupted only if a later one says that it was flushed", "[wal]") {
  wal_image image{4};
  const bool was_flushed = GENERATE(true, false);
  write_batches(image, 1, 100, as_bytes("first"));
  write_batches(image, 1, 105, as_bytes("second"));
  image.flushed = was_flushed ? image.end : block_bytes;
  write_batches(image, 1, 111, as_bytes("third"));
  image.flip(block_bytes + GENERATE(0U, 50U));
  const auto content = content_of(image);
  CHECK(content.corrupted == was_flushed);
  REQUIRE(content.runs.size() == 1);
  CHECK(as_text(content.runs[0].run.bytes) == "first");
}

TEST_CASE("an intact write with a malformed record corrupts the WAL", "[wal]") {
  wal_image image{4};
  if (GENERATE(true, false))
    image.add(as_bytes("no record, though long enough"));
  else
    image.add_segment(log_id{1}, logged_segment, "../elsewhere");
  image.write();
  CHECK(content_of(image).corrupted);
}

TEST_CASE("the reader finds the last run of each log, in any lap of the ring", "[wal]") {
  const auto seed = GENERATE(range(1U, 41U));
  INFO("seed " << seed);
  std::mt19937_64 random{seed};
  wal_image image{32};
  std::map<log_id, deferred_run> expected;
  for (int i = 0; i < 200; ++i) {
    if (image.end - image.start > 28 * block_bytes) { // All logs have written their batches.
      image.start = image.end;
      expected.clear();
    }
    const auto number = static_cast<std::uint32_t>(1 + random() % 4);
    const auto choice = random() % 10;
    auto& run = expected[log_id{number}];
    if (choice == 0) {
      expected.erase(log_id{number});
      image.add_closed(log_id{number});
      image.write();
    } else {
      if (choice == 1 || run.bytes.empty()) { // A direct group lies in front of these batches.
        run.position = run.end() + 1 + random() % 50'000;
        run.bytes.clear();
      }
      const auto bytes = payload_of(image.end, 1 + random() % 9000);
      write_batches(image, number, run.end(), bytes);
      run.bytes.insert(run.bytes.end(), bytes.begin(), bytes.end());
    }
    image.flushed = image.end;
  }
  if (random() % 2 == 0) { // A crash tears one more write.
    const auto torn = image.end;
    write_batches(image, 1, 7, as_bytes("torn"));
    image.flip(torn + random() % 80);
  }
  const auto content = content_of(image);
  CHECK_FALSE(content.corrupted);
  REQUIRE(content.runs.size() == expected.size());
  for (const auto& each : content.runs) {
    const auto& run = expected.at(each.run.log);
    CHECK(each.run.segment == logged_segment);
    CHECK(each.run.position == run.position);
    CHECK(std::ranges::equal(each.run.bytes, run.bytes));
  }
}
