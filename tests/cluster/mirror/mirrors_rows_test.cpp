#include "cluster/mirror/mirrors_rows.hpp"

#include <catch2/catch.hpp>

namespace lance::cluster::mirror::mirrors_rows_test {

TEST_CASE("a failover forgets where an old recopy diverged, but not a truncation", "[mirror]") {
  wire::mirror_topic row{.name = "orders", .link = "old", .partitions = {{.parted = 7}}};
  const auto parted_after_failover = [&](std::int64_t now_ms) {
    wire::change_mirror_request asked;
    asked.verb = wire::mirror_verb::failover;
    const auto next = row_after_verb(row, asked, true, now_ms).value();
    return next.value_or(wire::mirror_topic{}).partitions.at(0).parted;
  };
  CHECK(parted_after_failover(1000) == 7);
  CHECK(parted_after_failover(3'600'000) == -1);
  row = stopped_row(row, {wire::mirror_cause::truncated, "at 7"});
  CHECK(parted_after_failover(3'600'000) == 7);
}

} // namespace lance::cluster::mirror::mirrors_rows_test
