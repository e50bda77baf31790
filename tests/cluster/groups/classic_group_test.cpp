#include "cluster/groups/classic_group.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <random>
#include <set>

#include <catch2/catch.hpp>

using namespace lance;
using namespace lance::cluster;

namespace {

// A group, the log that it writes to, and a clock.
class classic_story {
 public:
  explicit classic_story(classic_row row = {}) : group{std::move(row), {}, now_ns} {}

  // What a client with this name sends; a known id, or none.
  group_ticket join(const std::string& name, const std::string& id = {},
                    std::optional<std::string> instance = std::nullopt,
                    const std::string& says = "topics") {
    classic_join request{.ticket = ++last_ticket};
    request.member = {.id = id,
                      .instance = std::move(instance),
                      .client = name,
                      .session_timeout_ms = 10'000,
                      .rebalance_timeout_ms = 60'000,
                      .protocols = {{"range", says}, {"sticky", says}}};
    request.new_id = name + "-" + std::to_string(last_ticket);
    request.protocol_type = "consumer";
    group.join(std::move(request), now_ns);
    return last_ticket;
  }
  group_ticket sync(const std::string& id, std::int32_t generation,
                    std::map<std::string, std::string> assignments = {}) {
    group.sync({.ticket = ++last_ticket,
                .member = id,
                .generation = generation,
                .assignments = std::move(assignments)},
               now_ns);
    return last_ticket;
  }
  group_ticket leave(const std::string& id) {
    group.leave({.ticket = ++last_ticket, .members = {{id, std::nullopt}}}, now_ns);
    return last_ticket;
  }

  // Goes on until nothing is left to do at this time.
  void run() {
    while (auto row = group.plan(now_ns)) {
      log.push_back(*std::move(row));
      group.settled(now_ns);
    }
    for (auto& each : group.take_answers()) {
      REQUIRE_FALSE(answers.contains(each.ticket)); // each request gets one
      answers[each.ticket] = std::move(each);
    }
  }
  void pass(std::uint64_t ms) {
    for (const auto end = now_ns + ms * ms_in_ns; now_ns < end; run())
      now_ns = std::max(now_ns + 1, std::min(end, group.next_deadline_ns().value_or(end)));
  }
  const classic_answer& answer(group_ticket to) {
    run();
    REQUIRE(answers.contains(to));
    return answers[to];
  }
  bool waits(group_ticket to) {
    run();
    return !answers.contains(to);
  }

