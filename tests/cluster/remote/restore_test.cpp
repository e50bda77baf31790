// The lost cluster has the topic `orders`, whose first partition is a real log on a simulated disk.
#include "cluster/remote/checkpoints.hpp"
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
using namespace lance::cluster::remote;

namespace {

struct restore_scene {
  static constexpr log_id orders{1};
  static constexpr uuid lost_cluster{std::byte{1}};
  static constexpr uuid store_id{std::byte{2}};
  static constexpr std::uint32_t chunk_bytes = 1024;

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
  std::string upload(const storage::testing::record_texts& records, std::uint64_t epoch = 1) {
    source.add(records);
    source.roll();
    storage::testing::memory_bucket made{chunk_bytes, {}};
    REQUIRE(made.upload(source.files, {"log", orders, {source.input.segments.back()}, {}, epoch}));
    const auto& [key, bytes] = *made.objects.begin();
    bucket.objects[key] = as_text(bytes);
    return key;
  }
  std::string store_state(log_id log, std::uint64_t epoch, encoded_entries entries) {
    const state_key key{writer, log, epoch, byte_offset{bucket.objects.size()}};
    bucket.objects[text_of(key)] = as_text(encode(state_object{key, 9000, std::move(entries)}));
    return text_of(key);
  }
  std::string store_tables(const encoded_entries& more = {}) {
    auto entries = tables.topics.snapshot();
    for (const auto& part : {tables.places.snapshot(), tables.table.snapshot(), more})
      entries.insert(entries.end(), part.begin(), part.end());
    return store_state(meta_state_log, tables.table.ownership().epoch, entries);
  }
  template <class T>
  T run(runtime::task<T> coroutine) {
    coroutine.begin();
    for (int seconds = 0; !coroutine.ended() && seconds < 100; ++seconds)
      bucket.pass(s_in_ns);
    REQUIRE(coroutine.ended());
    return coroutine.await_resume();
  }
  store_result<restored_cluster> restore(std::optional<std::string> data_dir = "data") {
    request.data_dir = std::move(data_dir);
    return run(restore_cluster(bucket.loop, bucket, restored.files, request));
  }
  log_outcome preview() { return restore(std::nullopt).value().report.partitions.at(0).found; }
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

