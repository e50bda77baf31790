#include "cluster/metadata/topic_checks.hpp"

#include <catch2/catch.hpp>

#include "tests/cluster/nodes.hpp"

namespace lance::cluster {

namespace {

using refusal_codes = std::pair<errc, wire::kafka::error_code>;

// Nodes 1 and 2 share a rack, and node 4 is draining.
struct checked_cluster {
  checked_cluster() {
    for (const auto& row : {node(1, "a"), node(2, "a"), node(3, "b"), node(4, "c"), node(5, "d")})
      REQUIRE(places.apply(node_kept{row}));
    REQUIRE(places.apply(*places.plan_drain(node_id{4})));
  }
  [[nodiscard]] topic_facts facts() const {
    return {topics, places, node_id{1}, false, formats, room};
  }
  [[nodiscard]] refusal_codes refusal_of(const wire::topic_change_request& request) const {
    const auto planned = plan_topic_creation(facts(), request, 1);
    return planned ? refusal_codes{}
                   : refusal_codes{planned.error().code, planned.error().kafka_code};
  }
  topic create(const wire::topic_change_request& request) {
    return topics.apply(plan_topic_creation(facts(), request, 1).value()).value().row;
  }

  metadata topics{{}, {.replicas_max = wire::topic_replicas_max}};
  topology places;
  std::uint32_t formats = 4;
  node_room room;
};

wire::topic_change_request assigned_to(std::initializer_list<std::uint16_t> nodes) {
  wire::topic_change_request request{"t", {.partitions = 1, .replicas = 3}};
  auto& replicas = request.assignments.emplace_back();
  for (const auto each : nodes)
    replicas.push_back(node_id{each});
  return request;
}

} // namespace

TEST_CASE("topic checks: new partitions must fit the memory of the nodes that get them") {
  const refusal_codes full{errc::invalid_request, wire::kafka::error_code::policy_violation};
  checked_cluster given;
  for (const auto& [id, row] : given.places.nodes())
    given.room.partitions_max[id] = 10;
  CHECK(given.refusal_of({"t", {.partitions = 40, .replicas = 1}}) == refusal_codes{});
  CHECK(given.refusal_of({"t", {.partitions = 41, .replicas = 1}}) == full);
  given.room.away = {node_id{5}};
  CHECK(given.refusal_of({"t", {.partitions = 31, .replicas = 1}}) == full);
  given.room.away.clear();

  // The partitions count before they are placed.
  const auto wide = given.create({"wide", {.partitions = 10, .replicas = 4}});
  CHECK(given.refusal_of({"t", {.partitions = 1, .replicas = 1}}) == full);
  CHECK(given.refusal_of({"wide", {.partitions = 10, .replicas = 4}}).first == errc::topic_exists);
  CHECK_FALSE(plan_topic_change(given.facts(), wide.id, {"wide", {.partitions = 11}}));
  CHECK(plan_topic_change(given.facts(), wide.id, {"wide", {.max_age_secs = 60}}));

  for (const auto id : {node_id{1}, node_id{2}, node_id{3}})
    given.room.partitions_max[id] = 11;
  CHECK(given.refusal_of(assigned_to({1, 2, 3})) == refusal_codes{});
  CHECK(given.refusal_of(assigned_to({1, 2, 5})) == full);
}

TEST_CASE("topic checks: a refusal keeps LWP's code, and names its cause by Kafka's") {
  using enum wire::kafka::error_code;
  checked_cluster given;
  CHECK(given.refusal_of({"t", {.replicas = 5}}) ==
        refusal_codes{errc::unsupported, invalid_replication_factor});
  CHECK(given.refusal_of({"t", {.settings = {{"retention.ms", "1"}}}}) ==
        refusal_codes{errc::invalid_request, invalid_config});
  CHECK(given.refusal_of({"__meta"}) == refusal_codes{errc::invalid_name, invalid_topic});
  for (const auto& wrong :
       {assigned_to({9}), assigned_to({4}), assigned_to({1, 1}), assigned_to({1, 2, 3, 5})})
    CHECK(given.refusal_of(wrong) ==
          refusal_codes{errc::invalid_request, invalid_replica_assignment});

  const wire::topic_change_request retained{
      "t", {.max_age_secs = 2, .settings = {{"retention.ms", "1500"}}}};
  given.formats = 3;
  CHECK(given.refusal_of(retained) == refusal_codes{errc::unsupported, policy_violation});
  given.formats = 4;
  given.create(retained);
  CHECK(given.refusal_of({"t", {.replicas = 5}}) ==
        refusal_codes{errc::topic_exists, topic_already_exists});
}

TEST_CASE("topic checks: an unreplicated topic that gets replicas waits for a majority") {
  const auto mode_after = [](std::uint32_t replicas, const wire::topic_policy& change) {
    checked_cluster given;
    const auto id = given.create({"t", {.replicas = replicas, .mode = ack_mode::l1}}).id;
    const auto planned = plan_topic_change(given.facts(), id, {"t", change});
    return given.topics.apply(planned.value()).value().row.policy.mode;
  };
  CHECK(mode_after(1, {.replicas = 3}) == ack_mode::l2);
  CHECK(mode_after(1, {.replicas = 3, .mode = ack_mode::l1}) == ack_mode::l1);
  CHECK(mode_after(1, {.replicas = 1}) == ack_mode::l1);
  CHECK(mode_after(2, {.replicas = 3}) == ack_mode::l1);
}

TEST_CASE("topic checks: long values of all topics together are bounded") {
  checked_cluster given;
  const std::string longest(wire::long_setting_bytes_max, '1');
  wire::topic_change_request request{
      "", {.settings = {{"leader.replication.throttled.replicas", longest}}}};
  for (std::size_t count = 0; count < long_settings_bytes_max / longest.size(); ++count) {
    request.name = "t" + std::to_string(count);
    given.create(request);
  }
  request.name = "last";
  CHECK(given.refusal_of(request).first == errc::throttled);
  CHECK(given.refusal_of({"last"}) == refusal_codes{});
}

TEST_CASE("topic checks: assigned nodes come first, and a further one from another rack") {
  checked_cluster given;
  const auto request = assigned_to({3, 2});
  const auto planned = plan_assignments(given.places, given.create(request), request.assignments);
  REQUIRE(planned.size() == 1);
  const auto& placement = std::get<log_placed>(planned.front()).row;
  CHECK(placement.replicas == std::vector{node_id{3}, node_id{2}, node_id{5}});
  CHECK(placement.created == placement.replicas);
}

} // namespace lance::cluster
