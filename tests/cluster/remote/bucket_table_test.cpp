#include "cluster/remote/bucket_table.hpp"

#include <catch2/catch.hpp>

#include "cluster/remote/bucket_note.hpp"
#include "cluster/remote/reported_starts.hpp"
#include "storage/disk/small_files.hpp"
#include "tests/cluster/raw_bytes.hpp"
#include "tests/cluster/remote/kept_bucket.hpp"
#include "tests/sim/sim_disk.hpp"
#include "wire/checksum.hpp"

namespace lance::cluster::remote::bucket_table_test {

constexpr uuid some_store{std::byte{9}};

TEST_CASE("bucket table: the entries have their documented bytes") {
  const std::vector<std::pair<bucket_entry, std::vector<std::byte>>> golden{
      {ownership_kept{some_store, 2, bucket_hold::copied, {3, first_partition_log + 4}},
       raw({1, 0x38, 9, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,   0,
            2, 0,    0, 0, 0, 0, 0, 0, 2, 3, 0, 0, 0, 4, 0, 0, 0x80})},
      {folders_kept{log_id{5}, log_id{6}}, raw({1, 0x39, 5, 0, 0, 0, 6, 0, 0, 0})},
      {older_objects_kept{log_id{5}, batch_number{7}},
       raw({1, 0x3a, 5, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0})},
      {uploaded_end_kept{log_id{5}, batch_number{7}, record_number{8}},
       raw({1, 0x2d, 5, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 8, 0, 0, 0, 0, 0, 0, 0})},
      {kept_objects_given_up{}, raw({1, 0x3b})},
      {first_record_kept{log_id{5}, record_number{8}},
       raw({1, 0x3c, 5, 0, 0, 0, 8, 0, 0, 0, 0, 0, 0, 0})}};
  for (auto [entry, bytes] : golden) {
    CHECK(encode(entry) == bytes);
    CHECK(decode_bucket_entry(bytes) == entry);
    bytes.emplace_back();
    CHECK_FALSE(decode_bucket_entry(bytes));
  }
  CHECK_FALSE(decode_bucket_entry(encode(ownership_kept{{}, 1})));
  CHECK_FALSE(decode_bucket_entry(encode(folders_kept{log_id{6}, log_id{6}})));
}

TEST_CASE("bucket table: a loss raises the epoch, and an earlier plan cannot lower it") {
  testing::meta_tables tables;
  const log_id log{tables.create("a")};
  const ownership_kept claimed{some_store, 1};
  tables.accept(encode(claimed));
  auto row = *tables.places.find(log);
  const auto epoch_after = [&](log_placement next) {
    row = std::move(next);
    tables.accept(encode(log_placed{row}));
    return tables.table.ownership().epoch;
  };
  tables.accept(encode(first_record_kept{log, record_number{9}}));
  CHECK(epoch_after(with_replicas(row, {node_id{2}})) == 1);
  CHECK(tables.table.first_record(log) == record_number{9});
  row.lost = row.leaving;
  CHECK(epoch_after(row) == 2);
  // The remaining replica reports its own deletion, which a restore of the whole log then needs.
  CHECK(tables.table.first_record(log) == record_number{});
  tables.accept(encode(first_record_kept{log, record_number{4}}));
  CHECK(epoch_after(row) == 2);
  row.replicas = row.created = {node_id{3}};
  CHECK(epoch_after(row) == 3);
  CHECK(tables.table.first_record(log) == record_number{4});
  tables.accept(encode(group_logs_recovered{1}));
  CHECK(tables.table.ownership().epoch == 4);
  CHECK(tables.apply(encode(claimed)).error().code == errc::fenced);
}

TEST_CASE("bucket table: a declared loss keeps the deletion of a log with recorded uploads") {
  testing::meta_tables tables;
  const log_id log{tables.create("a")};
  const record_number deleted{50};
  tables.accept(encode(ownership_kept{some_store, 1}));
  tables.accept(encode(uploaded_end_kept{log, batch_number{5}, record_number{50}}));
  tables.accept(encode(first_record_kept{log, deleted}));
  auto row = with_replicas(*tables.places.find(log), {node_id{2}});
  row.lost = row.leaving;
  tables.accept(encode(log_placed{row}));
  CHECK(tables.table.first_record(log) == deleted);
}

TEST_CASE("reported starts: a replica that is lost after its report does not count") {
  testing::meta_tables tables;
  const log_id log{tables.create("a")};
  auto row = with_replicas(*tables.places.find(log), {node_id{2}});
  tables.accept(encode(log_placed{row}));
  const wire::start_report of_leaving{log, batch_number{7}, record_number{9}};
  const wire::start_report of_remaining{log, batch_number{}, record_number{4}};
  reported_starts starts;
  starts.add(node_id{1}, of_leaving);
  starts.add(node_id{2}, of_remaining);
  CHECK(reported_starts{starts}.take(tables.places) == of_leaving);

  row.lost = row.leaving;
  tables.accept(encode(log_placed{row}));
  CHECK(starts.take(tables.places) == of_remaining);
  CHECK(starts.empty());
}

TEST_CASE("bucket table: the starts of a single node survive its replay and its snapshot") {
  testing::meta_tables running;
  const log_id log{running.create("a")};
  const auto plan = [&](std::uint64_t start, std::uint64_t record) {
    return plan_reported_start(running.table, running.places, log, batch_number{start},
                               record_number{record});
  };
  encoded_entries journal;
  for (const std::uint64_t start : {5U, 9U})
    for (const auto& each : plan(start, 10 * start)) {
      running.accept(each);
      journal.push_back(each);
    }
  CHECK(plan(7, 70).empty());

  auto snapshot = running.places.snapshot();
  std::ranges::copy(running.table.snapshot(), std::back_inserter(snapshot));
  for (const auto& entries : {journal, snapshot}) {
    testing::meta_tables replayed; // The journal has no entry for the placement of partition 0.
    replayed.apply(running.topics.snapshot());
    replayed.apply(entries);
    CHECK(replayed.places.start_of(log).value == 9);
    CHECK(replayed.table.first_record(log).value == 90);
  }
  running.remove(log.value);
  CHECK(running.table == bucket_table{});
  CHECK_FALSE(running.apply(journal.front()));
}

TEST_CASE("bucket table: an uploaded end only advances, and counts until its records are deleted") {
  testing::meta_tables tables;
  const log_id log{tables.create("a")};
  const uploaded_end_kept reported{log, batch_number{5}, record_number{50}};
  tables.apply(plan_reported_upload(tables.table, tables.places, reported));
  CHECK(plan_reported_upload(tables.table, tables.places, reported).empty());
  CHECK(plan_reported_upload(tables.table, tables.places, {log}).empty());
  tables.accept(encode(uploaded_end_kept{log, batch_number{3}, record_number{30}}));
  CHECK(tables.table.snapshot() == encoded_entries{encode(reported)});
  batch_number start{4};
  CHECK(tables.table.uploaded_end(log, start) == reported.record);
  SECTION("retention") {
    start = reported.batch;
  }
  SECTION("DeleteRecords") {
    tables.accept(encode(first_record_kept{log, reported.record}));
  }
  SECTION("the deletion of the topic") {
    tables.remove(log.value);
  }
  SECTION("the operator's decision") {
    tables.accept(encode(uploaded_end_kept{log}));
  }
  CHECK(tables.table.uploaded_end(log, start) == record_number{});
}

TEST_CASE("state object: key and bytes are as documented, and any damage is found") {
  const state_key key{some_store, log_id{internal_logs + 12}, 2, byte_offset{3}};
  const std::string text = "state/09000000-0000-0000-0000-000000000000/__groups-12/"
                           "00000000000000000002-00000000000000000003";
  CHECK(text_of(key) == text);
  CHECK(parse_state_key(text) == key);
  CHECK_FALSE(parse_state_key(text + ".bak"));
  CHECK_FALSE(parse_state_key("state/"));

  const state_object state{key, 4, {raw({1, 0x3b})}};
  auto bytes =
      raw({'L', 'N', 'C', 'S', 'T', 'A', 'T', 'E', 1, 0,    0,    0, 9, 0, 0, 0, 0, 0, 0, 0,   0,
           0,   0,   0,   0,   0,   0,   0,   12,  0, 0xff, 0xff, 2, 0, 0, 0, 0, 0, 0, 0, 3,   0,
           0,   0,   0,   0,   0,   0,   4,   0,   0, 0,    0,    0, 0, 0, 2, 0, 0, 0, 1, 0x3b});
  const auto sum = wire::castagnoli(bytes);
  for (const unsigned shift : {0U, 8U, 16U, 24U})
    bytes.push_back(static_cast<std::byte>(sum >> shift));
  CHECK(encode(state) == bytes);
  CHECK(decode_state(bytes, key) == state);
  CHECK_FALSE(decode_state(bytes, {some_store, meta_state_log, 2, byte_offset{3}}));
  for (auto& each : bytes) {
    each ^= std::byte{1};
    CHECK_FALSE(decode_state(bytes, key));
    each ^= std::byte{1};
  }
}

TEST_CASE("bucket note: a copy stays one across starts, until the store has another id") {
  sim::sim_disk files;
  const std::string directory = "data";
  REQUIRE(files.make_directories(directory));
  const auto is_copy_at_start = [&](bool copied, const uuid& store) {
    if (copied)
      REQUIRE(bucket_note(files, directory).mark_as_copy());
    bucket_note note{files, directory};
    REQUIRE(note.follow(store));
    return note.is_copy();
  };
  constexpr uuid adopted{std::byte{10}};
  CHECK_FALSE(
      is_copy_at_start(true, some_store)); // The directory had no bucket when it was copied.
  CHECK(is_copy_at_start(true, some_store));
  CHECK(is_copy_at_start(false, some_store));
  CHECK_FALSE(is_copy_at_start(false, adopted));
  REQUIRE(storage::write_file_atomically(files, directory + "/bucket", as_bytes("torn")));
  CHECK(is_copy_at_start(false, adopted));
  CHECK_FALSE(is_copy_at_start(false, some_store));
}

TEST_CASE("ChangeBucket: the request needs a known action") {
  const wire::bucket_change asked{wire::bucket_action::give_up, true};
  CHECK(encode(asked) == R"({"action":"give_up","dry_run":true})");
  CHECK(wire::decode_change_bucket(as_bytes(encode(asked))) == asked);
  for (const std::string wrong : {"{}", R"({"action":"all"})", R"({"action":"adopt","dry":true})"})
    CHECK_FALSE(wire::decode_change_bucket(as_bytes(wrong)));
}

} // namespace lance::cluster::remote::bucket_table_test
