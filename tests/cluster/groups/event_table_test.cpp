// Events keep the offsets that an act has replaced, on every replica and within their bounds.
#include "cluster/groups/event_table.hpp"

#include <catch2/catch.hpp>

#include "cluster/groups/gap_questions.hpp"
#include "cluster/groups/undo_rules.hpp"

using namespace lance;
using namespace lance::cluster;
using wire::group_event_kind;

namespace {

/// The group "g" is at record 100 in partition 0.
struct event_scene {
  event_scene() {
    apply(resets_tracked{});
    apply(gaps_checked{});
    create("g");
    apply(group_offsets_kept{"g", {position(100)}});
  }
  static topic_partition at(std::uint32_t partition) { return {topic_id{1}, partition}; }
  static partition_offset position(std::uint64_t record, std::uint32_t partition = 0) {
    return {at(partition), byte_offset{10 * record}, record_number{record}, 3U, "note"};
  }
  void apply(const group_entry& entry) {
    const auto bytes = encode(entry);
    REQUIRE(is_group_entry(std::to_integer<std::uint8_t>(bytes[1])));
    REQUIRE(table.apply(decode_group(bytes).value()));
  }
  void create(const std::string& name) { apply(classic_changed{name, 1, {.generation = 1}}); }
  void reset(std::vector<partition_offset> offsets) {
    apply(offsets_reset{"g", "ann", ++now_ms, std::move(offsets)});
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
    REQUIRE(next.memory_bytes() == previous.memory_bytes());
    table = std::move(next);
  }
  [[nodiscard]] const stored_event& last() const { return *table.events().last_with_offsets("g"); }

  group_table table;
  std::uint64_t now_ms = 1'000;
};

} // namespace

TEST_CASE_METHOD(event_scene, "events: a reset keeps the previous offsets, also if it runs twice") {
  for (int run = 0; run < 2; ++run) {
    reset({position(40), position(7, 1)});
    change_coordinator();
    REQUIRE(table.events().of("g").size() == 1);
    CHECK(std::tuple{last().by, last().repeated, last().unread} == std::tuple{"ann", 60U, 0U});
    CHECK(last().offsets.at(0).former == position(100));
    CHECK_FALSE(last().offsets.at(1).existed);
  }
  reset({position(100)});
  CHECK(last().undoes);
  CHECK(table.find("g")->gaps.records() == 0);
  reset({position(40)}); // The same reset harms again.
  CHECK_FALSE(last().undoes);
}

TEST_CASE_METHOD(event_scene, "events: a skip that is repeated after its undo counts again") {
  for (int run = 0; run < 2; ++run) {
    reset({position(180)});
    CHECK(last().unread == 80);
    reset({position(100)});
    CHECK(last().undoes);
  }
}

TEST_CASE_METHOD(event_scene, "events: an undo reverts one reset, and hides no other") {
  reset({position(0)});
  reset({position(180)});
  reset({position(0)});
  const auto events = table.events().of("g");
  CHECK((!was_undone(events[0], events) && was_undone(events[1], events)));
  CHECK(undo_target(table, "g") == events.data());
  reset({position(100)});
  CHECK(last().undoes);
  reset({position(180)});
  reset({position(0)});
  CHECK_FALSE(last().undoes);
}

TEST_CASE_METHOD(event_scene, "events: restoring one of two partitions is no undo") {
  apply(group_offsets_kept{"g", {position(100, 1)}});
  const auto moved_to = GENERATE(40U, 180U);
  reset({position(moved_to), position(moved_to, 1)});
  reset({position(100)});
  CHECK_FALSE(last().undoes);
  CHECK(undo_target(table, "g") == &last());
  reset({position(moved_to)});
  CHECK(last().undoes);
  const auto events = table.events().of("g");
  CHECK_FALSE(was_undone(events[0], events));
  CHECK(undo_target(table, "g") == events.data());
}

TEST_CASE_METHOD(event_scene, "events: an undo may omit a partition that was read again") {
  apply(group_offsets_kept{"g", {position(100, 1)}});
  reset({position(40), position(40, 1)});
  apply(group_offsets_kept{"g", {position(120, 1)}});
  reset({position(100)});
  CHECK(last().undoes);
}

TEST_CASE_METHOD(event_scene, "events: a skip over fetched records leaves a doubtful gap") {
  reset({position(180)});
  auto seen = last();
  seen.unread = 0;
  apply(event_noted{seen});
  change_coordinator();
  CHECK(last().unread == 0);
  REQUIRE(table.find("g")->gaps.records() == 80);
  CHECK(table.find("g")->gaps.gaps().front()->certainty == gap_certainty::likely_read);
}

