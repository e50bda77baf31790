// The tests make compacted files themselves, so they choose the gaps and need no keys.
#include <map>

#include "runtime/released_formats.hpp"
#include "storage/compaction/compacted_writer.hpp"
#include "storage/format/fence_note.hpp"
#include "storage/integrity/compacted_check.hpp"
#include "storage/integrity/examine.hpp"
#include "storage/log/compacted_job.hpp"
#include "storage/recovery/compacted_recovery.hpp"
#include "storage/recovery/cut_log.hpp"
#include "storage/recovery/list_repair.hpp"
#include "storage/recovery/repair.hpp"
#include "storage/segments/open_segments.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/sim_disk.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

namespace {

using kept_batches = std::vector<std::uint64_t>;

// The log has three closed segments with the batches 1 to 12, one second apart. Batch n has the
// record n - 1 and 100 bytes, of which a compacted file keeps 40.
struct compacted_scene {
  static setup compacting() {
    setup how;
    how.policy.compaction.emplace();
    how.policy.unshared = true;
    how.policy.allocate_bytes = 64 * KiB;
    how.pool_buffers = 24;
    how.cached_bytes = 4 * MiB;
    return how;
  }

  explicit compacted_scene(std::uint64_t seed = 1) : files(seed) {
    REQUIRE(bench.open());
    for (std::uint64_t number = 1; number <= 12; ++number) {
      bench.clock.advance_ns(s_in_ns);
      bench.record_time_ms = number == 2 ? 50'000 : number * 1000;
      headers[number] = bench.append_next(100).value().header;
      bench.settle();
      if (number % 4 == 0)
        bench.end_segment();
    }
  }

  storage::log& log() { return bench.log(); }
  static log_place place_of(std::uint64_t number) {
    return {batch_number{number}, byte_offset{(number - 1) * 100}, record_number{number - 1}};
  }

  result<compaction_switch> write(std::uint64_t from, std::uint64_t to, const kept_batches& kept) {
    compaction_switch change{.from = place_of(from), .to = place_of(to)};
    if (kept.empty())
      return change;
    const auto& first = headers[from];
    const auto& last = headers[to - 1];
    const segment_facts covers{{first.number, first.append_time_ns},
                               last.append_time_ns,
                               first.key.high,
                               last.key.high,
                               0,
                               to - from,
                               first.offset,
                               last.end_offset(),
                               first.first_record,
                               last.end_record()};
    block_buffer buffer;
    compacted_writer writer{
        files, directory, first.log, {.id = ++last_id, .covers = covers}, buffer};
    for (const auto number : kept) {
      const auto payload = payload_of(number + 100, 40);
      auto header = headers[number];
      mark_compacted(header, std::exchange(header.payload_length, 40));
      header.flags |= batch_flag::sparse;
      header.payload_crc = wire::checksum(header.payload_sum(), payload);
      REQUIRE(writer.add({header, payload}));
    }
    return writer.finish().map([&] {
      change.made = writer.facts();
      return change;
    });
  }
  bool run(compacted_job job) {
    const auto done = job.run(files);
    log().finish_compacted_job(job);
    return done.has_value();
  }
  bool switch_to(const result<compaction_switch>& change) {
    return change && run(log().begin_switch(*change).value());
  }
  bool trim(std::uint64_t start = 1) {
    while (log().has_compacted_job(batch_number{start}))
      if (!run(log().take_compacted_job(batch_number{start})))
        return false;
    return log().drop_segments_before(std::max(log().border(), batch_number{start})).has_value();
  }
  bool compact(std::uint64_t from, std::uint64_t to, const kept_batches& kept) {
    return switch_to(write(from, to, kept)) && trim();
  }
  void make_two_files() { REQUIRE((compact(1, 5, {2, 3}) && compact(5, 9, {5, 7}))); }
  void reopen() {
    bench.stop();
    REQUIRE(bench.open());
  }

