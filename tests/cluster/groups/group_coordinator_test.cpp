// One consumer group where it is led, step by step. Long histories are in tests/sim (group_world).
#include "cluster/groups/group_coordinator.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

using namespace lance;
using namespace lance::cluster;

namespace {

constexpr std::uint64_t s = s_in_ns;
const std::vector<topic_id> orders_partitions{topic_id{1}};

struct led_group {
  group_table table;
  std::uint64_t now = 100 * s;
  group_coordinator core{table, "readers", {}, now};

  explicit led_group(std::uint32_t partitions = 2) { grow(partitions); }

  void grow(std::uint32_t partitions) {
    core.set_topics({{{topic_id{1}, partitions}}, topic_id{2}});
  }
  // All that is to be done, through its bytes.
  int settle() {
    int entries = 0;
    while (const auto entry = core.plan(now)) {
      CHECK_FALSE(core.plan(now)); // one at a time
      REQUIRE(table.apply(*decode_group(encode(*entry))));
      core.settled(now);
      REQUIRE(++entries < 10);
    }
    return entries;
  }
  join_request request(std::string_view name) const {
    return {.member = name,
            .process = name.size() * 100 + static_cast<unsigned char>(name[0]),
            .again = false,
            .is_static = false,
            .session_timeout_ms = 10'000,
            .topics = orders_partitions,
            .strategy = {},
            .reset = {}};
  }
  member_number join(const join_request& how) {
    const auto number = core.join(how);
    REQUIRE(number);
    settle();
    (void)core.status_of(*number); // as it is answered
    return *number;
  }
  member_number join(std::string_view name) { return join(request(name)); }
  heartbeat_reply beat(member_number who, const std::vector<topic_partition>& owned) {
    const auto generation = row().generation;
    const auto reply = core.heartbeat(who, generation, owned, now);
    REQUIRE(reply);
    return *reply;
  }
  heartbeat_reply status(member_number who) { return *core.status_of(who); }
  const group_row& row() const { return table.find("readers")->row; }
};

} // namespace

TEST_CASE("the first member gets everything, the second what the first let go") {
  led_group group;
  const auto ann = group.join("ann");
  const auto all = group.status(ann).assigned;
  REQUIRE(all.size() == 2);

  const auto bob = group.join("bob");
  CHECK(group.status(bob).assigned.empty()); // not before ann let go
  const auto told = group.beat(ann, all);
  REQUIRE(told.revoke.size() == 1);
  CHECK(told.assigned.size() == 1);
  CHECK(told.cause == rebalance_cause::member_joined);
  CHECK(group.settle() == 0); // she still has it
  group.beat(ann, told.assigned);
  CHECK(group.settle() == 1);
  CHECK(group.status(bob).assigned == told.revoke);
  CHECK(group.status(ann).assigned == told.assigned);
}

TEST_CASE("a partition is reassigned at once if its owner has not heard of it") {
  led_group group;
  group.now += 2 * s; // no earlier coordinator answers any more
  const auto ann = group.join("ann");
  const auto all = group.status(ann).assigned;
  const auto bob = group.join("bob");
  const auto one = group.beat(ann, all).revoke;
  group.beat(ann, group.status(ann).assigned);
  group.settle();
  REQUIRE(group.status(bob).assigned == one); // it knows
  REQUIRE(group.core.leave(ann, group.now));
  group.settle(); // bob is to read both, and has not heard of the second
  const auto cid = *group.core.join(group.request("cid"));
  group.settle();
  CHECK(group.status(bob).assigned == one);
  CHECK(group.status(cid).assigned.size() == 1);
  CHECK_FALSE(group.status(cid).waits);
}

TEST_CASE("who does not know the generation yet has not let go") {
  led_group group;
  const auto ann = group.join("ann");
  const auto before = group.row().generation;
  const auto bob = group.join("bob");
  REQUIRE(group.core.heartbeat(ann, before, {}, group.now));
  CHECK(group.settle() == 0);
  CHECK(group.status(bob).assigned.empty());
}

