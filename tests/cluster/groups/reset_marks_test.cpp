// A reset mark shows that an offset has moved back, also after the group has caught up.
#include <catch2/catch.hpp>

#include "cluster/groups/group_table.hpp"
#include "tests/wire/vectors.hpp"

using namespace lance;
using namespace lance::cluster;

namespace {

/// The group "g" is at record 100 in two partitions.
struct reset_mark_scene {
  static constexpr topic_partition input{topic_id{1}, 0};
  static constexpr topic_partition other{topic_id{1}, 1};

  reset_mark_scene() {
    apply(resets_tracked{});
    create();
    apply(group_offsets_kept{"g", {position(100), position(100, other)}});
  }
  static partition_offset position(std::uint64_t record, topic_partition at = input) {
    return {at, byte_offset{10 * record}, record_number{record}};
  }
  void apply(const group_entry& entry) {
    const auto bytes = encode(entry);
    REQUIRE(is_group_entry(std::to_integer<std::uint8_t>(bytes[1])));
    REQUIRE(table.apply(decode_group(bytes).value()));
  }
  void create() { apply(classic_changed{"g", 1, {}}); }
  void commit(const partition_offset& offset) { apply(group_offsets_kept{"g", {offset}}); }
  void transact(std::uint64_t record, bool commits) {
    apply(offsets_pending{"g", {7, 1}, 0, {position(record)}});
    apply(offsets_settled{"g", {7, 1}, commits});
  }
  /// The next coordinator starts from a snapshot, which changes nothing on the other replicas.
  void change_coordinator() {
    const auto previous = table;
    group_table next;
    for (const auto& bytes : previous.snapshot()) {
      REQUIRE(next.apply(decode_group(bytes).value()));
      apply(decode_group(bytes).value());
      REQUIRE(table == previous);
    }
    REQUIRE(next == previous);
    table = std::move(next);
    apply(resets_tracked{});
  }
  [[nodiscard]] std::uint32_t mark(topic_partition at = input) const {
    return table.groups().at("g").offsets.at(at).reset_mark;
  }

  group_table table;
};

} // namespace

TEST_CASE_METHOD(reset_mark_scene, "reset marks: change however an offset moves back") {
  const auto before = mark();
  change_coordinator();
  SECTION("a commit of Kafka") {
    commit(position(99));
  }
  SECTION("a negative commit") {
    commit({input, {}, record_number{~std::uint64_t{0}}});
  }
  SECTION("a member's commit in bytes") {
    const member_number member{1};
    group_row row;
    row.name = "g";
    row.revision = row.generation = 2;
    row.next_member = member_number{2};
    row.members.push_back({member, 1, false, 1000, "a", {input.topic}});
    row.places.push_back({input, member, member, 2});
    apply(group_changed{row});
    apply(group_offsets_committed{"g", member, 2, {{input, byte_offset{990}}}});
  }
  SECTION("a commit in bytes after an unplaced one") {
    commit({.at = input, .offset = {}, .record = record_number{100}, .unplaced = true});
    commit({input, byte_offset{990}});
  }
  SECTION("an operator's reset") {
    apply(offsets_reset{"g", "ann", 1, {position(0)}});
  }
  SECTION("a transaction") {
    transact(50, true);
  }
  SECTION("a mirror") {
    apply(offsets_copied{"g", {}, true, {position(50)}});
  }
  SECTION("a deleted offset") {
    apply(positions_removed{"g", {input}});
  }
  SECTION("a recreated group") {
    apply(group_removed{"g"});
    change_coordinator();
    create();
  }
  commit(position(100));
  change_coordinator();
  CHECK(mark() != before);
}

TEST_CASE_METHOD(reset_mark_scene, "reset marks: stay while an offset only advances") {
  const auto before = mark();
  commit(position(100));
  transact(50, false);
  transact(110, true);
  commit({.at = input, .offset = {}, .record = record_number{120}, .unplaced = true});
  change_coordinator();
  apply(offsets_reset{"g", "ann", 1, {position(130), position(0, other)}});
  commit({input, byte_offset{1400}});
  CHECK(mark() == before);
}

TEST_CASE_METHOD(reset_mark_scene, "reset marks: snapshots have them only after the first entry") {
  table = group_table{};
  create();
  commit(position(100));
  commit(position(50));
  auto expected = table.snapshot();
  apply(resets_tracked{});
  commit(position(0));
  commit(position(50));
  expected.push_back(wire::test::from_hex("016e016701000000010000000000000001000000"));
  expected.push_back(wire::test::from_hex("016d01000000"));
  CHECK(table.snapshot() == expected);
}
