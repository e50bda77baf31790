// The made-up segment number n has the batches from 1 + 2n on, and the records from 3n on.
#include "cluster/remote/restore_plan.hpp"
#include "tests/storage/remote/memory_bucket.hpp"

using namespace lance;
using namespace lance::cluster;
using namespace lance::cluster::remote;

namespace {

// The segments of a branch have its number in the hundreds of their checksums.
stored_segment planned_segment(std::uint32_t at, std::uint64_t epoch = 1, std::uint32_t branch = 0,
                               std::uint32_t previous_branch = 0, std::uint64_t in_term = 1) {
  stored_segment made{storage::testing::made_up_metadata(at), epoch};
  made.metadata.first_term = made.metadata.last_term = term{in_term};
  made.metadata.last_crc = 100 * branch + at;
  if (at > 0)
    made.previous_crc = 100 * previous_branch + at - 1;
  return made;
}

std::vector<stored_segment> planned_segments(std::initializer_list<std::uint32_t> numbers) {
  std::vector<stored_segment> made;
  for (const auto at : numbers)
    made.push_back(planned_segment(at));
  return made;
}

storage::log_place place_of_segment(std::uint32_t at) {
  return planned_segment(at).begin();
}

stored_list list_up_to(std::uint32_t border, std::uint64_t epoch = 1) {
  return {{log_id{1}, epoch, term{4}, true, border}, {.border = place_of_segment(border)}};
}

using checksums = std::vector<std::uint32_t>;

checksums checksums_of(const log_plan& plan) {
  checksums found;
  for (const auto& metadata : plan.entries)
    found.push_back(metadata.last_crc);
  return found;
}

restore_gap range_of_records(std::uint64_t first, std::uint64_t end) {
  return {record_number{first}, record_number{end}};
}

} // namespace

TEST_CASE("restore plan: the highest epoch wins over a longer one with a higher term") {
  wanted_log wanted;
  std::vector found{planned_segment(0), planned_segment(1, 1, 0, 0, 9),
                    planned_segment(2, 1, 0, 0, 9), planned_segment(1, 2, 1, 0, 2)};
  const auto plan = plan_restored_log(wanted, found, {});
  CHECK(checksums_of(plan) == checksums{0, 101});
  CHECK((plan.end == place_of_segment(2) && plan.next_term == term{10} && plan.gaps.empty()));

  // An upload of the previous history has overtaken one of the next.
  found = {planned_segment(0, 2), planned_segment(1), planned_segment(2)};
  CHECK(checksums_of(plan_restored_log(wanted, found, {})) == checksums{0, 1, 2});
  // The previous cluster has uploaded more after the last restore, and this one nothing.
  wanted.restores = {{log_id{1}, place_of_segment(2).number, 2}};
  CHECK(checksums_of(plan_restored_log(wanted, found, {})) == checksums{0, 1});
  // It has also lost a majority since. Only an adoption begins a history of the restored cluster.
  found.push_back(planned_segment(1, 3, 1));
  CHECK(checksums_of(plan_restored_log(wanted, found, {})) == checksums{0, 1});
  found.push_back(planned_segment(2, 1002, 2));
  CHECK(checksums_of(plan_restored_log(wanted, found, {})) == checksums{0, 1, 202});

  // A third restore takes no object of the first cluster in the place of one that was lost.
  wanted.restores.push_back({log_id{1}, place_of_segment(4).number, 1002});
  found.pop_back();
  CHECK(checksums_of(plan_restored_log(wanted, found, {})) == checksums{0, 1});
}

TEST_CASE("restore plan: a repaired segment is no fork, and its intact twin is preferred") {
  auto repaired = planned_segment(1, 1, 7);
  repaired.has_lost = true;
  const auto next = planned_segment(2, 1, 0, 7);
  for (const auto& found : {std::vector{planned_segment(0), planned_segment(1), next},
                            std::vector{planned_segment(0), planned_segment(1), repaired, next}})
    CHECK(checksums_of(plan_restored_log({}, found, {})) == checksums{0, 1, 2});
  // The same difference between two histories is a fork, and the dead segment fills no gap.
  const auto plan = plan_restored_log(
      {}, {planned_segment(0), planned_segment(1), planned_segment(2, 2, 1, 1)}, {});
  CHECK(checksums_of(plan) == checksums{0, 102});
  CHECK(plan.gaps == std::vector{range_of_records(3, 6)});
}