TEST_CASE("a session ends by time, and stays ended") {
  led_group group;
  const auto ann = group.join("ann");
  const auto bob = group.join("bob");
  CHECK(group.core.next_deadline_ns() == group.now + 10 * s);
  group.now += 9 * s;
  group.beat(bob, {});
  group.now += 1 * s - 1;
  CHECK(group.settle() == 0);
  group.now += 1;
  CHECK(group.core.heartbeat(ann, 1, {}, group.now).error().code == errc::unknown_member);
  const std::vector offsets{partition_offset{{topic_id{1}, 0}, {}}};
  CHECK(group.core.plan_commit(ann, 2, offsets, group.now).error().code == errc::unknown_member);
  CHECK(group.settle() == 1);
  CHECK(group.status(bob).assigned.size() == 2);
  CHECK(group.core.recent().back().cause == rebalance_cause::session_ended);
  CHECK(group.core.recent().back().member == "ann");
}

TEST_CASE("a new coordinator gives everybody a whole session, and the old one time to notice") {
  led_group group;
  const auto ann = group.join("ann");
  group.now += 9 * s;
  group_coordinator next{group.table, "readers", {}, group.now};
  next.set_topics({{{topic_id{1}, 2}}, topic_id{2}});
  CHECK_FALSE(next.plan(group.now + 12 * s - 1));
  CHECK(next.heartbeat(ann, 1, {}, group.now + 12 * s - 1));
  CHECK_FALSE(next.plan(group.now + 22 * s - 2));
  CHECK(next.plan(group.now + 22 * s));
}

TEST_CASE("a member that joins a new coordinator again keeps the takeover grace") {
  led_group group;
  group.join("ann");
  group_coordinator next{group.table, "readers", {}, group.now};
  next.set_topics({{{topic_id{1}, 2}}, topic_id{2}});
  auto again = group.request("ann");
  again.again = true;
  REQUIRE(next.join(again));
  REQUIRE(group.table.apply(next.plan(group.now).value()));
  next.settled(group.now);
  // The response is lost, and the previous coordinator renews the old session for up to 2 s.
  CHECK_FALSE(next.plan(group.now + 12 * s - 1));
  CHECK(next.plan(group.now + 12 * s));
}

TEST_CASE("leaving hands over at once, a static member keeps its place for its restart") {
  led_group group;
  const auto ann = group.join("ann");
  auto how = group.request("bob");
  how.is_static = true;
  const auto bob = group.join(how);
  REQUIRE(group.core.leave(ann, group.now));
  group.settle();
  CHECK(group.status(bob).assigned.size() == 2);
  CHECK(group.core.recent().back().cause == rebalance_cause::member_left);

  REQUIRE(group.core.leave(bob, group.now));
  CHECK(group.settle() == 0);
  const auto generation = group.row().generation;
  how.process = 77;
  const auto again = group.join(how);
  CHECK(group.row().generation == generation); // nothing was rebalanced
  CHECK(group.status(again).assigned.size() == 2);
  CHECK(group.core.heartbeat(bob, generation, {}, group.now).error().code == errc::unknown_member);
  // What was replaced may not take the place back.
  how.process = group.request("bob").process;
  how.again = true;
  CHECK(group.core.join(how).error().code == errc::fenced);
}

TEST_CASE("who was removed by an operator lets go, is out, and its process stays out") {
  led_group group;
  const auto ann = group.join("ann");
  const auto bob = group.join("bob");
  auto all = group.beat(ann, group.status(ann).assigned).assigned;
  group.beat(ann, all);
  group.settle();
  all = group.status(ann).assigned;
  CHECK(group.core.remove("cid", group.now).error().code == errc::unknown_member);
  REQUIRE(group.core.remove("ann", group.now));
  CHECK(group.settle() == 1);
  CHECK(group.row().cause == rebalance_cause::member_removed);
  CHECK(group.row().cause_member == "ann");
  const auto told = group.beat(ann, all);
  CHECK(told.assigned.empty());
  CHECK(told.revoke == all);
  CHECK(group.status(bob).assigned.size() == 1); // ann works on the other one still
  group.beat(ann, {});
  CHECK(group.settle() == 1);
  CHECK(group.status(bob).assigned.size() == 2);
  CHECK(group.row().find("ann") == nullptr);
  CHECK(group.core.heartbeat(ann, 1, {}, group.now).error().code == errc::unknown_member);
  auto again = group.request("ann");
  again.again = true;
  CHECK(group.core.join(again).error().code == errc::fenced);
  CHECK(group.core.is_barred(again.process));
  again.process = 77; // its program was started anew
  again.again = false;
  CHECK(group.core.join(again));
}

