#include "actors/shard/log_start.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {

TEST_CASE("log start: only a proposal of retention can be taken back") {
  const batch_number end{100};
  log_start start;
  start.propose(batch_number{20}, start_reason::delete_records, end);
  start.propose(batch_number{50}, start_reason::retention, end);
  start.propose(batch_number{40}, start_reason::retention, end);
  CHECK(start.proposed() == batch_number{40});
  start.withdraw_retention();
  start.propose(batch_number{10}, start_reason::delete_records, end);
  CHECK(start.proposed() == batch_number{20});
  CHECK(start.committed() == batch_number{});

  CHECK(start.commit(batch_number{20}));
  CHECK_FALSE(start.commit(batch_number{10}));
  CHECK(start.committed() == batch_number{20});
}

TEST_CASE("log start: each advance has the reason of its request") {
  log_start start;
  CHECK_FALSE(start.observe(record_number{5}, {})); // The log was opened with this start.
  start.begin_deletion(record_number{30}, start_reason::end_of_tiering, record_number{90});
  start.propose(batch_number{3}, start_reason::retention, batch_number{10});
  CHECK(start.observe(record_number{20}, {}) == start_reason::retention);
  CHECK(start.observe(record_number{30}, record_number{30}) == start_reason::end_of_tiering);
  CHECK_FALSE(start.is_deleting());
}

TEST_CASE("log start: a deletion that retention overtakes is pending until its own commit") {
  log_start start;
  start.begin_deletion(record_number{30}, start_reason::delete_records, record_number{90});
  start.observe(record_number{40}, {});
  CHECK(start.is_deleting());
  CHECK_FALSE(start.observe(record_number{40}, record_number{30}));
  CHECK_FALSE(start.is_deleting());
}

} // namespace lance::actors
