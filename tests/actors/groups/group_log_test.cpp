// One log of consumer groups on a node: requests in, entries out, answers when they are applied;
// another node that reads the same entries goes on where the first stopped.
#include "actors/groups/group_log.hpp"

#include <catch2/catch.hpp>

#include "tests/actors/groups/group_node.hpp"

using namespace lance;
using namespace lance::actors;
using wire::command;

namespace {

constexpr std::uint64_t second = s_in_ns;

using lance::actors::testing::replicated_log;
using node = lance::actors::testing::group_node;

std::vector<wire::group_partition> partitions_of(const wire::group_status& status) {
  std::vector<wire::group_partition> all;
  for (const auto& one : status.assigned)
    all.push_back(one.at);
  return all;
}

} // namespace

TEST_CASE("a partition goes to another member when the first has let go of it") {
  replicated_log disk;
  node here{disk};
  here.take_charge();
  auto first = here.join("a");
  CHECK(first.assigned.size() == 2);
  CHECK(first.assigned[1].log == log_id{0x8000'0000});
  CHECK(first.session_timeout_ms == 10'000);
  CHECK(first.heartbeat_ms == 3'000);
  CHECK(here.commit(first, 100) == errc{});

  auto second_one = here.join("b", 2);
  CHECK(second_one.assigned.empty());
  first = here.beat(first, partitions_of(first));
  REQUIRE(first.assigned.size() == 1);
  REQUIRE(first.revoked.size() == 1);
  second_one = here.beat(second_one, {});
  CHECK(second_one.assigned.empty()); // it is still being worked on
  first = here.beat(first, partitions_of(first));
  second_one = here.beat(second_one, {});
  REQUIRE(second_one.assigned.size() == 1);
  CHECK(second_one.assigned[0].at != first.assigned[0].at);
  const auto& moved =
      second_one.assigned[0].at.partition == 0 ? second_one.assigned[0] : first.assigned[0];
  CHECK(moved.committed == byte_offset{100});
}

TEST_CASE("a member that joins on a full disk may try again, and is told why") {
  replicated_log disk;
  node here{disk};
  here.take_charge();
  here.disk_full = true;
  const auto refused = here.ask(command::join_group, encode(node::request_of("a", 1)));
  CHECK(node::code(refused) == errc::forward_failed);
  CHECK(as_text(refused.payload).find("the disk is full") != std::string_view::npos);
  here.disk_full = false;
  CHECK(here.join("a").assigned.size() == 2);
}

TEST_CASE("who is silent for its session loses its partitions, and cannot commit") {
  replicated_log disk;
  node here{disk};
  here.take_charge();
  const auto first = here.join("a");
  auto other = here.join("b", 2);
  here.now += 9 * second;
  other = here.beat(other, {});
  here.now += 2 * second;
  here.core.tick(here.now);
  here.settle();
  other = here.beat(other, {});
  CHECK(other.assigned.size() == 2);
  CHECK(here.commit(first, 5) == errc::unknown_member);
}

TEST_CASE("who leaves is answered when the others may have its partitions") {
  replicated_log disk;
  node here{disk};
  here.take_charge();
  const auto member = here.join("a");
  const auto answered = here.answers.size();
  control_request request;
  request.code = command::leave_group;
  request.payload = encode(wire::leave_group_request{"readers", member.member});
  here.core.handle(request, here.now);
  CHECK(here.answers.size() == answered);
  here.settle();
  REQUIRE(here.answers.size() == answered + 1);
  CHECK(node::code(here.answers.back()) == errc{});

  const auto again = here.join("a");
  request.payload = encode(wire::leave_group_request{"readers", again.member});
  here.core.handle(request, here.now);
  here.give_up_charge(); // whether it has left another one knows
  CHECK(node::code(here.answers.back()) == errc::forward_failed);
}

TEST_CASE("another coordinator goes on where the first one stopped") {
  replicated_log disk;
  node first{disk};
  first.take_charge();
  auto member = first.join("a");
  CHECK(first.commit(member, 77) == errc{});
  first.give_up_charge();

  node next{disk};
  next.settle();
  next.take_charge();
  next.settle();
  member = next.beat(member, partitions_of(member));
  REQUIRE(member.assigned.size() == 2);
  CHECK(member.assigned[0].committed == byte_offset{77});
}

TEST_CASE("a new coordinator extends the sessions by two election timeouts, and by 2 s at least") {
  const bool slow = GENERATE(false, true);
  const auto election_ns = slow ? 10 * second : second / 10;
  const auto grace_ns = slow ? 20 * second : 2 * second;
  replicated_log disk;
  node first{disk};
  first.take_charge();
  (void)first.join("a");

  node next{disk, runtime::newest_formats, 64 * MiB, nullptr, election_ns};
  next.settle();
  next.take_charge();
  const auto members_after = [&next](std::uint64_t ns) {
    next.now += ns;
    next.core.tick(next.now);
    next.settle();
    return next.core.list().at(0).members;
  };
  CHECK(members_after(10 * second + grace_ns - 1) == 1);
  CHECK(members_after(1) == 0);
}

TEST_CASE("a topic that is not known yet is waited for, for a second") {
  replicated_log disk;
  node here{disk};
  here.take_charge();
  control_request request;
  request.code = command::join_group;
  auto wanted = node::request_of("a", 1);
  wanted.topics = {"fresh"};
  request.payload = encode(wanted);
  here.core.handle(request, here.now);
  here.settle();
  CHECK(here.answers.empty());
  here.topics.put(topic_id{2}, {"fresh", {log_id{2}}});
  here.core.look_at_topics(here.now);
  here.settle();
  REQUIRE(here.answers.size() == 1);
  CHECK(node::status(here.answers[0]).assigned.size() == 1);

  wanted.member = "b";
  wanted.topics = {"never"};
  request.payload = encode(wanted);
  here.core.handle(request, here.now);
  here.now += 2 * second;
  here.core.tick(here.now);
  REQUIRE(here.answers.size() == 2);
  CHECK(node::code(here.answers[1]) == errc::topic_not_found);
}

TEST_CASE("operators see a group, move it while it rests, and delete it") {
  replicated_log disk;
  node here{disk};
  here.take_charge();
  const auto member = here.join("a");
  const wire::set_group_offsets_request moved{"readers", {{{topic_id{1}, 1}, byte_offset{9}}}};
  CHECK(node::code(here.ask(command::set_group_offsets, encode(moved))) == errc::invalid_request);
  CHECK(node::code(here.ask(command::delete_group, wire::encode_group_name("readers"))) ==
        errc::invalid_request);
  CHECK(node::code(here.ask(command::leave_group, encode(wire::leave_group_request{
                                                      "readers", member.member}))) == errc{});
  CHECK(node::code(here.ask(command::set_group_offsets, encode(moved))) == errc{});
  const auto told = wire::decode_group_description(
      here.ask(command::describe_group, wire::encode_group_name("readers")).payload);
  REQUIRE(told);
  CHECK(told->members.empty());
  REQUIRE(told->partitions.size() == 2); // of the topic, read or not
  CHECK(told->partitions[0].topic == "orders");
  CHECK_FALSE(told->partitions[0].committed);
  CHECK(told->partitions[1].committed == byte_offset{9});
  REQUIRE(told->recent.size() == 2);
  CHECK(told->recent[1].cause == "member_left");
  CHECK(here.causes == std::vector{cluster::rebalance_cause::member_joined,
                                   cluster::rebalance_cause::member_left});
  CHECK(node::code(here.ask(command::delete_group, wire::encode_group_name("readers"))) == errc{});
  CHECK(here.core.list().empty());
  CHECK(node::code(here.ask(command::describe_group, wire::encode_group_name("readers"))) ==
        errc::unknown_member);
}

TEST_CASE("the offsets of a deleted topic are forgotten") {
  replicated_log disk;
  node here{disk};
  here.take_charge();
  const auto member = here.join("a");
  CHECK(here.commit(member, 100) == errc{});
  here.topics.remove(topic_id{1});
  here.core.look_at_topics(here.now);
  here.settle();
  const auto told = wire::decode_group_description(
      here.ask(command::describe_group, wire::encode_group_name("readers")).payload);
  REQUIRE(told);
  CHECK(told->partitions.empty());
}

TEST_CASE("a topic that is created anew under its name goes to the members that stayed") {
  replicated_log disk;
  node here{disk};
  here.take_charge();
  auto member = here.join("a");
  CHECK(here.commit(member, 100) == errc{});
  here.topics.remove(topic_id{1});
  here.core.look_at_topics(here.now);
  here.settle();
  member = here.beat(member, {});
  CHECK(member.assigned.empty());
  here.topics.put(topic_id{2}, {"orders", {log_id{2}}});
  here.topics.set_next(topic_id{3});
  here.core.look_at_topics(here.now);
  here.settle();
  member = here.beat(member, {});
  REQUIRE(member.assigned.size() == 1);
  CHECK(member.assigned[0].log == log_id{2});
  CHECK(member.assigned[0].committed == byte_offset{0}); // not what was committed of the old one
}

TEST_CASE("groups that nobody reads for and that have no offsets are forgotten after a while") {
  replicated_log disk;
  node here{disk};
  here.take_charge();
  const auto leave = [&](const wire::group_status& member) {
    CHECK(node::code(here.ask(command::leave_group, encode(wire::leave_group_request{
                                                        "readers", member.member}))) == errc{});
  };
  const auto pass = [&](std::uint64_t seconds) {
    for (; seconds > 0; --seconds) {
      here.now += second;
      here.core.tick(here.now);
      here.settle();
    }
  };
  leave(here.join("a"));
  pass(5);
  CHECK(here.core.list().size() == 1);
  const auto back = here.join("b", 2);
  pass(5);
  leave(here.beat(back, partitions_of(back)));
  pass(8);
  CHECK(here.core.list().size() == 1);
  pass(8);
  CHECK(here.core.list().empty());
  const auto member = here.join("a");
  CHECK(here.commit(member, 100) == errc{});
  leave(member);
  pass(60);
  CHECK(here.core.list().size() == 1);
}

TEST_CASE("a group without offsets stays while its members join and leave between two ticks") {
  replicated_log disk;
  node here{disk};
  here.take_charge();
  for (int restart = 0; restart < 30; ++restart) {
    const wire::leave_group_request leave{"readers", here.join("a").member};
    REQUIRE(node::code(here.ask(command::leave_group, encode(leave))) == errc{});
    here.now += second;
    here.core.tick(here.now);
    here.settle();
    REQUIRE(here.core.list().size() == 1);
  }
}

TEST_CASE("record numbers are written when all nodes read them, and byte offsets always count") {
  for (const std::uint32_t level : {1U, 2U}) {
    replicated_log disk;
    node here{disk, level};
    here.take_charge();
    const auto member = here.join("a");
    const wire::commit_group_request commit{
        "readers",
        member.member,
        member.generation,
        {{member.assigned[0].at, byte_offset{100}, record_number{7}, {}, "note"}}};
    CHECK(node::code(here.ask(command::commit_group_positions, encode_positions(commit))) ==
          errc{});
    const auto told = here.beat(member, partitions_of(member));
    CHECK(told.assigned[0].committed == byte_offset{100});
    CHECK(told.assigned[0].record_known == (level == 2));
    for (const auto& entry : disk.entries)
      CHECK((level == 2 || entry[1] < std::byte{0x47}));
    CHECK(here.commit(member, 200) == errc{}); // a member of 0.1
    CHECK_FALSE(here.beat(member, partitions_of(member)).assigned[0].record_known);
  }
}

TEST_CASE("an operator says where a group is to begin before it has a member") {
  replicated_log disk;
  node here{disk};
  here.take_charge();
  const wire::set_group_offsets_request moved{
      "readers", {{{topic_id{1}, 1}, byte_offset{9}, record_number{1}, {}, {}}}};
  CHECK(node::code(here.ask(command::set_group_offsets, encode(moved))) == errc::unknown_member);
  CHECK(node::code(here.ask(command::set_group_positions, encode_positions(moved))) == errc{});
  const auto member = here.join("a");
  CHECK(member.assigned[1].committed == byte_offset{9});
}

TEST_CASE("a member that an operator removed is told why it may not come back") {
  replicated_log disk;
  node here{disk};
  here.take_charge();
  auto member = here.join("a");
  CHECK(node::code(here.ask(command::remove_group_member,
                            encode(wire::remove_group_member_request{"readers", "a"}))) == errc{});
  member = here.beat(member, partitions_of(member));
  CHECK(member.assigned.empty());
  member = here.beat(member, {});
  auto again = node::request_of("a", 1);
  again.again = true;
  const auto told = here.ask(command::join_group, encode(again));
  CHECK(node::code(told) == errc::fenced);
  CHECK(as_text(told.payload).find("operator removed") != std::string_view::npos);
  CHECK(here.join("a", 2).assigned.size() == 2);
}

TEST_CASE("groups keep the log that their name belongs to") {
  CHECK(log_of_group("readers", 1) == group_log_at(0));
  CHECK(log_of_group("readers", 8) == group_log_at(7));
  CHECK(is_group_log(group_log_at(255)));
  CHECK_FALSE(is_group_log(group_log_at(256)));
}
