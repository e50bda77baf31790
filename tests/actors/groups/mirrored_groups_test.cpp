#include <catch2/catch.hpp>

#include "actors/messages/mirror_view.hpp"
#include "tests/actors/groups/group_node.hpp"
#include "tests/cluster/mirror/two_sides.hpp"

namespace lance::actors::testing {

namespace {

struct mirroring_node {
  replicated_log disk;
  group_node node{disk};
  bool merges = false;

  mirroring_node() { node.take_charge(); }
  void create_link() {
    node.topics.set_mirrors(std::make_shared<mirror_view>(
        cluster::mirror::two_sides::near_side{}.tables(), std::make_shared<mirror_board>()));
  }
  wire::mirror_groups_state change(wire::mirror_group_verb verb, std::int64_t offset,
                                   bool lowered = false) {
    wire::mirror_groups_request request{group_log_at(0), "old"};
    request.changes.push_back({"readers",
                               verb,
                               lowered,
                               true,
                               {{"readers", "orders", 0, offset}},
                               false,
                               merges,
                               merges,
                               {{offset, lowered}}});
    node.answers.clear();
    node.core.change_mirrored({}, request, node.now);
    node.settle();
    REQUIRE(node.answers.at(0).code == command::topic_response);
    return wire::decode_mirror_call<wire::mirror_groups_state>(node.answers[0].payload).value();
  }
  [[nodiscard]] std::optional<std::uint64_t> committed() const {
    return node.core.table().find("readers")->record_at({topic_id{1}, 0});
  }
  errc join() {
    return group_node::code(node.ask(command::join_group, encode(group_node::request_of("a", 1))));
  }
  errc fetch_offsets(std::vector<wire::group_partition> partitions = {}) {
    wire::get_group_positions_request request;
    request.group = "readers";
    request.partitions = std::move(partitions);
    return group_node::code(node.ask(command::get_group_positions, encode(request)));
  }
  std::int16_t commit(std::uint64_t record) {
    wire::commit_classic_group_request request;
    request.group = "readers";
    request.generation = static_cast<std::uint32_t>(-1);
    request.offsets.push_back({.at = {topic_id{1}, 0}, .record = record_number{record}});
    return wire::decode_kafka_code(node.ask(command::commit_classic_group, encode(request)).payload)
        .value();
  }
};

} // namespace

TEST_CASE_METHOD(mirroring_node, "mirrored groups: clients wait until the link releases a group") {
  using verb = wire::mirror_group_verb;
  create_link();
  CHECK(change(verb::copy, 5, true).wanted.empty());
  CHECK(fetch_offsets() == errc::forward_failed);
  CHECK(change(verb::copy, 7).wanted.empty());
  CHECK(fetch_offsets() == errc{});
  CHECK(join() == errc::rebalancing);
  CHECK(commit(1) == 14);

  const auto entries = disk.entries.size();
  CHECK(change(verb::copy, 7).wanted == std::vector<std::string>{"readers"});
  CHECK(disk.entries.size() == entries);

  CHECK(change(verb::release, 8).own == std::vector<std::string>{"readers"});
  CHECK(committed() == 8U);
  CHECK(commit(9) == 0);
  change(verb::copy, 3);
  CHECK(committed() == 9U);
}

TEST_CASE_METHOD(mirroring_node, "mirrored groups: a group that was used here is own") {
  if (GENERATE(false, true)) { // An earlier link has copied the group, and was deleted.
    create_link();
    change(wire::mirror_group_verb::copy, 1);
    node.topics.set_mirrors(nullptr);
  }
  REQUIRE(commit(2) == 0);
  create_link();
  CHECK(change(wire::mirror_group_verb::copy, 7).own.size() == 1);
  CHECK(committed() == 2U);
  CHECK(commit(3) == 0);
}

TEST_CASE_METHOD(mirroring_node, "mirrored groups: a snapshot keeps a copy a copy") {
  create_link();
  change(wire::mirror_group_verb::copy, 5, true);
  cluster::group_table restored;
  for (const auto& each : node.core.snapshot())
    REQUIRE(restored.apply(cluster::decode_group(each).value()));
  CHECK(restored == node.core.table());
  CHECK(restored.origin_of("readers").is_copy());
}

TEST_CASE_METHOD(mirroring_node, "mirrored groups: clients wait again after a rollback") {
  merges = true;
  create_link();
  change(wire::mirror_group_verb::release, 5);
  REQUIRE(commit(6) == 0);
  CHECK(change(wire::mirror_group_verb::copy, 9).merged.size() == 1);
  CHECK(commit(7) == 14);
  CHECK(committed() == 9U);
}

TEST_CASE_METHOD(mirroring_node, "mirrored groups: an own group waits for a lowered offset") {
  merges = true;
  create_link();
  REQUIRE(change(wire::mirror_group_verb::release, 5, true).own.size() == 1);
  CHECK(fetch_offsets() == errc{});
  CHECK(fetch_offsets({{topic_id{1}, 0}}) != errc{});
  change(wire::mirror_group_verb::copy, 5);
  CHECK(fetch_offsets({{topic_id{1}, 0}}) == errc{});
}

} // namespace lance::actors::testing
