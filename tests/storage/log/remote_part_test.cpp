// A log offloads to a bucket in memory, and its readers wait for pieces as a shard's do.
#include "storage/log/remote_part.hpp"
#include "storage/recovery/cut_log.hpp"
#include "storage/recovery/remote_repair.hpp"
#include "storage/recovery/restored_log.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/remote/memory_bucket.hpp"
#include "tests/storage/sim_disk.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

namespace {

// The log has five closed segments of 12 batches, one second apart. Their pieces have 4, 3, 4 and 1
// batches. Batch n has the record n - 1 and 188 bytes. Its record time is n seconds, except that
// the batches 15 and 18 have much later ones.
struct remote_scene {
  static setup lone() {
    setup how;
    how.policy.unshared = true;
    how.policy.allocate_bytes = 64 * KiB;
    how.pool_buffers = 24;
    how.cached_bytes = 4 * MiB;
    return how;
  }

  explicit remote_scene(std::uint64_t seed = 1) : files(seed) {
    bench.environment().chunks = &cache;
    REQUIRE((cache.clear() && bench.open()));
    for (std::uint64_t number = 1; number <= 60; ++number) {
      bench.clock.advance_ns(s_in_ns);
      bench.record_time_ms = (number == 15 ? 900 : number == 18 ? 800 : number) * 1000;
      appended_ns[number] = bench.append_next(188).value().header.append_time_ns;
      bench.settle();
      if (number % 12 != 0)
        continue;
      bench.end_segment();
      const auto source = log().source_of_object(batch_number{number - 11}).value();
      CHECK(source.previous_crc ==
            (entries.empty() ? std::nullopt : std::optional{entries.back().last_crc}));
      entries.push_back(bucket.upload(files, source).value().metadata);
    }
  }

  storage::log& log() { return bench.log(); }
  static byte_offset offset_of(std::uint64_t number) { return byte_offset{(number - 1) * 188}; }

  bool run(storage::remote::manifest_job job) {
    const auto done = job.run(files);
    log().finish_remote_job(job);
    return done.has_value();
  }
  bool add_rows(std::ptrdiff_t from, std::ptrdiff_t to) {
    return run(log().begin_offload({entries.begin() + from, entries.begin() + to}).value());
  }
  bool trim(std::uint64_t start = 1) {
    if (log().has_remote_job(batch_number{start}) &&
        !run(log().take_remote_job(batch_number{start})))
      return false;
    return log().drop_segments_before(std::max(log().border(), batch_number{start})).has_value();
  }
  bool offload(std::ptrdiff_t from, std::ptrdiff_t to) { return add_rows(from, to) && trim(); }
  void reopen() {
    bench.stop();
    REQUIRE(bench.open());
  }
  void repair(const std::string& restored = {}) {
    bench.stop();
    const auto plan = plan_remote_repair(files, directory, restored).value();
    REQUIRE_FALSE(plan.problem.empty());
    REQUIRE(storage::remote::write_manifest(files, directory, plan.log, plan.entries, plan.border));
    REQUIRE(plan_remote_repair(files, directory).value().problem.empty());
    reopen();
    REQUIRE(log().state() == log_state::open);
  }

  void load_in_background() {
    bench.environment().loads = &loads;
    reopen();
  }
  bool run_load() {
    const bool ran = thread.run_next();
    bench.reads().loads_ended();
    return ran;
  }
  auto awaited(const auto& lookup) {
    auto found = lookup();
    for (int rounds = 0; !found; found = lookup()) {
      if (is_loading(found) && run_load())
        continue;
      if (found.error().code != errc::not_here)
        break;
      REQUIRE(rounds++ < 6);
      bucket.order(cache, log().remote()->missing());
      bucket.load_orders(cache);
    }
    return found;
  }
  std::uint64_t number(const auto& lookup) { return awaited(lookup).value().number.value; }
  result<std::vector<std::byte>> read(const located_batch& first, std::size_t bytes) {
    std::vector<std::byte> into(bytes);
    sync_read operation;
    if (first.number < log().border())
      operation.piece = log().remote()->open_chunk(first).value();
    operation.start = first.entry.offset;
    operation.into = into;
    (void)bench.read(operation, operation.done);
    return operation.outcome.map([&](const read_outcome& outcome) {
      into.resize(outcome.bytes);
      return into;
    });
  }
  // Returns the number of batches that a reader gets, and checks their payloads.
  std::uint64_t read_all() {
    std::uint64_t count = 0;
    for (auto at = log().first_offset(); log().readable_from(at) < log().durable_end(); ++count) {
      const auto found = awaited([&] { return log().find_offset(at); }).value();
      REQUIRE(read(found, 188).value() == payload_of(found.number.value, 188));
      at = found.entry.end_offset();
    }
    return count;
  }

