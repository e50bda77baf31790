#include "cluster/mirror/takeover_task.hpp"

#include <functional>

#include <catch2/catch.hpp>

#include "cluster/mirror/fetcher.hpp"
#include "tests/cluster/mirror/copy_scene.hpp"

namespace lance::cluster::mirror::takeover_stories {

using Catch::Matchers::Contains;
using wire::mirror_cause;
using wire::mirror_state;
using wire::mirror_step;

struct story {
  copy_scene::source there;
  copy_scene::target here;
  fetcher copier{"old", there, here, {}};
  takeover_task task{"old", there, here};

  story() {
    there.logs[0].write(3);
    run(2);
  }
  void order(const wire::mirror_order& options) {
    auto row = here.row();
    ++row.revision;
    row.state = mirror_state::sealing;
    row.step = options.failover ? mirror_step::stopping : mirror_step::quieting;
    row.order = options;
    row.ordered_ms = here.wall_ms();
    here.store(row);
  }
  void run(
      std::uint64_t seconds, const std::function<void()>& each_step = [] {}) {
    for (auto steps = seconds * 10; steps > 0; --steps) {
      each_step();
      copier.step(0);
      (void)task.step();
      here.now_ns += 100 * ms_in_ns;
    }
  }
};

TEST_CASE("takeover_task: a cut-over fences, imports the outcomes, and stores the forks") {
  story the;
  the.there.ids = {{"sink", "CompleteCommit", 5, 2}};
  the.order({});
  the.there.logs[0].write(2);
  the.run(5);
  const auto row = the.here.row();
  REQUIRE(row.state == mirror_state::own);
  CHECK(row.fenced);
  CHECK(the.there.is_fenced());
  CHECK(row.partitions.at(0).fork == 5);
  CHECK_FALSE(the.here.logs[0].is_open);
  CHECK(the.here.imported.at(0).committed);

  the.there.logs[0].write(4);
  the.run(6);
  CHECK(the.task.excess().at(0).beyond_fork == 4);
}

TEST_CASE("takeover_task: a cut-over reads the tails of all partitions in one call") {
  story the;
  the.there.logs[1].write(2);
  the.run(2);
  the.here.heads_asked.clear();
  the.order({});
  the.run(5);
  REQUIRE(the.here.row().state == mirror_state::own);
  CHECK(the.here.heads_asked == std::vector<std::size_t>{2});
}

TEST_CASE("takeover_task: the fork raises a base that the source's epochs have passed") {
  story the;
  auto row = the.here.row();
  ++row.revision;
  row.source_epoch = row.epoch_base + 5;
  the.here.store(row);
  the.order({.failover = GENERATE(false, true)});
  the.run(5);
  REQUIRE(the.here.row().state == mirror_state::own);
  CHECK(the.here.row().epoch_base == row.source_epoch + wire::mirror_epoch_margin);
  CHECK(the.here.row().first_epoch_base == the.here.row().epoch_base);
}

TEST_CASE("takeover_task: a cut-over aborts no transaction whose marker the source has removed") {
  story the;
  the.here.logs[0].unended = {{0, 7, 1}};
  the.order({});
  the.run(5);
  CHECK(the.here.row().state == mirror_state::stopped);
  CHECK(the.here.row().error.cause == mirror_cause::compaction_overtook);
}

TEST_CASE("takeover_task: a fence that is lifted after the cut-over is created again") {
  story the;
  the.order({});
  the.run(5);
  REQUIRE(the.here.row().state == mirror_state::own);
  const bool fences = GENERATE(true, false); // `lance new-cluster` clears the option.
  auto row = the.here.row();
  ++row.revision;
  row.order.fence = fences;
  the.here.store(row);
  std::erase(the.there.rules, fence_of("orders"));
  the.run(6);
  CHECK(the.there.is_fenced() == fences);
}

TEST_CASE("takeover_task: a truncation right behind a return stops the topic") {
  copy_scene::source there;
  copy_scene::target here;
  there.logs[0].write(3);
  here.logs[0].end = 3;
  auto row = here.row();
  ++row.revision;
  row.partitions = {{.returned = 3, .returned_epoch = 1}, {.returned = 0, .returned_epoch = 1}};
  here.store(row);
  const bool truncates = GENERATE(false, true);
  if (truncates)
    there.logs[0] = {};
  there.logs[0].epoch = 2;
  there.logs[0].write(5);
  fetcher copier{"old", there, here, {}};
  for (int steps = 0; steps < 50; ++steps) {
    copier.step(0);
    here.now_ns += 100 * ms_in_ns;
  }
  CHECK(here.row().error.cause == (truncates ? mirror_cause::truncated : mirror_cause::none));
  CHECK(here.logs[0].end == (truncates ? 3 : 8));
}

TEST_CASE("takeover_task: names the producer that still writes, and creates no fence") {
  story the;
  the.order({.timeout_ms = 3000});
  the.run(4, [&] {
    the.there.logs[0].write(1);
    ++the.there.sequence;
  });
  const auto row = the.here.row();
  CHECK(row.state == mirror_state::following);
  CHECK(row.error.cause == mirror_cause::still_written);
  CHECK_THAT(row.error.detail, Contains("77") && !Contains("88"));
  CHECK_FALSE(the.there.is_fenced());
}

TEST_CASE("takeover_task: waits until no node forwards, even with force") {
  story the;
  the.here.nodes_know = false;
  the.order({.force = true});
  the.run(5);
  CHECK(the.here.row().step == mirror_step::quieting);
}

TEST_CASE("takeover_task: refuses a fence that would lock out the readers") {
  story the;
  the.there.rules.clear();
  the.order({});
  the.run(1);
  CHECK(the.here.row().error.cause == mirror_cause::no_fence);
  CHECK_THAT(the.here.row().error.detail, Contains("--allow-principal"));
  the.order({.fence = false});
  the.run(5);
  CHECK(the.here.row().state == mirror_state::own);
  CHECK_FALSE(the.here.row().error.is_set());
  CHECK(the.there.rules.empty());
}

TEST_CASE("takeover_task: an open transaction undoes the cut-over unless it is named") {
  story the;
  the.there.logs[0].open_from = 1;
  the.there.ids = {{"sink", "Ongoing", 5, 2, 1000, {"orders"}}};
  the.order({.timeout_ms = 4000});
  the.run(5);
  CHECK(the.here.row().state == mirror_state::following);
  CHECK_THAT(the.here.row().error.detail, Contains("sink") && Contains("savepoint"));
  CHECK_FALSE(the.there.is_fenced());

  the.order({.abort_transactions = {"sink"}});
  the.run(5);
  CHECK(the.here.row().state == mirror_state::own);
  CHECK(the.here.imported.at(0).ended);
  CHECK_FALSE(the.here.imported.at(0).committed);
}

TEST_CASE("takeover_task: does not take a stalled watermark for the end") {
  story the;
  the.there.logs[0].end = 5;
  the.there.logs[0].unreplicated = 2;
  the.order({});
  the.run(10);
  CHECK(the.here.row().step == mirror_step::draining);
}

TEST_CASE("takeover_task: a fail-over asks no source, and fences it when it is back") {
  story the;
  the.there.is_away = true;
  the.here.status.partitions = {{.partition = 0, .end = 3, .source_end = 9, .complete_ms = 1234}};
  the.order({.failover = true});
  const auto calls = the.there.calls;
  (void)the.task.step();
  CHECK(the.there.calls == calls);
  const auto row = the.here.row();
  REQUIRE(row.state == mirror_state::own);
  CHECK(row.partitions.at(0) ==
        wire::mirror_fork{.fork = 3, .stable = 3, .source_end = 9, .complete_ms = 1234});

  the.run(6);
  CHECK_FALSE(the.there.is_fenced());
  the.there.is_away = false;
  the.run(6);
  CHECK(the.there.is_fenced());
  CHECK(the.here.row().fenced);
}

TEST_CASE("takeover_task: a prepared cut-over imports only new outcomes while producers wait") {
  story the;
  the.there.ids = {{"idle", "CompleteCommit", 4, 0}, {"sink", "CompleteCommit", 5, 2}};
  the.here.status.partitions = {{.end = 3}, {.end = 0}};
  auto row = the.here.row();
  ++row.revision;
  row.step = mirror_step::quieting;
  row.ordered_ms = the.here.wall_ms();
  the.here.store(row);
  the.run(20, [&] {
    if (the.here.row().state == mirror_state::sealing)
      the.there.ids[1].epoch = 3;
  });
  CHECK(the.here.row().state == mirror_state::own);
  REQUIRE(the.here.imported.size() == 3);
  CHECK(the.here.imported.back().epoch == 3);
}

TEST_CASE("takeover_task: a source that denies by default is fenced without a first ACL") {
  story the;
  the.there.rules.clear();
  the.there.without_acls = default_access::denied;
  the.order({});
  the.run(5);
  CHECK(the.here.row().state == mirror_state::own);
  CHECK(the.there.rules == std::vector{fence_of("orders")});
}

TEST_CASE("takeover_task: a source without ListTransactions needs force only for transactions") {
  story the;
  the.there.lists_transactions = false;
  const bool force = GENERATE(false, true);
  bool succeeds = force;
  SECTION("no transactions") {
    succeeds = true;
  }
  SECTION("a producer has ended one") {
    the.there.has_markers = true;
  }
  SECTION("only the last batch shows one") {
    the.there.logs[0].write(1);
    the.there.logs[0].change_last([](auto& head) {
      head.transactional = true;
      head.producer = 7;
      head.producer_epoch = 0;
      head.first_sequence = 0;
    });
  }
  the.order({.force = force});
  the.run(5);
  CHECK(the.here.row().state == (succeeds ? mirror_state::own : mirror_state::following));
  CHECK(the.there.is_fenced() == succeeds);
  if (!succeeds)
    CHECK_THAT(the.here.row().error.detail, Contains("--force"));
}

} // namespace lance::cluster::mirror::takeover_stories
