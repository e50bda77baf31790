#include "cluster/replica/replica_feed.hpp"

#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/sim_disk.hpp"

namespace lance::cluster::replica_feed_test {

TEST_CASE("a backlog that is in memory needs no read, and has the bytes of one from disk") {
  storage::testing::sim_disk files{1};
  storage::testing::log_bench bench{files, {}, [&] { return files.step(); }};
  REQUIRE(bench.open());
  bench.append_durably(6, 20'000);
  replica_feed feed{bench.reads(), [](void*) {}, nullptr};
  const auto fetch = [&](bool needs_read) {
    feed.fetch(bench.log(), {node_id{2}, batch_number{2}, 70'000}, nullptr);
    files.settle();
    replica_feed::outcome got;
    REQUIRE(feed.take(got));
    CHECK(got.bytes.empty() != needs_read);
    CHECK(got.fetched.end.value == 5);
    std::vector<byte_view> views;
    REQUIRE(feed.gather(bench.log(), node_id{2}, batch_number{2}, got.fetched.end, views));
    std::vector<std::byte> joined;
    for (const auto each : views)
      joined.insert(joined.end(), each.begin(), each.end());
    CHECK(joined.size() == got.fetched.bytes);
    return joined;
  };
  const auto from_memory = fetch(false);
  bench.forget_memory();
  CHECK((fetch(true) == from_memory));
}

} // namespace lance::cluster::replica_feed_test