TEST_CASE("who was removed and works on all the same is out when its session ends") {
  led_group group;
  const auto ann = group.join("ann");
  const auto all = group.status(ann).assigned;
  REQUIRE(group.core.remove("ann", group.now));
  group.settle();
  group.now += 4 * s;
  CHECK(group.beat(ann, all).revoke == all);
  group.now += 1 * s;
  CHECK(group.core.heartbeat(ann, 2, all, group.now).error().code == errc::unknown_member);
  group.now += 9 * s - 1;
  CHECK(group.settle() == 0); // 10 s after it was answered last
  group.now += 1;
  CHECK(group.settle() == 1);
  CHECK(group.row().members.empty());
  CHECK(group.row().places.empty());
}

TEST_CASE("partitions that come after the group had subscribed are read from their start") {
  led_group group{1};
  auto how = group.request("ann");
  how.reset = reset_policy::latest;
  const auto ann = group.join(how);
  CHECK(group.table.find("readers")->offsets.empty()); // those that are there: where policy says
  group.grow(3);
  CHECK(group.settle() == 2);
  const auto& offsets = group.table.find("readers")->offsets;
  CHECK(group.status(ann).assigned.size() == 3);
  CHECK_FALSE(offsets.contains({topic_id{1}, 0}));
  REQUIRE(offsets.contains({topic_id{1}, 1}));
  CHECK(offsets.at({topic_id{1}, 2}).offset == byte_offset{0});
  CHECK(offsets.at({topic_id{1}, 2}).noted);

  // Also while nobody was there: what was committed says how many partitions there were.
  const std::vector done{partition_offset{{topic_id{1}, 0}, byte_offset{5}}};
  const auto commit = group.core.plan_commit(ann, group.row().generation, done, group.now);
  REQUIRE(commit);
  REQUIRE(group.table.apply(*commit));
  REQUIRE(group.core.leave(ann, group.now));
  group.settle();
  CHECK(group.row().places.empty());
  group.grow(4);
  group.settle();
  how.process = 2;
  const auto later = group.join(how);
  CHECK(group.status(later).assigned.size() == 4);
  REQUIRE(offsets.contains({topic_id{1}, 3}));
  CHECK(offsets.at({topic_id{1}, 0}).offset == byte_offset{5});
}

TEST_CASE("a topic that is deleted and created anew is read by who subscribed to its name") {
  led_group group{2};
  auto how = group.request("ann");
  how.reset = reset_policy::latest;
  const auto ann = group.join(how);
  group.core.set_topics({{}, topic_id{2}});
  group.settle();
  CHECK(group.status(ann).assigned.empty());
  SECTION("the coordinator knew its name") {
    group.core.set_topics({{{topic_id{2}, 3}}, topic_id{3}, {{topic_id{1}, topic_id{2}}}});
    group.settle();
  }
  SECTION("the member names it again") {
    group.core.set_topics({{{topic_id{2}, 3}}, topic_id{3}});
    const std::vector named{topic_id{2}};
    how.topics = named;
    how.again = true;
    group.join(how);
  }
  const auto& row = group.row();
  REQUIRE(row.members.size() == 1);
  CHECK(row.members[0].topics == std::vector{topic_id{2}});
  CHECK(group.status(row.members[0].number).assigned.size() == 3);
  const auto& offsets = group.table.find("readers")->offsets;
  REQUIRE(offsets.size() == 3);
  CHECK(offsets.begin()->second.offset == byte_offset{0});
}

TEST_CASE("partitions are added, a node that has not heard of them yet takes nothing away") {
  led_group group;
  const auto ann = group.join("ann");
  group.grow(5);
  CHECK(group.settle() == 2); // where they begin, and then who reads them
  CHECK(group.status(ann).assigned.size() == 5);
  CHECK(group.row().cause == rebalance_cause::partitions_changed);
  group.grow(2);
  CHECK(group.settle() == 0);
  group.core.set_topics({{}, topic_id{1}}); // not created yet, as far as it knows
  CHECK(group.settle() == 0);
  group.core.set_topics({{}, topic_id{2}}); // deleted
  CHECK(group.settle() == 1);
  CHECK(group.status(ann).assigned.empty());
}