  result<std::vector<std::byte>> read(std::shared_ptr<segment> in, byte_offset start,
                                      std::size_t bytes) {
    std::vector<std::byte> into(bytes);
    sync_read operation;
    operation.compacted = std::move(in);
    operation.start = start;
    operation.into = into;
    (void)bench.read(operation, operation.done);
    damaged = operation.damaged;
    return operation.outcome.map([&](const read_outcome& outcome) {
      into.resize(outcome.bytes);
      return into;
    });
  }
  std::shared_ptr<segment> first_file() {
    return log().compacted_file_of(log().find_offset(log().first_offset()).value()).value();
  }
  // Returns the original numbers of the batches that a reader gets, and checks their payloads.
  kept_batches read_all() {
    kept_batches all;
    for (auto found = log().find_offset(log().first_offset()); found;
         found = log().find_offset(found->entry.original_end())) {
      all.push_back(original(found));
      if (is_compacted(found->entry.key)) {
        const auto in = log().compacted_file_of(*found).value();
        REQUIRE(read(in, packed_offset(*in, *found), 40).value() ==
                payload_of(all.back() + 100, 40));
      } else {
        REQUIRE(read(nullptr, found->entry.offset, 100).value() == payload_of(all.back(), 100));
      }
    }
    return all;
  }
  static std::uint64_t original(const result<located_batch>& found) {
    return found.value().entry.first_record.value + 1;
  }
  std::string path(std::size_t at) {
    return compacted_path(directory, log().compacted()->files.at(at));
  }
  std::ptrdiff_t files_on_disk() {
    return std::ranges::count_if(files.files(), layout::is_compacted_name);
  }
  void flip(const std::string& name, std::size_t position) {
    files.overwrite(name, position, std::array{~files.content(name).at(position)});
  }
  void repair_list() {
    REQUIRE_FALSE(problem_of_compacted_list(files, directory).value().empty());
    REQUIRE(
        write_compacted_list(files, directory, plan_list_repair(files, directory).value().list));
    REQUIRE(problem_of_compacted_list(files, directory).value().empty());
    reopen();
    REQUIRE(log().state() == log_state::open);
  }

  sim_disk files;
  log_bench bench{files, compacting(), [this] { return files.step(); }};
  std::map<std::uint64_t, batch_header> headers;
  std::uint64_t last_id = 0;
  std::optional<damaged_batch> damaged;
};

} // namespace

#define COMPACTED_TEST(name)                                                                       \
  TEST_CASE_METHOD(compacted_scene, "compacted part: " name, "[compacted]")

COMPACTED_TEST("lookups return the next batch, before the trim, behind it and after a restart") {
  REQUIRE((switch_to(write(1, 5, {2, 3})) && switch_to(write(5, 9, {5, 7}))));
  const int stage = GENERATE(0, 1, 2);
  if (stage > 0)
    REQUIRE(trim());
  if (stage > 1)
    reopen();
  CHECK(log().start_number().value == (stage > 0 ? 9 : 1));
  CHECK(log().first_number().value == 1);
  CHECK(log().readable_from(record_number{}) == record_number{});
  CHECK(log().retained_count() == 3);
  const kept_batches kept{2, 3, 5, 7, 9, 10, 11, 12};
  CHECK(read_all() == kept);
  for (const auto& [number, header] : headers) {
    const auto next = *std::ranges::lower_bound(kept, number);
    CHECK(original(log().find_offset(byte_offset{header.offset.value + 99})) == next);
    CHECK(original(log().find_record(header.first_record)) == next);
    CHECK(original(log().find_time(header.append_time_ns)) == next);
  }
  CHECK(original(log().find_record_time(1000)) == 2);
  CHECK(original(log().find_newest_records(batch_number{1}, batch_number{13}).value().second) == 2);
  REQUIRE(switch_to(write(1, 5, {})));
  CHECK(original(log().find_record_time(8000)) == 9);
  CHECK(original(log().find_newest_records(batch_number{1}, batch_number{13}).value().first) == 12);
}