  sim_disk files;
  runtime::manual_clock cache_clock;
  storage::remote::chunk_cache cache{files, cache_clock, "cache", MiB};
  patient_helper thread;
  background_loads loads{thread};
  log_bench bench{files, lone(), [this] { return files.step() || run_load(); }};
  memory_bucket bucket;
  std::vector<storage::remote::segment_metadata> entries;
  std::map<std::uint64_t, std::uint64_t> appended_ns;
};

} // namespace

TEST_CASE("remote part: readers get all batches, one piece at a time") {
  remote_scene here;
  CHECK(here.log().plan_offload(here.log().now(), {.max_bytes = 2 * 3600}).value == 37);
  CHECK(here.log().begin_offload({here.entries[1]}).error().code == errc::invalid_request);
  REQUIRE((here.offload(0, 1) && here.offload(1, 3)));
  here.reopen();
  auto& log = here.log();
  auto& part = *log.remote();
  CHECK((log.first_number().value == 1 && log.start_number().value == 37));
  CHECK((log.disk_bytes() == 2 * 3600 && log.total_bytes() == 5 * 3600));
  CHECK(log.source_of_object(batch_number{37}).value().previous_crc == here.entries[2].last_crc);
  CHECK(part.glance_at(log.first_offset()).value().appended.wall_ns == here.appended_ns[1]);
  CHECK(part.row_with(record_number{20}) == here.entries[1]);
  CHECK(log.find_time(here.appended_ns[40]).value().number.value == 40);
  CHECK(log.find_record(record_number{20}).error().code == errc::not_here);

  const auto found = here.awaited([&] { return log.find_record(record_number{16}); }).value();
  CHECK(here.cache.counts().loaded_chunks == 1);
  CHECK(here.read(found, 10'000).value().size() == 3 * 188);
  CHECK(part.requests_ahead(here.offset_of(17), here.offset_of(18)).empty());
  const auto wishes = part.requests_ahead(here.offset_of(18), here.offset_of(19));
  REQUIRE(wishes.size() == 3); // Two pieces of this segment follow, and then the next trailer.
  CHECK(wishes[2].metadata == here.entries[2]);

  here.files.inode("cache/" + here.files.list("cache").value().back()).flip(150, 0);
  CHECK(here.read(found, 188).error().code == errc::log_opening);
  CHECK(log.damage().size() == 0);
  CHECK(here.read_all() == 60);
}

TEST_CASE("remote part: rows, indexes and files of pieces come through background loads") {
  remote_scene here;
  REQUIRE(here.offload(0, 3));
  here.load_in_background();
  CHECK(is_loading(here.log().remote()->row_with(record_number{20})));
  CHECK(here.read_all() == 60);
  CHECK(here.cache.counts().loaded_chunks == 12);
}

TEST_CASE("remote part: lookups by time load one piece, and pass over deleted records") {
  remote_scene here;
  REQUIRE(here.offload(0, 3));
  if (GENERATE(false, true))
    here.load_in_background();
  auto& log = here.log();
  const auto by_record_time = [&](std::uint64_t seconds) {
    return here.number([&] { return log.find_record_time(seconds * 1000); });
  };
  const auto newest = [&] {
    return here.awaited([&] { return log.find_newest_records(batch_number{1}, batch_number{61}); })
        .value();
  };
  CHECK(by_record_time(30) == 15);
  CHECK(newest().first.number.value == 15);
  CHECK(newest().second.entry.original_end() == here.offset_of(17));
  CHECK(here.cache.counts().loaded_chunks == 1);
  for (const std::uint64_t number : {1U, 12U, 13U, 23U, 36U, 37U})
    CHECK(here.number([&] { return log.find_time(here.appended_ns[number] - 1); }) == number);

  log.remote()->hide_before(record_number{15});
  CHECK(here.number([&] { return log.find_offset(here.offset_of(13)); }) == 16);
  CHECK(here.number([&] { return log.find_time(0); }) == 16);
  CHECK(by_record_time(30) == 18);
  CHECK(newest().first.number.value == 18);
  log.remote()->hide_before(record_number{18});
  CHECK(by_record_time(30) == 30);
  CHECK(by_record_time(50) == 50);
  CHECK(newest().first.number.value == 60);
}

TEST_CASE("remote part: retention drops rows first, then segments, and the part may begin again") {
  remote_scene here;
  REQUIRE(here.offload(0, 3));
  auto& log = here.log();
  const auto plan = [&](const retention_policy& policy) {
    return log.plan_retention(log.now(), policy).drop;
  };
  CHECK(plan({.max_bytes = 5 * 3600}) == 0);
  CHECK(plan({.max_bytes = 3 * 3600}) == 2);
  CHECK(plan({.max_age_ns = 30 * s_in_ns}) == 2);
  CHECK(plan({.max_bytes = 3600}) == 4);
  const auto payload = log.retained_at(0).end_offset.value - log.retained_at(0).first_offset.value;
  CHECK(plan({0, 3 * payload, true}) == 2);
  CHECK(plan({0, 3 * payload + 1, true}) == 1);
  CHECK(plan({0, 3 * payload, true, 2 * payload + 1}) == 0);
  CHECK(plan({0, 1, true}) == 4);
  CHECK(log.deleted_by(log.now(), {.max_bytes = 3600}).records == 48);
  CHECK(log.retained_bytes(1, 4) == 3 * 3600);
  CHECK(log.retained_prefix(5, [](const auto& each) { return each.end_record.value <= 30; }) == 2);
  log.set_compaction(wire::compaction_settings{});
  CHECK_FALSE(log.begin_offload({here.entries[3]}));
  log.set_compaction(std::nullopt);

  CHECK(log.take_before(batch_number{49}).empty());
  REQUIRE(here.trim(20));
  CHECK(log.find_record(record_number{11}).error().code == errc::offset_out_of_range);
  CHECK(here.read_all() == 48);
  REQUIRE(here.trim(49));
  CHECK((log.front() == nullptr && log.first_number().value == 49));
  REQUIRE(here.offload(4, 5));
  here.reopen();
  CHECK((here.log().segment_count() == 0 && here.read_all() == 12));

  here.bench.stop();
  REQUIRE(begin_log_at(here.files, directory,
                       {log_id{7}, batch_number{99}, here.offset_of(99), {}, {}, {}}));
  here.reopen();
  CHECK((here.log().front() == nullptr && here.log().state() == log_state::open));
}

TEST_CASE("remote part: no crash of an offload or of retention loses a batch") {
  bool finished = false;
  for (std::uint64_t steps = 0; !finished; steps += 2) {
    INFO(steps);
    remote_scene here{steps};
    here.files.die_in(steps);
    const bool retains = here.offload(0, 1) && here.offload(1, 2);
    const bool dropped = retains && here.trim(37);
    finished = !here.files.dead();
    here.bench.stop();
    here.files.crash();
    REQUIRE((here.files.make_directories("cache") && here.bench.open()));
    REQUIRE((here.log().state() == log_state::open && here.trim()));
    const auto first = here.log().first_number().value;
    CHECK((retains ? !dropped || first == 37 : first == 1));
    CHECK(here.read_all() == 61 - first);
  }
}

TEST_CASE("remote part: a list in doubt keeps all segments, and a full disk gives up an index") {
  remote_scene here;
  here.files.capacity = here.files.used();
  REQUIRE(here.add_rows(0, 1));
  here.files.capacity = ~std::uint64_t{0};
  here.files.faults.flush_in = 1;
  CHECK_FALSE(here.add_rows(1, 2));
  CHECK(here.log().take_before(batch_number{13}).empty());
  REQUIRE(here.trim());
  CHECK(here.log().start_number().value == 13);
  CHECK(here.read_all() == 60);
}

TEST_CASE("remote part: a list that is lost or does not fit never passes for retention") {
  remote_scene here;
  const auto path = storage::remote::manifest_path(directory);
  REQUIRE(here.offload(0, 3));
  const auto older = here.files.content(path);
  REQUIRE(here.offload(3, 4));
  std::uint64_t left = 48;
  SECTION("a row in the middle is corrupted") {
    here.files.inode(path).flip(64 + 200 + 9, 0);
    here.reopen();
    CHECK(here.log().find_record(record_number{20}).error().code == errc::corrupt);
    CHECK(here.log().damage().size() == 1);
    CHECK(here.log().retained_at(1) == here.entries[0].facts);
    here.repair();
  }
  SECTION("the list is missing") {
    REQUIRE(here.files.remove(path));
    here.reopen();
    CHECK(here.log().state() == log_state::damaged);
    CHECK(here.log().find_record(record_number{20}).error().code == errc::corrupt);
    here.repair();
    left = 12;
  }
  SECTION("the list is older than the segments") {
    here.files.overwrite(path, 0, older);
    here.reopen();
    CHECK(here.log().state() == log_state::damaged);
    here.bench.environment().copied = true;
    here.reopen();
    CHECK(here.log().state() == log_state::open);
  }
  CHECK(missing_records(here.log()) == (left == 48 ? 12 : 0));
  CHECK(here.read_all() == left);

  // A restore has the lost rows again. Its last row must not move the border.
  here.bench.stop();
  const auto restore = [&](log_id log,
                           const std::vector<storage::remote::segment_metadata>& entries) {
    REQUIRE(storage::remote::write_manifest(here.files, "restored", log, entries,
                                            end_place(entries.back().facts)));
    return plan_remote_repair(here.files, directory, "restored");
  };
  REQUIRE(here.files.make_directories(storage::remote::manifest_directory("restored")));
  CHECK(restore(log_id{8}, here.entries).error().code == errc::invalid_request);
  auto overlapping = here.entries[3];
  ++overlapping.facts.id.first.value;
  CHECK(restore(log_id{7}, {overlapping}).error().code == errc::invalid_request);
  auto foreign = here.entries[1]; // The row fits into an empty list, but lacks a shared place.
  ++foreign.facts.id.first.value;
  --foreign.facts.batches;
  CHECK(restore(log_id{7}, {foreign}).error().code == errc::invalid_request);
  REQUIRE(restore(log_id{7}, here.entries));
  here.repair("restored");
  CHECK((missing_records(here.log()) == 0 && here.log().border().value == 49));
  CHECK(here.read_all() == 60);
}

TEST_CASE("remote part: retention passes the gap of a repair only with a segment behind it") {
  remote_scene here;
  REQUIRE(here.offload(0, 4));
  for (const std::uint64_t row : {1U, 2U})
    here.files.inode(storage::remote::manifest_path(directory)).flip(64 + row * 200 + 9, 0);
  here.repair();
  const auto start_for = [&](std::uint64_t age_s) {
    const auto plan = here.log().plan_retention(here.log().now(), {.max_age_ns = age_s * s_in_ns});
    REQUIRE(plan.drop > 0);
    return here.log().retained_at(plan.drop - 1).end_number().value;
  };
  CHECK(start_for(40) == 13);
  CHECK(start_for(10) == 49);
  REQUIRE(here.trim(13));
  CHECK(here.read_all() == 24);
}

TEST_CASE("restored log: opens with a gap and a deletion, and continues behind its rows") {
  remote_scene here;
  here.bench.stop();
  const restored_log what{.log = log_id{7},
                          .entries = {here.entries[0], here.entries[2], here.entries[3]},
                          .first_kept = record_number{5}};
  CHECK(write_restored_log(here.files, directory, what).error().code == errc::invalid_request);
  for (const auto& path : here.files.files())
    REQUIRE(here.files.remove(path));
  REQUIRE(write_restored_log(here.files, directory, what));
  here.files.crash();
  here.reopen();
  auto& log = here.log();
  CHECK(log.producers().deleted().newest_below(log.durable_next()).value().before.value == 5);
  CHECK(log.readable_from(record_number{13}).value == 24);
  CHECK(here.number([&] { return log.find_record(record_number{13}); }) == 25);
  here.bench.append_durably(1, 188);
  CHECK(here.read_all() == 37);
  REQUIRE(here.trim(13));
  CHECK((log.first_number().value == 25 && missing_records(log) == 0));
}