  restore_request request{node_id{5}, {}, 1, chunk_bytes, true};
  uuid writer = lost_cluster; ///< The cluster that stores the next states.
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
  CHECK((made.report.warnings.size() == 2 && made.report.unknown_folders == 1));
  CHECK_THAT(made.report.warnings.back(), Catch::Contains("'billing' cannot repeat"));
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
      const auto& metadata = std::get<tee_kept>(*kept).row;
      CHECK((metadata.paused && metadata.producer != 2 &&
             metadata.cursor == tee_cursor{0, log.durable_end(), 0}));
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

TEST_CASE("restore: a tee into a topic of the cluster starts again at its source's first record") {
  restore_scene here;
  here.upload({"a=1", "b=1"});
  here.store_tables({encode(tee_entry{tee_kept{{.id = 1,
                                                .topic = topic_id{1},
                                                .producer = 2,
                                                .cursor = {1, byte_offset{9999}, 5},
                                                .to = "orders"}}})});
  const auto made = here.restore().value();
  CHECK(made.report.rewound_tees == 1);
  std::vector<byte_offset> offsets;
  for (const auto& entry : made.meta)
    if (const auto kept = decode_tee_entry(entry))
      offsets.push_back(std::get<tee_kept>(*kept).row.cursor.offset);
  CHECK(made.report.partitions[0].found.end.offset > byte_offset{});
  CHECK(offsets == std::vector{byte_offset{}});
}

TEST_CASE("restore: without copy_all, topics that are not tiered get their records and a warning") {
  restore_scene here;
  here.upload({"a=1", "b=1"});
  here.store_tables();
  here.request.copies_all = false;
  const auto forgotten = here.restore(std::nullopt).value().report;
  CHECK(forgotten.warnings.at(0).find("lacks remote.copy_all") != std::string::npos);
  CHECK(forgotten.partitions.at(0).found.has_objects());

  policy_changed ended{topic_id{1}, {}};
  ended.members.settings = {{std::string{wire::remote_ended_setting}, "true"}};
  here.tables.accept(encode(metadata_entry{ended}));
  here.store_tables();
  const auto made = here.restore().value();
  CHECK_THAT(made.report.warnings.at(0), Catch::Contains("tiering of orders was ended"));
  here.open();
  const auto& log = here.bench.log();
  CHECK((log.first_record().value == 0 && log.durable_records().value == 2));
  here.store_state(meta_state_log, 1001, made.meta);
  CHECK(here.preview().begin.record.value == 0);
}

TEST_CASE("restore: inherited settings become the topic's own, with their values") {
  restore_scene here;
  here.upload({"a=1", "b=1"});
  const wire::topic_policy inherited{.max_age_secs = 90, .settings = {{"lance.inherited", "4096"}}};
  here.tables.accept(encode(metadata_entry{policy_changed{topic_id{1}, inherited}}));
  here.store_tables();
  const auto made = here.restore().value();
  metadata topics;
  for (const auto& entry : made.meta)
    if (const auto decoded = decode_metadata(entry))
      REQUIRE(topics.apply(*decoded));
  const auto restored = info_of(*topics.find(topic_id{1}));
  CHECK((restored.policy.max_age_secs == 90U && restored.inherited.empty()));
}

TEST_CASE("restore: a prefix that 0.5.0 has mixed needs a choice, and gives no foreign records") {
  restore_scene here;
  here.upload({"salary=1"});
  const auto first_state = here.store_tables();
  here.writer = {std::byte{7}};
  here.tables = {};
  const bool has_given_up = GENERATE(false, true);
  here.tables.accept(
      encode(here.tables.topics.plan_create({"news"}, has_given_up ? 5 : 0).value()));
  here.tables.accept(encode(bucket_entry{ownership_kept{here.writer, 1001}}));
  here.bucket.objects[owner_key] = owner_text({here.writer, here.writer});
  here.store_tables();
  CHECK_THAT(here.restore().error().remedy,
             Catch::Contains("--cluster " + to_text(here.lost_cluster)));

  const auto of_news = here.upload({"headline=1"}, 1001);
  here.request.cluster = here.lost_cluster;
  CHECK(here.preview().end.record.value == 1);

  here.bucket.objects.erase(of_news);
  if (has_given_up)
    here.bucket.objects.erase(first_state);
  here.request.cluster = here.writer;
  const auto found = here.preview();
  CHECK((!found.has_objects() && found.foreign_segments == 1));
}

TEST_CASE(
    "restore: leaves out skipped epochs, and older objects under an id that was given twice") {
  restore_scene here;
  here.upload({"original=1"});
  here.upload({"sibling=1"}, 1001);
  const bool is_shared = GENERATE(true, false);
  here.tables.accept(encode(bucket_entry{epochs_skipped{1, 2001, {is_shared ? 2U : 1U}}}));
  here.tables.accept(encode(bucket_entry{ownership_kept{here.store_id, 2001}}));
  here.store_tables();
  CHECK(here.preview().end.record.value == (is_shared ? 1 : 0));
}

TEST_CASE("restore: an archived object becomes a gap only on request, and its folder is kept") {
  restore_scene here;
  const auto archived = here.upload({"a=1"});
  here.upload({"b=1"});
  here.store_tables();
  here.bucket.failure.fault = store_fault::refused;
  here.bucket.fails = [&](const store_request& request) { return request.key == archived; };
  CHECK_THAT(here.restore().error().remedy, Catch::Contains("--skip-unreadable"));
  here.request.skips_unreadable = true;
  const auto made = here.restore().value();
  const auto& found = made.report.partitions.at(0).found;
  CHECK((found.begin.record.value == 1 && found.corrupted == std::vector{archived}));
  CHECK(std::ranges::count(made.meta, encode(bucket_entry{folders_kept{here.orders, log_id{2}}})) ==
        1);
}

TEST_CASE("restore: a partition ends before its recorded uploaded end only on request") {
  restore_scene here;
  const auto first = here.upload({"a=1"});
  const auto last = here.upload({"b=1"});
  const auto end = storage::remote::parse_segment_key(last).value().end;
  const auto uploaded = encode(bucket_entry{uploaded_end_kept{here.orders, end, record_number{2}}});
  here.store_tables({uploaded});
  CHECK(here.preview().gaps.empty());

  const record_number remaining{GENERATE(0U, 1U)};
  here.bucket.objects.erase(last);
  if (remaining == record_number{})
    here.bucket.objects.erase(first);
  CHECK(here.preview().gaps == std::vector{restore_gap{remaining, record_number{2}}});
  const auto refused = here.restore();
  REQUIRE_FALSE(refused);
  CHECK_THAT(refused.error().sentence, Catch::Contains("orders/0"));
  here.request.skips_unreadable = true;
  const auto made = here.restore().value();
  CHECK(std::ranges::count(made.meta, uploaded) == 0);
  CHECK(std::ranges::count(made.meta, encode(bucket_entry{folders_kept{here.orders, log_id{2}}})) ==
        1);
}

TEST_CASE("restore: a group is rewound to its offsets from before the complete-up-to time") {
  restore_scene here;
  const log_id groups{internal_logs};
  const topic_partition input{topic_id{1}, 0};
  const auto billing_at = [&](std::uint64_t record) {
    const group_entry offsets = positions_restored{"billing", {{input, {}, record_number{record}}}};
    return encoded_entries{state_of_busy_group().front(), encode(offsets),
                           encode(group_entry{resets_tracked{}})};
  };
  const auto uploaded_at = [&](std::uint64_t wall_ms, std::uint64_t output_end) {
    here.bucket.objects[upload_checkpoints_key(here.writer, node_id{1})] =
        as_text(encode_upload_checkpoints(
            {{here.orders, record_number{4}, 9999},
             {log_id{first_partition_log}, record_number{output_end}, wall_ms}}));
  };
  here.upload({"a=1", "b=1", "c=1", "d=1"});
  here.tables.accept(encode(log_start_moved{groups, batch_number{1}}));
  here.store_tables();
  here.store_state(groups, 1, billing_at(4));
  for (const std::uint64_t record : {1U, 3U}) {
    const offset_checkpoint at{here.writer, groups, 2000 * record};
    here.bucket.objects[at.key()] =
        as_text(encode(state_object{at.head(), at.wall_ms, billing_at(record)}));
  }
  uploaded_at(9500, 0);
  CHECK(here.restore().value().report.rewinds.empty());
  uploaded_at(9500, 1); // The bucket has lost that record.
  CHECK(here.restore().value().report.rewinds.at(0).records == 4);
  uploaded_at(5000, 0);
  const auto undecided = here.restore().value();
  CHECK((undecided.report.complete_ms == 5000U && undecided.report.rewinds.at(0).records == 3));

  // The group was reset to an unknown offset after the checkpoint with offset 3.
  const offset_checkpoint reset{here.writer, groups, 8000};
  here.bucket.objects[reset.key()] =
      as_text(encode(state_object{reset.head(), reset.wall_ms, billing_at(2)}));
  CHECK(here.restore().value().report.rewinds.at(0).records == 4);
  here.bucket.objects.erase(reset.key());

  // The group was reset, and has caught up before the next snapshot.
  auto caught_up = restored_groups::of(billing_at(3)).value().table();
  for (const std::uint64_t record : {2U, 4U})
    REQUIRE(caught_up.apply(group_offsets_kept{"billing", {{input, {}, record_number{record}}}}));
  const auto last_state = here.store_state(groups, 2, caught_up.snapshot());
  CHECK(here.restore().value().report.rewinds.at(0).records == 4);
  here.bucket.objects.erase(last_state);

  // The checkpoint precedes the first reset marks.
  const offset_checkpoint unmarked{here.writer, groups, 3000};
  auto entries = billing_at(1);
  entries.pop_back();
  here.bucket.objects[unmarked.key()] =
      as_text(encode(state_object{unmarked.head(), unmarked.wall_ms, entries}));
  CHECK(here.restore().value().report.rewinds.at(0).records == 4);

  // The restored cluster is lost too, before the operator has decided.
  here.store_state(meta_state_log, 1001, undecided.meta);
  here.store_state(groups, 1001, undecided.groups.at(0));
  uploaded_at(9500, 0);
  here.request.rewound_groups = {"billing"};
  const auto rewound = here.restore().value();
  group_table table;
  for (const auto& entry : rewound.groups.at(0))
    REQUIRE(table.apply(decode_group(entry).value()));
  CHECK(table.find("billing")->record_at(input) == 1U);
  cluster::testing::meta_tables tables;
  tables.apply(rewound.meta);
  CHECK(tables.table.rewinds().empty());
}

TEST_CASE("restore: names a group whose input since the checkpoint was deleted before the loss") {
  restore_scene here;
  const log_id groups{internal_logs};
  const topic_partition input{topic_id{1}, 0};
  const auto billing_at = [&](std::uint64_t record) {
    const group_entry offsets = positions_restored{"billing", {{input, {}, record_number{record}}}};
    return encoded_entries{state_of_busy_group().front(), encode(offsets),
                           encode(group_entry{resets_tracked{}})};
  };
  here.tables.accept(encode(bucket_entry{first_record_kept{here.orders, record_number{4}}}));
  here.tables.accept(encode(log_start_moved{groups, batch_number{1}}));
  here.store_tables();
  here.bucket.objects[upload_checkpoints_key(here.writer, node_id{1})] =
      as_text(encode_upload_checkpoints({{here.orders, record_number{4}, 5000},
                                         {log_id{first_partition_log}, record_number{}, 5000}}));
  const offset_checkpoint at{here.writer, groups, 2000};
  here.bucket.objects[at.key()] =
      as_text(encode(state_object{at.head(), at.wall_ms, billing_at(1)}));
  here.store_state(groups, 1, billing_at(1));
  CHECK(here.restore(std::nullopt).value().report.rewinds.empty()); // The group was idle.

  here.store_state(groups, 1, billing_at(4));
  here.request.rewound_groups = {"billing"};
  const auto made = here.restore(std::nullopt).value();
  const auto& rewind = made.report.rewinds.at(0);
  CHECK((rewind.records == 0 && rewind.targets.at(input).record == record_number{1}));
  CHECK_THAT(made.report.warnings.at(0), Catch::Contains("up to 3 records"));
  const auto restored = restored_groups::of(made.groups.at(0)).value();
  CHECK(restored.table().find("billing")->record_at(input) == 4U);
}

TEST_CASE("restore: a log that retention has emptied gives out no offset again") {
  restore_scene here;
  auto& bucket = here.bucket;
  here.upload({"a=1", "b=1"});
  const auto last = here.upload({"c=1"});
  const auto start = storage::remote::parse_segment_key(last).value().end.value;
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
    here.tables.accept(encode(
        bucket_entry{uploaded_end_kept{here.orders, batch_number{start}, record_number{3}}}));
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
  CHECK(found.gaps.back() == restore_gap{record_number{3}, record_number{4}});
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
  runtime::task_group running{bucket.loop};
  running.spawn(watch.run());
  watch.set_state(bucket_state{here.lost_cluster, here.tables.table.ownership()});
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

  // The daily check finds that the files have vanished.
  std::erase_if(bucket.objects, [](const auto& each) { return each.first.ends_with(".cmp"); });
  bucket.pass(25 * hour_ns);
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
              here.chunk_bytes});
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
  CHECK(cluster::lacks_replica(files, policy.directory, here.orders));
  REQUIRE(restores(needs_disk));
  files.crash();
  CHECK_FALSE(cluster::lacks_replica(files, policy.directory, here.orders));

