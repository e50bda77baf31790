// The settings of consumer groups at their coordinator.
#include <catch2/catch.hpp>

#include "runtime/formats.hpp"
#include "tests/actors/groups/kafka_requests.hpp"
#include "wire/byte_layout.hpp"

namespace lance::actors::testing::configs {

namespace {

errc alter(group_node& node, wire::group_config change, bool validate_only = false) {
  const wire::set_group_config_request request{"readers", change, validate_only};
  return group_node::code(node.ask(command::set_group_config, wire::to_bytes(request)));
}

wire::group_config in_effect(group_node& node) {
  const auto answer = node.ask(command::get_group_config, wire::encode_group_name("readers"));
  return wire::from_bytes<wire::group_config_reply>(answer.payload).value().effective;
}

std::int32_t interval_after_heartbeat(group_node& node, std::int32_t epoch) {
  wire::kafka::consumer_group_heartbeat_request beat{.member_id = "a", .member_epoch = epoch};
  beat.subscribed_topic_names.emplace().emplace_back("orders");
  return response_from<wire::kafka::consumer_group_heartbeat_response>(
             node.ask(command::classic_group, handed_on(beat, 0)), 0)
      .heartbeat_interval_ms;
}

} // namespace

TEST_CASE("group settings: are validated, and stored without a group") {
  replicated_log disk;
  group_node node{disk};
  node.take_charge();
  CHECK(alter(node, {999, 0}) == errc::invalid_request);
  CHECK(alter(node, {0, 10'000}) == errc::invalid_request);
  CHECK(alter(node, {50'000, 0}, true) == errc{});
  CHECK(in_effect(node) == wire::group_config{10'000, 3'000});

  CHECK(alter(node, {50'000, 0}) == errc{});
  CHECK(as_text(disk.entries.back()).substr(1) ==
        std::string_view{"\x70\x07readers\x50\xc3\0\0\0\0\0\0", 17});
  CHECK(alter(node, {wire::group_setting_unchanged, 20'000}) == errc{});
  replicated_log snapshot{node.core.snapshot()};
  group_node next{snapshot};
  next.settle();
  next.take_charge();
  CHECK(in_effect(next) == wire::group_config{50'000, 20'000});
  CHECK(next.core.list().empty());

  CHECK(alter(next, {}) == errc{});
  CHECK(next.core.table().configs().empty());
}

TEST_CASE("group settings: reach a running member without a rebalance") {
  replicated_log disk;
  group_node node{disk};
  node.take_charge();
  const auto row_after = [&](std::uint64_t seconds) {
    node.core.tick(node.now += seconds * s_in_ns);
    node.settle();
    return node.core.table().find("readers")->row;
  };
  CHECK(interval_after_heartbeat(node, 0) == 3'000);

  REQUIRE(alter(node, {50'000, 20'000}) == errc{});

  CHECK(interval_after_heartbeat(node, 1) < 10'000); // The stored session is still the short one.
  CHECK(row_after(1).generation == 1);
  CHECK(interval_after_heartbeat(node, 1) == 20'000);
  CHECK(row_after(49).members.size() == 1);
  CHECK(row_after(2).members.empty());
}

TEST_CASE("group settings: wait for the end of an upgrade") {
  replicated_log disk;
  group_node node{disk, runtime::group_configs_level - 1};
  node.take_charge();
  CHECK(alter(node, {50'000, 0}) == errc::unsupported);
}

} // namespace lance::actors::testing::configs
