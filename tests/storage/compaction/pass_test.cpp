#include "storage/compaction/pass.hpp"

#include <map>
#include <random>
#include <set>

#include "storage/compaction/key_map.hpp"
#include "tests/storage/compaction/keyed_segments.hpp"
#include "tests/storage/logged_lines.hpp"

namespace lance::storage::testing {

using kafka_codec = wire::kafka::codec;

TEST_CASE("pass: keeps the newest record of each key, with its number and its offsets") {
  keyed_segments given;
  given.add({"a=1", "b=1", "=x", "c=1"});
  given.add_payload(as_bytes("term"), 0, batch_flag::control);
  given.add({"a=2"});
  given.roll();
  given.add({"c=2", "a=3"});
  given.roll();
  const auto before = given.batches();

  REQUIRE(given.compact());

  CHECK(given.records() == record_texts{"1:b=1", "2:=x", "5:c=2", "6:a=3"});
  const auto after = given.batches();
  REQUIRE(after.size() == 2);
  CHECK(after[0].header.has(batch_flag::sparse));
  CHECK(after[0].header.record_count == 3);
  CHECK(after[0].header.original_end() == before[0].header.end_offset());
  CHECK(after[0].header.record_time_ms == 1002);
  CHECK(after[0].head().max_timestamp == 1002);
  CHECK_FALSE(after[1].header.has(batch_flag::sparse));
  CHECK(after[1].header.offset == before[3].header.offset);
  CHECK(after[1].payload == before[3].payload);
  const auto& list = given.input.list;
  CHECK(list.start == log_place{});
  CHECK(list.clean_end == record_number{7});
  CHECK(list.keyless_records() == 1);
  CHECK(given.counts.removed_records == 3);
  CHECK(given.counts.written_bytes == list.bytes());
}

TEST_CASE("pass: records behind the limit stay, and supersede nothing") {
  keyed_segments given;
  given.add({"a=1", "a=2", "b=1"});
  given.roll();
  given.add({"a=3"});
  given.add({"a=4"});
  given.roll();
  given.input.limit = batch_number{3};
  REQUIRE(given.compact());
  CHECK(given.records() == record_texts{"1:a=2", "2:b=1", "3:a=3", "4:a=4"});
  CHECK(given.input.list.border.record == record_number{3});
}

TEST_CASE("pass: removes a tombstone only below the horizon and the previous clean end") {
  keyed_segments given;
  given.add({"a=1", "b=1", "a", "b", "c=", "d"});
  given.roll();
  given.input.horizon = record_number{3};
  REQUIRE(given.compact());
  CHECK(given.records() == record_texts{"2:a", "3:b", "4:c=", "5:d"});
  REQUIRE(given.compact());
  CHECK(given.records() == record_texts{"3:b", "4:c=", "5:d"});

  given.input.horizon = record_number{6};
  REQUIRE(given.compact());
  CHECK(given.records() == record_texts{"4:c=", "5:d"});
  CHECK(given.input.list.removed_tombstones_end == record_number{4});
  REQUIRE(given.compact());
  CHECK(given.counts.read_bytes == 0);

  given.add({"e=1"});
  given.roll();
  REQUIRE(given.compact());
  CHECK(given.records() == record_texts{"4:c=", "6:e=1"});
}

TEST_CASE("pass: aborted records supersede nothing, wherever their marker lies") {
  keyed_segments given;
  given.add_in_transaction({"a=1", "b=1"});
  given.end_transaction(true);
  given.add_in_transaction({"a=aborted"});
  given.roll();
  given.add({"c=1"});
  given.roll();
  given.add_in_transaction({"b"});
  given.roll();
  CHECK(given.compact() == fail(errc::outcome_unknown));

  given.end_transaction(false);
  record_texts expected{"0:a=1", "1:b=1", "4:c=1"};
  if (GENERATE(false, true)) {
    given.roll();
    expected.emplace_back("6:marker");
  }
  REQUIRE(given.compact());
  CHECK(given.records() == expected);
}

TEST_CASE("pass: a sparse batch keeps its codec, even if it is longer that way") {
  const auto with =
      GENERATE(kafka_codec::gzip, kafka_codec::snappy, kafka_codec::lz4, kafka_codec::zstd);
  keyed_segments given;
  given.add({std::string{"a="}.append(900, 'x'), "a=2"}, with);
  given.roll();
  REQUIRE(given.compact());
  CHECK(given.records() == record_texts{"1:a=2"});
  CHECK(given.batches().front().head().compression == with);
}

TEST_CASE("pass: an LWP batch that loses records becomes a record batch, though that is longer") {
  keyed_segments given;
  given.add_lwp({"a=1", "=x", "b=1"});
  given.add_payload(as_bytes("no records"), 2, 0);
  given.add_lwp({"a=2"});
  given.roll();
  REQUIRE(given.compact());
  CHECK(given.records() == record_texts{"1:=x", "2:b=1", "3:=no records", "5:a=2"});
  const auto after = given.batches();
  CHECK(after[0].header.payload_length > after[0].header.original_length());
  CHECK(after[0].head().max_timestamp == 1000);
  CHECK_FALSE(after[2].header.has(batch_flag::record_batch));
}

TEST_CASE("pass: compresses a batch that would grow beyond the largest payload") {
  keyed_segments given;
  const auto large = std::string{"a="}.append(900, 'x');
  given.add_lwp({"a=1", large});
  given.roll();
  given.input.payload_bytes_max = 64;
  CHECK(given.compact() == fail(errc::too_large));
  given.input.payload_bytes_max = given.batches().front().payload.size();
  REQUIRE(given.compact());
  CHECK(given.records() == record_texts{"1:" + large});
  CHECK(given.batches().front().head().compression == kafka_codec::zstd);
}

TEST_CASE("pass: keeps the numbers of a batch with a gap in front, and a lost batch") {
  keyed_segments given;
  given.add_payload(keyed_segments::batch_of({"a=1", "b=1"}), 10,
                    batch_flag::record_batch | batch_flag::sparse);
  given.add_payload(keyed_segments::batch_of({"a=lost"}), 1,
                    batch_flag::record_batch | batch_flag::lost);
  given.add({"b=2"});
  given.roll();
  REQUIRE(given.compact());
  CHECK(given.records() == record_texts{"8:a=1", "10:a=lost", "11:b=2"});
}

TEST_CASE("pass: removes the lost batches of a repair that take no offsets") {
  keyed_segments given;
  given.add_payload(as_bytes("lost"), 2, batch_flag::lost);
  given.add_payload(as_bytes(""), 0, batch_flag::lost);
  given.roll();
  given.add({"a=1"});
  given.roll();
  REQUIRE(given.compact());
  const auto after = given.batches();
  REQUIRE(after.size() == 2);
  CHECK(after[0].header.original_length() == 4);
  CHECK(after[1].header.first_record == record_number{2});
}

TEST_CASE("pass: removes what DeleteRecords has deleted, and makes no empty file") {
  keyed_segments given;
  given.add({"=x"});
  given.add({"a=1", "b=1"});
  given.roll();
  given.input.deleted_before = record_number{2};
  REQUIRE(given.compact());
  CHECK(given.records() == record_texts{"2:b=1"});
  given.input.deleted_before = record_number{3};
  REQUIRE(given.compact());
  CHECK(given.files.list("log/compacted").value() == record_texts{"list"});
}

TEST_CASE("pass: fails at a batch with malformed records, until DeleteRecords has deleted it") {
  keyed_segments given;
  auto cut = keyed_segments::batch_of({"a=1", "b=1"});
  cut.pop_back();
  given.add_payload(cut, 2, batch_flag::record_batch);
  given.add({"c=1"});
  given.roll();
  CHECK(given.compact() == fail(errc::bad_format));
  given.input.deleted_before = record_number{2};
  REQUIRE(given.compact());
  CHECK(given.records() == record_texts{"2:c=1"});
}

TEST_CASE("pass: batch_not_compacted names the records of the batch, and the cause") {
  keyed_segments given;
  given.add({"a=1"});
  const bool malformed = GENERATE(false, true);
  if (malformed)
    given.add_payload(as_bytes("no record batch"), 2, batch_flag::record_batch);
  else
    given.add_in_transaction({"a=2", "b=1"});
  given.roll();

  const auto logged = logged_while([&] { CHECK_FALSE(given.compact()); });

  CAPTURE(logged);
  CHECK(logged.find("event=batch_not_compacted log=7 first_record=1 end_record=3 ") !=
        std::string::npos);
  const bool names_marker = logged.find("the marker of its transaction") != std::string::npos;
  CHECK(names_marker != malformed);
}

TEST_CASE("pass: a full key map ends it within a batch, and the next ones continue") {
  keyed_segments given;
  given.add({"a=1", "b=1", "a=2", "c=1", "b=2", "d=1", "c=2"});
  given.roll();
  given.add({"d=2"});
  given.roll();
  given.input.key_map_bytes = 2 * key_map::bytes_per_key;
  REQUIRE(given.compact());
  CHECK(given.counts.key_map_full);
  CHECK(given.input.list.clean_end == record_number{3});
  CHECK(given.input.list.border.record == record_number{7});
  REQUIRE(given.compact());
  REQUIRE(given.compact());
  CHECK_FALSE(given.counts.key_map_full);
  CHECK(given.records() == record_texts{"2:a=2", "4:b=2", "6:c=2", "7:d=2"});
}

namespace {

// Each of the segments has about 10 KB, and keys of its own.
void add_distinct_segments(keyed_segments& given, int count) {
  for (int segment = 0; segment < count; ++segment) {
    for (int batch = 0; batch < 2; ++batch)
      given.add({std::to_string(given.end_record().value).append("=").append(5000, 'v')});
    given.roll();
  }
}

} // namespace

TEST_CASE("pass: leaves a file that loses nothing, and merges small ones within the span") {
  keyed_segments given;
  given.input.file_bytes = 11'000;
  add_distinct_segments(given, 3);
  REQUIRE(given.compact());
  const auto& files = given.input.list.files;
  const auto before = files;
  given.add({std::string{"3="}.append(9000, 'w')});
  given.roll();

  REQUIRE(given.compact());
  REQUIRE(files.size() == 4);
  CHECK(files[0].id == before[0].id);
  CHECK(files[1].records == 1);
  CHECK(files[2].id == before[2].id);

  given.input.file_bytes = MiB;
  given.input.file_span_ns = 4 * s_in_ns;
  REQUIRE(given.compact());
  CHECK(files.size() == 2);
}

TEST_CASE("pass: needs the space of one file, and leaves nothing when it fails or is cancelled") {
  keyed_segments given;
  given.input.file_bytes = 11'000;
  add_distinct_segments(given, 8);
  const auto names = given.files.files();
  const auto before = given.records();
  CHECK(given.compact(28) == fail(errc::closed));
  CHECK(given.counts.written_bytes > 0);
  CHECK(given.files.files() == names);

  given.files.capacity = given.files.used() + 5000;
  CHECK(given.compact() == fail(errc::io_failed, ENOSPC));
  CHECK(given.files.files() == names);

  // A file takes three blocks, and its index and the list take one each. When the file grows, the
  // simulated disk counts its first two blocks twice.
  given.files.capacity = given.files.used() + 7 * block_bytes;
  REQUIRE(given.compact());
  CHECK(given.records() == before);
}

TEST_CASE("pass: stops at a corrupted batch, and names its file") {
  keyed_segments given;
  add_distinct_segments(given, 1);
  REQUIRE(given.compact());
  add_distinct_segments(given, 1);
  const bool compacted = GENERATE(false, true);
  const auto path = compacted ? compacted_path("log", given.input.list.files[0])
                              : given.path_of(given.input.segments[0].facts);
  const auto second = given.batches().front().header.image_bytes();
  given.files.overwrite(path, second + GENERATE(20U, 2000U), as_bytes("!"));

  CHECK(given.compact() == fail(errc::corrupt));
  CHECK(given.corrupted_input == batch_number{compacted ? 1U : 3U});
  CHECK(given.input.list.passes == 1);
}

namespace {

// The history writes random batches, and knows the newest committed record of each key.
class keyed_history {
 public:
  keyed_history(unsigned seed, std::uint64_t disk_seed) : given(disk_seed), random_(seed) {
    given.input.file_bytes = 600 + random_() % 1500;
    given.input.key_map_bytes = (3 + random_() % 9) * key_map::bytes_per_key;
    given.input.horizon = no_tombstone;
  }

