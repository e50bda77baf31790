#include "actors/groups/member_turnover.hpp"

#include <catch2/catch.hpp>

using namespace lance;

namespace {

struct turnover_story {
  explicit turnover_story(std::uint32_t poll_interval_ms) {
    group.members = {{.name = "steady", .poll_interval_ms = poll_interval_ms}};
  }
  void pass(std::uint64_t seconds) {
    now_ms += seconds * 1000;
    for (auto& each : group.recent)
      each.age_ms += seconds * 1000;
    turnover.look(group, now_ms, lag_ms);
  }
  void rebalance(const char* cause, int member) {
    group.recent.push_back({0, ++group.generation, cause, std::to_string(member)});
    pass(0);
  }
  void visit(int member, std::uint64_t seconds, const char* end) {
    rebalance("member_joined", member);
    pass(seconds);
    rebalance(end, member);
    pass(2);
  }
  [[nodiscard]] std::optional<wire::member_loop> loop() const { return turnover.loop(now_ms); }

  std::uint64_t now_ms = 1'000'000;
  std::optional<std::uint64_t> lag_ms;
  wire::group_description group;
  actors::member_turnover turnover;
};

} // namespace

TEST_CASE("member turnover: a consumer that leaves after its poll interval three times loops") {
  for (const std::uint32_t interval_s : {6U, 300U}) {
    turnover_story story{interval_s * 1000};
    for (int member = 0; member < 3; ++member) {
      CHECK_FALSE(story.loop());
      story.visit(member, interval_s + 3, "member_left");
    }
    REQUIRE(story.loop());
    CHECK(story.loop()->poll_interval_ms == interval_s * 1000);
    CHECK(story.turnover.failed_attempts(story.group, UINT64_MAX) == 0);
    story.rebalance("member_joined", 3);
    story.pass(interval_s + 10);
    CHECK(story.loop());
    story.pass(15);
    CHECK_FALSE(story.loop());
  }
}

TEST_CASE("member turnover: deployments and short jobs are no loop") {
  turnover_story story{300'000};
  for (int member = 0; member < 40; ++member) { // Four deployments replace ten members each.
    story.rebalance("member_left", member);
    story.rebalance("member_joined", member + 10);
    story.pass(member % 10 == 9 ? 600 : 5);
    REQUIRE_FALSE(story.loop());
  }
  for (int job = 100; job < 110; ++job)
    story.visit(job, 20, "member_left");
  CHECK_FALSE(story.loop());
}

TEST_CASE("member turnover: jobs that last a poll interval loop only if they leave old records") {
  for (const std::uint64_t lag_ms : {0U, 5'000U, 290'000U}) {
    turnover_story story{300'000};
    story.lag_ms = lag_ms;
    for (int job = 0; job < 5; ++job)
      story.visit(job, 310, "member_left");
    CHECK(story.loop().has_value() == (lag_ms > 5'000));
  }
}

TEST_CASE("member turnover: a consumer that is killed again and again is not called slow") {
  turnover_story story{10'000};
  for (int member = 0; member < 3; ++member)
    story.visit(member, 50, "session_ended");
  CHECK(story.loop().value().poll_interval_ms == 0);
  CHECK(story.turnover.failed_attempts(story.group, UINT64_MAX) == 3);
  CHECK(story.turnover.failed_attempts(story.group, 60'000) == 1);
}