TEST_CASE("many who come at once are one rebalance") {
  led_group group{12};
  for (const auto* name : {"ann", "bob", "cid", "dan"})
    REQUIRE(group.core.join(group.request(name)));
  CHECK(group.settle() == 1);
  CHECK(group.row().generation == 1);
  CHECK(group.core.recent().size() == 4);
  CHECK(std::ranges::all_of(group.row().members, [&](const auto& one) {
    return group.status(one.number).assigned.size() == 3;
  }));
}

TEST_CASE("another subscription is a rebalance that says so") {
  led_group group;
  group.join("ann");
  const std::vector<topic_id> other{topic_id{9}};
  auto how = group.request("ann");
  how.again = true;
  how.topics = other;
  const auto ann = group.join(how);
  CHECK(group.row().cause == rebalance_cause::subscription_changed);
  const auto told = group.status(ann);
  CHECK(told.assigned.empty());
  CHECK(told.revoke.size() == 2);
  group.beat(ann, {});
  CHECK(group.settle() == 1);
  CHECK(group.row().places.empty());
}

TEST_CASE("what cannot join is told why") {
  led_group group;
  const auto code = [&](const join_request& how) { return group.core.join(how).error().code; };
  auto how = group.request("ann");
  how.member = "";
  CHECK(code(how) == errc::invalid_name);
  const std::string long_name(256, 'x');
  how.member = long_name;
  CHECK(code(how) == errc::invalid_name);
  how = group.request("ann");
  how.topics = {};
  CHECK(code(how) == errc::invalid_request);
  how = group.request("ann");
  how.session_timeout_ms = 999;
  CHECK(code(how) == errc::invalid_request);
  how.session_timeout_ms = 30 * 60 * 1'000 + 1;
  CHECK(code(how) == errc::invalid_request);

  how = group.request("ann");
  how.strategy = assignment_strategy::range;
  how.reset = reset_policy::latest;
  const auto ann = group.core.join(how);
  REQUIRE(ann);
  CHECK(group.core.heartbeat(*ann, 0, {}, group.now).error().code == errc::rebalancing);
  group.settle();
  CHECK(group.row().strategy == assignment_strategy::range);
  CHECK(group.row().reset == reset_policy::latest);
  how = group.request("bob");
  how.strategy = assignment_strategy::sticky;
  CHECK(code(how) == errc::invalid_request);
  how = group.request("bob");
  how.reset = reset_policy::earliest;
  CHECK(code(how) == errc::invalid_request);
  CHECK(group.core.heartbeat(*ann, 9, {}, group.now).error().code == errc::not_leader);
  for (std::size_t i = 1; i < group_members_max; ++i)
    REQUIRE(group.core.join(group.request("m" + std::to_string(i))));
  CHECK(code(group.request("one more")) == errc::throttled);
}

TEST_CASE("the next coordinator resumes a removal") {
  led_group group;
  const auto ann = group.join("ann");
  group.join("bob");
  const auto all = group.status(ann).assigned;
  REQUIRE(group.core.remove("ann", group.now));
  group.settle();
  REQUIRE(group.row().find("ann") != nullptr); // until it has let go
  group_coordinator next{group.table, "readers", {}, group.now};
  CHECK(next.is_barred(group.request("ann").process));
  CHECK(next.heartbeat(ann, group.row().generation, all, group.now)->assigned.empty());
}

TEST_CASE("a member whose removal the next coordinator cannot know of gets partitions again") {
  led_group group{4};
  const auto ann = group.join("ann");
  group.join("bob");
  REQUIRE(group.core.remove("ann", group.now));
  group.settle();
  group.join("cid"); // the row no longer says that an operator removed ann
  group_coordinator next{group.table, "readers", {}, group.now};
  next.set_topics({{{topic_id{1}, 4}}, topic_id{2}});
  const auto entry = next.plan(group.now);
  REQUIRE(entry);
  const auto& places = std::get<group_changed>(*entry).row.places;
  CHECK(std::ranges::count(places, ann, &group_place::target) > 0);
  REQUIRE(group.table.apply(*entry));
  next.settled(group.now);
  CHECK_FALSE(next.plan(group.now)); // and that is all
}

TEST_CASE("a restarted program gets partitions while its old process is being removed") {
  led_group group;
  group.join("ann");
  REQUIRE(group.core.remove("ann", group.now));
  group.settle();
  auto again = group.request("ann");
  again.process = 77;
  CHECK(group.status(group.join(again)).assigned.size() == 2);
}
