// The lost cluster has the topic `orders`, whose first partition is a real log on a simulated disk.
#include "cluster/remote/compacted_uploads.hpp"
#include "cluster/remote/lost_logs.hpp"
#include "cluster/remote/restore_cluster.hpp"
#include "cluster/remote/restore_tables.hpp"
#include "cluster/replica/open_replica.hpp"
#include "storage/log/remote_part.hpp"
#include "tests/cluster/remote/kept_bucket.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/compaction/keyed_segments.hpp"
#include "tests/storage/remote/memory_bucket.hpp"

using namespace lance;
using namespace lance::cluster;

namespace {

struct restore_scene {
  static constexpr log_id orders{1};
  static constexpr uuid lost_cluster{std::byte{1}};
  static constexpr uuid store_id{std::byte{2}};
  static constexpr std::uint32_t piece_bytes = 1024;

  static storage::testing::setup restored_setup() {
    storage::testing::setup how;
    how.policy.log = orders;
    how.policy.directory = "data/segments/orders/0";
    how.policy.unshared = true;
    how.pool_buffers = 8;
    return how;
  }

  restore_scene() {
    source.input.list.log = tables.places.find(topic_id{tables.create("orders", 2)}, 0)->log;
    tables.accept(encode(bucket_entry{ownership_kept{store_id, 1}}));
    bucket.objects[owner_key] = owner_text({lost_cluster, store_id});
  }

  /// The records become a segment. Returns its key.
  std::string upload(const storage::testing::record_texts& records) {
    source.add(records);
    source.roll();
    storage::testing::memory_bucket made{piece_bytes, {}};
    REQUIRE(made.upload(source.files, {"log", orders, {source.input.segments.back()}, {}, 1}));
    const auto& [key, bytes] = *made.objects.begin();
    bucket.objects[key] = as_text(bytes);
    return key;
  }
  std::string store_state(log_id log, std::uint64_t history, encoded_entries entries) {
    const state_key key{lost_cluster, log, history, byte_offset{bucket.objects.size()}};
    bucket.objects[text_of(key)] = as_text(encode(state_object{key, 1, std::move(entries)}));
    return text_of(key);
  }
  std::string store_tables(const encoded_entries& more = {}) {
    auto entries = tables.topics.snapshot();
    for (const auto& part : {tables.places.snapshot(), tables.table.snapshot(), more})
      entries.insert(entries.end(), part.begin(), part.end());
    return store_state(meta_state_log, 1, entries);
  }
  template <class T>
  T run(task<T> course) {
    course.begin();
    for (int seconds = 0; !course.ended() && seconds < 100; ++seconds)
      bucket.pass(s_in_ns);
    REQUIRE(course.ended());
    return course.await_resume();
  }
  store_result<restored_cluster> restore(std::optional<std::string> data_dir = "data") {
    return run(restore_cluster(bucket.loop, bucket, restored.files,
                               {node_id{5}, std::move(data_dir), 1, piece_bytes, copies_all}));
  }
  [[nodiscard]] std::ptrdiff_t count_keys(std::string_view part) const {
    return std::ranges::count_if(bucket.objects, [part](const auto& each) {
      return each.first.find(part) != std::string::npos;
    });
  }
  /// Opens the restored log after a loss of power, and returns the records that its disk has.
  storage::testing::record_texts open() {
    bench.stop();
    restored.files.crash();
    REQUIRE(bench.open());
    auto& log = bench.log();
    REQUIRE(log.state() == storage::log_state::open);
    restored.input = {.directory = log.directory(), .list = log.compacted_or_empty()};
    for (std::size_t at = 0; at + 1 < log.segment_count(); ++at)
      restored.input.segments.push_back({log.segment_at(at)});
    return restored.records();
  }

  bool copies_all = true;
  cluster::testing::kept_bucket bucket;
  cluster::testing::meta_tables tables;
  storage::testing::keyed_segments source;
  storage::testing::keyed_segments restored;
  storage::testing::log_bench bench{restored.files, restored_setup(),
                                    [this] { return restored.files.step(); }};
};

encoded_entries state_of_busy_group() {
  const topic_partition first{topic_id{1}, 0};
  group_row row;
  row.name = "billing";
  row.revision = row.generation = 1;
  row.next_member = member_number{2};
  row.members.push_back({member_number{1}, 1, false, 1000, "a", {topic_id{1}}});
  const std::vector<partition_offset> offsets{
      {first, byte_offset{9999}, record_number{9}, 0, "a note"},
      {{topic_id{1}, 1}, byte_offset{4000}, record_number{40}, 7},
      {{topic_id{9}, 0}, byte_offset{1}, record_number{1}}};
  return {encode(group_entry{group_kept{row}}),
          encode(group_entry{positions_restored{row.name, offsets}}),
          encode(group_entry{offsets_pending{row.name, {256, 1}, 0, {offsets[0]}}})};
}

} // namespace