TEST_CASE_METHOD(event_scene, "events: only a full entry is continued by the next") {
  std::vector<partition_offset> full;
  full.reserve(commit_offsets_max);
  for (std::uint32_t partition = 0; partition < commit_offsets_max; ++partition)
    full.push_back(position(130, partition));
  reset(full);
  reset({position(5, 1'000)});
  CHECK(last().offsets.size() == 1'001);
  CHECK(last().unread == 30);
  change_coordinator();
  reset({position(5, 1'001)});
  CHECK(last().offsets.size() == 1);
}

TEST_CASE_METHOD(event_scene, "events: an expiry spares a group that was used meanwhile") {
  apply(groups_discarded{group_event_kind::expired, "", now_ms, {"g"}});
  REQUIRE(table.find("g") != nullptr);
  CHECK(table.events().of("g").empty());
  apply(habits_noted{"g", {group_pace::regular, {{"orders", 60}}}});
  apply(groups_idle{{}, false, {"g"}});
  change_coordinator();
  apply(groups_discarded{group_event_kind::expired, "", now_ms, {"g"}});
  change_coordinator();
  CHECK(table.memory_bytes() == 0);
  CHECK(last().offsets.at(0).former == position(100));
  apply(topic_discarded{topic_id{2}, "other", now_ms + event_table::kept_ms + 1});
  CHECK(table.events().memory_bytes() == 0);
}

TEST_CASE_METHOD(event_scene, "events: a flood of expiries stays bounded, and spares a reset") {
  reset({position(40)});
  for (int round = 0; round < 15; ++round) {
    std::vector<std::string> names;
    for (int group = 0; group < 1'000; ++group) {
      const auto& name = names.emplace_back("once-" + std::to_string(1'000 * round + group));
      (void)table.apply(classic_changed{name, 1, {}});
      (void)table.apply(group_offsets_kept{name, {position(1)}});
    }
    apply(groups_idle{{}, false, names});
    apply(groups_discarded{group_event_kind::expired, "", now_ms, names});
    REQUIRE(table.events().memory_bytes() <= event_table::bytes_max);
  }
  CHECK(table.events().of("once-0").empty());
  CHECK(table.events().of("once-14999").size() == 1);
  CHECK(last().repeated == 60);
  change_coordinator();
}

TEST_CASE_METHOD(event_scene, "events: each group of a deleted wide topic keeps its event") {
  std::vector<partition_offset> offsets;
  offsets.reserve(1'000);
  for (std::uint32_t partition = 0; partition < 1'000; ++partition)
    offsets.push_back(position(5, partition));
  for (int group = 0; group < 50; ++group) {
    create("wide-" + std::to_string(group));
    REQUIRE(table.apply(group_offsets_kept{"wide-" + std::to_string(group), offsets}));
  }
  apply(topic_discarded{topic_id{1}, "orders", now_ms});
  CHECK(table.events().memory_bytes() <= event_table::bytes_max);
  REQUIRE(table.events().groups().size() == 51);
  CHECK(table.events().of("wide-0").front().truncated);
  CHECK(table.events().of("wide-9").front().offsets.size() == 1'000);
  change_coordinator();
}

TEST_CASE_METHOD(event_scene, "gaps: only later members can pass over records after a start") {
  const bool same_members = GENERATE(true, false);
  const std::uint64_t first_commit = GENERATE(20U, 80U);
  apply(starts_noted{"g", 0, {{at(1), 50, 1}}});
  apply(starts_noted{"g", 0, {{at(1), 70, 1}}}); // The first assignment counts.
  change_coordinator();
  CHECK_FALSE(question_about(*table.find("g"), at(1), 2, true)); // It may never commit.
  if (!same_members)
    apply(classic_changed{"g", 2, {.generation = 2}});
  apply(committer_changed{"g", committer_kind::kafka});
  apply(group_offsets_kept{"g", {position(first_commit, 1)}});
  const auto asked = question_about(*table.find("g"), at(1), 2, true).value();
  gap_check seen{.sample = asked.sample, .end = 90};
  const wire::reader_tag reader = wire::tag_of_reader("app", "host");
  if (needs_sent(asked, seen))
    trace(seen, asked, {{reader}, true},
          std::array{wire::sent_range{reader, 75, 90}, wire::sent_range{}});
  apply(gaps_checked{now_ms, {{"g", seen}}});
  CHECK(table.find("g")->gaps.records() == (!same_members && first_commit == 80 ? 25 : 0));
  CHECK(table.find("g")->gaps.starts().empty());
  change_coordinator();
}