COMPACTED_TEST("a reader finishes in a file that a switch has deleted") {
  make_two_files();
  const auto held = first_file();
  REQUIRE(compact(1, 13, {12}));
  CHECK(files_on_disk() == 1);
  CHECK(log().disk_bytes() == batch_header_bytes + 40);
  auto expected = payload_of(102, 40);
  std::ranges::copy(payload_of(103, 40), std::back_inserter(expected));
  expected.erase(expected.begin(), expected.begin() + 15);
  CHECK(read(held, byte_offset{15}, 1000).value() == expected);
}

COMPACTED_TEST("idle files give their descriptors back") {
  make_two_files();
  reopen();
  const auto before = files.open_files;
  (void)read_all();
  CHECK(files.open_files == before + 3);
  bench.clock.advance_ns(2 * segment_idle_ns);
  bench.turn();
  CHECK(files.open_files <= before);
}

TEST_CASE("compacted part: a crash at any step of a switch leaves the old or the new records",
          "[compacted]") {
  const bool second = GENERATE(false, true);
  bool done = false;
  for (std::uint64_t steps = 0; !done; ++steps) {
    CAPTURE(second, steps);
    compacted_scene scene{steps};
    if (second)
      scene.make_two_files();
    const auto before = scene.read_all();
    scene.files.die_in(steps);
    const bool switched = scene.switch_to(scene.write(1, 13, {7, 12}));
    done = switched && scene.trim();
    if (steps % 2 == 0 || !second) { // The power fails after the restarted process has trimmed.
      scene.files.kill();
      scene.reopen();
      REQUIRE(scene.trim());
    }
    scene.files.crash();
    scene.reopen();
    REQUIRE(scene.log().state() == log_state::open);
    const auto after = scene.read_all();
    CHECK((after == kept_batches{7, 12} || (!switched && after == before)));
    CHECK(scene.files_on_disk() == std::ssize(scene.log().compacted_or_empty().files));
    CHECK(scene.log().durable_next().value == 13);
  }
}

TEST_CASE("compacted part: a fenced log makes its list durable before a trim", "[compacted]") {
  const bool sync_fails = GENERATE(false, true);
  const auto seed = GENERATE(1U, 2U, 3U, 4U);
  bool switched = false;
  for (std::uint64_t steps = 0; !switched; ++steps) {
    CAPTURE(seed, steps);
    compacted_scene scene{seed};
    const auto change = scene.write(1, 9, {7});
    REQUIRE(change);
    scene.files.die_in(steps);
    switched = scene.switch_to(change);
    scene.files.kill();
    const fence_note note{"flush_failed", EIO, 1, batch_number{13}, byte_offset{1200}};
    REQUIRE(write_fence_note(scene.files, directory, note));
    if (sync_fails)
      scene.files.faults.flush_in = 0;
    scene.reopen();
    scene.files.faults.flush_in.reset();
    if (scene.log().compacted() != nullptr)
      CHECK(scene.log().has_compacted_job({}) == sync_fails);
    REQUIRE(scene.trim());
    const auto before = scene.read_all();
    scene.files.crash();
    scene.reopen();
    REQUIRE(scene.log().state() == log_state::fenced);
    CHECK(scene.read_all() == before);
  }
}

TEST_CASE("compacted part: a failed switch deletes its file only when no list can name it",
          "[compacted]") {
  unsigned doubts = 0;
  for (std::uint64_t steps = 0;; ++steps) {
    compacted_scene scene{steps};
    const auto before = scene.read_all();
    auto job = scene.log().begin_switch(scene.write(1, 9, {7}).value()).value();
    scene.files.die_in(steps);
    if (job.run(scene.files))
      break;
    scene.files.kill();
    scene.log().finish_compacted_job(job);
    if (job.in_doubt) {
      ++doubts;
      CHECK(scene.log().take_before(batch_number{13}).empty());
    }
    REQUIRE(scene.trim());
    CHECK(scene.files_on_disk() == 0);
    scene.reopen();
    CHECK(scene.read_all() == before);
  }
  CHECK(doubts > 0);
}