  replica_identity who{heir, {{heir}, {}}, std::nullopt};
  who.from_bucket = true;
  const auto opened = open_replica(here.bench.environment(), policy, who);
  REQUIRE(opened);
  CHECK((opened->start.fit && opened->start.current == term{1}));
  CHECK((opened->log->first_record().value == 0 && opened->log->durable_records().value == 2));
}

TEST_CASE("lost logs: the first term rises with the clock, and fits into a leader epoch") {
  constexpr std::uint64_t in_2027_ns = 1'800'000'000 * s_in_ns;
  const auto first = first_term_after_loss(in_2027_ns, term{});
  CHECK(first > term{1'000'000});
  CHECK(first_term_after_loss(in_2027_ns + 60 * s_in_ns, term{}).value > first.value + 10);
  CHECK(first_term_after_loss(0, first) > first);
  CHECK(first_term_after_loss(~std::uint64_t{0}, term{}) < term{1U << 30U});
}

TEST_CASE("lost logs: a log that this node does not copy waits only if the bucket has records") {
  restore_scene here;
  lost_logs logs{here.bucket.loop, here.bucket, here.restored.files};
  lost_log lost{{.log = here.orders}, "data",        "data/lost",
                node_id{2},           here.store_id, std::make_shared<restore_claim>()};
  lost.chunk_bytes = here.chunk_bytes;
  lost.is_copied = false;
  const bool has_records = GENERATE(false, true);
  if (has_records)
    here.upload({"a=1"});
  for (const bool is_down : {false, true}) {
    std::optional<bool> opens;
    lost.done = [&](bool done) { opens = done; };
    here.bucket.fails = [is_down](const store_request&) { return is_down; };
    logs.add(lost);
    here.bucket.pass((has_records ? 60 : 5) * s_in_ns);
    CHECK((opens == !has_records && lost.claim->begins_empty == !has_records));
  }
  CHECK_FALSE(here.restored.files.exists(lost.directory));
}

