// The rows of these tests are made up, because a list never looks at a segment.
#include <fstream>
#include <iterator>

#include "storage/remote/manifest_job.hpp"
#include "tests/storage/remote/memory_bucket.hpp"
#include "tests/storage/sim_disk.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::remote;
using namespace lance::storage::testing;

namespace {

constexpr log_id listed_log{7};

// tests/fuzz/first_seeds.py makes these files from the text of storage/format.md.
std::string remote_golden(const std::string& name) {
  std::ifstream file{LANCE_SOURCE_DIR "/tests/fuzz/seeds/remote/" + name, std::ios::binary};
  REQUIRE(file.get() != EOF);
  return {std::istreambuf_iterator<char>{file}, {}};
}

struct listed_scene {
  explicit listed_scene(std::uint64_t seed = 1) : files(seed) {
    REQUIRE(files.make_directories("log"));
  }

  result<> run(std::vector<segment_metadata> added, std::uint64_t first_metadata = 0) {
    const auto border = added.empty() ? log_place{} : end_place(added.back().facts);
    manifest_job job{"log",
                     listed_log,
                     known.first,
                     known.end,
                     std::move(added),
                     border,
                     batch_number{1 + 2 * first_metadata}};
    const auto done = job.run(files);
    known = job.next.value_or(known);
    return done;
  }
  manifest open() { return manifest::open(files, "log", listed_log).value(); }
  std::uint64_t file_bytes() { return files.inode(manifest_path("log")).size(); }

  sim_disk files;
  manifest_summary known;
};

} // namespace

TEST_CASE("remote keys: have one spelling, which a listing gives back") {
  const segment_key key{listed_log, batch_number{1}, batch_number{3}, 0xabcd};
  const auto text = text_of(key);
  CHECK(text == remote_golden("key"));
  CHECK(parse_segment_key(text) == key);
  CHECK(log_of_folder(folder_of_log(listed_log)) == listed_log);
  CHECK(log_of_folder(folder_of_log(listed_log) + "compacted/1") == listed_log);
  for (const auto& other : {text + "0", text.substr(1), text.substr(0, text.size() - 1) + "D",
                            text_of({listed_log, key.end, key.first, 0}),
                            std::string{"logs/7/1-3-0"}, folder_of_log(listed_log), std::string{}})
    CHECK_FALSE(parse_segment_key(other));
  CHECK_FALSE(log_of_folder("logs/00000000004294967296/"));
}

TEST_CASE("remote formats: trailer, list and sent entries have their golden bytes") {
  const auto golden = remote_golden("object");
  const auto object = as_bytes(golden).subspan(2);
  const segment_key key{listed_log, batch_number{1}, batch_number{2},
                        load_le<std::uint32_t>(object.data() + 8)};
  const auto range = trailer_range(key, object.size()).value();
  const auto trailer = decode_trailer(object.subspan(range.position), key).value();
  CHECK(trailer.epoch == 3);
  CHECK(as_text(encode(trailer)) == as_text(object.subspan(117)));
  CHECK(index_of_chunk(trailer, 0, object.first(117)).value().size() == 128);
  auto other = key;
  ++other.last_crc;
  CHECK(decode_trailer(object.subspan(range.position), other).error().code == errc::corrupt);

  listed_scene here;
  REQUIRE(here.run(made_up_entries(0, 2)));
  CHECK(as_text(here.files.content(manifest_path("log"))) == remote_golden("list"));
  CHECK(as_text(
            read_sent_entries(here.files, "log", listed_log, {}, batch_number{5}, 1000).value()) ==
        remote_golden("rows"));
}

TEST_CASE("trailer: a key and a size say where it lies, also at the ends of a chunk") {
  auto metadata = made_up_metadata(0);
  for (const std::uint64_t bytes :
       {std::uint64_t{224}, 4 * MiB - 1, 4 * MiB, 4 * MiB + 1, 128 * MiB, max_segment_bytes}) {
    metadata.facts.file_bytes = bytes;
    CHECK(trailer_range(key_of(listed_log, metadata), object_bytes(metadata)).value().position ==
          bytes);
  }
  metadata.facts.file_bytes = 4 * MiB;
  for (const std::uint64_t size : {std::uint64_t{0}, object_bytes(metadata) + 1, ~std::uint64_t{0}})
    CHECK_FALSE(trailer_range(key_of(listed_log, metadata), size));
}

