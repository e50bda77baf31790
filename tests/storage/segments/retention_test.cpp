#include "storage/segments/retention.hpp"

#include <vector>

#include <catch2/catch.hpp>

using namespace lance;
using namespace lance::storage;

namespace {

constexpr moment at(std::uint64_t wall_s, std::uint64_t elapsed_s) {
  return {wall_s * s_in_ns, elapsed_s * s_in_ns};
}
constexpr auto present = at(1'000, 1'000);

// Segments of ten batches each, one behind the other.
struct shape {
  std::uint64_t first_s; // append times
  std::uint64_t last_s;
  std::uint64_t bytes;
};

std::vector<aging_segment> segments(const std::vector<shape>& shapes) {
  std::vector<aging_segment> made;
  for (const auto& each : shapes) {
    segment_facts facts;
    facts.id = {batch_number{1 + made.size() * 10}, each.first_s * s_in_ns};
    facts.last_ns = facts.last_elapsed_ns = each.last_s * s_in_ns;
    facts.first_elapsed_ns = facts.id.first_ns;
    facts.file_bytes = each.bytes;
    facts.batches = 10;
    facts.end_offset = byte_offset{each.bytes};
    made.push_back({facts, {}});
  }
  return made;
}

// All but the last are closed; everything is committed.
retention_plan plan(const std::vector<shape>& shapes, const retention_policy& policy,
                    batch_number committed = batch_number{1'000'000}) {
  const auto facts = segments(shapes);
  return plan_retention(facts, facts.size() - 1, true, policy, committed, present);
}

retention_policy age(std::uint64_t seconds) {
  return retention_of(seconds, 0);
}
retention_policy size(std::uint64_t bytes) {
  return retention_of(0, bytes);
}

} // namespace

