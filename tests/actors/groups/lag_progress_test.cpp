#include "actors/groups/lag_progress.hpp"

#include <catch2/catch.hpp>

using namespace lance;
using wire::group_health;

namespace {

// A producer writes one record of one byte a second to each partition. One member reads them all.
struct progress_story {
  explicit progress_story(std::uint32_t partitions = 1) {
    for (std::uint32_t i = 0; i < partitions; ++i)
      group.partitions.push_back({"orders", i, log_id{i}, "m", "m", byte_offset{now_s}});
  }
  void commit(std::uint64_t offset, std::size_t partition = 0) {
    group.partitions[partition].committed = byte_offset{offset};
  }
  void rebalance(const char* cause) { group.recent.push_back({0, ++group.generation, cause, "m"}); }
  void assign_itself() {
    group.generation = 0;
    leave();
  }
  void leave() {
    group.members.clear();
    for (auto& each : group.partitions)
      each.owner = each.target = "";
  }
  group_health pass(std::uint64_t seconds) {
    for (const auto end = now_s + seconds; now_s < end;) {
      now_s += 5;
      for (auto& each : group.recent)
        each.age_ms += 5'000;
      actors::lag_book::groups seen{{.view = {group, {}}, .members = group.members.size()}};
      seen[0].habits = habits;
      seen[0].first_widths = first_widths;
      end_s = writes ? now_s : end_s;
      for (const auto& each : group.partitions) {
        const auto at = each.committed.value_or(byte_offset{}).value;
        seen[0].view.lags.emplace_back(client::group_lag{.bytes = end_s - at,
                                                         .records = end_s - at,
                                                         .age_ns = (now_s - at + late_s) * s_in_ns,
                                                         .end = byte_offset{end_s},
                                                         .next_record = record_number{at}});
      }
      seen[0].total = client::total_lag(seen[0].view);
      for (const auto& each : progress.look(seen, now_s * 1000))
        habits = each.habits;
      warned = warned || (is_problem(seen[0].symptoms.status) && !seen[0].symptoms.advice);
      last = seen[0].symptoms;
    }
    return last.status;
  }

  std::uint64_t now_s = 1'000;
  std::uint64_t late_s = 0;
  std::uint64_t end_s = now_s;
  bool writes = true;
  bool warned = false;
  cluster::group_habits habits;
  std::map<std::string, std::uint32_t> first_widths;
  wire::group_description group{
      .name = "g", .generation = 1, .members = {{.name = "m", .client = "app"}}};
  actors::lag_progress progress;
  wire::group_symptoms last;
};

} // namespace

TEST_CASE("lag progress: regular commits raise no alarm, whatever times the records carry") {
  for (const std::uint64_t interval : {5U, 10U, 30U, 60U}) {
    progress_story story;
    story.late_s = 86'400;
    story.group.name = interval == 60 ? "connect-sink" : "g";
    for (int look = 0; look < 50; ++look) {
      if (story.now_s % interval == 0)
        story.commit(story.now_s - 1);
      REQUIRE(story.pass(5) == group_health::reading);
    }
  }
}

