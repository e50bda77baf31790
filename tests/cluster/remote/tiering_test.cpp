// One log, its plan and a node's courses work on a store in memory. The test plays the replica.
#include <catch2/catch.hpp>

#include "cluster/remote/chunk_loader.hpp"
#include "cluster/remote/segment_tasks.hpp"
#include "cluster/remote/tiering_plan.hpp"
#include "storage/format/layout.hpp"
#include "storage/log/remote_part.hpp"
#include "tests/cluster/remote/memory_store.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/disk_in_front.hpp"
#include "tests/storage/sim_disk.hpp"

namespace lance::cluster::remote {
namespace {

struct direct_counting_disk final : storage::testing::disk_in_front {
  using disk_in_front::disk_in_front;
  result<std::unique_ptr<storage::file>> open(const std::string& path,
                                              const storage::open_options& how) override {
    direct_opens += how.direct ? 1 : 0;
    return disk_in_front::open(path, how);
  }
  int direct_opens = 0;
};

// Each segment has eight batches of one record, in two pieces.
struct tiering_scene {
  static constexpr tiering_options chosen{.chunk_bytes = 1024};
  static storage::testing::setup lone() {
    storage::testing::setup how;
    how.policy.unshared = true;
    how.policy.allocate_bytes = 64 * KiB;
    how.pool_buffers = 24;
    return how;
  }

  explicit tiering_scene(int segments) {
    bench.environment().chunks = &cache;
    REQUIRE(bench.open());
    for (int made = 0; made < segments; ++made) {
      bench.append_durably(8, 150);
      bench.end_segment();
    }
    facts.upload_limit = facts.offload_limit = log().durable_next();
  }

  storage::log& log() { return bench.log(); }
  static batch_number end_of(std::uint64_t segments) { return batch_number{1 + 8 * segments}; }
  [[nodiscard]] std::uint64_t now_ns() const { return bench.clock.steady_ns(); }
  auto object(std::ptrdiff_t at) { return std::next(store.objects.begin(), at); }
  void free_disk() {
    settings.frees_disk = true;
    settings.local_bytes = 1;
  }

  // Returns the time of the plan's next turn.
  std::uint64_t turn() {
    auto steps = plan.next(log(), settings, facts, now_ns());
    if (steps.cancels)
      tasks.cancel(log().id());
    for (auto& each : steps.jobs)
      tasks.add(std::move(each));
    if (steps.entries.empty())
      return steps.due_ns;
    auto job = log().begin_offload(steps.entries).value();
    REQUIRE(job.run(files));
    log().finish_remote_job(job);
    REQUIRE(log().drop_segments_before(log().border()));
    plan.note_offload();
    REQUIRE(plan.has_update(log(), facts));
    return now_ns();
  }
  // The plan gets only the turns that its owner owes it.
  void pass(std::uint64_t duration_ns) {
    const auto until_ns = now_ns() + duration_ns;
    for (auto due_ns = turn();;) {
      loop.turn();
      for (const auto& each : std::exchange(outcomes, {})) {
        plan.take(each, now_ns());
        due_ns = now_ns();
      }
      if (due_ns <= now_ns())
        due_ns = turn();
      else if (now_ns() == until_ns)
        return;
      else
        bench.clock.advance_ns(std::min({until_ns, due_ns, loop.next_turn_ns()}) - now_ns());
    }
  }

  // A reader wishes for the record twice a second. Returns the loader's last news.
  std::optional<chunk_state> read(std::uint64_t record, std::uint64_t seconds = 1) {
    event.clear();
    for (auto rounds = 2 * seconds; rounds > 0 && !log().find_record(record_number{record});
         --rounds) {
      loads.request(log().remote()->missing());
      pass(500 * ms_in_ns);
    }
    return event.empty() ? std::nullopt : std::optional{event.back().state};
  }