COMPACTED_TEST("retention deletes the files before any segment") {
  make_two_files();
  const auto late = write(1, 9, {7}).value();
  CHECK(log().take_before(batch_number{13}).empty());
  CHECK(log().plan_retention(log().now(), {.max_age_ns = 6 * s_in_ns}).drop == 1);
  CHECK(log().plan_retention(log().now(), {.max_bytes = 4 * (batch_header_bytes + 100)}).drop == 2);
  CHECK(log().retained_at(1).end_number().value == 9);
  REQUIRE(trim(7)); // The second file has batches on both sides of this start.
  CHECK(log().first_record().value == 4);
  CHECK_FALSE(log().begin_switch(late));
  CHECK(read_all() == kept_batches{5, 7, 9, 10, 11, 12});
  REQUIRE(trim(13));
  CHECK(files_on_disk() == 0);
  reopen();
  CHECK(log().state() == log_state::open);
  CHECK(log().compacted() == nullptr);
  CHECK(log().first_record().value == 12);
}

COMPACTED_TEST("missing files damage the log until the list is repaired") {
  make_two_files();
  kept_batches left{2, 3, 5, 7, 9, 10, 11, 12};
  SECTION("the list is missing") {
    REQUIRE(files.remove(compacted_list_path(directory)));
  }
  SECTION("the list is corrupted") {
    flip(compacted_list_path(directory), 20);
  }
  SECTION("a file is missing") {
    REQUIRE(files.remove(path(0)));
    left.erase(left.begin(), left.begin() + 2);
  }
  SECTION("the list is missing behind a truncation of all segments") {
    bench.stop();
    REQUIRE(cut_log(files, directory, {log_id{7}, batch_number{9}, batch_number{9}, term{}}));
    REQUIRE(files.remove(compacted_list_path(directory)));
    left.resize(4);
  }
  reopen();
  CHECK(log().state() == log_state::damaged);
  const auto found = log().find_offset(log().first_offset());
  CHECK((!found && found.error().code == errc::corrupt));
  CHECK_FALSE(log().find_newest_records(batch_number{1}, log().durable_next()));
  repair_list();
  CHECK(read_all() == left);
}

COMPACTED_TEST("a missing segment behind the border damages the log") {
  REQUIRE(compact(1, 5, {2}));
  const auto facts = log().segment_at(0);
  REQUIRE(files.remove(layout::join(directory, layout::closed_name(facts.id, facts.last_ns))));
  reopen();
  CHECK(log().state() == log_state::damaged);
  repair_list();
  CHECK(read_all() == kept_batches{2, 9, 10, 11, 12});
}

COMPACTED_TEST("the border passes over a segment that was missing before") {
  const auto facts = log().segment_at(1);
  REQUIRE(files.remove(layout::join(directory, layout::closed_name(facts.id, facts.last_ns))));
  reopen();
  REQUIRE(compact(1, 5, {2}));
  reopen();
  CHECK(log().state() == log_state::open);
  CHECK(read_all() == kept_batches{2, 9, 10, 11, 12});
}

COMPACTED_TEST("a truncation into a compacted segment damages the log") {
  REQUIRE(switch_to(write(1, 9, {2})));
  bench.stop();
  const batch_number end{GENERATE(8U, 9U, 10U)};
  REQUIRE(cut_log(files, directory, {log_id{7}, end, end, term{}}));
  reopen();
  CHECK(log().state() == (end.value > 9 ? log_state::open : log_state::damaged));
}

COMPACTED_TEST("a corrupted batch is reported with its original offsets, and repaired") {
  make_two_files();
  const auto name = path(0);
  CHECK(examine(files, name).value().index == index_state::ok);
  flip(name, GENERATE(std::size_t{35}, batch_header_bytes + 5));
  const damaged_batch expected{batch_number{1}, byte_offset{100}, byte_offset{200}};
  CHECK_FALSE(read(first_file(), {}, 80));
  CHECK(damaged == expected);
  CHECK(examine(files, name).value().state == segment_state::damaged);
  const auto plan = plan_repair(files, name).value();
  CHECK(plan.lost == std::vector{expected});
  REQUIRE(repair(files, plan, "data/quarantine"));
  CHECK(examine(files, name).value().state == segment_state::ok);
  reopen();
  CHECK(read(first_file(), byte_offset{40}, 40).value() == payload_of(103, 40));
}

