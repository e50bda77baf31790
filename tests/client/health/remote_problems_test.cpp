#include "client/health/remote_problems.hpp"

#include <catch2/catch.hpp>

#include "client/health/node_problems.hpp"

using namespace lance;

namespace {

constexpr std::uint64_t bucket_now_ms = 1'735'689'600'000; // The time is 2025-01-01T00:00:00Z.

/// Three nodes own one bucket, and nothing is wrong.
struct bucket_scene {
  client::cluster_symptoms seen;

  bucket_scene() {
    for (std::uint16_t id = 1; id <= 3; ++id)
      seen.nodes[node_id{id}].remote = wire::remote_report{
          .standing = wire::remote_standing::owner, .url = "s3://b/shop", .state_s = 60};
  }
  wire::remote_report& node(std::uint16_t id) { return seen.nodes.at(node_id{id}).remote.value(); }
  [[nodiscard]] client::problem first() const {
    return client::remote_problems(seen, bucket_now_ms).at(0);
  }
  [[nodiscard]] std::string kinds() const {
    std::string text;
    for (const auto& each : client::remote_problems(seen, bucket_now_ms))
      text += each.kind + " ";
    return text;
  }
};

wire::remote_segment orders_segment(std::uint64_t first, std::uint64_t age_ms = 0) {
  return {log_id{7}, "orders", 2, record_number{first}, record_number{first + 10}, {}, age_ms};
}

} // namespace

