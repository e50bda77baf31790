#include "cluster/remote/checkpoints.hpp"

#include <catch2/catch.hpp>

#include "cluster/remote/checkpoint_uploads.hpp"
#include "tests/cluster/remote/kept_bucket.hpp"

namespace lance::cluster::remote::checkpoints_test {

TEST_CASE("checkpoints: few remain, and each time of the last week has one about twice as old") {
  constexpr std::uint64_t step_ms = 300'000;
  constexpr std::uint64_t now_ms = 10'000 * step_ms;
  std::vector<std::uint64_t> times;
  for (auto at_ms = step_ms; at_ms <= now_ms; at_ms += step_ms) {
    times.push_back(at_ms);
    for (const auto each : expired_checkpoints(times, at_ms))
      std::erase(times, each);
  }
  CHECK(times.size() < 25);
  for (auto age_ms = step_ms; age_ms < 2000 * step_ms; age_ms += 7 * step_ms) {
    const auto later = std::ranges::upper_bound(times, now_ms - age_ms);
    REQUIRE(later != times.begin());
    CHECK(now_ms - *std::prev(later) <= 2 * age_ms + step_ms);
  }
}

task<uploaded_logs> one_uploaded_log() {
  uploaded_logs logs;
  logs[log_id{1}] = record_number{7};
  co_return logs;
}

TEST_CASE("checkpoints: a node writes them only after the upgrade, and offsets only if changed") {
  testing::kept_bucket bucket;
  testing::keeping_node node{bucket, 1};
  node.facts.group_logs = 1;
  node.facts.has_recovery_level = false;
  node.publish();
  checkpoint_uploads uploads{bucket.loop,      bucket,     node.manager.watch(), node,
                             one_uploaded_log, node_id{1}, testing::state_ns};
  bucket.pass(10 * testing::state_ns);
  CHECK(bucket.count("checkpoints/") == 0);
  node.facts.has_recovery_level = true;
  node.publish();
  bucket.pass(20 * testing::state_ns);
  CHECK(bucket.count("checkpoints/") == 2);
  ++node.group_position.value;
  bucket.pass(5 * testing::state_ns);
  CHECK(bucket.count("checkpoints/") == 3);
}

} // namespace lance::cluster::remote::checkpoints_test