TEST_CASE("manifest: finds places and times among 200,000 entries, also behind dropped ones") {
  constexpr std::uint64_t count = 200'000;
  // Three rows have records from the future, and all others ascend.
  const auto time_of = [](std::uint64_t at) {
    return static_cast<std::uint32_t>(at == 5 ? 900'000 : at % 70'000 == 69'999 ? 800'000 : at + 1);
  };
  listed_scene here;
  for (std::uint64_t from = 0; from < count; from += 50'000) {
    std::vector<segment_metadata> entries;
    for (auto at = from; at < from + 50'000; ++at)
      entries.push_back(made_up_metadata(at, time_of(at)));
    const auto appended = here.run(std::move(entries));
    REQUIRE(appended);
  }
  const auto find = [&](std::uint64_t seconds, bool last = false) {
    auto list = here.open();
    here.files.die_in(400); // A search that scans would need more reads.
    const auto found = list.find_times(
        list.first(), [&](const auto& times) { return times.reach(seconds * 1000, {}); }, last);
    here.files.die_in(~std::uint64_t{0});
    return found.value() ? (*found)->ordinal : count;
  };
  CHECK(find(123'456) == 5);
  REQUIRE(here.run({}, 6));
  CHECK(find(1) == 6);
  CHECK(find(54'321) == 54'320);
  CHECK(find(123'456) == 69'999);
  CHECK(find(800'000, true) == 139'999);
  CHECK(find(800'001) == count);
  CHECK(here.open().times_from(6).value().newest_s({}) == 800'000U);
  CHECK(here.known.back.bytes_end - here.known.front.bytes_begin() == (count - 6) * 400);
  CHECK(here.open().prefix_end(6, [](const auto& each) {
    return each.metadata.facts.end_record <= record_number{3 * 177'777 + 1};
  }) == 177'777U);

  const auto written = here.files.written_bytes;
  REQUIRE(here.run({}, 99'000));
  CHECK(here.files.written_bytes == written + 64);
  REQUIRE(here.run({}, 199'001));
  CHECK(here.file_bytes() == 64 + 999 * 200);
  REQUIRE(here.run(made_up_entries(count, count + 100)));
  CHECK(find(199'500) == 199'499);
  CHECK(here.open().times_from(199'001).value().newest_s({}) == count);
}

TEST_CASE("manifest: a crash leaves the entries from before a job or those after it") {
  bool finished = false;
  for (std::uint64_t steps = 0; !finished; ++steps) {
    INFO(steps);
    listed_scene here{steps};
    here.files.die_in(steps);
    (void)(here.run(made_up_entries(0, 40)) && here.run(made_up_entries(40, 80)) &&
           here.run({}, 70));
    finished = !here.files.dead();
    here.files.crash();
    if (here.known.empty() && !here.files.exists(manifest_path("log")))
      continue;
    auto list = here.open();
    CHECK((list.first() >= here.known.first && list.end() >= here.known.end));
    CHECK((list.end() % 40 == 0 && list.first() % 70 == 0));
    CHECK(list.entries(list.first(), list.end()));
  }
}

TEST_CASE("manifest: has gaps, drops entries on a full disk, and refuses entries that overlap") {
  listed_scene here;
  REQUIRE(here.run(
      {made_up_metadata(0), made_up_metadata(2), made_up_metadata(3), made_up_metadata(9)}));
  REQUIRE(here.known.gaps.size() == 2);
  CHECK(here.known.gaps[1] ==
        gap_between(end_place(made_up_metadata(3).facts), begin_place(made_up_metadata(9).facts)));
  CHECK(here.run({made_up_metadata(9)}).error().code == errc::invalid_request);
  here.files.capacity = here.files.used();
  CHECK(no_space(here.run(made_up_entries(10, 100)).error()));
  REQUIRE(here.run({}, 1));
  CHECK(here.known.front.metadata == made_up_metadata(2));
  CHECK(here.known.gaps.size() == 1);
  REQUIRE(here.run({}, 10));
  CHECK(here.open().summary().value().empty());
}
