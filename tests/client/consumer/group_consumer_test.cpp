#include "client/consumer/group_consumer.hpp"

#include <catch2/catch.hpp>

#include "tests/client/group_server.hpp"

using namespace lance;
using namespace lance::client;
using namespace lance::client::testing;
using namespace std::chrono_literals;

namespace {

group_consumer_options joined_to(const group_server& server) {
  group_consumer_options options;
  options.connection = server.connection();
  options.group = "g";
  options.topics = {"t"};
  options.commit_every = 1ms;
  return options;
}

std::string next_of(group_consumer& from) {
  const auto some = from.poll(1, soon());
  return some && !some->empty() ? std::string{as_text(some->records[0].value)} : "nothing";
}

// Until the coordinator has heard it a few times, each of which commits.
void stay(group_consumer& member, const group_server& server) {
  const auto until = soon();
  for (const int before = server.heartbeats(); server.heartbeats() < before + 3;) {
    REQUIRE_FALSE(until.passed());
    (void)member.keep_alive();
    std::this_thread::sleep_for(1ms);
  }
}

} // namespace

TEST_CASE("a member that has no time to poll stays one, and what it works on is not done") {
  group_server server{1};
  server.store(0, {"a", "b", "c"});
  group_consumer member{joined_to(server)};
  CHECK(member.keep_alive().left_ns() == deadline::never().left_ns()); // it is none yet
  REQUIRE(next_of(member) == "a");
  REQUIRE(next_of(member) == "b");
  stay(member, server);
  CHECK(server.committed(0) == 1);
  REQUIRE(member.commit(commit_end::done));
  CHECK(server.committed(0) == 1);
  REQUIRE(member.commit());
  CHECK(server.committed(0) == 2);
  stay(member, server);
  CHECK(server.committed(0) == 2);
  CHECK(next_of(member) == "c");
  CHECK(member.close(commit_end::done));
  CHECK(server.committed(0) == 2);
  CHECK(server.joins() == 1);
}

TEST_CASE("what others want is kept until the next poll, what is lost is told by it") {
  group_server server{2};
  server.store(0, {"a", "b"});
  std::string story;
  auto options = joined_to(server);
  options.revoked = [&](const auto& gone) { story += "revoked " + std::to_string(gone.size()); };
  options.lost = [&](const auto& gone) { story += ", lost " + std::to_string(gone.size()); };
  group_consumer member{options};
  REQUIRE(next_of(member) == "a");
  server.take_back(1);
  stay(member, server);
  CHECK(story.empty());
  CHECK_FALSE(server.released(1));
  CHECK(next_of(member) == "b");
  CHECK(story == "revoked 1");
  server.end_session();
  const auto until = soon();
  while (member.keep_alive().left_ns() != deadline::never().left_ns() && !until.passed())
    std::this_thread::sleep_for(1ms);
  CHECK(story == "revoked 1");
  (void)member.poll(1, deadline::after(0ms));
  CHECK(story == "revoked 1, lost 1");
  CHECK(server.joins() == 2);
}

TEST_CASE("the coordinator hears of a member that looks for the leaders of many partitions") {
  group_server server{100};
  server.lose_leaders_from(0);
  auto options = joined_to(server);
  options.connection.request_timeout = 300ms; // each takes so long
  group_consumer member{options};
  for (const auto until = soon(); server.heartbeats() < 3 && !until.passed();)
    (void)member.poll(1, deadline::after(1500ms));
  CHECK(server.heartbeats() >= 3);
}

TEST_CASE("a member says which partition it cannot read, and when it can") {
  group_server server{2};
  server.store(0, {"a"});
  server.store(1, {"b"});
  server.lose_leaders_from(1);
  auto options = joined_to(server);
  options.connection.request_timeout = 100ms;
  std::vector<std::string> told;
  options.trouble = [&](const partition_trouble& what, bool over) {
    told.push_back(what.topic + "/" + std::to_string(what.partition) + (over ? " over" : " began"));
    CHECK(what.why.code == errc::forward_failed);
  };
  group_consumer member{options};
  REQUIRE(next_of(member) == "a");
  for (const auto until = soon(); told.empty() && !until.passed();)
    REQUIRE(member.poll(1, deadline::after(50ms)));
  CHECK(told == std::vector<std::string>{"t/1 began"});
  server.topic().find_leaders();
  REQUIRE(next_of(member) == "b");
  CHECK(told == std::vector<std::string>{"t/1 began", "t/1 over"});
}

TEST_CASE("nothing is read when the session ended while a leader was looked for") {
  group_server server{2};
  server.shorten_sessions(200);
  server.store(0, {"a", "b"});
  server.lose_leaders_from(1);
  auto options = joined_to(server);
  options.connection.request_timeout = 400ms;
  // The search for the second partition's leader outlasts a session, so each session begins with
  // that partition paused. A record comes again if its session ended before it was committed.
  const topic_partition leaderless{"t", 1};
  group_consumer* joined = nullptr;
  options.assigned = [&](const auto&) { joined->pause(leaderless); };
  group_consumer member{options};
  joined = &member;
  const auto until = deadline::after(60s);
  const auto come_to = [&](std::string_view wanted) {
    auto found = next_of(member);
    while (found != wanted && !until.passed())
      found = next_of(member);
    return found;
  };
  REQUIRE(come_to("a") == "a");
  const int joins = server.joins();
  member.resume(leaderless);
  CHECK(come_to("b") == "b");
  CHECK(server.joins() > joins);
}