TEST_CASE("remote problems: an outage names the answer, the oldest segment and the full disk") {
  using Catch::Matchers::Contains;
  bucket_scene scene;
  scene.node(2).failure = {.answer = "PUT a: 503 SlowDown", .age_ms = 1'000, .lasts_ms = 19'999};
  scene.node(2).oldest_waiting = orders_segment(10, 21'000);
  CHECK(scene.kinds().empty()); // A hiccup is no problem.

  scene.node(2).failure->lasts_ms = 3'600'000;
  scene.node(2).oldest_waiting->age_ms = 3'600'000;
  scene.node(2).state_age_ms = 3'600'000;
  scene.node(2).disk_full_secs = 9 * 86'400;
  scene.node(3).disk_full_secs = 2 * 86'400 + 3'600;
  REQUIRE(scene.kinds() == "remote_store_fails ");
  CHECK(scene.first().title == "Requests to the bucket fail on node 2");
  CHECK_THAT(scene.first().cause, Contains("503 SlowDown") &&
                                      Contains("records 10 to 19 of orders/2") &&
                                      Contains("node 3 is full on 2025-01-03 at 01:00 UTC"));
  CHECK(client::unreadable_objects(scene.seen).empty());

  scene.node(2).failure->lasts_ms.reset(); // The store is back, and the backlog is still there.
  REQUIRE(scene.kinds() == "remote_uploads_lag ");
  scene.node(2).oldest_waiting.reset();
  REQUIRE(scene.kinds() == "remote_state_old ");
  scene.node(2).state_s = 3'600;
  CHECK(scene.kinds().empty());
}

TEST_CASE("remote problems: uploads lag after five minutes, or after one with a known cause") {
  using Catch::Matchers::Contains;
  bucket_scene scene;
  scene.node(1).oldest_waiting = orders_segment(50, 299'999);
  scene.node(2).oldest_waiting = orders_segment(10, 59'999);
  scene.node(2).oldest_waiting->problem = "this replica cannot read it";
  CHECK(scene.kinds().empty());

  scene.node(2).oldest_waiting->age_ms = 60'000;
  REQUIRE(scene.kinds() == "remote_uploads_lag ");
  CHECK(scene.first().nodes == std::vector{node_id{2}});
  CHECK_THAT(scene.first().cause, Contains("held up: this replica cannot read it") &&
                                      Contains("records 10 to 19 of orders/2") &&
                                      Contains("No disk is filling up"));

  scene.node(1).oldest_waiting->age_ms = 300'000;
  scene.node(1).backlog_bytes = scene.node(2).backlog_bytes = MiB;
  scene.node(3).disk_full_secs = 86'400; // The node is a follower, and has no backlog.
  CHECK(scene.first().title == "Uploads to the bucket lag on nodes 1 and 2");
  CHECK(scene.first().since_ms == bucket_now_ms - 300'000);
  CHECK_THAT(scene.first().cause, Contains("have not caught up. The backlog is 2") &&
                                      Contains("records 50 to 59 of orders/2") &&
                                      Contains("node 3 is full on 2025-01-02"));

  scene.node(1).oldest_waiting = scene.node(2).oldest_waiting = orders_segment(90, 1'000);
  CHECK(scene.kinds().empty());
}

TEST_CASE("remote problems: an owner's state is old after five minutes and two intervals") {
  bucket_scene scene;
  scene.node(1).state_age_ms = 420'000;
  CHECK(scene.kinds().empty());

  // Uploads of segments succeed in between, so the failures of the states never last.
  scene.node(1).state_age_ms = 420'001;
  scene.node(1).failure = {.answer = "PUT state/a: 403", .age_ms = 1'000, .lasts_ms = 2'000};
  REQUIRE(scene.kinds() == "remote_state_old ");
  CHECK_THAT(scene.first().cause,
             Catch::Contains("of the last 7 minutes") && Catch::Contains("PUT state/a: 403"));

  scene.node(1).state_age_ms = 1'000;
  CHECK(scene.kinds().empty());
}

TEST_CASE("remote problems: one command accepts all lost segments of a partition") {
  bucket_scene scene;
  scene.node(1).unreadable = {orders_segment(30), orders_segment(0)};
  scene.node(3).unreadable = {orders_segment(30)};
  REQUIRE(scene.kinds() == "remote_unreadable ");
  const std::string command = "lnc topic delete-records orders --partition 2 --before 40";
  CHECK(scene.first().severity == client::problem_severity::critical);
  CHECK_THAT(scene.first().cause,
             Catch::Contains("records 30 to 39 of orders/2") && Catch::Contains("1 older range"));
  CHECK(scene.first().commands.at(0).command == command);
  const auto finding = client::unreadable_objects(scene.seen).at(0);
  CHECK(finding.degraded);
  CHECK_THAT(finding.remedy, Catch::EndsWith(command));

  scene.node(1).unreadable =
      scene.node(3).unreadable = {{.log = log_id{7}}}; // The topic is hidden.
  CHECK(scene.first().commands.empty());
  CHECK_THAT(scene.first().cause, Catch::Contains("a segment of log 7"));
}

TEST_CASE("remote problems: no deletion is proposed while a node uses another endpoint") {
  bucket_scene scene;
  scene.node(2).endpoint = "https://new";
  CHECK(scene.kinds().empty()); // Two addresses may lead to the same store.
  scene.node(2).unreadable = {orders_segment(30)};
  CHECK_THAT(scene.first().cause, Catch::Contains("s3://b/shop at https://new on node 2"));
  CHECK(scene.first().commands.empty());
}

TEST_CASE("remote problems: a node with another bucket is not told to adopt it") {
  bucket_scene scene;
  scene.node(2).standing = wire::remote_standing::missing;
  scene.node(2).url = "s3://b/shopp";
  scene.seen.nodes.at(node_id{3}).remote.reset();
  REQUIRE(scene.kinds() == "remote_not_configured ");
  CHECK(scene.first().nodes == std::vector{node_id{2}, node_id{3}});
  CHECK_THAT(scene.first().cause,
             Catch::Contains("Node 2 has s3://b/shopp, but other nodes use s3://b/shop"));

  scene.seen.nodes.erase(node_id{2});
  scene.node(1).standing = wire::remote_standing::restored;
  scene.node(1).kept_folders = 4;
  REQUIRE(scene.kinds() == "remote_folders_kept remote_read_only ");
  CHECK(client::remote_problems(scene.seen, 0).at(1).commands.at(0).command == "lnc remote adopt");

  scene.node(1) = {};
  CHECK(scene.kinds().empty());
  scene.node(1).has_tiered_topics = true;
  CHECK(scene.kinds() == "remote_not_configured ");
}

TEST_CASE("remote problems: a nearly full disk shortens only the local part of a tiered topic") {
  client::cluster_symptoms seen;
  seen.nodes[node_id{1}].disk = {.total_bytes = 10 * MiB,
                                 .low_for_ms = 0,
                                 .topics_bytes = 8 * MiB,
                                 .largest_topic = "orders",
                                 .largest_bytes = 8 * MiB,
                                 .largest_partitions = 2,
                                 .largest_is_tiered = true};
  CHECK(client::node_problems({}, seen, 0).at(0).commands.at(0).command ==
        "lnc topic set orders --setting local.retention.bytes=2097152");
}