  keyed_segments given;

  void add_segments(int count) {
    for (; count > 0; --count) {
      for (auto batches = 1 + random_() % 3; batches > 0; --batches)
        add_batch();
      given.roll();
    }
  }

  /// Checks that a reader finds the newest values and reaches the end. Returns how many records lie
  /// in front of the last one that are not among these values.
  std::size_t check() {
    const auto records = given.records();
    std::map<char, std::string> table;
    for (const auto& each : records)
      if (!each.ends_with("marker") && !aborted_.contains(each))
        note(table, each);
    REQUIRE(table == table_);
    REQUIRE(std::stoull(records.back()) + 1 == given.end_record().value);
    return records.size() - table.size() - (records.back().find('=') == std::string::npos ? 1 : 0);
  }

  void check_after_all_passes() {
    do {
      REQUIRE(given.compact());
    } while (given.counts.key_map_full);
    REQUIRE(given.compact());
    REQUIRE(check() == 0);
    REQUIRE(given.files.list("log/compacted")->size() == 2 * given.input.list.files.size() + 1);
  }

 private:
  static void note(std::map<char, std::string>& table, const std::string& record) {
    const auto key = record[record.find(':') + 1];
    if (record.find('=') == std::string::npos)
      table.erase(key);
    else
      table[key] = record;
  }