TEST_CASE("retention: what goes, by age and by size", "[retention]") {
  const std::vector<shape> log{{0, 100, 50}, {100, 200, 50}, {200, 900, 50}, {900, 990, 20}};
  struct row {
    retention_policy policy;
    retention_plan expected;
  };
  const std::vector<row> table{
      {{}, {0, false}},                     // 0 is unlimited
      {age(1000), {0, false}},              // the oldest has its age at 1100
      {age(900), {1, false}},               // to the nanosecond
      {age(800), {2, false}},               // its last batch counts, not its first
      {age(101), {2, false}},               //
      {age(100), {3, true}},                // the active one began then; it is ended
      {age(11), {3, true}},                 // and goes once it is closed
      {size(170), {0, false}},              // exactly as large
      {size(169), {1, false}},              // one byte too many takes a segment
      {size(120), {1, false}},              //
      {size(70), {2, false}},               //
      {size(20), {3, false}},               // the active one alone keeps it
      {size(19), {3, true}},                // it does not
      {{101 * s_in_ns, 60}, {3, false}},    // whichever asks for more
      {{800 * s_in_ns, 1'000}, {2, false}}, //
  };
  for (const auto& row : table) {
    INFO("age " << row.policy.max_age_ns << " bytes " << row.policy.max_bytes);
    CHECK(plan(log, row.policy).drop == row.expected.drop);
    CHECK(plan(log, row.policy).end_active == row.expected.end_active);
  }
}

TEST_CASE("retention never passes the committed end", "[retention]") {
  const std::vector<shape> log{{0, 1, 50}, {1, 2, 50}, {2, 3, 50}};
  CHECK(plan(log, age(1), batch_number{11}).drop == 1);
  CHECK(plan(log, age(1), batch_number{20}).drop == 1); // whole segments only
  CHECK(plan(log, age(1), batch_number{21}).drop == 2);
  CHECK(plan(log, size(1), batch_number{10}).drop == 0);
}

TEST_CASE("retention drops from the front only", "[retention]") {
  // The clock went back and forth: a young segment in front keeps the older ones behind it.
  CHECK(plan({{0, 999, 50}, {0, 1, 50}, {999, 999, 50}}, age(100)).drop == 0);
}

TEST_CASE("retention: a log without an active segment may go whole", "[retention]") {
  const auto facts = segments({{0, 1, 50}, {1, 2, 50}});
  CHECK(plan_retention(facts, 2, false, age(10), batch_number{21}, present) ==
        retention_plan{2, false});
  CHECK(plan_retention({}, 0, false, age(10), batch_number{1}, present) == retention_plan{});
}

TEST_CASE("retention: an empty active segment and a young clock end nothing", "[retention]") {
  auto facts = segments({{0, 0, 0}});
  facts[0].facts.batches = 0;
  CHECK_FALSE(plan_retention(facts, 0, true, age(1), batch_number{1}, present).end_active);
  // A clock that stands before the age itself makes nothing old.
  CHECK(plan_retention(segments({{0, 0, 9}, {0, 0, 9}}), 1, true, age(60), batch_number{90},
                       at(30, 30)) == retention_plan{});
}

TEST_CASE("retention: a clock that is wrong takes nothing early", "[retention][clock]") {
  const auto facts = segments({{100, 200, 50}, {200, 900, 50}, {900, 990, 20}});
  const auto after = [&](moment now) {
    return plan_retention(facts, 2, true, age(500), batch_number{1'000}, now).drop;
  };
  CHECK(after(at(1'000, 1'000)) == 1);
  CHECK(after(at(900'000, 1'000)) == 1); // ahead
  CHECK(after(at(1, 1'000)) == 1);       // behind
  CHECK(after(at(900'000, 1'400)) == 2);
  CHECK(after(at(1'400, 1'000)) == 1); // the machine was off: that is not counted
}

TEST_CASE("retention: what a wrong clock stamped goes in time", "[retention][clock]") {
  const auto after = [](moment first, moment last, std::uint64_t seconds) {
    auto facts = segments({{0, 0, 50}, {0, 0, 50}});
    facts[0].facts.id.first_ns = first.wall_ns;
    facts[0].facts.first_elapsed_ns = first.elapsed_ns;
    facts[0].facts.last_ns = last.wall_ns;
    facts[0].facts.last_elapsed_ns = last.elapsed_ns;
    facts[1].facts.batches = 0;
    for (const std::uint64_t seen : {0U, 10U}) // looks at it, from one to the next
      facts[0].seen.look(10, (1'000 + seen) * s_in_ns);
    return plan_retention(facts, 1, true, age(60), batch_number{1'000},
                          at(1'000 + seconds, 1'000 + seconds))
        .drop;
  };
  for (const auto wall : {1U, 900'000U}) {
    INFO("stamped " << wall);
    CHECK(after(at(wall, 990), at(wall, 999), 58) == 0);
    CHECK(after(at(wall, 990), at(wall, 999), 59) == 1);
  }
  // By an older version, which had one clock only: it was there when it was seen first.
  CHECK(after(at(900'000, 900'000), at(900'000, 900'000), 59) == 0);
  CHECK(after(at(900'000, 900'000), at(900'000, 900'000), 60) == 1);
}

TEST_CASE("retention: what was stamped ahead of both clocks is older than what follows",
          "[retention][clock]") {
  auto facts = segments({{900'000, 900'000, 50}, {900, 950, 50}, {950, 990, 50}});
  for (auto& each : facts)
    each.seen.look(10, present.elapsed_ns); // the process has just started
  const auto drop = [&](std::uint64_t seconds) {
    return plan_retention(facts, 2, true, age(seconds), batch_number{1'000}, present).drop;
  };
  CHECK(drop(101) == 0);
  CHECK(drop(100) == 1);
  CHECK(drop(50) == 2);
}

TEST_CASE("retention: ages beyond 64 bits of nanoseconds are no limit", "[retention]") {
  CHECK(retention_of(18'446'744'073, 5) == retention_policy{18'446'744'073ULL * s_in_ns, 5});
  CHECK(retention_of(18'446'744'074, 5) == retention_policy{0, 5});
  CHECK(retention_of(~std::uint64_t{0}, 0) == retention_policy{});
  CHECK_FALSE(retention_of(0, 0).limited());
}

TEST_CASE("retention: a limit of size makes segments a quarter of it", "[retention]") {
  options chosen;
  CHECK(roll_position(retention_policy{}, chosen) == chosen.segment_bytes);
  CHECK(roll_position(size(1 * MiB), chosen) == 4 * MiB);
  CHECK(roll_position(size(64 * MiB), chosen) == 16 * MiB);
  CHECK(roll_position(size(100 * GiB), chosen) == chosen.segment_bytes);
}

TEST_CASE("retention: a lower bound deletes only while its size remains", "[retention]") {
  const std::vector<shape> log{{0, 100, 50}, {100, 200, 50}, {200, 900, 50}, {900, 990, 20}};
  const auto at_least = [&](std::uint64_t bytes, std::uint64_t step = 0) {
    return plan(log, {0, bytes, true, step});
  };
  CHECK(at_least(121) == retention_plan{0, false});
  CHECK(at_least(120) == retention_plan{1, false});
  CHECK(at_least(1) == retention_plan{3, false});
  CHECK(at_least(70, 101) == retention_plan{0, false});
  CHECK(at_least(70, 100) == retention_plan{2, false});
  CHECK(plan(log, {850 * s_in_ns, 1000, true}).drop == 1); // The age holds regardless.
}

TEST_CASE("retention: headers and compacted batches do not count for a lower bound",
          "[retention]") {
  const retention_policy policy{0, 100, true};
  CHECK(expires_by_size(policy, {}, {500, 500}, {100, 100}));
  CHECK_FALSE(expires_by_size(policy, {}, {500, 500}, {400, 99}));
  CHECK_FALSE(expires_by_size(policy, {}, {500, 500}, {99, 400}));
}