TEST_CASE("restore: tables, offsets and logs return, and the bucket is only read") {
  restore_scene here;
  CHECK(here.restore().error().sentence.find("no state") != std::string::npos);
  for (int segments = 0; segments < 3; ++segments)
    here.upload({"a=1", "b=1"});
  here.bucket.upload(8, 1);
  here.tables.accept(encode(bucket_entry{first_record_kept{here.orders, record_number{1}}}));
  here.tables.accept(encode(log_start_moved{log_id{internal_logs}, batch_number{500}}));
  policy_changed ended{topic_id{1}, {}};
  ended.members.settings = {{std::string{wire::remote_ended_setting}, "true"}};
  here.tables.accept(encode(metadata_entry{ended}));
  const tee copying{.id = 1,
                    .topic = topic_id{1},
                    .producer = 2,
                    .cursor = {1, byte_offset{9999}, 5},
                    .to = "other"};
  here.store_tables({encode(offset_entry{offset_committed{here.orders, 3, byte_offset{9999}}}),
                     encode(tee_entry{tee_kept{copying}})});
  here.store_state(log_id{internal_logs}, 1, state_of_busy_group());
  here.bucket.objects[here.store_tables()].back() ^= 1;

  REQUIRE(here.restore(std::nullopt).value().report.partitions.size() == 2);
  CHECK_FALSE(here.restored.files.exists("data/segments"));
  here.bucket.fails = [count = 0](const store_request&) mutable { return ++count % 3 == 0; };
  const auto made = here.restore().value();
  CHECK(std::ranges::count(here.bucket.requests, store_verb::put) == 0);
  CHECK(std::ranges::count(here.bucket.requests, store_verb::remove) == 0);
  CHECK((made.report.warnings.size() == 1 && made.report.unknown_folders == 1));
  const auto& first = made.report.partitions[0];
  CHECK((first.found.begin.record.value == 1 && first.found.newest_ns == 3 * s_in_ns));
  CHECK(first.moved_offsets == 3);
  CHECK(made.report.partitions[1].found.end.record.value == 40);

  CHECK(here.open().empty());
  auto& log = here.bench.log();
  CHECK((log.remote()->count() == 3 && log.durable_records().value == 6));
  CHECK(log.recovered_term() == term{1});
  CHECK(log.producers().deleted().last().front().before == record_number{1});

  group_table groups;
  for (const auto& entry : made.groups.at(0))
    REQUIRE(groups.apply(decode_group(entry).value()));
  const auto& group = *groups.find("billing");
  REQUIRE((group.is_idle() && group.offsets.size() == 2));
  CHECK(group.offsets.begin()->second ==
        partition_offset{{topic_id{1}, 0}, log.durable_end(), record_number{6}, {}, "a note"});
  CHECK_FALSE(group.offsets.rbegin()->second.leader_epoch);

  cluster::testing::meta_tables tables;
  for (const auto& entry : made.meta) {
    if (const auto offset = decode_offset(entry)) {
      CHECK(std::get<offset_committed>(*offset).offset == log.durable_end());
    } else if (const auto kept = decode_tee_entry(entry)) {
      const auto& row = std::get<tee_kept>(*kept).row;
      CHECK((row.paused && row.producer != 2 && row.cursor == tee_cursor{0, log.durable_end(), 0}));
    } else {
      tables.accept(entry);
    }
  }
  CHECK(tables.topics.find("orders")->policy.settings.empty());
  CHECK(
      (tables.topics.next_id() == 9 && tables.table.ownership().hold == bucket_hold::new_cluster));
  CHECK(tables.places.find(topic_id{1}, 1)->replicas == std::vector{node_id{5}});
  CHECK(tables.places.start_of(log_id{internal_logs}) == batch_number{1});

  // The previous cluster uploads once more, which the next restore does not take for its own.
  here.upload({"c=1"});
  here.store_state(meta_state_log, 1001, made.meta);
  const auto second = here.restore(std::nullopt).value();
  CHECK(second.report.partitions[0].found.end.record.value == 6);
  cluster::testing::meta_tables twice;
  for (const auto& entry : second.meta)
    if (!decode_offset(entry) && !decode_tee_entry(entry))
      twice.accept(entry);
  CHECK(twice.table.restores(here.orders).size() == 2);
}