TEST_CASE("restore plan: gaps are named, and nothing deleted returns") {
  const auto found = planned_segments({1, 2, 4});
  wanted_log wanted{.reached = place_of_segment(9)};
  auto plan = plan_restored_log(wanted, found, {});
  CHECK(checksums_of(plan) == checksums{1, 2, 4});
  CHECK(plan.gaps == std::vector{restore_gap{{}, record_number{3}}, range_of_records(9, 12)});
  CHECK(plan.end == place_of_segment(5));

  // The log had deleted its first segment before it was tiered.
  auto of_lone_log = planned_segments({1, 2});
  of_lone_log.front().previous_crc.reset();
  CHECK(plan_restored_log({}, of_lone_log, {}).gaps.empty());

  wanted.least.number = place_of_segment(2).number;
  wanted.keeps_reached = true;
  plan = plan_restored_log(wanted, found, {});
  CHECK((checksums_of(plan) == checksums{2, 4} && !plan.leaves_older_objects));
  CHECK(plan.gaps == std::vector{range_of_records(9, 12), range_of_records(15, 27)});
  CHECK(plan.end.record == record_number{27});

  // A start from before a lost majority lies inside a segment, whose later records must stay.
  ++wanted.least.number.value;
  CHECK(checksums_of(plan_restored_log(wanted, found, {})) == checksums{2, 4});

  // The log is empty behind all that was deleted, also if that has never reached the bucket.
  plan = plan_restored_log({.least = {place_of_segment(5).number, {}, {}}}, found, {});
  CHECK((plan.is_empty() && plan.end == place_of_segment(5)));
  plan = plan_restored_log({.least = {batch_number{1}, {}, record_number{16}}}, found, {});
  CHECK((plan.is_empty() && plan.end.record == record_number{16}));
}

TEST_CASE("restore plan: a compacted log passes over no gap") {
  const wanted_log wanted{.needs_disk = true};
  auto plan = plan_restored_log(wanted, planned_segments({0, 2, 3, 5}), {list_up_to(2)});
  CHECK((plan.loads && plan.compacted && checksums_of(plan) == checksums{2, 3}));
  CHECK((plan.gaps == std::vector{range_of_records(12, 18)} && plan.next_term == term{5}));

  // Without a list the newest segments count, and the older ones stay in the bucket.
  plan = plan_restored_log(wanted, planned_segments({1, 3, 4}), {});
  CHECK((checksums_of(plan) == checksums{3, 4} && plan.leaves_older_objects));

  // The list of a dead history yields to the segments of the living one.
  plan = plan_restored_log(wanted, {planned_segment(0), planned_segment(1, 2, 1)}, {list_up_to(5)});
  CHECK((!plan.compacted && checksums_of(plan) == checksums{0, 101}));

  // A log whose compaction is off needs its list only for what no segment has.
  CHECK(plan_restored_log({}, planned_segments({2}), {list_up_to(2)}).compacted);
  CHECK_FALSE(plan_restored_log({}, planned_segments({0, 1, 2}), {list_up_to(2)}).loads);
}

TEST_CASE("restore plan: a gap means a missing object, unless a loss or a restore explains it") {
  auto found = planned_segments({0, 2});
  CHECK(plan_restored_log({}, found, {}).missing_before == record_number{6});
  CHECK(plan_restored_log({}, planned_segments({1}), {}).missing_before == record_number{3});
  CHECK_FALSE(plan_restored_log({.least = place_of_segment(2)}, found, {}).missing_before);
  CHECK_FALSE(plan_restored_log({.needs_disk = true}, found, {list_up_to(2)}).missing_before);
  const log_restored accepted{log_id{1}, place_of_segment(3).number, 1};
  CHECK_FALSE(plan_restored_log({.restores = {accepted}}, found, {}).missing_before);
  found.back().previous_crc.reset();
  CHECK_FALSE(plan_restored_log({}, found, {}).missing_before);
  CHECK(plan_restored_log({.needs_disk = true}, found, {}).missing_before == record_number{6});
}

TEST_CASE("restore plan: objects are missing if they do not reach the uploaded end") {
  const record_number end{6};
  const wanted_log wanted{.reached = place_of_segment(5),
                          .keeps_reached = true,
                          .needs_disk = GENERATE(false, true),
                          .uploaded_end = end};
  CHECK(plan_restored_log(wanted, {}, {}).missing_before == end);
  CHECK(plan_restored_log(wanted, planned_segments({0}), {}).missing_before == end);
  CHECK_FALSE(plan_restored_log(wanted, planned_segments({0, 1}), {}).missing_before);
  CHECK_FALSE(plan_restored_log(wanted, {}, {list_up_to(2)}).missing_before);
}