TEST_CASE("lag progress: a group that stands still is stuck, until its interval is known") {
  progress_story story;
  CHECK(story.pass(35) == group_health::reading);
  REQUIRE(story.pass(5) == group_health::stuck);
  CHECK(story.last.stuck.at(0).record == 1'000U);
  CHECK(story.last.stuck.at(0).client_id == "app");
  story.pass(80);
  story.commit(story.now_s);
  CHECK(story.pass(40) == group_health::stuck); // One stall is no interval yet.
  story.pass(80);
  story.commit(story.now_s);
  CHECK(story.pass(120) == group_health::reading);
  CHECK(story.pass(120) == group_health::stuck);
}

TEST_CASE(
    "lag progress: a member that is busy with one backlog lags, and is not stuck in another") {
  progress_story story{2};
  for (std::uint64_t look = 0; look < 10; ++look) {
    story.commit(1'000 + look * 2);
    CHECK(story.pass(5) != group_health::stuck);
  }
  CHECK(story.last.status == group_health::lagging);
  CHECK_FALSE(story.last.catching_up);
  story.commit(story.now_s);
  REQUIRE(story.pass(5) == group_health::stuck);
  CHECK(story.last.stuck.at(0).partition == 1);
}

TEST_CASE("lag progress: an empty group does not read slowly after a reset to an earlier offset") {
  progress_story story;
  story.group.members.clear();
  story.group.partitions[0].owner = story.group.partitions[0].target = "";
  story.pass(20);
  story.commit(900);
  CHECK(story.pass(25) == group_health::idle);
  CHECK(story.pass(20) == group_health::stopped);
}

TEST_CASE("lag progress: a group without commits is stuck only if its consumers crash") {
  progress_story story;
  story.group.partitions[0].committed.reset();
  CHECK(story.pass(300) == group_health::reading);
  SECTION("they leave and return") {
    for (const auto* cause : {"member_left", "member_joined", "member_left", "member_joined"})
      story.rebalance(cause);
  }
  SECTION("they are killed") {
    story.rebalance("member_joined");
    story.rebalance("session_ended");
  }
  CHECK(story.pass(5) == group_health::stuck);
}

TEST_CASE("lag progress: a partition without a member counts only in an empty group") {
  progress_story story;
  story.group.partitions[0].owner = story.group.partitions[0].target = "";
  CHECK(story.pass(60) == group_health::reading);
  story.group.members.clear();
  CHECK(story.pass(5) == group_health::stopped);
}

TEST_CASE("lag progress: a group whose consumer was killed once has stopped, and is not stuck") {
  progress_story story;
  REQUIRE(story.pass(45) == group_health::stuck); // The member's session has not ended yet.
  CHECK(story.last.stuck.at(0).failed_attempts == 0);
  story.group.members.clear();
  story.rebalance("session_ended");
  CHECK(story.pass(5) == group_health::stopped);
  for (const auto* cause : {"member_joined", "member_left", "member_joined", "member_left"})
    story.rebalance(cause);
  CHECK(story.pass(5) == group_health::stuck);
}

TEST_CASE("lag progress: a consumer that exceeds its poll interval is not stuck on a record") {
  progress_story story;
  story.group.members[0].poll_interval_ms = 10'000;
  for (int round = 0; round < 4; ++round) {
    story.rebalance("member_joined");
    story.pass(15);
    story.rebalance("member_left");
    story.pass(5);
  }
  CHECK(story.last.status == group_health::unstable);
  CHECK(story.last.loop.value().poll_interval_ms == 10'000);
  CHECK(story.last.stuck.empty());
}

TEST_CASE("lag progress: a group that lags in one partition has its share of the writes") {
  progress_story story{4};
  for (std::uint64_t look = 0; look < 10; ++look) {
    for (std::size_t partition = 0; partition < 4; ++partition)
      story.commit(partition == 2 ? 1'000 + look * 2 : story.now_s, partition);
    story.pass(5);
  }
  const auto slowest = story.last.slowest.value();
  CHECK(slowest.partition == 2);
  CHECK(slowest.uneven);
  CHECK(slowest.write_percent == 25U);
  CHECK(slowest.client_id == "app");
}

TEST_CASE("lag progress: a rolling restart is no storm of rebalances") {
  progress_story story;
  story.group.members.resize(6);
  for (int restarts = 1; restarts <= 8; ++restarts) {
    story.rebalance("member_left");
    story.rebalance("member_joined");
    story.commit(story.now_s);
    CHECK(story.pass(5) == (restarts < 8 ? group_health::reading : group_health::unstable));
  }
}

TEST_CASE("lag progress: a wait harms only while more records arrive") {
  progress_story story;
  story.commit(story.now_s - 1); // The client commits the last offset instead of the next.
  story.writes = false;
  CHECK(story.pass(600) == group_health::stuck);
  CHECK_FALSE(story.warned);
  story.writes = true;
  story.pass(30);
  CHECK_FALSE(story.warned);
  story.pass(15);
  CHECK(story.warned);
}

TEST_CASE("lag progress: the next coordinator knows the interval of a job's checkpoints") {
  progress_story story;
  story.assign_itself();
  for (int checkpoint = 0; checkpoint < 6; ++checkpoint) {
    story.pass(300);
    story.commit(story.now_s);
    if (checkpoint == 3)
      story.progress = {};
  }
  CHECK_FALSE(story.warned);
  CHECK(story.pass(480) == group_health::stopped);
  CHECK(story.warned);
  CHECK(story.last.usual_ms == 300'000);
}

TEST_CASE("lag progress: a fixed delay is no harm, and a growing one is") {
  progress_story story;
  story.group.partitions[0].committed.reset();
  story.pass(60);
  for (int look = 0; look < 100; ++look) {
    story.commit(story.now_s - 60);
    story.pass(5);
  }
  CHECK(story.last.status == group_health::lagging);
  CHECK_FALSE(story.warned);
  const auto slowed_at = story.now_s - 60;
  for (std::uint64_t look = 0; look < 12; ++look) {
    story.commit(slowed_at + look);
    story.pass(5);
  }
  CHECK(story.warned);
}

TEST_CASE("lag progress: one look with a tool is no service that has stopped") {
  const std::uint64_t seconds = GENERATE(5U, 20U);
  progress_story story;
  story.group.generation = 0;
  story.rebalance("member_joined");
  story.pass(seconds);
  story.commit(story.now_s);
  story.leave();
  story.rebalance("member_left");
  story.pass(20);
  story.group.recent.clear(); // The coordinator changes.
  story.progress = {};
  CHECK(story.pass(600) == group_health::stopped);
  CHECK(story.warned == (seconds == 20));
}

TEST_CASE("lag progress: partitions without a commit count only in a topic that was read whole") {
  progress_story story{2};
  auto& second = story.group.partitions[1];
  second.committed.reset();
  const bool is_added = GENERATE(true, false);
  SECTION("the job assigns itself") {
    story.assign_itself();
    story.first_widths["orders"] = is_added ? 1 : 2;
  }
  SECTION("the member may have paused its changelog") {
    second.topic = is_added ? "orders" : "changelog";
  }
  for (int look = 0; look < 20; ++look) {
    story.commit(story.now_s);
    story.pass(5);
  }
  CHECK(story.warned == is_added);
  CHECK((story.last.status == group_health::stuck) == is_added);
}

TEST_CASE("lag progress: a record is suspect only while other partitions advance") {
  const auto [partitions, others_advance] =
      GENERATE(std::pair{1U, false}, std::pair{2U, false}, std::pair{2U, true});
  progress_story story{partitions};
  for (int attempt = 0; attempt < 6; ++attempt) {
    story.rebalance("member_joined");
    if (others_advance)
      story.commit(story.now_s, 1);
    story.rebalance("member_left");
    story.pass(5);
  }
  CHECK(story.warned);
  CHECK(story.last.stuck.at(0).suspect == others_advance);
}
