// Replication factors of single partitions, and how their topic follows them.
#include "cluster/metadata/replication_factor.hpp"

#include <catch2/catch.hpp>

#include "cluster/metadata/duties.hpp"
#include "tests/cluster/nodes.hpp"

using namespace lance;
using namespace lance::cluster;

namespace {

// Four nodes, and a topic with two partitions of one replica each.
struct resized_topic {
  resized_topic() {
    for (const auto& each : {node(1), node(2), node(3), node(4)})
      REQUIRE(places.apply(node_kept{each}));
    topic created;
    created.id = topic_id{1};
    created.name = "orders";
    created.policy.partitions = 2;
    REQUIRE(topics.apply(topic_created{created}));
    while (const auto entry = log_to_place(places, row()))
      REQUIRE(places.apply(*entry));
  }
  [[nodiscard]] const topic& row() const { return *topics.find(topic_id{1}); }
  [[nodiscard]] const log_placement& at(std::uint32_t partition) const {
    return *places.find(row().id, partition);
  }
  void resize(std::uint32_t partition, const std::vector<node_id>& nodes) {
    auto planned = with_replicas(at(partition), nodes);
    resize_partition(row(), at(partition).replicas, planned);
    REQUIRE(places.apply(log_placed{planned}));
  }
  void settle(std::uint32_t partition) {
    REQUIRE(places.apply(factor_to_settle(topics, at(partition), at(partition).replicas).value()));
  }

  metadata topics{topic_policy{}, metadata_limits{2, wire::topic_replicas_max}};
  topology places;
  std::vector<node_id> three{node_id{1}, node_id{2}, node_id{3}};
};

} // namespace

TEST_CASE_METHOD(resized_topic, "replication factor: a snapshot keeps a partition's own") {
  resize(0, three);
  topology restored;
  for (const auto& bytes : places.snapshot())
    REQUIRE(restored.apply(decode_topology(bytes).value()));
  CHECK(restored == places);
  CHECK(kind_of(encode(log_placed{at(1)})).value() == entry_kind::log_placed);
  auto bytes = encode(log_placed{at(0)});
  bytes.at(entry_head_bytes) = std::byte{200};
  CHECK_FALSE(decode_topology(bytes));
}

TEST_CASE_METHOD(resized_topic, "replication factor: a repair returns to a partition's own") {
  resize(0, three);
  settle(0);
  CHECK_FALSE(log_to_refill(places, row()));
  REQUIRE(places.apply(copy_to_replace(places, at(0).log, node_id{3}, three).value()));
  REQUIRE(places.apply(places.plan_left(at(0).log, {at(0).replicas, {}}).value()));
  REQUIRE(places.apply(log_to_refill(places, row()).value()));
  CHECK(at(0).replicas.size() == 3);
  CHECK(at(1).replicas.size() == 1);
}

TEST_CASE_METHOD(resized_topic, "replication factor: a cancellation undoes successive changes") {
  const auto original = at(0).replicas;
  resize(0, {node_id{1}, node_id{2}});
  resize(0, three);
  CHECK_FALSE(factor_to_settle(topics, at(0), {node_id{1}, node_id{2}}));
  REQUIRE(at(0).previous == original);
  resize(0, original);
  CHECK(replication_factor(row(), at(0)) == 1);
  CHECK(at(0).previous.empty());
}

TEST_CASE_METHOD(resized_topic, "replication factor: the first further replica ends mode L1") {
  REQUIRE(row().policy.mode == ack_mode::l1);
  CHECK_FALSE(topic_to_raise(topics, places));
  resize(0, three);
  const auto change = topic_to_raise(topics, places).value();
  CHECK_FALSE(resets_factors(change));
  REQUIRE(topics.apply(change));
  CHECK(row().policy.mode == ack_mode::l2);
  CHECK_FALSE(topic_to_raise(topics, places));
}

TEST_CASE_METHOD(resized_topic, "replication factor: the topic takes the lowest completed one") {
  resize(0, three);
  settle(0);
  resize(1, {node_id{1}, node_id{2}});
  REQUIRE(topics.apply(topics.plan_set_policy(row().id, {.mode = ack_mode::l2}).value()));
  CHECK_FALSE(topic_to_raise(topics, places));
  settle(1);
  const auto raised = decode_metadata(encode(topic_to_raise(topics, places).value())).value();
  CHECK_FALSE(resets_factors(raised));
  REQUIRE(topics.apply(raised));
  CHECK(row().policy.replicas == 2);
  settle(1);
  CHECK(reset_factors(row(), places) == std::vector{at(0).log});
  CHECK(replication_factor(row(), at(0)) == 2);
}