COMPACTED_TEST("a file that was cut short keeps its intact batches") {
  make_two_files();
  REQUIRE(files.open(path(0), {}).value()->truncate(200));
  CHECK_FALSE(plan_list_repair(files, directory));
  REQUIRE(repair(files, plan_repair(files, path(0)).value(), "data/quarantine"));
  repair_list();
  CHECK(read_all() == kept_batches{2, 5, 7, 9, 10, 11, 12});
}

COMPACTED_TEST("a corrupted index hides no batch, and a missing one is rebuilt") {
  REQUIRE(compact(1, 9, {2, 3, 5, 7}));
  const auto index = compacted_index_path(directory, log().compacted()->files.front());
  files.overwrite(index, index_header_bytes + 2 * index_entry_bytes + 16,
                  std::array<std::byte, 8>{});
  const auto found = log().find_offset(byte_offset{300});
  CHECK((!found && found.error().code == errc::corrupt));
  CHECK(log().damage().take_doubted() == batch_number{1});
  REQUIRE(files.remove(index));
  reopen();
  CHECK(read_all() == kept_batches{2, 3, 5, 7, 9, 10, 11, 12});
}

COMPACTED_TEST("a new start replaces the whole part, and may be repeated") {
  make_two_files();
  const auto end = place_of(13);
  const bool copied = GENERATE(false, true);
  auto list = compacted_list::empty_at(log().id(), place_of(1));
  REQUIRE(list.apply(write(1, 13, {3, 12}).value(), 0, {}));
  REQUIRE(write_compacted_list(files, directory, list, next_compacted_list_name));
  bench.stop();
  for (std::uint64_t steps = 0;; ++steps) {
    files.die_in(steps);
    const auto done = begin_log_at(
        files, directory, {list.log, end.number, end.offset, end.record, {}, {}, 0, copied});
    files.crash();
    if (done)
      break;
  }
  reopen();
  CHECK(log().state() == log_state::open);
  CHECK(read_all() == (copied ? kept_batches{3, 12} : kept_batches{}));
  CHECK(files_on_disk() == (copied ? 1 : 0));
}

COMPACTED_TEST("parts are compared by their batches, not by their files") {
  make_two_files();
  const auto difference = [&](const kept_batches& kept) {
    auto other = log().compacted_or_empty();
    REQUIRE(other.apply(write(1, 9, kept).value(), 0, {}));
    return first_compacted_difference(files, directory, *log().compacted(), directory, other)
        .value();
  };
  CHECK_FALSE(difference({2, 3, 5, 7}));
  CHECK(difference({2, 3, 4, 5, 7}) == record_number{3});
  CHECK(difference({2, 3, 5}) == record_number{6});
}

COMPACTED_TEST("the log rolls at segment.bytes") {
  log().set_compaction(wire::compaction_settings{.segment_bytes = 1 * MiB});
  bench.take();
  CHECK(bench.last.grant.roll_at == 1 * MiB);
}

COMPACTED_TEST("only a record batch of format level 4 may be sparse") {
  const std::array pieces{as_bytes("records")};
  append_request request{.payload = pieces, .record_count = 9, .flags = batch_flag::sparse};
  CHECK_FALSE(bench.front().append(request));
  request.flags |= batch_flag::record_batch;
  std::array<std::byte, index_entry_bytes> entry{};
  encode(entry_of(bench.front().append(request).value()), entry.data());
  CHECK(load_le<std::uint32_t>(entry.data() + 28) == (7U | 1U << 29U | 1U << 26U));
  request.formats = runtime::kafka_level;
  CHECK_FALSE(bench.front().append(request));
}
