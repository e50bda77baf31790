#include "client/health/mirror_problems.hpp"

#include <catch2/catch.hpp>

using namespace lance;

namespace {

constexpr std::int64_t mirror_now_ms = 1'000'000'000;

wire::mirror_list healthy_mirror() {
  return {.now_ms = mirror_now_ms,
          .links = {{.link = {.name = "old", .created_ms = 1}}},
          .topics = {{.row = {.name = "orders", .link = "old"},
                      .partition_count = 1,
                      .lag = 3,
                      .complete_ms = mirror_now_ms - 60'000}}};
}

std::string mirror_kinds(const wire::mirror_list& list) {
  std::string kinds;
  for (const auto& each : client::stopped_mirrors(list))
    kinds += each.kind + " ";
  for (const auto& each : client::mirror_problems(list))
    kinds += each.kind + " ";
  return kinds;
}

} // namespace

TEST_CASE("mirror problems: a copy is behind after a minute, unless the topic is own") {
  auto list = healthy_mirror();
  CHECK(mirror_kinds(list).empty());
  ++list.now_ms;
  list.links[0].link.rate = 1024;
  REQUIRE(mirror_kinds(list) == "mirror_behind ");
  CHECK(client::mirror_problems(list)[0].commands.at(1).command == "lnc mirror set old --rate 0");
  list.topics[0].row.state = wire::mirror_state::own;
  CHECK(mirror_kinds(list).empty());
}

TEST_CASE("mirror problems: a first copy is behind only with a known lag, after a minute") {
  auto list = healthy_mirror();
  list.topics[0].complete_ms = 0;
  CHECK(mirror_kinds(list) == "mirror_behind ");
  SECTION("a new leader has no reports yet") {
    list.topics[0].lag.reset();
    CHECK(mirror_kinds(list).empty());
  }
  SECTION("the link is new") {
    list.links[0].link.created_ms = mirror_now_ms - 5'000;
    CHECK(mirror_kinds(list).empty());
  }
}

TEST_CASE("mirror problems: a stopped topic degrades the cluster, and a recopy does not") {
  auto list = healthy_mirror();
  auto& topic = list.topics[0];
  topic.row.state = wire::mirror_state::stopped;
  topic.error = topic.row.error = {wire::mirror_cause::truncated, "the log ends at 7"};
  REQUIRE(mirror_kinds(list) == "mirror_stopped ");
  const auto found = client::stopped_mirrors(list)[0];
  CHECK(found.degraded);
  CHECK(found.problem == "link 'old' has stopped copying orders: truncated: the log ends at 7");
  topic.row.step = wire::mirror_step::saving;
  CHECK(mirror_kinds(list).empty());
}

TEST_CASE("mirror problems: a failed cut-over is no trouble of the source") {
  auto list = healthy_mirror();
  list.topics[0].error = {wire::mirror_cause::unreachable, "no route"};
  CHECK(mirror_kinds(list) == "mirror_source ");
  list.topics[0].row.error = list.topics[0].error;
  CHECK(mirror_kinds(list).empty());
  list.topics[0].error = {wire::mirror_cause::not_authorized, "no Read"};
  CHECK(mirror_kinds(list) == "mirror_source ");
}

TEST_CASE("mirror problems: a lost source calls for a fail-over only while a topic is not own") {
  auto list = healthy_mirror();
  list.links[0].facts.error = {wire::mirror_cause::unreachable, "no route"};
  CHECK_THAT(client::mirror_problems(list).at(0).remedy, Catch::Contains("mirror failover old"));
  list.topics[0].row.state = wire::mirror_state::own;
  CHECK_THAT(client::mirror_problems(list).at(0).remedy, !Catch::Contains("failover"));
}

TEST_CASE("mirror problems: a gap is named for a day") {
  auto list = healthy_mirror();
  list.topics[0].row.gaps = {{.from = 1, .to = 9, .at_ms = mirror_now_ms - 1'000}};
  CHECK(mirror_kinds(list) == "mirror_gap ");
  list.topics[0].row.gaps[0].at_ms -= 86'400'000;
  CHECK(mirror_kinds(list).empty());
}

TEST_CASE("mirror problems: each kind is named once for a link") {
  auto list = healthy_mirror();
  list.topics[0].beyond_fork = 4;
  list.topics[0].jumped = 2;
  list.topics.push_back(list.topics[0]);
  list.links[0].facts.groups_split = {"billing"};
  list.links[0].refused_names = {"orders-new"};
  REQUIRE(mirror_kinds(list) == "mirror_diverged mirror_name_refused mirror_incomplete ");
  CHECK(client::mirror_problems(list)[0].commands.at(1).command == "lnc mirror missing old orders");
}

TEST_CASE("mirror problems: a group whose offsets are not copied is named") {
  auto list = healthy_mirror();
  list.links[0].groups = {
      {"audit", wire::mirror_group_state::not_copied, 0, "it reads orders", true}, {"billing"}};
  REQUIRE(mirror_kinds(list) == "mirror_incomplete ");
  CHECK(client::mirror_problems(list)[0].groups.names == std::vector<std::string>{"audit"});
}