TEST_CASE("restore: without copy_all, only a topic whose tiering has ended begins empty") {
  restore_scene here;
  here.upload({"a=1", "b=1"});
  here.store_tables();
  here.copies_all = false;
  const auto forgotten = here.restore(std::nullopt).value().report;
  CHECK(forgotten.warnings.at(0).find("lacks remote.copy_all") != std::string::npos);
  CHECK(forgotten.partitions.at(0).found.has_objects());

  policy_changed ended{topic_id{1}, {}};
  ended.members.settings = {{std::string{wire::remote_ended_setting}, "true"}};
  here.tables.accept(encode(metadata_entry{ended}));
  here.store_tables();
  const auto made = here.restore().value();
  CHECK(made.report.warnings.at(0).find("begin empty") != std::string::npos);
  here.open();
  const auto& log = here.bench.log();
  CHECK((log.first_record().value == 2 && log.durable_records().value == 2));

  // The records stay hidden, also when the restored cluster copies the topic again.
  here.store_state(meta_state_log, 1001, made.meta);
  CHECK_FALSE(here.restore(std::nullopt).value().report.partitions.at(0).found.has_objects());
  here.copies_all = true;
  CHECK(here.restore(std::nullopt).value().report.partitions.at(0).found.begin.record.value == 2);
}

TEST_CASE("restore: a log that retention has emptied gives out no offset again") {
  restore_scene here;
  auto& bucket = here.bucket;
  here.upload({"a=1", "b=1"});
  const auto last = here.upload({"c=1"});
  const auto start = storage::parse_segment_key(last).value().end.value;
  const auto emptied = encode(bucket_entry{first_record_kept{here.orders, record_number{3}}});

  SECTION("the sweep keeps the last object until a stored state has the first record") {
    cluster::testing::keeping_node node{bucket, 1, here.tables};
    bucket.objects[owner_key] = owner_text({node.facts.cluster, here.store_id});
    node.tables.move_start(here.orders.value, start);
    bucket.pass(3 * cluster::testing::state_ns);
    CHECK((bucket.count(here.orders.value) == 1 && bucket.objects.contains(last)));
    const bool is_reported = GENERATE(true, false);
    if (is_reported)
      node.tables.accept(emptied);
    bucket.pass((is_reported ? 1 : 11) * cluster::testing::state_ns);
    CHECK(bucket.count(here.orders.value) == 0);
  }
  SECTION("a living cluster empties the folder behind the state that the restore has read") {
    here.store_tables();
    bucket.fails = [&](const store_request& request) {
      if (request.query.prefix.starts_with("logs/") && bucket.objects.contains(last)) {
        here.tables.move_start(here.orders.value, start);
        here.tables.accept(emptied);
        here.store_tables();
        std::erase_if(bucket.objects,
                      [](const auto& each) { return each.first.starts_with("logs/"); });
      }
      return false;
    };
    REQUIRE(here.restore());
    here.open();
    CHECK(here.bench.log().durable_records().value == 3);
  }
}

TEST_CASE("restore: a sweep that overtakes it leaves no gap, and a corrupted object does") {
  restore_scene here;
  std::vector<std::string> keys(5);
  for (auto& key : keys)
    key = here.upload({"a=1"});
  here.store_tables();
  here.bucket.objects[keys[3]].back() ^= 1;
  here.bucket.fails = [&](const store_request& request) {
    if (request.key == keys[1])
      for (const auto& key : {keys[0], keys[1]})
        here.bucket.objects.erase(key);
    return false;
  };
  const auto found = here.restore().value().report.partitions.at(0).found;
  CHECK((found.begin.record.value == 2 && found.corrupted == std::vector{keys[3]}));
  CHECK(found.gaps.back() == missing_range{record_number{3}, record_number{4}});
  here.open();
  CHECK(here.bench.log().readable_from(record_number{3}) == record_number{4});

  here.bucket.fails = [](const store_request& request) { return request.offset.has_value(); };
  CHECK(here.restore().error().fault == store_fault::unreachable);
}