  sim::sim_disk files{1};
  storage::testing::patient_helper index_thread;
  storage::background_loads index_loads{index_thread};
  storage::testing::log_bench bench{files, lone(), [this] { return files.step(); }};
  storage::remote::chunk_cache cache{files, bench.clock, "data/remote-cache", 1 * MiB};
  testing::memory_store store;
  runtime::task_scheduler loop{bench.clock, store};
  std::optional<std::uint64_t> epoch = 3;
  std::vector<segment_outcome> outcomes;
  std::vector<chunk_event> event;
  direct_counting_disk upload_disk{files};
  segment_tasks tasks{loop, store, upload_disk, [this] { return epoch; },
                      [this](segment_outcome made) { outcomes.push_back(std::move(made)); }};
  chunk_loader loads{loop, store, cache,
                     [this](const chunk_event& what) { event.push_back(what); }};
  tiering_plan plan{chosen};
  wire::remote_settings settings{.uploads = true};
  tiering_state facts{.leads = true};
};

segment_job upload_of_log(std::uint32_t log) {
  storage::segment_facts facts;
  facts.last_ns = log;
  return {segment_work::upload, {.log = log_id{log}}, {facts}};
}

} // namespace

TEST_CASE("tiering: an upload that waits for the previous segment's index is no failure") {
  tiering_scene scene{2};
  scene.bench.stop();
  scene.bench.environment().loads = &scene.index_loads;
  REQUIRE(scene.bench.open());
  scene.pass(s_in_ns);
  CHECK(scene.store.objects.size() == 1);
  CHECK_FALSE(scene.plan.backlog().problem);
  while (scene.index_thread.run_next())
    scene.pass(s_in_ns);
  CHECK(scene.store.objects.size() == 2);
}

TEST_CASE("tiering: a leader uploads final segments once, and its successor fills the holes") {
  tiering_scene scene{8};
  scene.epoch.reset();
  scene.facts.upload_limit = batch_number{scene.end_of(7).value - 1};
  scene.pass(10 * s_in_ns);
  CHECK(scene.store.requests.empty());
  CHECK(scene.plan.backlog().segments == 6);

  scene.epoch = 3;
  scene.pass(s_in_ns);
  CHECK(scene.store.count(store_verb::put) == 6);
  CHECK(scene.plan.uploaded_end(scene.log()).record == record_number{48});
  CHECK(scene.plan.backlog().segments == 0);
  CHECK_FALSE(scene.plan.has_update(scene.log(), scene.facts));
  scene.facts.upload_limit = scene.end_of(8);
  CHECK(scene.plan.has_update(scene.log(), scene.facts));

  scene.settings.lag_ns = 100 * s_in_ns;
  scene.settings.lag_bytes = wire::endless_remote_lag;
  scene.pass(10 * s_in_ns);
  CHECK(scene.store.objects.size() == 6);
  scene.pass(100 * s_in_ns);
  REQUIRE(scene.store.objects.size() == 8);

  const auto whole = scene.store.objects;
  scene.object(5)->second.pop_back();
  scene.store.objects.erase(scene.object(2));
  scene.store.requests.clear();
  scene.plan = tiering_plan{scene.chosen};
  scene.pass(0);
  CHECK(scene.store.objects == whole);
  CHECK(scene.store.count(store_verb::list) == 1);
  CHECK(scene.store.requests.size() == 5);
  CHECK(scene.turn() == scene.now_ns() + audit_interval_ns);
}

TEST_CASE("tiering: an upload reads through the page cache, and limits its PUT beside producers") {
  tiering_scene scene{3};
  const std::array<upload_demand, 3> demands{{{1, true}, {1, false}, {1, true, true}}};
  for (std::size_t at = 0; at < demands.size(); ++at) {
    scene.tasks.set_demand(demands[at]);
    scene.facts.upload_limit = scene.end_of(at + 1);
    scene.pass(s_in_ns);
  }
  CHECK(scene.store.objects.size() == 3);
  CHECK(scene.store.put_limits == std::vector<std::uint64_t>{64 * MiB, 0, 0});
  CHECK(scene.upload_disk.direct_opens == 0);
}

TEST_CASE("tiering: a replica offloads only what its own HEAD has shown") {
  tiering_scene scene{4};
  scene.pass(0);
  scene.object(1)->second.pop_back();
  scene.store.refuses_puts = true;
  scene.facts.leads = false;
  scene.free_disk();
  scene.epoch.reset();
  scene.pass(10 * s_in_ns);
  CHECK(scene.log().remote() == nullptr);

  scene.epoch = 3;
  scene.facts.offload_limit = scene.end_of(3);
  scene.pass(500 * s_in_ns);
  CHECK(scene.log().start_number() == scene.end_of(1));

  scene.store.refuses_puts = false;
  scene.pass(130 * s_in_ns);
  CHECK(scene.log().start_number() == scene.end_of(3));
}

TEST_CASE("tiering: a follower uploads for a lagging leader only what it has missed twice") {
  tiering_scene scene{4};
  scene.facts.leads = false;
  scene.pass(500 * s_in_ns);
  CHECK(scene.store.count(store_verb::put) == 0);
  scene.pass(200 * s_in_ns);
  CHECK(scene.store.count(store_verb::put) == 1);
}

TEST_CASE(
    "tiering: an audit uploads lost objects again, and reports the others until they return") {
  tiering_scene scene{10};
  scene.store.page_entries = 2;
  scene.free_disk();
  scene.facts.offload_limit = scene.end_of(6);
  scene.pass(0);
  REQUIRE(scene.log().border() == scene.end_of(6));
  scene.settings.frees_disk = false;
  scene.facts.leads = GENERATE(true, false);
  const auto whole = scene.store.objects;
  scene.object(4)->second.pop_back();
  for (const auto at : {8, 6, 2, 1})
    scene.store.objects.erase(scene.object(at));

  const auto& audit = scene.plan.audit();
  if (GENERATE(true, false)) {
    scene.plan = tiering_plan{scene.chosen};
    scene.pass(0);
    CHECK_FALSE(audit.listed_ns());
  } else {
    scene.pass(audit_interval_ns);
  }
  CHECK(audit.missing().empty()); // One listing may race with the sweep.
  scene.pass(3 * s_in_ns);
  CHECK(scene.store.objects.size() == 8);
  REQUIRE(audit.missing().size() == 2);
  CHECK(audit.missing()[0].objects == 2);
  CHECK(audit.missing()[0].end.record == record_number{24});
  CHECK(audit.missing()[1].has_wrong_size);
  CHECK(scene.plan.verified_end(scene.log(), {}) == record_number{8});
  CHECK(scene.plan.verified_end(scene.log(), record_number{40}) == record_number{80});

  scene.settings.uploads = GENERATE(true, false);
  scene.pass(3600 * s_in_ns);
  CHECK(audit.missing().size() == 2);
  scene.store.objects = whole;
  scene.pass(300 * s_in_ns);
  CHECK(audit.missing().empty());
  scene.store.page_entries = page_entries_max;
  scene.store.requests.clear();
  scene.pass(3 * audit_interval_ns);
  CHECK(scene.store.requests == std::vector(3, store_verb::list));
}

TEST_CASE("tiering: an audit outlasts an outage and a leader change") {
  tiering_scene scene{3};
  scene.free_disk();
  scene.facts.upload_limit = scene.end_of(2);
  scene.pass(0);
  scene.store.objects.clear();
  scene.plan = tiering_plan{scene.chosen};
  scene.facts.upload_limit = scene.end_of(3);
  scene.store.is_away = true;
  scene.pass(60 * s_in_ns);
  CHECK_FALSE(scene.plan.audit().listed_ns());
  CHECK(scene.plan.audit().missing().empty());
  scene.facts.leads = false;
  scene.store.is_away = false;
  scene.pass(10 * s_in_ns);
  CHECK(scene.plan.audit().missing().at(0).objects == 2);
}

TEST_CASE("tiering: a compacted part is pending until the bucket has its files or its segments") {
  const auto place = [](std::uint64_t batch) {
    return storage::log_place{batch_number{batch}, {}, record_number{10 * batch}};
  };
  storage::compacted_list part{.start = place(1), .border = place(5)};
  compacted_backlog backlog;
  CHECK(backlog.first_pending(&part) == record_number{10});
  backlog.take({place(5)});
  backlog.note_segments(batch_number{1}, batch_number{5}, batch_number{8});
  part.border = place(8);
  CHECK_FALSE(backlog.first_pending(&part));

  backlog.take({place(5), true}); // A listing overrides what the leader remembers.
  backlog.note_segments(batch_number{1}, batch_number{5}, batch_number{8});
  backlog.take({});
  CHECK((backlog.first_pending(&part) == record_number{50} && backlog.fails()));
  backlog.take({place(8)});
  CHECK((!backlog.first_pending(&part) && !backlog.fails()));
}

TEST_CASE("tiering: a low disk gives up stored segments by eighths, and a full one all") {
  tiering_scene scene{10};
  scene.settings.frees_disk = true;
  scene.pass(s_in_ns);
  CHECK(scene.log().remote() == nullptr);
  scene.facts.disk = storage::disk_level::warn;
  scene.pass(0);
  CHECK(scene.log().border() == scene.end_of(2));
  scene.facts.disk = storage::disk_level::stop_writes;
  scene.pass(2 * s_in_ns);
  CHECK(scene.log().border() == scene.end_of(10));
}

TEST_CASE("tiering: a low disk keeps each segment without an object, and waits for no copy lag") {
  tiering_scene scene{10};
  scene.settings.frees_disk = true;
  scene.settings.local_age_ns = 86'400 * s_in_ns;
  scene.facts.upload_limit = scene.end_of(3);
  scene.pass(s_in_ns);

  scene.settings.lag_ns = scene.settings.local_age_ns;
  scene.settings.lag_bytes = wire::endless_remote_lag;
  scene.facts.upload_limit = scene.end_of(10);
  scene.facts.leads = GENERATE(true, false);
  scene.facts.disk = GENERATE(storage::disk_level::warn, storage::disk_level::stop_writes);
  scene.store.refuses_puts = true;
  scene.pass(100 * s_in_ns);
  CHECK(scene.log().border() == scene.end_of(3));

  scene.store.refuses_puts = false;
  scene.pass(150 * s_in_ns);
  CHECK(scene.store.objects.size() == 10);
  CHECK(scene.log().border() == scene.end_of(10));
}

TEST_CASE("tiering: a segment joins the backlog only when its age or its size lag has passed") {
  tiering_scene scene{5};
  scene.bench.append_durably(1, 150); // The bytes of the active segment count too.
  const auto& backlog = scene.plan.backlog();
  scene.settings.lag_ns = 1000 * s_in_ns;
  scene.settings.lag_bytes = 1;
  for (std::size_t at = 1; at < scene.log().segment_count(); ++at)
    scene.settings.lag_bytes += scene.log().segment_at(at).file_bytes;
  scene.pass(600 * s_in_ns);
  CHECK(scene.store.requests.empty());
  CHECK(backlog.segments == 0);

  --scene.settings.lag_bytes;
  scene.pass(s_in_ns);
  CHECK(scene.store.objects.size() == 1);

  // The wait for the lag does not count as a wait for the store, of which health would warn.
  scene.store.is_away = true;
  scene.pass(390 * s_in_ns);
  CHECK(backlog.segments == 0);
  scene.pass(20 * s_in_ns);
  CHECK(backlog.segments == 4);
  CHECK(scene.now_ns() - backlog.since_ns < 20 * s_in_ns);
  scene.store.is_away = false;
  scene.pass(12 * s_in_ns);
  CHECK(scene.store.objects.size() == 5);
}

TEST_CASE("tiering: the oldest waiting segment keeps its age while a long backlog shrinks") {
  constexpr std::uint64_t segments = 100;
  constexpr std::uint64_t step_ns = 60 * s_in_ns;
  tiering_scene scene{segments};
  const auto began_ns = scene.now_ns();
  scene.epoch.reset();
  for (std::uint64_t due = 1; due <= segments; ++due) {
    scene.facts.upload_limit = scene.end_of(due);
    scene.turn();
    scene.bench.clock.advance_ns(step_ns);
  }
  for (std::uint64_t at = 0; at < segments; ++at) {
    const auto& backlog = scene.plan.backlog();
    REQUIRE(backlog.oldest.id.first == scene.end_of(at));
    REQUIRE(backlog.since_ns - (began_ns + at * step_ns) <= 3 * step_ns);
    scene.plan.take({.work = segment_work::upload, .stored = {backlog.oldest}}, scene.now_ns());
    (void)scene.plan.next(scene.log(), scene.settings, scene.facts, scene.now_ns());
  }
  CHECK(scene.plan.backlog().segments == 0);
}

TEST_CASE("tiering: uploads continue behind deleted and corrupted segments after an outage") {
  tiering_scene scene{5};
  scene.facts.upload_limit = scene.end_of(2);
  scene.store.is_away = true;
  scene.pass(600 * s_in_ns);
  CHECK(scene.store.count(store_verb::put) == 0);
  CHECK(scene.store.requests.size() < 600 / 4); // The pauses average 4.4 s.

  const auto third = scene.log().segment_at(2);
  const auto path = storage::layout::join(scene.log().directory(),
                                          storage::layout::closed_name(third.id, third.last_ns));
  REQUIRE(scene.files.open(path, {}).value()->write_now(100, as_bytes("corrupted")));
  REQUIRE(scene.log().drop_segments_before(scene.end_of(1)));
  scene.facts.upload_limit = scene.end_of(5);
  scene.store.is_away = false;
  scene.pass(12 * s_in_ns);
  CHECK(scene.store.objects.size() == 3);
  scene.pass(120 * s_in_ns);
  CHECK(scene.plan.uploaded_end(scene.log()).number == scene.end_of(2));
  CHECK(scene.plan.backlog().segments == 1);
  CHECK(scene.plan.backlog().problem == error{errc::corrupt});
}

TEST_CASE("tiering: readers share a load, and hear of a missing, corrupted or absent chunk") {
  tiering_scene scene{5};
  scene.free_disk();
  scene.pass(0);
  REQUIRE(scene.log().border() == scene.end_of(5));
  for (int readers = 0; readers < 3; ++readers) {
    REQUIRE_FALSE(scene.log().find_record(record_number{1}));
    scene.loads.request(scene.log().remote()->missing());
  }
  CHECK(scene.read(1) == chunk_state::loaded);
  CHECK(scene.store.count(store_verb::get) == 2);

  scene.object(2)->second[100] ^= std::byte{1};
  CHECK(scene.read(16) == chunk_state::corrupted);
  CHECK(scene.read(23) == chunk_state::loaded);
  scene.object(3)->second.pop_back();
  CHECK(scene.read(24) == chunk_state::corrupted);

  const auto kept = scene.store.objects.extract(scene.object(1));
  CHECK(scene.read(8) == chunk_state::missing);
  chunk_failures failures;
  failures.note(scene.event.back(), 0);
  CHECK(failures.refusal(scene.event.back().object) == errc::not_here);
  scene.store.objects.emplace(kept.key(), kept.mapped());
  CHECK(scene.read(8, 6) == chunk_state::loaded);
  failures.note(scene.event.back(), 0);
  CHECK_FALSE(failures.refusal(scene.event.back().object));

  (GENERATE(true, false) ? scene.store.hangs : scene.store.is_away) = true;
  CHECK_FALSE(scene.read(32, 29));
  CHECK(scene.read(32, 2) == chunk_state::unavailable);
  scene.store.is_away = false;
  scene.store.release();
  CHECK(scene.read(32, 2) == chunk_state::loaded);
}

TEST_CASE("tiering: a consumer that continues has eight chunks ahead, across segments") {
  tiering_scene scene{7};
  scene.free_disk();
  scene.pass(0);
  REQUIRE(scene.read(0) == chunk_state::loaded);
  auto& part = *scene.log().remote();
  byte_offset position{};
  // The second round knows the trailers that the first one has loaded.
  const auto chunks_after_reading_to = [&](std::uint64_t record) {
    const auto end = scene.log().find_record(record_number{record}).value().entry.offset;
    for (int round = 0; round < 2; ++round) {
      for (const auto& each : part.requests_ahead(std::exchange(position, end), end))
        scene.loads.request(each);
      scene.pass(ms_in_ns);
    }
    return scene.cache.counts().loaded_chunks;
  };
  (void)part.requests_ahead(position, position);
  CHECK(chunks_after_reading_to(1) == 1 + 8);
  CHECK(chunks_after_reading_to(7) == 2 + 8);
  CHECK(chunks_after_reading_to(8) == 3 + 8);
}

TEST_CASE("tiering: one job at a time tries a failing store, and a bad job stops no other") {
  segment_queue queue{1};
  for (std::uint32_t log = 10'000; log > 0; --log)
    queue.add(upload_of_log(log));
  std::uint64_t now_ns = 0;
  std::uint32_t tries = 0;
  const auto failure = GENERATE(job_end::failed, job_end::put_failed);
  for (; now_ns < 3600 * s_in_ns; now_ns = queue.due_ns(now_ns))
    while (const auto* job = queue.take(4, now_ns)) {
      CHECK(job->source.log == log_id{++tries});
      CHECK_FALSE(queue.end(*job, failure, now_ns));
    }
  // Jitter shortens the pauses of 5 s and 60 s by an eighth on average.
  CHECK(tries == Approx(failure == job_end::failed ? 825 : 74).epsilon(0.05));

  queue.cancel(log_id{2});
  int reported = 0;
  for (int rounds = 0; rounds < 3; ++rounds, now_ns += s_in_ns)
    while (const auto* job = queue.take(4, now_ns))
      reported += queue.end(
          *job, job->source.log == log_id{1} ? job_end::failed : job_end::responded, now_ns);
  CHECK(reported == 9'998);
}

TEST_CASE("tiering: uploads yield to producers unless the backlog grows or the disk is low") {
  upload_pace pace;
  pace.set({2, true}, 0);
  CHECK(pace.yields(0));
  pace.set({1000, true}, 10 * s_in_ns);
  CHECK(pace.yields(10 * s_in_ns)); // A full topic was switched on.
  pace.set({1010, true}, 35 * s_in_ns);
  CHECK(pace.yields(35 * s_in_ns));
  CHECK_FALSE(pace.yields(40 * s_in_ns));
  pace.set({900, true}, 65 * s_in_ns);
  CHECK(pace.yields(70 * s_in_ns));
  pace.set({900, true, true}, 70 * s_in_ns);
  CHECK_FALSE(pace.yields(70 * s_in_ns));
  pace.set({1, false}, 70 * s_in_ns);
  CHECK_FALSE(pace.yields(70 * s_in_ns));
  pace.set({2000, true}, 75 * s_in_ns); // The earlier backlog has ended, so this one has not grown.
  CHECK(pace.yields(100 * s_in_ns));
}

// Uploads take one segment a second while they yield, and otherwise six. Producers close four,
// evenly or in bursts, as many partitions with the same load do.
TEST_CASE("tiering: uploads catch up after an outage with producers that outrun the gentle pace") {
  const std::uint64_t burst_s = GENERATE(1U, 250U);
  upload_pace pace;
  std::uint64_t backlog = 5000;
  std::uint64_t largest_in_third_hour = 0;
  for (std::uint64_t second = 0; second < 3 * 3600; ++second) {
    backlog += second % burst_s == 0 ? 4 * burst_s : 0;
    if (second >= 2 * 3600)
      largest_in_third_hour = std::max(largest_in_third_hour, backlog);
    pace.set({backlog, true}, second * s_in_ns);
    backlog -= std::min<std::uint64_t>(backlog, pace.yields(second * s_in_ns) ? 1 : 6);
  }
  CHECK(largest_in_third_hour <= 200 + 8 * burst_s);
}

} // namespace lance::cluster::remote
