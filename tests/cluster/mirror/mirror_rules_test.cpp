#include "cluster/mirror/mirror_rules.hpp"

#include <catch2/catch.hpp>

namespace lance::cluster::mirror::rules_testing {

TEST_CASE("mirror rules: a permit holds for one term, and a seal outdates earlier revisions") {
  append_permit permit;
  CHECK(permit.open(term{2}, term{3}, 1).error().code == errc::fenced);
  REQUIRE(permit.open(term{3}, term{3}, 1));
  CHECK(permit.is_open(term{3}));
  CHECK_FALSE(permit.is_open(term{4}));
  permit.seal(term{3}, 5);
  CHECK_FALSE(permit.is_open(term{3}));
  CHECK_FALSE(permit.open(term{3}, term{3}, 5));
  CHECK(permit.open(term{3}, term{3}, 6));
}

TEST_CASE("mirror rules: a repeated batch meets its copy behind a gap") {
  storage::producer_table producers;
  // The batch has the sequences 1 and 2 and the offsets 15 and 16, behind a gap of five.
  producers.appended({7, 0, storage::record_sequences - 4, 7}, batch_number{3}, 0,
                     record_number{10});
  wire::mirror_topic row{.state = wire::mirror_state::own, .partitions = {{.fork = 17}}};
  const auto repeated = repeated_copy(&row, 0, producers, {7, 0, 1, 2});
  REQUIRE(repeated);
  CHECK(repeated->verdict == storage::producer_verdict::duplicate);
  CHECK(repeated->first_record == record_number{15});
  CHECK_FALSE(repeated_copy(&row, 0, producers, {7, 0, 1, 1}));
  CHECK_FALSE(repeated_copy(&row, 0, producers, {7, 1, 1, 2}));
  CHECK_FALSE(repeated_copy(nullptr, 0, producers, {7, 0, 1, 2}));
  row.partitions[0].fork = 10;
  CHECK_FALSE(repeated_copy(&row, 0, producers, {7, 0, 1, 2}));
}

TEST_CASE("mirror rules: a write waits, is forwarded or is stored by the topic's state") {
  wire::mirror_topic row;
  CHECK(route_write(nullptr, true) == write_route::store);
  CHECK(route_write(&row, true) == write_route::wait);
  row.state = wire::mirror_state::forwarding;
  CHECK(route_write(&row, true) == write_route::forward);
  CHECK(route_write(&row, false) == write_route::wait);
  CHECK_FALSE(checks_transactions(&row));
  row.state = wire::mirror_state::returning;
  CHECK(route_write(&row, true) == write_route::store);
  CHECK(checks_transactions(&row));
  row.step = wire::mirror_step::holding;
  CHECK(route_write(&row, true) == write_route::wait);
}

TEST_CASE("mirror rules: the source's epochs end at the fork, and replaced ones where logs part") {
  using kind = epoch_end_rule::kind;
  wire::mirror_topic row{
      .epoch_base = 2000, .first_epoch_base = 1000, .partitions = {{.fork = 70, .parted = 40}}};
  CHECK(shown_epoch(&row, term{3}) == 2003);
  CHECK(shown_epoch(nullptr, term{3}) == 3);
  CHECK(end_of_epoch(&row, 0, 2003).in_term == term{3});
  CHECK(end_of_epoch(&row, 0, 1003).end == 40);
  CHECK(end_of_epoch(&row, 0, 7).what == kind::wait);
  row.state = wire::mirror_state::own;
  CHECK(end_of_epoch(&row, 0, 7).end == 70);
  CHECK(end_of_epoch(&row, 1, 7).what == kind::by_term);
}

} // namespace lance::cluster::mirror::rules_testing