TEST_CASE("compacted copies: a list follows its files, and a restore falls back on the previous") {
  constexpr auto hour_ns = 3600 * s_in_ns;
  restore_scene here;
  auto& bucket = here.bucket;
  owner_watch watch{bucket.loop, bucket, 60 * s_in_ns};
  course_group running{bucket.loop};
  running.spawn(watch.run());
  watch.set_facts(bucket_facts{here.lost_cluster, here.tables.table.ownership()});
  compacted_uploads uploads{bucket.loop, bucket, here.source.files, watch, hour_ns};
  const auto compact = [&](std::uint64_t then_ns) {
    REQUIRE(here.source.compact());
    uploads.offer({here.orders, "log", term{3}, true});
    bucket.pass(then_ns);
  };

  // Compaction takes a segment before its upload, so the list cannot wait.
  here.upload({"a=1", "b=1"});
  bucket.objects.erase(here.upload({"a=2", "c=1"}));
  bucket.fails = [](const store_request& request) { return request.key.ends_with(".cmp"); };
  compact(2 * s_in_ns);
  CHECK(here.count_keys(".list") == 0);
  bucket.fails = [](const store_request&) { return false; };
  bucket.pass(10 * s_in_ns);
  CHECK(here.count_keys(".list") == 1);

  const auto superseded = here.upload({"c", "d=1"});
  compact(60 * s_in_ns);
  CHECK(here.count_keys(".list") == 1);
  bucket.pass(hour_ns);
  auto previous = here.source.records();
  const auto needed = here.upload({"b=2"});
  compact(hour_ns + 60 * s_in_ns);
  CHECK(here.count_keys(".list") == 2);
  CHECK((!bucket.objects.contains(superseded) && bucket.objects.contains(needed)));

  here.upload({"e=1"});
  here.tables.accept(encode(bucket_entry{first_record_kept{here.orders, record_number{2}}}));
  here.store_tables();
  REQUIRE(here.restore());
  CHECK(here.open() == here.source.records());
  CHECK(here.bench.log().recovered_term() == term{4});
  CHECK(here.bench.log().producers().deleted().last().front().before == record_number{2});

  const compacted_key of_leader{here.orders, 1, term{3}};
  const auto newest_file = text_of(of_leader.file(here.source.input.list.files.back()));
  here.bench.stop();
  bucket.objects.at(newest_file).back() ^= 1;
  CHECK(here.restore().value().report.partitions[0].found.corrupted == std::vector{newest_file});
  previous.insert(previous.end(), {"6:b=2", "7:e=1"});
  CHECK(here.open() == previous);

  // The previous list has values that compaction has removed, so it stays only for a day.
  bucket.pass(24 * hour_ns);
  CHECK((here.count_keys(".list") == 1 && !bucket.objects.contains(needed)));
  CHECK(std::cmp_equal(here.count_keys(".cmp"), here.source.input.list.files.size()));
  CHECK(here.run(sweep_compacted({bucket.loop, bucket, request_class::control}, watch, here.orders,
                                 here.source.input.list.border.number, 0)));
  CHECK(here.count_keys("/compacted/") == 0);
}

TEST_CASE("lost logs: a log without a replica waits for the bucket, and then leads") {
  restore_scene here;
  auto& files = here.restored.files;
  const node_id heir{2};
  auto placed = *here.tables.places.find(here.orders);
  here.tables.accept(encode(log_placed{with_replicas(placed, {heir})}));
  CHECK_FALSE(here.tables.table.was_lost(here.orders)); // A move loses nothing.
  placed.replicas = placed.created = {node_id{3}};
  here.tables.accept(encode(log_placed{placed}));
  CHECK(here.tables.table.was_lost(here.orders));

  here.upload({"a=1", "b=1"});
  const auto policy = here.restored_setup().policy;
  lost_logs logs{here.bucket.loop, here.bucket, files};
  const auto restores = [&](bool needs_disk, bool is_cancelled = false) {
    std::optional<bool> outcome;
    const auto claim = std::make_shared<restore_claim>();
    here.bucket.fails = [&](const store_request&) {
      if (is_cancelled)
        claim->cancel();
      return false;
    };
    logs.add({{.log = here.orders, .needs_disk = needs_disk},
              "data",
              policy.directory,
              heir,
              here.store_id,
              claim,
              [&](bool restored) { outcome = restored; },
              here.piece_bytes});
    here.bucket.pass(s_in_ns);
    return outcome.value();
  };
  const bool needs_disk = GENERATE(false, true);
  auto owner = here.bucket.objects.extract(owner_key);
  CHECK_FALSE(restores(needs_disk));
  here.bucket.objects[owner_key] = owner_text({{std::byte{8}}, {std::byte{9}}});
  CHECK_FALSE(restores(needs_disk));
  here.bucket.objects[owner_key] = owner.mapped();
  CHECK_FALSE(restores(needs_disk, true));
  CHECK(awaits_restore(files, policy.directory, here.orders));
  REQUIRE(restores(needs_disk));
  files.crash();
  CHECK_FALSE(awaits_restore(files, policy.directory, here.orders));

  replica_identity who{heir, {{heir}, {}}, std::nullopt};
  who.from_bucket = true;
  const auto opened = open_replica(here.bench.environment(), policy, who);
  REQUIRE(opened);
  CHECK((opened->start.fit && opened->start.current == term{1}));
  CHECK((opened->log->first_record().value == 0 && opened->log->durable_records().value == 2));
}
