// Consumer groups of Kafka's clients on the nodes that coordinate them, one after the other.
#include "actors/groups/classic_groups.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "actors/groups/consumer_protocol.hpp"
#include "runtime/released_formats.hpp"
#include "tests/actors/groups/kafka_requests.hpp"

using namespace lance;
using namespace lance::actors;
using wire::command;

namespace {

using cluster::error_code;
using lance::actors::testing::group_node;
using lance::actors::testing::handed_on;
using lance::actors::testing::replicated_log;
using lance::actors::testing::response_from;
using wire::kafka::heartbeat_request;
using wire::kafka::heartbeat_response;
using wire::kafka::join_group_request;
using wire::kafka::join_group_response;
using wire::kafka::leave_group_request;
using wire::kafka::leave_group_response;
using wire::kafka::sync_group_request;
using wire::kafka::sync_group_response;

struct kafka_member {
  std::string id;
  std::int32_t generation = 0;
};

// Kafka's clients of the group "readers" on one node.
struct kafka_clients {
  explicit kafka_clients(replicated_log& disk, std::uint32_t level = runtime::kafka_level)
      : node(disk, level) {
    node.settle();
    node.take_charge();
  }
  group_node node;

  std::uint64_t post(std::vector<std::byte> payload) {
    control_request request;
    request.from.ticket = ++node.tickets;
    request.code = command::classic_group;
    request.payload = std::move(payload);
    node.core.handle(request, node.now);
    node.settle();
    return request.from.ticket;
  }
  const group_node::answer* find(std::uint64_t ticket) const {
    const auto at = std::ranges::find(node.answers, ticket, &group_node::answer::ticket);
    return at == node.answers.end() ? nullptr : &*at;
  }
  void pass(std::uint64_t ms) {
    for (; ms > 0; ms -= std::min<std::uint64_t>(ms, 100)) {
      node.now += 100 * ms_in_ns;
      node.core.tick(node.now);
      node.settle();
    }
  }
  std::uint64_t join(const std::string& id) {
    static const std::string topics = subscription_of({"orders"});
    return post(handed_on(join_group_request{.group_id = "readers",
                                             .session_timeout_ms = 10'000,
                                             .rebalance_timeout_ms = 30'000,
                                             .member_id = id,
                                             .protocol_type = "consumer",
                                             .protocols = {{"range", as_bytes(topics)}}},
                          5));
  }
  std::string new_id() {
    const auto told = response_from<join_group_response>(*find(join({})), 5);
    CHECK(told.error_code == static_cast<std::int16_t>(error_code::member_id_required));
    return std::string{told.member_id};
  }
  // The only one, which gets all partitions.
  kafka_member enter() {
    const auto id = new_id();
    const auto ticket = join(id);
    CHECK(find(ticket) == nullptr); // others may come
    pass(3'000);
    REQUIRE(find(ticket) != nullptr);
    const auto joined = response_from<join_group_response>(*find(ticket), 5);
    REQUIRE(joined.error_code == 0);
    CHECK(joined.leader == id);
    kafka_member member{id, joined.generation_id};
    const auto given = assignment_of({{"orders", {0, 1}}});
    const auto synced = response_from<sync_group_response>(
        *find(post(handed_on(sync_group_request{.group_id = "readers",
                                                .generation_id = member.generation,
                                                .member_id = id,
                                                .assignments = {{id, as_bytes(given)}}},
                             3))),
        3);
    REQUIRE(synced.error_code == 0);
    CHECK(as_text(synced.assignment) == given);
    return member;
  }
  void leave(const kafka_member& member) {
    const auto ticket = post(
        handed_on(leave_group_request{.group_id = "readers", .members = {{member.id, {}, {}}}}, 3));
    const auto told = response_from<leave_group_response>(*find(ticket), 3);
    REQUIRE(told.members.size() == 1);
    CHECK(told.members[0].error_code == 0);
  }
  int beat(const kafka_member& member) {
    const auto ticket = post(handed_on(heartbeat_request{.group_id = "readers",
                                                         .generation_id = member.generation,
                                                         .member_id = member.id},
                                       3));
    return response_from<heartbeat_response>(*find(ticket), 3).error_code;
  }
  int commit(const kafka_member& member, std::uint64_t record) {
    const auto told = node.ask(command::commit_classic_group,
                               encode(wire::commit_classic_group_request{
                                   "readers",
                                   member.id,
                                   "",
                                   static_cast<std::uint32_t>(member.generation),
                                   {{{topic_id{1}, 0}, {}, record_number{record}, {}, "note"}}}));
    REQUIRE(told.code == command::group_reply);
    return *wire::decode_kafka_code(told.payload);
  }
  std::vector<wire::group_offset> positions() {
    const auto told = node.ask(command::get_group_positions,
                               encode(wire::get_group_positions_request{"readers", {}}));
    return wire::decode_group_positions(told.payload)->offsets;
  }
  wire::group_description description() {
    const auto told = node.ask(command::describe_group, wire::encode_group_name("readers"));
    INFO(as_text(told.payload));
    REQUIRE(told.code == command::topic_response);
    return *wire::decode_group_description(told.payload);
  }
};

const kafka_member assigns_itself{"", -1};

} // namespace

TEST_CASE("a consumer of Kafka joins, commits, and is seen as other members are") {
  replicated_log disk;
  kafka_clients here{disk};
  const auto member = here.enter();
  CHECK(member.id.starts_with("app-"));
  CHECK(here.beat(member) == 0);
  CHECK(here.commit(member, 7) == 0);
  REQUIRE(here.positions().size() == 1);
  CHECK(here.positions()[0].record == record_number{7});
  CHECK(here.positions()[0].metadata == "note");

  const auto told = here.description();
  CHECK(told.state == "Stable");
  CHECK(told.protocol_type == "consumer");
  CHECK(told.protocol == "range");
  REQUIRE(told.members.size() == 1);
  CHECK(told.members[0].name == member.id);
  CHECK(told.members[0].client == "app");
  CHECK(told.members[0].host == "10.0.0.1");
  CHECK(told.members[0].topics == std::vector<std::string>{"orders"});
  REQUIRE(told.partitions.size() == 2);
  CHECK(told.partitions[0].owner == member.id);
  CHECK(told.partitions[0].committed_record == record_number{7});
  CHECK(told.partitions[1].log == log_id{0x8000'0000});
  REQUIRE(told.recent.size() == 1);
  CHECK(told.recent[0].cause == "member_joined");
  const auto list = here.node.core.list();
  REQUIRE(list.size() == 1);
  CHECK(list[0].members == 1);
  CHECK(list[0].partitions == 2);
  CHECK_FALSE(list[0].rebalancing);
}

TEST_CASE("LeaveGroup: the last member's response waits until the group is stored as empty") {
  replicated_log disk;
  kafka_clients here{disk};
  const auto member = here.enter();
  control_request request;
  request.from.ticket = ++here.node.tickets;
  request.code = command::classic_group;
  request.payload =
      handed_on(leave_group_request{.group_id = "readers", .members = {{member.id, {}, {}}}}, 3);
  here.node.core.handle(request, here.node.now);
  CHECK(here.find(request.from.ticket) == nullptr);
  here.node.settle();
  CHECK(here.find(request.from.ticket) != nullptr);
}

TEST_CASE("a group goes from Kafka's clients to LANCE's and back, and keeps its offsets") {
  replicated_log disk;
  kafka_clients here{disk};
  auto& node = here.node;
  auto kafka = here.enter();
  CHECK(here.commit(kafka, 7) == 0);
  const auto refused = node.ask(command::join_group, encode(group_node::request_of("a", 1)));
  CHECK(group_node::code(refused) == errc::invalid_request);
  CHECK(as_text(refused.payload).find("Kafka's clients") != std::string_view::npos);

  here.leave(kafka);
  auto member = node.join("a");
  REQUIRE(member.assigned.size() == 2);
  CHECK(member.assigned[0].committed);
  CHECK(member.assigned[0].record_known);
  CHECK(here.description().state.empty());
  const auto other = response_from<join_group_response>(*here.find(here.join({})), 5);
  CHECK(other.error_code == static_cast<std::int16_t>(error_code::inconsistent_group_protocol));
  CHECK(here.commit(assigns_itself, 1) == static_cast<int>(error_code::unknown_member_id));
  CHECK(here.beat(kafka) == static_cast<int>(error_code::unknown_member_id));
  const wire::commit_group_request commit{
      "readers",
      member.member,
      member.generation,
      {{member.assigned[0].at, byte_offset{90}, record_number{9}, {}, {}}}};
  CHECK(group_node::code(node.ask(command::commit_group_positions, encode_positions(commit))) ==
        errc{});
  const auto first_number = member.member;
  CHECK(group_node::code(node.ask(command::leave_group, encode(wire::leave_group_request{
                                                            "readers", member.member}))) == errc{});

  kafka = here.enter();
  REQUIRE(here.positions().size() == 2); // the start of the other partition was noted for "a"
  CHECK(here.positions()[0].record == record_number{9});
  here.leave(kafka);
  CHECK(node.join("a").member > first_number); // numbers are never given twice
}

TEST_CASE("a coordinator that changes in the middle of a join sends its clients to the next one") {
  replicated_log disk;
  kafka_clients first{disk};
  const auto member = first.enter();
  const auto other = first.new_id();
  const auto waiting = first.join(other);
  CHECK(first.beat(member) == static_cast<int>(error_code::rebalance_in_progress));
  REQUIRE(first.find(waiting) == nullptr);
  first.node.give_up_charge();
  REQUIRE(first.find(waiting) != nullptr);
  CHECK(response_from<join_group_response>(*first.find(waiting), 5).error_code ==
        static_cast<std::int16_t>(error_code::not_coordinator));

  kafka_clients next{disk};
  CHECK(next.beat(member) == 0); // nothing has changed for it yet
  // The id of a member that never joined was known to the previous coordinator alone.
  CHECK(response_from<join_group_response>(*next.find(next.join(other)), 5).error_code ==
        static_cast<std::int16_t>(error_code::unknown_member_id));
  const auto again = next.join(next.new_id());
  CHECK(next.beat(member) == static_cast<int>(error_code::rebalance_in_progress));
  const auto joined = next.join(member.id);
  REQUIRE(next.find(again) != nullptr);
  REQUIRE(next.find(joined) != nullptr);
  CHECK(response_from<join_group_response>(*next.find(again), 5).generation_id ==
        member.generation + 1);
  CHECK(response_from<join_group_response>(*next.find(joined), 5).members.size() == 2);

  kafka_clients last{disk}; // nobody has assigned this generation: all join again
  CHECK(last.beat({member.id, member.generation + 1}) ==
        static_cast<int>(error_code::rebalance_in_progress));
}

TEST_CASE("a consumer that assigns itself makes its group with its first commit") {
  replicated_log disk;
  kafka_clients here{disk};
  CHECK(here.positions().empty());
  CHECK(here.commit({"m", 3}, 5) == static_cast<int>(error_code::illegal_generation));
  CHECK(here.node.core.list().empty());
  CHECK(here.commit(assigns_itself, 5) == 0);
  CHECK(here.commit(assigns_itself, 6) == 0);
  REQUIRE(here.positions().size() == 1);
  CHECK(here.positions()[0].record == record_number{6});
  CHECK(here.commit({"m", 3}, 5) == static_cast<int>(error_code::unknown_member_id));
  const auto member = here.enter();
  CHECK(here.commit(assigns_itself, 7) == static_cast<int>(error_code::unknown_member_id));
  CHECK(here.commit({member.id, member.generation - 1}, 7) ==
        static_cast<int>(error_code::illegal_generation));
}

TEST_CASE("DescribeGroups tells of groups of both kinds, and of those that are none") {
  replicated_log disk;
  kafka_clients here{disk};
  using wire::kafka::describe_groups_request;
  using wire::kafka::describe_groups_response;
  const auto ask = [&](const std::string& group) {
    const auto ticket = here.post(handed_on(describe_groups_request{.groups = {group}}, 5, group));
    auto told = response_from<describe_groups_response>(*here.find(ticket), 5);
    REQUIRE(told.groups.size() == 1);
    CHECK(told.groups[0].error_code == 0);
    CHECK(told.groups[0].group_id == group);
    return told.groups[0];
  };
  CHECK(ask("nobody's").group_state == "Dead");
  const auto member = here.enter();
  const auto stable = ask("readers");
  CHECK(stable.group_state == "Stable");
  CHECK(stable.protocol_data == "range");
  REQUIRE(stable.members.size() == 1);
  CHECK(stable.members[0].client_host == "10.0.0.1");
  CHECK(assigned_partitions(as_text(stable.members[0].member_assignment)) ==
        named_partitions{{"orders", {0, 1}}});
  here.leave(member);
  CHECK(ask("readers").group_state == "Empty");
  (void)here.node.join("a");
  const auto ours = ask("readers");
  CHECK(ours.group_state == "Stable");
  CHECK(ours.protocol_type == "consumer");
  REQUIRE(ours.members.size() == 1);
  CHECK(assigned_partitions(as_text(ours.members[0].member_assignment)) ==
        named_partitions{{"orders", {0, 1}}});
  CHECK(subscribed_topics(as_text(ours.members[0].member_metadata)) ==
        std::vector<std::string>{"orders"});
}

TEST_CASE("operators remove Kafka's clients from a group, and change it when it is empty") {
  replicated_log disk;
  kafka_clients here{disk};
  auto& node = here.node;
  const auto member = here.enter();
  const wire::set_group_offsets_request moved{
      "readers", {{{topic_id{1}, 1}, byte_offset{9}, record_number{1}, {}, {}}}};
  const auto move = [&] {
    return group_node::code(node.ask(command::set_group_positions, encode_positions(moved)));
  };
  const auto remove = [&] {
    return group_node::code(node.ask(command::delete_group, wire::encode_group_name("readers")));
  };
  const auto kick = [&](const std::string& who) {
    return group_node::code(node.ask(command::remove_group_member,
                                     encode(wire::remove_group_member_request{"readers", who})));
  };
  CHECK(move() == errc::invalid_request);
  CHECK(remove() == errc::invalid_request);
  CHECK(kick("another") == errc::unknown_member);
  CHECK(kick(member.id) == errc{});
  CHECK(here.beat(member) == static_cast<int>(error_code::unknown_member_id));
  CHECK(here.description().recent.back().cause == "member_removed");
  CHECK(move() == errc{});
  CHECK(remove() == errc{});
  CHECK(node.core.list().empty());
}

TEST_CASE("Kafka's groups, and names that older nodes refuse, wait for the end of an upgrade") {
  replicated_log disk;
  kafka_clients here{disk, 2};
  const auto told = here.find(here.join({}));
  REQUIRE(told != nullptr);
  CHECK(group_node::code(*told) == errc::unsupported);
  CHECK(as_text(told->payload).find("lnc cluster upgrade --finish") != std::string_view::npos);
  auto spaced = group_node::request_of("a", 1);
  spaced.group = "our readers";
  CHECK(group_node::code(here.node.ask(command::join_group, encode(spaced))) == errc::unsupported);
  CHECK(disk.entries.empty());
  here.node.formats.set(runtime::kafka_level);
  CHECK(group_node::status(here.node.ask(command::join_group, encode(spaced))).assigned.size() ==
        2);
}

TEST_CASE("clients of Kafka ask again while the coordinator's disk is full") {
  replicated_log disk;
  kafka_clients here{disk};
  const auto waiting = here.join(here.new_id());
  here.node.disk_full = true;
  here.pass(3'000);
  REQUIRE(here.find(waiting) != nullptr);
  CHECK(response_from<join_group_response>(*here.find(waiting), 5).error_code ==
        static_cast<std::int16_t>(error_code::coordinator_not_available));
  here.node.disk_full = false;
  (void)here.enter();
}

TEST_CASE("a member that has left needs a new id to join again") {
  replicated_log disk;
  kafka_clients here{disk};
  const auto member = here.enter();
  here.leave(member);
  for (const auto& id : {member.id, std::string{"made-up"}})
    CHECK(response_from<join_group_response>(*here.find(here.join(id)), 5).error_code ==
          static_cast<std::int16_t>(error_code::unknown_member_id));
  CHECK(here.enter().id != member.id);
}

TEST_CASE("what the members of all classic groups say is bounded together") {
  replicated_log disk;
  kafka_clients here{disk};
  const auto member = here.enter();
  const std::string metadata(1 * MiB, 'x');
  const auto is_refused = [&](const std::string& group) {
    const auto* answer =
        here.find(here.post(handed_on(join_group_request{.group_id = group,
                                                         .session_timeout_ms = 6'000,
                                                         .protocol_type = "other",
                                                         .protocols = {{"p", as_bytes(metadata)}}},
                                      1, group)));
    return answer != nullptr && response_from<join_group_response>(*answer, 1).error_code ==
                                    static_cast<std::int16_t>(error_code::group_max_size_reached);
  };
  int taken = 0;
  while (taken < 100 && !is_refused("g" + std::to_string(taken)))
    ++taken;
  CHECK(taken == 13); // four copies each, in seven eighths of 64 MiB
  here.pass(4'000);   // their rows are in the table now
  CHECK(is_refused("more"));
  CHECK(here.node.memory.used() <= here.node.memory.limit());
  CHECK(here.beat(member) == 0);
  CHECK(here.commit(member, 5) == 0);
  here.pass(8'000); // their sessions end
  CHECK(here.node.memory.used() < 1 * MiB);
  CHECK_FALSE(is_refused("more"));
}
