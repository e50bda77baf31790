#include "storage/compaction/plan.hpp"

#include "tests/storage/compaction/keyed_segments.hpp"

namespace lance::storage::testing {

namespace {

// The log has a compacted part of batch 1, which has two tombstones. Batch n has the time n
// seconds.
struct planned_log : keyed_segments {
  planned_log() {
    add({std::string{"a="}.append(1000, 'v'), "b", "c"});
    roll();
    REQUIRE(compact());
  }
  void add_segment() {
    add({"d=1"});
    roll();
  }
  [[nodiscard]] std::vector<aging_segment> aging() const {
    std::vector<aging_segment> all(input.segments.size());
    for (std::size_t at = 0; at < all.size(); ++at)
      all[at].facts = input.segments[at].facts;
    return all;
  }
  [[nodiscard]] compaction_plan plan(std::size_t closed) const {
    return plan_compaction(input.list, aging(), closed, bounds, settings, now);
  }
  [[nodiscard]] compaction_ages ages() const {
    return compaction_ages_of(aging(), true, settings, now);
  }

  wire::compaction_settings settings;
  compaction_bounds bounds{.limit = batch_number{3}};
  moment now{10 * s_in_ns, 10 * s_in_ns};
};

} // namespace

TEST_CASE("compaction plan: says what dirty records wait for") {
  using state = wire::compaction_state;
  planned_log given;
  CHECK(given.plan(0).state == state::clean);
  given.add_segment();
  CHECK(given.plan(0).state == state::open_segment);
  CHECK(given.plan(0).dirty_bytes == given.input.segments[0].facts.file_bytes);
  CHECK(given.plan(1).state == state::dirty_ratio);
  given.bounds.limit = batch_number{2};
  CHECK(given.plan(1).state == state::replica);
  given.settings.min_lag_ns = 9 * s_in_ns;
  CHECK(given.plan(1).state == state::min_lag);
}

TEST_CASE("compaction plan: restored files wait for min.compaction.lag.ms") {
  planned_log given;
  given.settings.min_lag_ns = 12 * s_in_ns;
  CHECK(given.plan(0).state == wire::compaction_state::clean);
  given.input.list.clean_end = given.input.list.mapped_end = record_number{};
  given.bounds.deleted_before = record_number{1};
  CHECK(given.plan(0).state == wire::compaction_state::min_lag);
  CHECK(given.plan(0).due_in_ns == 3 * s_in_ns);
  given.now = {13 * s_in_ns, 13 * s_in_ns};
  CHECK(given.plan(0).due());
}

TEST_CASE("compaction plan: each cause makes a pass due, and that pass ends it") {
  planned_log given;
  given.add_segment();
  auto limit = given.bounds.limit;
  SECTION("the dirty ratio") {
    given.settings.min_dirty_ratio = 0.1;
  }
  SECTION("a disk above its warning") {
    given.bounds.urgent = true;
  }
  SECTION("the longest lag") {
    given.settings.max_lag_ns = 8 * s_in_ns;
  }
  SECTION("a full key map") {
    given.input.list.clean_end = record_number{1};
  }
  SECTION("an interrupted pass") {
    given.input.list.mapped_end = record_number{4};
  }
  SECTION("tombstones") {
    given.input.horizon = given.bounds.horizon = record_number{3};
    limit = batch_number{2};
  }
  SECTION("DeleteRecords") {
    given.input.deleted_before = given.bounds.deleted_before = record_number{1};
    given.settings.min_dirty_ratio = 1;
    limit = batch_number{2};
  }
  const auto plan = given.plan(1);
  CHECK(plan.due());
  CHECK(plan.limit == limit);
  given.input.limit = limit;
  REQUIRE(given.compact());
  CHECK_FALSE(given.plan(given.input.segments.size()).due());
}

TEST_CASE("compaction plan: ages bound the limit, end the active segment, and name the next look") {
  planned_log given;
  for (int each = 0; each < 3; ++each)
    given.add_segment();
  CHECK(given.ages().old_end == batch_number{4});
  given.settings.min_lag_ns = 8 * s_in_ns;
  CHECK(given.ages().old_end == batch_number{3});
  CHECK(given.ages().changes_in_ns == s_in_ns);

  given.settings = {.max_lag_ns = 8 * s_in_ns};
  CHECK(given.ages().overdue);
  CHECK_FALSE(given.ages().end_active);
  CHECK(given.ages().changes_in_ns == 2 * s_in_ns);
  given.settings.segment_ns = 6 * s_in_ns;
  CHECK(given.ages().end_active);
}

TEST_CASE("compaction plan: control batches alone leave a log idle") {
  planned_log given;
  given.settings = {.max_lag_ns = 1, .min_dirty_ratio = 0};
  given.add_payload(as_bytes("term"), 0, batch_flag::control);
  given.roll();
  CHECK(given.plan(1).state == wire::compaction_state::clean);
  CHECK_FALSE(given.ages().end_active);
  CHECK_FALSE(given.ages().changes_in_ns);
}

} // namespace lance::storage::testing