  void add_batch() {
    enum : std::uint8_t { lwp, committed, aborted };
    const auto kind = random_() % 5;
    record_texts records(1 + random_() % 4);
    auto number = given.end_record().value;
    for (auto& each : records) {
      each.push_back(static_cast<char>('a' + random_() % 10));
      if (kind == lwp || random_() % 3 != 0)
        each.append("=").append(random_() % 90, 'v');
      const auto text = std::to_string(number++).append(":").append(each);
      if (kind == aborted)
        aborted_.insert(text);
      else
        note(table_, text);
    }
    if (kind == lwp)
      return given.add_lwp(records);
    if (kind > aborted)
      return given.add(records, static_cast<kafka_codec>(random_() % 5));
    given.add_in_transaction(records);
    if (random_() % 2 == 0)
      given.roll();
    given.end_transaction(kind == committed);
  }

  std::mt19937 random_;
  std::map<char, std::string> table_;
  std::set<std::string> aborted_;
};

} // namespace

TEST_CASE("pass: a power cut at any step loses no newest value and revives no deleted key") {
  const auto seed = GENERATE(1U, 2U);
  std::uint64_t steps = 0;
  for (bool finished = false; !finished; ++steps) {
    CAPTURE(seed, steps);
    keyed_history history{seed, steps};
    history.add_segments(2);
    REQUIRE(history.given.compact());
    history.add_segments(3);

    history.given.files.die_in(steps);
    finished = history.given.compact().has_value();
    history.given.files.crash();
    history.given.reopen();

    history.check();
    history.check_after_all_passes();
  }
  CHECK(steps > 30);
}

TEST_CASE("pass: random histories with failing disks end with exactly the newest values") {
  const auto seed = GENERATE(range(0U, 20U));
  CAPTURE(seed);
  keyed_history history{seed, seed};
  auto& files = history.given.files;
  for (int round = 0; round < 8; ++round) {
    history.add_segments(2);
    files.rates.cold_failed = 10'000;
    (void)history.given.compact();
    files.rates = {};
    files.crash();
    history.given.reopen();
    history.check();
  }
  history.check_after_all_passes();
}

} // namespace lance::storage::testing