TEST_CASE("lost logs: a compacted log continues after the highest committed offset") {
  restore_scene here;
  here.upload({"a=1", "b=1"});
  here.source.add_in_transaction({"b=open"});
  const auto end = here.source.input.segments.back().facts.end_offset.value + 9000;
  // An upload needs the outcome, but the segment with the marker is lost.
  here.source.add({"a=2"});
  here.source.roll();
  here.source.end_transaction(true);
  here.source.roll();
  const auto& segments = here.source.input.segments;
  storage::testing::memory_bucket made{here.chunk_bytes, {}};
  REQUIRE(made.upload(here.source.files, {"log", here.orders, {segments[1], segments[2]}, {}, 1}));
  here.bucket.objects[made.objects.begin()->first] = as_text(made.objects.begin()->second);

  const log_request request{{.log = here.orders,
                             .reached = {{}, byte_offset{end}, record_number{200}},
                             .keeps_reached = true,
                             .needs_disk = true},
                            restore_target{here.restored_setup().policy.directory},
                            true,
                            here.chunk_bytes};
  auto& loop = here.bucket.loop;
  REQUIRE(here.run(
      restore_log({loop, {loop, here.bucket, request_class::load}, here.restored.files}, request)));
  CHECK(here.open() == storage::testing::record_texts{"0:a=1", "1:b=1", "3:a=2"});
  CHECK(here.bench.log().durable_records().value == 200);
  CHECK(here.bench.log().durable_end().value == end);
}