TEST_CASE("a program commits just as far as it is, and where it began elsewhere") {
  group_server server{2};
  server.store(0, {"a", "b", "c"});
  auto options = joined_to(server);
  options.auto_commit = false;
  group_consumer member{options};
  REQUIRE(next_of(member) == "a");
  const auto behind_a = member.position({"t", 0});
  REQUIRE(behind_a);
  CHECK(behind_a->record == record_number{1});
  REQUIRE(next_of(member) == "b");
  REQUIRE(member.commit(std::vector{*behind_a}));
  CHECK(server.committed(0) == 1);
  CHECK_FALSE(member.position({"t", 7}));
  REQUIRE(member.commit(std::vector{group_position{{"t", 7}, byte_offset{9}, {}}})); // not ours
  CHECK(server.committed(0) == 1);
}

TEST_CASE("an automatic commit does not take back what a program has committed") {
  group_server server{1};
  server.store(0, {"a", "b", "c"});
  group_consumer member{joined_to(server)};
  REQUIRE(next_of(member) == "a");
  const auto behind_a = member.position({"t", 0});
  REQUIRE(behind_a);
  REQUIRE(member.commit(std::vector{*behind_a}));
  stay(member, server);
  CHECK(server.committed(0) == 1);
  REQUIRE(member.commit(commit_end::done));
  CHECK(server.committed(0) == 1);
}

TEST_CASE("a coordinator that knows no record numbers is told offsets in bytes") {
  group_server server{1};
  server.count_bytes_alone();
  server.store(0, {"a", "b"});
  group_consumer member{joined_to(server)};
  REQUIRE(next_of(member) == "a");
  REQUIRE(member.commit());
  CHECK(server.committed(0) == 1);
  REQUIRE(next_of(member) == "b");
  CHECK(member.close());
  CHECK(server.committed(0) == 2);
}

TEST_CASE("a group that retention overtook resumes at the earliest remaining record") {
  group_server server{1};
  server.store(0, {"a", "b", "c", "d"});
  group_consumer before{joined_to(server)};
  REQUIRE(next_of(before) == "a");
  REQUIRE(before.close());
  server.expire(0, 2);
  server.begin_at_the_end();
  group_consumer member{joined_to(server)};
  CHECK(next_of(member) == "c");
  CHECK(member.skipped_bytes() == framed({"b"}).size());
}

TEST_CASE("a group that begins at the end says what it leaves out") {
  group_server server{2};
  server.store(0, {"a", "b", "c"});
  server.expire(0, 1);
  server.begin_at_the_end();
  auto options = joined_to(server);
  std::vector<skipped_range> told;
  options.left_out = [&](const skipped_range& what) { told.push_back(what); };
  group_consumer member{options};
  for (const auto until = soon(); !member.at_end() && !until.passed();)
    REQUIRE(member.poll(1, deadline::after(1ms)));
  REQUIRE(told.size() == 1); // the other partition is empty
  CHECK(told[0].record == record_number{1});
  CHECK(told[0].records == 2);
  CHECK(member.skipped_bytes() == 0);
}

TEST_CASE("where a group began is committed before a program is done with its first record") {
  group_server server{2};
  server.store(0, {"before"});
  server.begin_at_the_end();
  auto options = joined_to(server);
  options.auto_commit = false;
  group_consumer member{options};
  for (const auto until = soon(); !member.at_end() && !until.passed();)
    REQUIRE(member.poll(1, deadline::after(1ms)));
  server.store(0, {"a"});
  REQUIRE(next_of(member) == "a");
  REQUIRE(member.commit(std::vector<group_position>{}));
  REQUIRE(member.close());
  server.store(0, {"b"});
  group_consumer next{options};
  CHECK(next_of(next) == "a");
  CHECK(next_of(next) == "b");
}

TEST_CASE("a member commits its other topics when one was deleted") {
  group_server server{2};
  server.store(0, {"a", "a"});
  server.store(1, {"a", "a"});
  auto options = joined_to(server);
  options.commit_every = 1h;
  group_consumer member{options};
  for (int i = 0; i < 4; ++i)
    REQUIRE(next_of(member) == "a");
  server.forget(1);
  SECTION("when the program says so") {
    CHECK(member.commit());
  }
  SECTION("when it lets go of the deleted one") {
    stay(member, server); // until poll() heeds the next heartbeat
    CHECK(member.poll(1, deadline::after(0ms)));
    CHECK(member.partitions().size() == 1);
  }
  SECTION("when it leaves") {
    CHECK(member.close());
  }
  CHECK(server.committed(0) == 2);
}

TEST_CASE("a member that joins again commits what it has to let go") {
  group_server server{2};
  server.store(1, {"a", "b"});
  auto options = joined_to(server);
  options.topics = {"t", "created anew"}; // which it looks for after 5 s, and joins again
  options.commit_every = 1h;
  group_consumer member{options};
  REQUIRE(next_of(member) == "a");
  REQUIRE(next_of(member) == "b");
  server.take_back_at_join(1);
  for (const auto until = deadline::after(60s); server.joins() < 2 && !until.passed();)
    REQUIRE(member.poll(1, deadline::after(10ms)));
  CHECK(member.partitions().size() == 1);
  CHECK(server.committed(1) == 2);
}