  // A group of these members in which everybody has its assignment.
  std::vector<std::string> gather(const std::vector<std::string>& names) {
    std::vector<group_ticket> joins;
    joins.reserve(names.size());
    for (const auto& name : names)
      joins.push_back(join(name));
    pass(3'000);
    std::vector<std::string> ids;
    std::map<std::string, std::string> assignments;
    for (const auto each : joins) {
      ids.push_back(answer(each).member);
      assignments[ids.back()] = "for " + ids.back();
    }
    for (const auto& id : ids)
      sync(id, group.row().generation,
           id == group.row().leader ? assignments : decltype(assignments){});
    run();
    REQUIRE(group.now() == classic_group::phase::stable);
    return ids;
  }

  std::uint64_t now_ns = 1'000 * s_in_ns;
  classic_group group;
  std::vector<classic_row> log;
  std::map<group_ticket, classic_answer> answers;
  group_ticket last_ticket = 0;
};

} // namespace

TEST_CASE("classic group: members join together, the leader assigns, and each gets its part") {
  classic_story story;
  const auto first = story.join("a");
  story.pass(1'000);
  const auto second = story.join("b");
  story.pass(2'500);
  CHECK(story.waits(first)); // b has renewed the time in which others may come
  story.pass(500);
  const auto& leads = story.answer(first);
  const auto& follows = story.answer(second);
  CHECK(leads.generation == 1);
  CHECK(leads.leader == leads.member);
  CHECK(leads.everyone.size() == 2);
  CHECK(leads.protocol == "range");
  CHECK(follows.leader == leads.member);
  CHECK(follows.everyone.empty());

  const auto waiting = story.sync(follows.member, 1);
  CHECK(story.waits(waiting));
  const auto leader = story.sync(leads.member, 1, {{leads.member, "p0"}, {follows.member, "p1"}});
  CHECK(story.answer(leader).assignment == "p0");
  CHECK(story.answer(waiting).assignment == "p1");
  CHECK(story.log.back().assigned); // it was committed before
  CHECK(story.group.heartbeat(follows.member, {}, 1, story.now_ns) == error_code::none);
}

TEST_CASE("classic group: a client of today gets its id first, and nothing is kept of it") {
  classic_story story;
  classic_join request{
      .ticket = 1, .new_id = "a-1", .protocol_type = "consumer", .announces_id = true};
  request.member = {
      .session_timeout_ms = 10'000, .rebalance_timeout_ms = 1'000, .protocols = {{"range", ""}}};
  story.group.join(request, story.now_ns);
  CHECK(story.answer(1).error == error_code::member_id_required);
  CHECK(story.answers[1].member == "a-1");
  CHECK(story.group.now() == classic_group::phase::empty);
  request.ticket = 2;
  request.member.id = "a-1";
  story.group.join(request, story.now_ns);
  story.pass(3'000);
  CHECK(story.answer(2).member == "a-1");
}

TEST_CASE("classic group: a new member has the others join again, and they work on until then") {
  classic_story story;
  const auto ids = story.gather({"a", "b"});
  const auto third = story.join("c");
  CHECK(story.waits(third));
  CHECK(story.group.heartbeat(ids[0], {}, 1, story.now_ns) == error_code::rebalance_in_progress);
  CHECK(story.group.judge_commit(ids[0], {}, 1) == error_code::none);
  const auto again = story.join("a", ids[0]);
  CHECK(story.waits(again));
  const auto last = story.join("b", ids[1]);
  CHECK(story.answer(third).generation == 2);
  CHECK(story.answer(again).member == ids[0]);
  CHECK(story.answer(last).generation == 2);
  CHECK(story.group.judge_commit(ids[0], {}, 1) == error_code::illegal_generation);
  CHECK(story.group.judge_commit(ids[0], {}, 2) == error_code::rebalance_in_progress);
}

TEST_CASE("classic group: who does not join again in time is left out") {
  classic_story story;
  const auto ids = story.gather({"a", "b"});
  const auto third = story.join("c");
  const auto again = story.join("a", ids[0]);
  for (int second = 0; second < 59; ++second) { // b lives, but does not join
    story.pass(1'000);
    REQUIRE(story.group.heartbeat(ids[1], {}, 1, story.now_ns) ==
            error_code::rebalance_in_progress);
  }
  CHECK(story.waits(again));
  story.pass(1'000);
  CHECK(story.answer(third).generation == 2);
  CHECK(story.group.row().members.size() == 2);
  CHECK(story.group.heartbeat(ids[1], {}, 1, story.now_ns) == error_code::unknown_member_id);
}

TEST_CASE(
    "classic group: a session that ends, a member that leaves, and a leader that never assigns") {
  classic_story story;
  const auto ids = story.gather({"a", "b", "c"});
  CHECK(story.answer(story.leave(ids[2])).left.at(0).error == error_code::none);
  CHECK(story.group.heartbeat(ids[2], {}, 1, story.now_ns) == error_code::unknown_member_id);
  const auto a = story.join("a", ids[0]);
  story.pass(10'000); // nothing is heard of b
  CHECK(story.answer(a).generation == 2);
  CHECK(story.answers[a].everyone.size() == 1);
  const auto d = story.join("d");
  const auto again = story.join("a", ids[0]);
  REQUIRE(story.answer(d).generation == 3);
  const auto waiting = story.sync(story.answers[d].member, 3);
  CHECK(story.answers[again].leader == ids[0]);
  for (int second = 0; second < 60; ++second) {
    story.pass(1'000);
    (void)story.group.heartbeat(ids[0], {}, 3, story.now_ns);
  }
  CHECK(story.answer(waiting).error == error_code::rebalance_in_progress);
  CHECK(story.group.row().find(ids[0]) == nullptr);
}

TEST_CASE("classic group: an empty one has a new generation, and commits without members count") {
  classic_story story;
  const auto ids = story.gather({"a"});
  CHECK(story.group.judge_commit({}, {}, -1) == error_code::unknown_member_id);
  story.leave(ids[0]);
  story.run();
  CHECK(story.group.now() == classic_group::phase::empty);
  CHECK(story.log.back().generation == 2);
  CHECK(story.group.judge_commit({}, {}, -1) == error_code::none);
  CHECK(story.group.next_deadline_ns() == std::nullopt);
  CHECK(story.group.idle());
}

TEST_CASE("classic group: several members leave at once, each with its own answer") {
  classic_story story;
  const auto ids = story.gather({"a", "b"});
  const auto named = story.join("c", {}, "three");
  story.join("a", ids[0]);
  story.join("b", ids[1]);
  REQUIRE(story.answer(named).error == error_code::none);
  classic_leave many{.ticket = ++story.last_ticket,
                     .members = {{"", "three"}, {"nobody", std::nullopt}, {ids[1], std::nullopt}}};
  story.group.leave(many, story.now_ns);
  const auto& left = story.answer(many.ticket).left;
  REQUIRE(left.size() == 3);
  CHECK(left[0].error == error_code::none);
  CHECK(left[0].who.instance == "three");
  CHECK(left[1].error == error_code::unknown_member_id);
  CHECK(left[2].error == error_code::none);
  CHECK(story.group.row().members.size() == 1);
}

TEST_CASE("classic group: it tells why it rebalanced") {
  classic_story story;
  const auto ids = story.gather({"a", "b"});
  story.join("a", ids[0], {}, "other topics");
  const auto b = story.join("b", ids[1], {}, "other topics");
  REQUIRE(story.answer(b).generation == 2);
  story.leave(ids[1]);
  story.join("a", ids[0], {}, "other topics");
  story.run();
  std::vector<std::pair<std::uint64_t, rebalance_cause>> told;
  for (const auto& each : story.group.recent())
    told.emplace_back(each.generation, each.cause);
  CHECK(told == std::vector{std::pair{std::uint64_t{1}, rebalance_cause::member_joined},
                            std::pair{std::uint64_t{1}, rebalance_cause::member_joined},
                            std::pair{std::uint64_t{2}, rebalance_cause::subscription_changed},
                            std::pair{std::uint64_t{3}, rebalance_cause::member_left}});
}

TEST_CASE(
    "classic group: a static member restarts without a rebalance, and its old process is fenced") {
  classic_story story;
  const auto a = story.join("a", {}, "one");
  const auto b = story.join("b", {}, "two");
  story.pass(3'000);
  const auto old = story.answer(b).member;
  const auto leader = story.answer(a).member;
  story.sync(leader, 1, {{leader, "p0"}, {old, "p1"}});
  story.sync(old, 1);
  story.run();
  const auto entries = story.log.size();

  const auto restarted = story.answer(story.join("b", {}, "two"));
  CHECK(restarted.generation == 1);
  CHECK(restarted.member != old);
  CHECK(story.log.size() == entries + 1); // another coordinator knows the new id, too
  CHECK(story.answer(story.sync(restarted.member, 1)).assignment == "p1");
  CHECK(story.group.heartbeat(old, "two", 1, story.now_ns) == error_code::fenced_instance_id);
  CHECK(story.answer(story.join("b", old, "two")).error == error_code::fenced_instance_id);

  const auto leads = story.answer(story.join("a", {}, "one"));
  CHECK(leads.skip_assignment);
  CHECK(leads.everyone.size() == 2);
  const auto changed = story.join("b", {}, "two", "other topics");
  CHECK(story.waits(changed)); // this one changes what the leader has to assign
}

TEST_CASE("classic group: requests that do not fit are refused with their reason") {
  classic_story story;
  const auto ids = story.gather({"a"});
  classic_join request{.ticket = 1'000, .new_id = "x", .protocol_type = "connect"};
  request.member = {.session_timeout_ms = 10'000, .protocols = {{"range", ""}}};
  const auto error_of = [&](const classic_join& asked) {
    auto copy = asked;
    copy.ticket = ++story.last_ticket;
    story.group.join(copy, story.now_ns);
    return story.answer(story.last_ticket).error;
  };
  CHECK(error_of(request) == error_code::inconsistent_group_protocol);
  request.protocol_type = "consumer";
  request.member.protocols = {{"unknown to a", ""}};
  CHECK(error_of(request) == error_code::inconsistent_group_protocol);
  request.member.protocols.clear();
  CHECK(error_of(request) == error_code::inconsistent_group_protocol);
  request.member.protocols = {{"range", std::string(3 * MiB, 'x')}};
  CHECK(error_of(request) == error_code::group_max_size_reached);
  request.member.session_timeout_ms = 5;
  CHECK(error_of(request) == error_code::invalid_session_timeout);
  request.member.session_timeout_ms = 10'000;
  request.member.protocols = {{"range", ""}};
  request.member.client.assign(256, 'c'); // an entry has no room for it
  CHECK(error_of(request) == error_code::invalid_request);
  request.member.client.clear();
  request.member.id = "never given";
  CHECK(error_of(request) == error_code::unknown_member_id);
  CHECK(story.answer(story.sync(ids[0], 7)).error == error_code::illegal_generation);
  CHECK(story.answer(story.sync("nobody", 1)).error == error_code::unknown_member_id);
  CHECK(story.group.now() == classic_group::phase::stable);
}

TEST_CASE("classic group: another coordinator continues with what was committed") {
  classic_story before;
  const auto ids = before.gather({"a", "b"});
  classic_story after{before.log.back()};
  CHECK(after.group.heartbeat(ids[1], {}, 1, after.now_ns) == error_code::none);
  CHECK(after.answer(after.sync(ids[1], 1)).assignment == "for " + ids[1]);

  // In the middle of a rebalance: all join again, and no generation is used twice.
  before.join("c");
  before.join("a", ids[0]);
  before.join("b", ids[1]);
  before.run();
  REQUIRE_FALSE(before.log.back().assigned);
  classic_story middle{before.log.back()};
  CHECK(middle.answer(middle.sync(ids[0], 2)).error == error_code::rebalance_in_progress);
  middle.join("a", ids[0]);
  middle.join("b", ids[1]);
  middle.pass(13'000);
  CHECK(middle.group.row().generation == 3);
}

TEST_CASE("classic group: whatever comes in whatever order, each request is answered once") {
  const auto* wanted = std::getenv("LANCE_SEED");
  const auto seed = wanted != nullptr ? std::strtoull(wanted, nullptr, 10) : std::random_device{}();
  std::fprintf(stderr, "classic group: LANCE_SEED=%llu\n", static_cast<unsigned long long>(seed));
  std::mt19937_64 random{seed};
  const auto up_to = [&](std::size_t most) { return random() % (most + 1); };
  for (int run = 0; run < 200; ++run) {
    classic_story story;
    std::set<group_ticket> asked;
    for (int step = 0; step < 150; ++step) {
      const auto& members = story.group.row().members;
      const auto known =
          members.empty() || up_to(4) == 0 ? std::string{} : members[up_to(members.size() - 1)].id;
      const auto generation = story.group.row().generation - (up_to(9) == 0 ? 1 : 0);
      switch (up_to(7)) {
      case 0:
      case 1:
      case 2:
        asked.insert(story.join("m", known,
                                up_to(3) == 0 ? std::optional{std::string{"s"}} : std::nullopt,
                                up_to(5) == 0 ? "other" : "topics"));
        break;
      case 3:
      case 4:
        asked.insert(story.sync(known, generation, {{known, "p" + std::to_string(step)}}));
        break;
      case 5:
        asked.insert(story.leave(known));
        break;
      case 6:
        (void)story.group.heartbeat(known, {}, generation, story.now_ns);
        break;
      default:
        // Some come while an entry is being written.
        if (auto row = story.group.plan(story.now_ns)) {
          asked.insert(story.join("late", known));
          asked.insert(story.leave(known));
          story.log.push_back(*std::move(row));
          story.group.settled(story.now_ns);
        }
        story.pass(up_to(4'000));
      }
    }
    story.pass(3 * 60'000); // sessions end, and whoever waits hears why
    for (const auto each : asked)
      CHECK(story.answers.contains(each));
    CHECK(story.group.now() == classic_group::phase::empty);
    for (std::size_t at = 1; at < story.log.size(); ++at)
      REQUIRE(story.log[at].generation >= story.log[at - 1].generation);
  }
}

TEST_CASE("classic group: a static member restarts with other metadata, and the same topics") {
  using namespace std::string_literals;
  const auto topics = "\0\1\0\0\0\2\0\1s\0\1t"s;
  classic_story story;
  const auto a = story.join("a", {}, "one", topics + "generation 7, owns p0");
  story.join("b", {}, "two", topics + "generation 7, owns p1");
  story.pass(3'000);
  const auto leader = story.answer(a).member;
  story.sync(leader, 1, {{leader, "p0"}});
  story.run();

  SECTION("it keeps its assignment") {
    const auto restarted = story.answer(story.join("b", {}, "two", "\0\1\0\0\0\2\0\1t\0\1s"s));
    CHECK(restarted.generation == 1);
    CHECK(story.group.heartbeat(leader, "one", 1, story.now_ns) == error_code::none);
  }
  SECTION("other topics need another assignment") {
    CHECK(story.waits(story.join("b", {}, "two", "\0\1\0\0\0\1\0\1s"s)));
  }
  SECTION("so does another assignor") {
    classic_join request{.ticket = 1'000, .new_id = "b-new", .protocol_type = "consumer"};
    request.member = {
        .instance = "two", .session_timeout_ms = 10'000, .protocols = {{"sticky", topics}}};
    story.group.join(request, story.now_ns);
    CHECK(story.waits(1'000));
  }
}
