#include "cluster/groups/gap_book.hpp"

#include <catch2/catch.hpp>

#include "cluster/groups/gap_questions.hpp"

using namespace lance;
using namespace lance::cluster;

namespace {

constexpr topic_partition gap_place{topic_id{1}, 0};
constexpr auto gap_reader = wire::tag_of_reader("billing", "10.0.0.1");

// The group has no members, and has committed record 10 of a log with 100 records.
struct gap_story {
  gap_story() {
    REQUIRE(table.apply(gaps_checked{}));
    REQUIRE(table.apply(classic_changed{"g", 1, {.generation = 2}}));
    commit(10);
  }
  [[nodiscard]] const gap_book& book() const { return table.find("g")->gaps; }
  static std::vector<partition_offset> at(std::uint64_t record) {
    return {{gap_place, byte_offset{record}, record_number{record}}};
  }
  void commit(std::uint64_t record) { REQUIRE(table.apply(group_offsets_kept{"g", at(record)})); }
  void reset(std::uint64_t record) {
    REQUIRE(table.apply(offsets_reset{"g", "ann", 7, at(record)}));
  }
  // Returns whether the check was worth an entry.
  bool look(gap_check seen) {
    const auto asked = question_about(*table.find("g"), gap_place, 1, false).value();
    seen.sample = asked.sample;
    if (!is_worth_an_entry(asked, seen))
      return false;
    REQUIRE(table.apply(gaps_checked{5, {{"g", seen}}}));
    return true;
  }
  // The start has passed the group, whose consumer has then committed record 100.
  void overtake(const std::vector<wire::sent_range>& sent) {
    REQUIRE(table.apply(committer_changed{"g", committer_kind::kafka}));
    look({.end = 20});
    commit(100);
    const auto asked = question_about(*table.find("g"), gap_place, 1, false).value();
    gap_check seen{.sample = asked.sample, .start = 30, .end = 100, .passed = true};
    REQUIRE(needs_sent(asked, seen));
    trace(seen, asked, {{gap_reader}, true}, sent);
    REQUIRE(table.apply(decode_group(encode(group_entry{gaps_checked{5, {{"g", seen}}}})).value()));
  }
  group_table table;
};

} // namespace

TEST_CASE("gaps: records that were written after the last member left are certainly unread") {
  gap_story story;
  story.look({.end = 100});
  story.look({.start = 150, .end = 200, .deleted = 20});
  const auto gaps = story.book().gaps();
  REQUIRE(gaps.size() == 3);
  CHECK(gaps[0]->cause == gap_cause::delete_records);
  CHECK(gaps[1]->range == gap_range{20, 100});
  CHECK(gaps[1]->certainty == gap_certainty::perhaps_read);
  CHECK(gaps[2]->cause == gap_cause::retention);
  CHECK(gaps[2]->certainty == gap_certainty::unread);
  CHECK(story.book().records() == 140);
  CHECK_FALSE(story.look({.start = 150, .end = 300}));
}

TEST_CASE("gaps: deleted markers behind the position are no gap") {
  gap_story story;
  story.look({.end = 12, .next = 12});
  CHECK_FALSE(story.look({.end = 12, .next = 12}));
  story.look({.start = 12, .end = 12});
  CHECK(story.book().records() == 0);
}

TEST_CASE("gaps: a reset names its author, and its gap ends when the group reads the records") {
  gap_story story;
  story.reset(50);
  REQUIRE(story.book().gaps().size() == 1);
  CHECK(story.book().gaps()[0]->by == "ann");
  story.reset(0);
  story.reset(50);
  CHECK(story.book().records() == 40);
  story.reset(10);
  story.commit(45);
  story.look({.end = 100});
  CHECK(story.book().records() == 5);
}

TEST_CASE("gaps: an overtaken consumer that resumes at the start misses only deleted records") {
  gap_story story;
  story.overtake({{gap_reader, 0, 15}, {gap_reader, 30, 100}, {}});
  REQUIRE(story.book().gaps().size() == 1);
  CHECK(story.book().gaps()[0]->range == gap_range{15, 30});
}

TEST_CASE("gaps: the reader of another group does not hide a jump to the end") {
  gap_story story;
  story.overtake({{wire::tag_of_reader("audit", "10.0.0.1"), 0, 100}, {gap_reader, 90, 100}, {}});
  const auto gaps = story.book().gaps();
  REQUIRE(gaps.size() == 2);
  CHECK(gaps[1]->range == gap_range{30, 90});
  CHECK(gaps[1]->cause == gap_cause::latest);
  CHECK(gaps[1]->certainty == gap_certainty::unread);
}

TEST_CASE("gaps: a jump to the end raises no warning if the leader cannot be sure of it") {
  const bool is_new_leader = GENERATE(false, true);
  gap_story story;
  if (is_new_leader)
    story.overtake({{wire::unnamed_reader, 100, 100}});
  else
    story.overtake({{wire::tag_of_reader("billing", "10.9.9.9"), 30, 100}, {}});
  const auto gaps = story.book().gaps();
  REQUIRE(gaps.size() == 2);
  CHECK(gaps[1]->cause == gap_cause::latest);
  CHECK_FALSE(gaps[1]->is_alarming());
}

TEST_CASE("gaps: a reset beyond the end passes over only the records that exist") {
  gap_story story;
  story.reset(1'000);
  story.look({.end = 100, .set_back = true});
  CHECK(story.book().records() == 90);
}

TEST_CASE("gaps: a log that is set back has lost its last records") {
  gap_story story;
  story.look({.end = 100});
  story.look({.end = 60, .set_back = true});
  REQUIRE(story.book().gaps().size() == 1);
  CHECK(story.book().gaps()[0]->cause == gap_cause::lost_log);
  CHECK(story.book().gaps()[0]->range == gap_range{60, 100});
}

TEST_CASE("gaps: a snapshot restores the book, and changes nothing in a complete table") {
  gap_story story;
  story.reset(20);
  story.look({.start = 50, .end = 100});
  for (auto copy : {group_table{}, story.table}) {
    for (const auto& each : story.table.snapshot())
      REQUIRE(copy.apply(decode_group(each).value()));
    CHECK(copy == story.table);
    CHECK(copy.memory_bytes() == story.table.memory_bytes());
  }
  REQUIRE(story.table.apply(group_removed{"g"}));
  CHECK(story.table.memory_bytes() == 0);
}

TEST_CASE("gaps: a full list merges or drops ranges, and keeps the count") {
  const std::uint32_t partitions = GENERATE(1U, 3U, 1'000U);
  gap_list list;
  for (std::uint32_t i = 0; i < 1'000; ++i)
    list.add({.at = {topic_id{1}, i % partitions},
              .range = {std::uint64_t{10} * i, std::uint64_t{10} * i + 3},
              .cause = gap_cause::retention,
              .time_ms = i + 1});
  CHECK(list.gaps().size() == gap_list::gaps_max);
  CHECK(list.records() == 3'000);
  CHECK(list.gaps().front().is_merged() == (partitions < 1'000));
  CHECK_FALSE(list.gaps().back().is_merged());
}
